package aicore

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// A panic where a client's value is cleaned fails that set: its writer is told, once. So is one after whose review the AI's own
// changes cannot be saved.
func TestReviewThatPanicsIsAnswered(t *testing.T) {
	x := newAITest(t)
	a := x.made("Flippy", Place{})
	who := do.Session(do.NewID(9, 9, 9))
	x.from(who, &wire.ReviewFields{Context: 8, DO: a.ID(), Fields: coretest.Values(t, x.class, "Title", "oops")})
	b := x.one().(*wire.Bundle)
	require.Len(t, b.Ops, 1)
	require.Equal(t, wire.CallReply{Context: 8, DO: a.ID(), Code: wire.CodeHandler, Text: "handler panicked"}, b.Ops[0].Reply)
	require.ErrorIs(t, x.Errs[0], repository.ErrPanic)

	x.from(who, &wire.ReviewFields{Context: 9, DO: a.ID(), Fields: coretest.Values(t, x.class, "Title", "touchy")})
	b = x.one().(*wire.Bundle)
	require.Equal(t, wire.CallReply{Context: 9, DO: a.ID()}, b.Ops[1].Reply)
	require.ErrorIs(t, x.Errs[1], fields.ErrRange)
	require.EqualValues(t, 100, a.HP)
}

// A panic in the middle of a transaction's changes leaves none of them, on whatever object.
func TestTransactionThatPanicsIsUndone(t *testing.T) {
	x := newAITest(t)
	a, b := x.stored("Flippy"), x.stored("Dot")
	x.sent()
	err := x.do(func(ctx context.Context) error {
		return x.a.Transact(ctx, func() error {
			a.Gold -= 5
			panic("oops")
		}, []*do.Object{&a.Object, &b.Object})
	})
	require.ErrorIs(t, *err, repository.ErrPanic)
	require.Zero(t, a.Gold)
	require.NoError(t, a.Save())
	require.Empty(t, x.sent())
	require.True(t, x.a.Quiet())
}

// What a handler has done beside the loop is its own: so is a panic there.
func TestPanicBesideTheLoopIsTheHandlers(t *testing.T) {
	x := newAITest(t)
	l := loop.New(x.a, &x.a.Scheduler, loop.Shell{Flush: func() {}})
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { defer close(done); l.Run(ctx) }()
	err := l.DoWait(ctx, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		return x.a.Offload(ctx, l, "work", func() error { panic("oops") })
	})
	require.ErrorIs(t, err, repository.ErrPanic)
	require.ErrorContains(t, err, "oops")
	stop()
	<-done
}

// An object whose Go object cannot be made is without one; the others are served.
func TestBehaviourThatCannotBeMade(t *testing.T) {
	broken := false
	x := newAITest(t, func(cfg *Config) {
		w := &coretest.World{}
		r := do.NewRegistry()
		require.NoError(t, r.Class(coretest.Avatar{}))
		require.NoError(t, r.Behave(func() *coretest.AvatarAI {
			if broken {
				panic("oops")
			}
			return &coretest.AvatarAI{World: w}
		}))
		cfg.Registry = r
	})
	enter := func(n uint64) any {
		x.step(&wire.EnterAI{Entry: wire.Entry{
			DO: do.NewID(1, 1, n), Class: x.class.Number(), Version: do.Version{Inc: 1, N: 1}, Location: coretest.StreetAt, AI: x.a.Channel(),
			Fields: coretest.Values(t, x.class, "Name", "Flippy", "HP", 100, "Gold", 0),
		}})
		return x.a.Find(do.NewID(1, 1, n))
	}
	broken = true
	require.Nil(t, enter(1))
	require.ErrorIs(t, x.Errs[0], repository.ErrPanic)
	broken = false
	require.NotNil(t, enter(2))
	require.Equal(t, 2, x.a.Len())
}
