package aicore

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// An AI's handler changes two objects of which it only sees one, and that is gone when it comes back from a wait: nothing of the
// rest is done.
func TestBundleWithWhatIsGone(t *testing.T) {
	x := newAITest(t)
	a := x.made("Flippy", Place{})
	id := do.NewID(a.ID().Partition(), 1, 77)
	_, err := x.a.AddInterest(coretest.Street, 20)
	require.NoError(t, err)
	x.sent()
	x.step(&wire.EnterLocation{Entry: wire.Entry{
		DO: id, Class: x.class.Number(), Version: do.Version{Inc: 1, N: 1}, Location: coretest.StreetAt, Fields: coretest.Values(t, x.class, "Name", "Dot", "HP", 100),
	}})
	b := x.a.Find(id).(*coretest.AvatarAI)
	x.Say = func(ctx context.Context, a *coretest.AvatarAI, _ string) error {
		if err := x.a.Change(&b.Object); err != nil {
			return err
		}
		if err := x.a.Sleep(ctx, time.Millisecond); err != nil {
			return err
		}
		a.HP -= 5
		b.HP += 5
		return nil
	}
	x.from(do.Session(do.NewID(9, 9, 9)), &wire.Update{DO: a.ID(), Version: do.Version{Inc: 1, N: 2}, Fields: coretest.Values(t, x.class, "Say", "hi")})
	x.step(&wire.Deleted{DO: id, Version: do.Version{Inc: 1, N: 2}})
	x.tick(coretest.Second)
	for _, m := range x.sent() {
		require.NotEqual(t, wire.TypeSetFields, m.Body.Type(), "%v", m.Body)
	}
	require.EqualValues(t, 100, a.HP)
	require.ErrorIs(t, x.Errs[0], repository.ErrNoObject)
}

// An AI calls the owner through the object's State, and an AI that is the owner answers by it.
func TestAICallsOwner(t *testing.T) {
	x := newAITest(t)
	a := x.made("Flippy", Place{})
	var got coretest.Answer
	err := x.do(func(ctx context.Context) (err error) { got, err = a.Duel.Call(ctx, "Joe"); return err })
	m := x.sent()
	require.Len(t, m, 1)
	require.Equal(t, []do.Channel{do.ObjectChannel(a.ID())}, m[0].To)
	call := m[0].Body.(*wire.Call)
	require.Equal(t, x.a.Channel(), call.Caller)
	require.Equal(t, x.now+10*coretest.Second, call.Deadline)

	// This AI is the owner as well: the State gives it its own call.
	x.Duel = func(_ context.Context, a *coretest.Avatar, with string) (coretest.Answer, error) {
		a.HP = 42
		return coretest.Answer{Text: "yes"}, nil
	}
	x.from(x.a.Channel(), call)
	b := x.one().(*wire.Bundle)
	require.Len(t, b.Ops, 2)
	require.Equal(t, wire.OpSet, b.Ops[0].Kind)
	reply := b.Ops[1]
	require.Equal(t, x.a.Channel(), reply.Caller)
	require.Equal(t, coretest.Accept(t), reply.Reply.Result)
	x.step(&wire.CallReply{Context: reply.Reply.Context, DO: a.ID(), Field: call.Field, Result: reply.Reply.Result})
	require.NoError(t, *err)
	require.Equal(t, coretest.Answer{Text: "yes"}, got)
}
