package aicore

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// unbooked sets the Look of an avatar in a tick, and returns the message.
func (x *aiTest) unbooked(a *coretest.AvatarAI, look uint16) wire.Body {
	x.once(func(context.Context) error { a.Look = look; return nil })
	o := x.a.Objects[a.ID()]
	require.Empty(x.t, o.Pending)
	require.Empty(x.t, o.Unanswered)
	view, _ := x.a.ViewOf(a.ID())
	require.True(x.t, view.Pending)
	return x.one()
}

func TestUnbookedSetOutlivesAValueThatCrossesIt(t *testing.T) {
	for want, answer := range map[uint16]func(*aiTest, wire.Body){
		1: (*aiTest).acceptEach,
		7: func(x *aiTest, b wire.Body) {
			x.refuse(b.(*wire.SetEach).Sets[0].Alone(do.Channel{}).Body, wire.CodeValue)
		},
	} {
		x, a, _, _ := twoShards(t)
		set := x.unbooked(a, 1)
		x.step(&wire.Update{DO: a.ID(), Version: do.Version{Inc: 1, N: 50}, Fields: coretest.Values(t, x.class, "Look", 7)})
		require.EqualValues(t, 1, a.Look)
		answer(x, set)
		require.Equal(t, want, a.Look)
		require.True(t, x.a.Quiet())
	}
}

func TestNothingOvertakesAnUnbookedSet(t *testing.T) {
	for name, handler := range map[string]func(x *aiTest, parent, child *coretest.AvatarAI) error{
		"deletion above": func(x *aiTest, parent, _ *coretest.AvatarAI) error { return x.find(parent).Delete() },
		"two shards": func(x *aiTest, parent, child *coretest.AvatarAI) error {
			x.find(parent).HP, x.find(child).HP = 1, 1
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			x, parent, _, _ := twoShards(t)
			child := x.made("Child", Place{Partition: 3, At: do.Location{Parent: parent.ID(), Zone: 1}})
			set := x.unbooked(child, 1)
			x.do(func(context.Context) error { return handler(x, parent, child) })
			require.Empty(t, x.sent())
			x.acceptEach(set)
			require.Len(t, x.sent(), 1)
		})
	}
}

func TestSetOfATickFollowsAMoveAboveIt(t *testing.T) {
	x, parent, door, _ := twoShards(t)
	child := x.made("Child", Place{Partition: 3, At: do.Location{Parent: parent.ID(), Zone: 1}})
	x.do(func(context.Context) error { return x.find(parent).Move(do.Location{Parent: door.ID(), Zone: 1}) })
	move := x.one()
	x.once(func(context.Context) error { child.Look = 1; return nil })
	require.Empty(t, x.sent())
	x.accept(move)
	require.Len(t, x.sent(), 1)
}

// Dev mode remembers from where a handler has asked. That must not vouch for a goroutine that it starts.
func TestOffLoopFailsWhileAHandlerWaitsForIt(t *testing.T) {
	x := newAITest(t, func(c *Config) { c.Dev = true })
	x.a.Scheduler.OwnLoop()
	a := x.made("Flippy", Place{})
	result := make(chan error, 1)
	save := func() { result <- a.Save() }
	require.NoError(t, *x.do(func(context.Context) error {
		for range 3 {
			save()
			require.NoError(t, <-result)
			go save()
			require.ErrorIs(t, <-result, loop.ErrOffLoop)
		}
		return nil
	}))
}

// BenchmarkCheckLoop measures what dev mode adds to each call of a handler that uses an object.
func BenchmarkCheckLoop(b *testing.B) {
	x := newAITest(b, func(c *Config) { c.Dev = true })
	x.a.Scheduler.OwnLoop()
	x.do(func(context.Context) (err error) {
		for b.Loop() && err == nil {
			err = x.a.CheckLoop("save", do.ID{})
		}
		return err
	})
}
