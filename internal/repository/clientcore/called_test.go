package clientcore

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

func (x *clientTest) called(alias, call uint32, with string) *wire.ClientCalled {
	return &wire.ClientCalled{Call: call, Alias: alias, Field: x.class.FieldByName("Duel").Number, Timeout: 3000, Args: coretest.Encode(x.t, with)}
}

// What the owner's handler sets is done before its answer leaves; others run while it waits.
func TestOwnerAnswersAfterItsEffects(t *testing.T) {
	x := newClientTest(t)
	x.enter(1, 1, true, "Name", "Flippy", "HP", 15)
	x.Heard()
	x.Duel = func(ctx context.Context, a *coretest.Avatar, with string) (coretest.Answer, error) {
		x.Note("duel with %s", with)
		until, ok := ctx.Deadline()
		require.True(t, ok)
		require.Equal(t, time.Unix(0, x.now+3*coretest.Second), until)
		a.HP = 20
		return coretest.Answer{Text: "yes"}, nil
	}
	x.feed(x.called(1, 7, "Joe"))
	require.Equal(t, []string{"duel with Joe"}, x.Heard())
	out := x.sent()
	require.Len(t, out, 1, "%v", out)
	set := out[0].(*wire.ClientSet)
	x.feed(&wire.ClientDone{Context: set.Context, Version: do.Version{Inc: 1, N: 2}})
	require.Equal(t, []wire.Frame{&wire.ClientAnswer{Call: 7, Result: coretest.Accept(t)}}, x.sent())

	// A refused effect is a refused call.
	x.feed(x.called(1, 8, "Joe"))
	require.Equal(t, []wire.Frame{&wire.ClientAnswer{Call: 8, Result: coretest.Accept(t)}}, x.sent(), "nothing changed")
	x.Duel = func(_ context.Context, a *coretest.Avatar, _ string) (coretest.Answer, error) {
		a.HP = 30
		return coretest.Answer{Text: "yes"}, nil
	}
	x.feed(x.called(1, 9, "Joe"))
	set = x.sent()[0].(*wire.ClientSet)
	x.feed(&wire.ClientRefused{Context: set.Context, Alias: 1, Code: wire.CodeRate, Text: "slowly"})
	require.Equal(t, []wire.Frame{&wire.ClientAnswer{Call: 9, Code: wire.CodeRate, Text: "slowly"}}, x.sent())
	require.True(t, x.c.Quiet())
}

// Every call has one answer, whatever is wrong with it.
func TestOwnerRefuses(t *testing.T) {
	x := newClientTest(t)
	a := x.enter(1, 1, true, "Name", "Flippy", "HP", 15)
	x.Duel = func(_ context.Context, a *coretest.Avatar, with string) (coretest.Answer, error) {
		a.HP = 20
		if with == "long" {
			return coretest.Answer{Text: "longer than eight"}, nil
		}
		return coretest.Answer{}, errors.New("not now")
	}
	for _, c := range []struct {
		why  string
		edit func(f *wire.ClientCalled)
		code wire.Code
	}{
		{"the game says no", func(*wire.ClientCalled) {}, wire.CodeHandler},
		{"a result that breaks a constraint", func(f *wire.ClientCalled) { f.Args = coretest.Encode(t, "long") }, wire.CodeHandler},
		{"no object", func(f *wire.ClientCalled) { f.Alias = 9 }, wire.CodeNoObject},
		{"no field", func(f *wire.ClientCalled) { f.Field = fields.MaxNumber }, wire.CodeNoField},
		{"no call", func(f *wire.ClientCalled) { f.Field = x.class.FieldByName("Say").Number }, wire.CodeNoField},
		{"no handler", func(f *wire.ClientCalled) { f.Field = x.class.FieldByName("Buy").Number }, wire.CodeNoAI},
		{"wrong value", func(f *wire.ClientCalled) { f.Args = coretest.Encode(t, 5) }, wire.CodeValue},
	} {
		f := x.called(1, 7, "Joe")
		c.edit(f)
		x.feed(f)
		out := x.sent()
		require.Len(t, out, 1, c.why)
		got := out[0].(*wire.ClientAnswer)
		require.Equal(t, c.code, got.Code, "%s: %s", c.why, got)
		require.EqualValues(t, 7, got.Call, c.why)
		require.EqualValues(t, 15, a.HP, "%s: what it changed is undone", c.why)
	}
}

// The object is not the client's any more when its handler comes back from a wait: what that changes is lost, and so the call has
// failed.
func TestOwnersEffectsOnWhatIsGone(t *testing.T) {
	x := newClientTest(t)
	x.enter(1, 1, true, "Name", "Flippy", "HP", 15)
	x.Duel = func(ctx context.Context, a *coretest.Avatar, _ string) (coretest.Answer, error) {
		if err := x.c.Sleep(ctx, time.Millisecond); err != nil {
			return coretest.Answer{}, err
		}
		a.HP = 20
		return coretest.Answer{Text: "yes"}, nil
	}
	x.feed(x.called(1, 7, "Joe"))
	x.feed(&wire.ClientLeave{Alias: 1, Reason: wire.LeaveMoved}, &wire.ClientLeaveOwner{Alias: 1, Reason: wire.LeaveMoved})
	x.sent()
	x.tick(coretest.Second)
	out := x.sent()
	require.Len(t, out, 1, "%v", out)
	require.Equal(t, wire.CodeHandler, out[0].(*wire.ClientAnswer).Code)
	require.ErrorIs(t, x.Errs[0], repository.ErrNoObject)
}

// Clients do not call owners, not even by a grant; nothing is answered after the end of the session.
func TestOwnerCallsAreNotForClients(t *testing.T) {
	x := newClientTest(t)
	a := x.enter(1, 1, true, "Name", "Flippy")
	require.NoError(t, x.c.Allow(&a.Object, "Duel"))
	err := x.do(func(ctx context.Context) error { _, err := a.Duel.Call(ctx, "me"); return err })
	require.ErrorIs(t, *err, repository.ErrDenied)
	require.Empty(t, x.sent())

	x.Duel = func(ctx context.Context, a *coretest.Avatar, _ string) (coretest.Answer, error) {
		_, err := a.Buy.Call(ctx, coretest.Order{Item: "sword"})
		return coretest.Answer{Text: "yes"}, err
	}
	x.feed(x.called(1, 7, "Joe"))
	require.IsType(t, &wire.ClientCall{}, x.sent()[0])
	x.feed(&wire.ClientEject{Reason: wire.ReasonKicked})
	require.Empty(t, x.sent())
}

// The numbers of calls begin again in each session, so a late answer would be taken for that of another call.
func TestAnswerStaysInItsSession(t *testing.T) {
	x := newClientTest(t)
	x.c.Config.Login = func(context.Context) error { return nil }
	x.enter(1, 1, true, "Name", "Flippy")
	x.Duel = func(ctx context.Context, _ *coretest.Avatar, _ string) (coretest.Answer, error) {
		return coretest.Answer{Text: "late"}, x.c.Sleep(ctx, time.Second)
	}
	x.feed(x.called(1, 7, "Joe"))
	x.feed(&wire.ClientEject{Reason: wire.ReasonInternal})
	x.c.Connected(true, x.now)
	x.feed(&wire.ClientWelcome{Session: do.NewID(1, 1, 8), Partitions: 4})
	require.True(t, x.c.Ready())
	x.c.Tick(x.now + 2*coretest.Second)
	require.True(t, x.c.Quiet())
	for _, f := range x.sent() {
		require.NotEqual(t, wire.FrameClientAnswer, f.FrameType(), f)
	}
}
