package aicore

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// crabFromNextZone returns a crab that has just come from another AI into a zone which this one has taken.
func crabFromNextZone(t *testing.T) (*isleTest, *CrabAI) {
	x, meadow, crab := newCrab(t)
	e := wire.Entry{
		DO: crab.ID(), Class: crab.Class().Number(), Location: crab.Location(), AI: x.a.Channel(),
		Version: crab.Version(),
	}
	x.handOver(crab)
	_, err := x.a.TakeZones(meadow.ID(), 21)
	require.NoError(t, err)

	e.Version.N++
	x.step(&wire.EnterAI{Entry: e})
	x.sent()
	return x, x.a.Find(e.DO).(*CrabAI)
}

func TestEventOutlastsTheWritesOfThePreviousAI(t *testing.T) {
	x, crab := crabFromNextZone(t)
	x.update(sailor, crab.ID(), "Snap", coretest.Encode(t, "hey"))
	for range 10 {
		x.refuseWith(wire.CodeConflict, x.one())
	}

	x.sends("set crab Mood")
	require.EqualValues(t, 1, crab.Mood)
	require.Empty(t, x.Errs)
	require.Equal(t, map[string]uint64{"previous_ai": 10}, x.retries())
}

func TestConflictsCountAgainLongAfterAChangeOfAI(t *testing.T) {
	x, crab := crabFromNextZone(t)
	x.a.Advance(x.a.Now() + int64(11*time.Second))
	x.sent()
	x.update(sailor, crab.ID(), "Snap", coretest.Encode(t, "hey"))
	x.refuseWith(wire.CodeConflict, x.one())

	require.Equal(t, map[string]uint64{"conflict": 1}, x.retries())
}
