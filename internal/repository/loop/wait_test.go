package loop

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// plainHandler is a Handler without objects.
type plainHandler struct {
	d       *Scheduler
	routine Routine
	run     func(h *plainHandler)
}

func (h *plainHandler) Perform()                                    { h.run(h) }
func (h *plainHandler) SavePoint() error                            { return nil }
func (h *plainHandler) Wait(w *Waiter, deadline int64) (any, error) { return h.d.Suspend(w, deadline) }
func (h *plainHandler) Abandon(error)                               {}
func (h *plainHandler) Deadline() int64                             { return 0 }

func TestRoutineTellsTheEndOfASleepOnlyWhileThatLasts(t *testing.T) {
	timers, d := new(Timers), new(Scheduler)
	d.Init(timers, Config{Timeout: time.Minute})
	defer d.Close()

	var list Waitlist
	h := &plainHandler{d: d, run: func(h *plainHandler) {
		require.NoError(t, d.Sleep(h.routine.Context(), time.Second))
		require.ErrorIs(t, list.Until(d, h.routine.Context(), "nothing", func() bool { return false }), ErrClosed)
	}}
	d.Enqueue(d.Admit(&h.routine, h))
	d.Drain()
	require.EqualValues(t, time.Second, h.routine.SleepsUntil())

	timers.Advance(int64(time.Second))
	d.RunDue()
	require.Len(t, list, 1)
	require.Zero(t, h.routine.SleepsUntil())
}
