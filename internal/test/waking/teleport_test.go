package waking

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
)

type Leap struct {
	X, Y      float64
	At        time.Time
	Teleports uint8
}

type Frog struct {
	do.Object
	Pos Leap `do:"required,latest,broadcast,position,timed"`
}

// Like a step, a jump wakes a zone only from one that is held.
func TestTeleportThatMayNotWakeItsZoneChangesNothing(t *testing.T) {
	w := newWorld(t, Frog{}, otpdtest.Shards(3))
	w.visit("ann", 10)
	frog := &Frog{Pos: Leap{X: middle(10).X}}
	w.create(frog, cell(10))

	var errs []error
	tick := ai.TickEach(w.repo, time.Second, func(_ context.Context, f *Frog, _ time.Duration) error {
		f.Pos.X += 100
		errs = append(errs, w.repo.Teleport(&f.Object))
		return nil
	})
	w.Advance(2500 * time.Millisecond)
	w.repo.Stop(tick)

	require.Len(t, errs, 2)
	require.NoError(t, errs[0])
	require.ErrorIs(t, errs[1], ai.CodeAsleep)
	require.Equal(t, cell(20), frog.Location())
	require.Equal(t, middle(20).X, frog.Pos.X)
	require.EqualValues(t, 1, frog.Pos.Teleports)
}
