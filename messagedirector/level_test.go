package messagedirector

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/wire"
)

func TestDaemonsFitIfEachReadsWhatTheOtherWrites(t *testing.T) {
	at := func(level, oldest, newest uint64) *wire.BusHello {
		return &wire.BusHello{Name: "beta", Daemon: level, Oldest: wire.Level(oldest), Speaks: newest}
	}

	for name, c := range map[string]struct {
		a, b *wire.BusHello
		fit  bool
	}{
		"one release":                     {at(6, 6, 6), at(6, 6, 6), true},
		"neighbours":                      {at(6, 6, 6), at(6, 6, 7), true},
		"one has not heard of the finish": {at(7, 6, 7), at(6, 6, 7), true},
		"the upgrade is finished":         {at(6, 6, 6), at(7, 6, 7), false},
		"the last one is not":             {at(6, 6, 7), at(7, 7, 8), false},
		"a game":                          {at(7, 6, 7), at(0, 0, 1), true},
	} {
		for _, err := range []error{checkLevels(c.a, c.b), checkLevels(c.b, c.a)} {
			require.Equal(t, c.fit, err == nil, "%s: %v", name, err)
		}
	}

	require.ErrorContains(t, checkLevels(at(6, 6, 6), at(7, 6, 7)),
		"beta is at level 7 and speaks levels 6 to 7, and this daemon is at level 6 and speaks level 6")
}

func TestDaemonGreetsWithTheLevelOfItsWorld(t *testing.T) {
	d, daemon := serve(t, time.Second)
	_, game := connect(t, daemon, "game")
	require.Equal(t, wire.NewestLevel, d.Level())

	d.SetLevel(99)
	require.EqualValues(t, 99, daemon.hello(false).Daemon)
	require.Equal(t, wire.Spoken(), levelsOf(daemon.hello(false)))
	require.Zero(t, game.hello(false).Daemon)
}
