package otpdtest

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

func TestPoolProcessThatWasDeclaredDeadComesBackEmpty(t *testing.T) {
	type Match struct {
		do.Object
		Age int32 `do:"required"`
	}
	registry := do.NewRegistry()
	require.NoError(t, registry.Class(Match{}))

	for seed := range uint64(5) {
		w, ticks := New(t, registry, Shards(3), Seed(seed)), map[string]int{}
		join := func(name string) *ai.Repository {
			repo, err := ai.Connect(w.Context(name), ai.Config{Registry: registry, Role: "matches", Pool: true})
			require.NoError(t, err)
			w.Do(repo, func(context.Context) error {
				ai.TickEach(repo, time.Second, func(_ context.Context, m *Match, _ time.Duration) error {
					m.Age++
					ticks[name]++
					return nil
				})
				return nil
			})
			return repo
		}
		a, b := join("a"), join("b")
		w.Do(a, func(context.Context) error { return a.Create(&Match{}, do.Location{}) })

		cut := w.here("a")[0]
		part := cut.part
		cut.part = nil // so it joins again
		w.cluster.Leave(part)
		w.Advance(40*time.Second + time.Second/2)
		require.Equal(t, map[string]int{"b": 40}, ticks)

		w.Do(b, func(ctx context.Context) error {
			place, err := b.PlaceIn(ctx, "matches")
			require.Equal(t, a.Channel(), place.AI)
			return err
		})
	}
}
