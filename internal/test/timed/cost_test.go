package timed

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

type Sheep struct {
	do.Object
	Body Body `do:"required,broadcast,latest,position"`
}

type TimedSheep struct {
	do.Object
	Body Body `do:"required,broadcast,latest,position,timed"`
}

// BenchmarkTick measures a step of 400 objects in the AI and the state server. Nobody watches them, which is the worst
// case for the share of timed. byhand sends a time, too, but keeps no history.
func BenchmarkTick(b *testing.B) {
	b.Run("plain", func(b *testing.B) { graze(b, func(s *Sheep) *Body { return &s.Body }) })
	b.Run("byhand", func(b *testing.B) {
		now := time.Now()
		graze(b, func(s *Sheep) *Body { s.Body.At = now; return &s.Body })
	})
	b.Run("timed", func(b *testing.B) { graze(b, func(s *TimedSheep) *Body { return &s.Body }) })
}

func graze[T any](b *testing.B, bodyOf func(*T) *Body) {
	w := newWorld(b)
	w.Do(w.repo, func(context.Context) error {
		for range 400 {
			require.NoError(b, w.repo.Create(do.New[T](), middle))
		}
		return nil
	})
	ai.TickEach(w.repo, period, func(_ context.Context, sheep *T, _ time.Duration) error {
		body := bodyOf(sheep)
		body.X = 1 - body.X
		return nil
	})

	w.Advance(time.Second)
	for b.Loop() {
		w.Advance(period)
	}
}
