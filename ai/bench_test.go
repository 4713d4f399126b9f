package ai_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/testcluster"
)

// Pile is what handlers of the benchmark pay from and to.
type Pile struct {
	do.Object
	Gold int64 `do:"required,broadcast"`
}

// BenchmarkHandler runs a handler that changes two objects, and waits until that is done.
func BenchmarkHandler(b *testing.B) {
	c := testcluster.New(b)
	registry := do.NewRegistry()
	require.NoError(b, registry.Class(Pile{}))
	r := runAI(b, c, "bench", registry)
	var piles [3]*Pile
	require.NoError(b, r.DoWait(b.Context(), func(ctx context.Context) error {
		for i, partition := range []do.Partition{1, 1, 2} {
			piles[i] = do.New[Pile]()
			if err := r.CreateWait(ctx, piles[i], ai.Place{Partition: partition}); err != nil {
				return err
			}
		}
		return nil
	}))
	for _, bench := range []struct {
		name string
		to   *Pile
	}{{"one state server", piles[1]}, {"two state servers", piles[2]}} {
		b.Run(bench.name, func(b *testing.B) {
			for b.Loop() {
				err := r.DoWait(b.Context(), func(context.Context) error {
					from, to := ai.Find[Pile](r, piles[0].ID()), ai.Find[Pile](r, bench.to.ID())
					from.Gold--
					to.Gold++
					return nil
				})
				if err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
