package ai_test

import (
	"context"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/testcluster"
)

// Wad holds gold in memory.
type Wad struct {
	do.Object
	Gold int64 `do:"required,broadcast"`
}

// BenchmarkReadAmongPayments times a handler that reads 250 objects in four shards, between which 1,400 payments a second are made.
func BenchmarkReadAmongPayments(b *testing.B) {
	c := testcluster.New(b)
	registry := do.NewRegistry()
	require.NoError(b, registry.Class(Wad{}))
	r, err := ai.Connect(b.Context(), ai.Config{Director: c.Director, Registry: registry, Name: "bank", Log: c.Log})
	require.NoError(b, err)
	c.Run(r.Run)
	all := make([]*Wad, 250)
	require.NoError(b, r.DoWait(b.Context(), func(context.Context) error {
		for i := range all {
			all[i] = do.New[Wad]()
			if err := r.CreateAs(all[i], ai.Place{}); err != nil {
				return err
			}
		}
		return nil
	}))
	pay := func(context.Context) error {
		ai.Find[Wad](r, all[rand.IntN(len(all))].ID()).Gold--
		ai.Find[Wad](r, all[rand.IntN(len(all))].ID()).Gold++
		return nil
	}
	var slowest time.Duration
	for b.Loop() {
		b.StopTimer()
		time.Sleep(10 * time.Millisecond) // paces the payments
		b.StartTimer()
		for range 14 { // those of 10 ms at once, so that all are unanswered
			require.NoError(b, r.Do(pay))
		}
		began, sum := time.Now(), int64(0)
		require.NoError(b, r.DoWait(b.Context(), func(context.Context) error {
			for _, p := range ai.FindAll[Wad](r) {
				sum += p.Gold
			}
			return nil
		}))
		require.Zero(b, sum)
		slowest = max(slowest, time.Since(began))
	}
	b.ReportMetric(slowest.Seconds()*1000, "slowest-ms")
}
