package otpdtest

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
)

type Stall struct {
	do.Object
	Plain do.Call[bool, bool] `do:"clsend"`
	Slow  do.Call[bool, bool] `do:"clsend,timeout=90s"`
	Quick do.Call[bool, bool] `do:"clsend,timeout=2s"`
}

// StallAI sleeps, a second at a time, until its context ends.
type StallAI struct {
	Stall
	repo   *ai.Repository
	derive func(context.Context) (context.Context, context.CancelFunc)
	took   time.Duration
}

func (s *StallAI) OnSlow(ctx context.Context, _ bool) (bool, error)  { return s.OnPlain(ctx, true) }
func (s *StallAI) OnQuick(ctx context.Context, _ bool) (bool, error) { return s.OnPlain(ctx, true) }
func (s *StallAI) OnPlain(ctx context.Context, _ bool) (bool, error) {
	ctx, cancel := s.derive(ctx)
	defer cancel()
	start := s.repo.Now()
	for s.repo.Now().Sub(start) < 5*time.Minute && s.repo.Sleep(ctx, time.Second) == nil {
	}
	s.took = s.repo.Now().Sub(start)
	return true, nil
}

func TestDeadlinesOfCalls(t *testing.T) {
	t.Parallel()
	type derive = func(context.Context) (context.Context, context.CancelFunc)
	within := func(d time.Duration) derive {
		return func(ctx context.Context) (context.Context, context.CancelFunc) { return context.WithTimeout(ctx, d) }
	}
	detached := func(ctx context.Context) (context.Context, context.CancelFunc) {
		return context.WithTimeout(context.WithoutCancel(ctx), 30*time.Second)
	}
	same := derive(context.WithCancel)
	for _, c := range []struct {
		name, call      string
		caller, handler derive
		want            time.Duration
	}{
		{"the default", "Plain", same, same, 10 * time.Second},
		{"the tag", "Slow", same, same, 90 * time.Second},
		{"a short tag", "Quick", same, same, 2 * time.Second},
		{"a shorter one of the caller", "Slow", within(20 * time.Second), same, 20 * time.Second},
		{"no longer one of the caller", "Quick", within(20 * time.Second), same, 2 * time.Second},
		{"without a tag, the agent's limit", "Plain", within(time.Hour), same, time.Minute},
		{"a handler cannot extend it", "Plain", same, within(30 * time.Second), 10 * time.Second},
		{"a handler's timeout lasts for all its waits", "Slow", same, within(30 * time.Second), 30 * time.Second},
		{"a handler can do without it", "Plain", same, detached, 30 * time.Second},
	} {
		r := registry(t)
		require.NoError(t, r.Behave(func() *StallAI { return &StallAI{} }))
		w := New(t, r)
		stall := &StallAI{derive: c.handler}
		stall.repo = w.AI("game", kennel, func(ctx context.Context, r *ai.Repository) error {
			return r.CreateWait(ctx, stall, ai.Place{At: yard()})
		})
		flippy := w.Client("flippy", climb, look)
		s := client.FindAll[Stall](flippy)[0]
		w.Do(flippy, func(ctx context.Context) error {
			ctx, cancel := c.caller(ctx)
			defer cancel()
			_, _ = map[string]*do.Call[bool, bool]{"Plain": &s.Plain, "Slow": &s.Slow, "Quick": &s.Quick}[c.call].Call(ctx, true)
			return nil
		})
		w.Advance(6 * time.Minute)
		require.InDelta(t, c.want.Seconds(), stall.took.Seconds(), 1, c.name)
	}
}
