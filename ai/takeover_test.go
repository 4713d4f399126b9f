package ai_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/testcluster"
)

type Counter struct {
	do.Object
	Count int32                 `do:"required,broadcast"`
	Add   do.Call[int32, int32] `do:"clsend"`
}
type CounterAI struct{ Counter }

func (c *CounterAI) OnAdd(_ context.Context, n int32) (int32, error) {
	c.Count += n
	return c.Count, nil
}

// Two AIs take an object from each other while calls come: each is handled once, on the present values, and has its answer.
func TestCallsOverTakeOvers(t *testing.T) {
	c := testcluster.New(t)
	join := func(name string) *ai.Repository {
		registry := do.NewRegistry()
		require.NoError(t, errors.Join(registry.Class(Counter{}), registry.Behave(func() *CounterAI { return &CounterAI{} })))
		return runAI(t, c, name, registry)
	}
	sides := []*ai.Repository{join("one"), join("two")}
	third := join("three")
	var id do.ID
	require.NoError(t, sides[0].DoWait(t.Context(), func(ctx context.Context) error {
		if err := sides[0].CreateWait(ctx, do.New[CounterAI](), ai.Place{ID: do.WellKnown(3)}); err != nil {
			return err
		}
		x := do.New[CounterAI]()
		err := sides[0].CreateWait(ctx, x, ai.Place{At: do.Location{Parent: do.WellKnown(3), Zone: 1}})
		id = x.ID()
		return err
	}))
	require.NoError(t, third.DoWait(t.Context(), func(ctx context.Context) error {
		h, err := third.AddInterest(do.WellKnown(3), 1)
		if err != nil {
			return err
		}
		return h.Wait(ctx)
	}))
	var wg sync.WaitGroup
	var mu sync.Mutex
	told := map[int32]int{}
	done := make(chan struct{})
	for range 8 {
		wg.Go(func() {
			for {
				select {
				case <-done:
					return
				default:
				}
				require.NoError(t, third.DoWait(t.Context(), func(ctx context.Context) error {
					n, err := ai.Find[CounterAI](third, id).Add.Call(ctx, 1)
					if errors.Is(err, ai.CodeConflict) {
						return nil // nothing was done: it was run three times, and each time the other side was faster
					}
					mu.Lock()
					told[n]++
					mu.Unlock()
					return err
				}))
			}
		})
	}
	for i := range 100 {
		require.NoError(t, sides[1-i%2].DoWait(t.Context(), func(ctx context.Context) error { return sides[1-i%2].TakeOver(ctx, id) }))
		time.Sleep(time.Millisecond) // calls come meanwhile
	}
	close(done)
	wg.Wait()
	for count, times := range told {
		require.Equal(t, 1, times, "%d was told more than once", count)
	}
	require.NotEmpty(t, told)
	on(t, third, func(context.Context) error {
		require.EqualValues(t, len(told), ai.Find[CounterAI](third, id).Count, "what was refused was not done")
		return nil
	})
}
