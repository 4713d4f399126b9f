package messagedirector

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/messagedirector/registry"
	"github.com/otpd/otpd/wire"
)

func TestWhichReleasesWorkTogether(t *testing.T) {
	daemon := func(name string, level, oldest, newest uint64) *wire.BusHello {
		return &wire.BusHello{Name: name, Daemon: level, Oldest: wire.Level(oldest), Speaks: newest}
	}
	game := func(oldest, newest uint64) *wire.BusHello { return daemon("game", 0, oldest, newest) }

	for name, c := range map[string]struct {
		a, b    *wire.BusHello
		refusal string
	}{
		"one release":                     {daemon("a", 6, 6, 6), daemon("b", 6, 6, 6), ""},
		"neighbours":                      {daemon("a", 6, 6, 6), daemon("b", 6, 6, 7), ""},
		"one has not heard of the finish": {daemon("a", 7, 6, 7), daemon("b", 6, 6, 7), ""},
		"a game of 0.7.0":                 {daemon("a", 6, 6, 6), game(0, 6), ""},
		"a game one level behind":         {daemon("a", 7, 6, 7), game(0, 6), ""},
		"a game one level ahead":          {daemon("a", 6, 6, 6), game(6, 7), ""},
		"two games":                       {game(0, 6), game(6, 7), ""},

		"the upgrade is finished": {
			daemon("a", 6, 6, 6), daemon("b", 7, 6, 7),
			`the daemon "a" speaks level 6, and "b" is at level 7: start it with the release of the others`,
		},
		"the last upgrade is not finished": {
			daemon("a", 6, 6, 7), daemon("b", 7, 7, 8),
			`the world of "a" is at level 6, and "b" speaks levels 7 to 8: finish the last upgrade first`,
		},
		"a game ahead of an unfinished upgrade": {
			daemon("a", 6, 6, 7), game(7, 8),
			`the world of "a" is at level 6, and "game" speaks levels 7 to 8: finish the last upgrade first`,
		},
		"a game two levels behind": {
			daemon("a", 7, 7, 8), game(0, 6),
			`"game" is too old for "a", which speaks levels 7 to 8: rebuild "game" with the newer otpd`,
		},
		"a game from before levels": {
			daemon("a", 6, 6, 6), game(0, 5),
			`"game" is too old for "a", which speaks level 6: rebuild "game" with the newer otpd`,
		},
		"a daemon from before levels": {
			daemon("a", 4, 0, 5), game(6, 6),
			`the daemon "a" is too old for "game", which speaks level 6: upgrade the daemon`,
		},
	} {
		for _, err := range []error{checkLevels(c.a, c.b), checkLevels(c.b, c.a)} {
			if c.refusal == "" {
				require.NoError(t, err, name)
				continue
			}
			require.ErrorIs(t, err, ErrProtocol, name)
			require.ErrorContains(t, err, c.refusal, name)
		}
	}
}

func TestOfTwoThatDoNotFitTheLaterOneEnds(t *testing.T) {
	earlier, later, _, _ := pair(t)
	for _, n := range []*Node{earlier, later} {
		n.locked(func() { n.greeted(n.peers[0], &wire.BusHello{Name: "shop", Speaks: uint64(wire.OldestLevel) - 1}) })
	}

	<-later.Done()
	require.ErrorIs(t, later.Err(), ErrProtocol)
	require.ErrorContains(t, later.Err(), `rebuild "shop"`)
	require.NoError(t, earlier.Err())
}

func TestNodesGreetWithTheirLevels(t *testing.T) {
	d, daemon := serve(t, time.Second)
	_, game := connect(t, daemon, "game")
	require.Equal(t, wire.NewestLevel, d.Level())

	d.SetLevel(99)
	require.EqualValues(t, 99, daemon.hello().Daemon)
	require.Equal(t, wire.Spoken(), levelsOf(daemon.hello()))
	require.Zero(t, game.hello().Daemon)
	require.Equal(t, wire.Spoken(), levelsOf(game.hello()))

	require.Eventually(t, func() bool {
		peers := d.Stats().Peers
		return len(peers) == 1 && peers[0].Speaks == wire.NewestLevel
	}, time.Minute, time.Millisecond)
}

// Up to 0.7.0, a process accepts the peers that announce a protocol from 1 to 3, and ends otherwise.
func TestProcessFromBeforeLevelsIsMadeToEnd(t *testing.T) {
	_, daemon := serve(t, time.Second)
	announcedTo := func(rec registry.Record) (protocol uint64) {
		daemon.locked(func() {
			p := daemon.addPeer(&rec)
			defer daemon.part(p, "the test is over")
			protocol = p.member.inbox.packets[0].packet.(*wire.BusHello).Protocol
		})
		return protocol
	}

	levelsSince := uint64(wire.NewestLevel) - 6
	require.Equal(t, 2+levelsSince, announcedTo(registry.Record{SharesTime: true}), "0.7.0 has to refuse level 8")
	require.Greater(t, announcedTo(registry.Record{}), uint64(3))
}
