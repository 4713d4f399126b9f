package clientcore

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// newSession loses the client's session, and gives it another one.
func (x *clientTest) newSession() {
	x.t.Helper()
	x.c.Lost(errors.New("the network is down"), x.now)
	require.True(x.t, x.c.Away())
	x.c.Connected(false, x.now)
	x.sent()
	sum := x.c.Config.Registry.Schema().Fingerprint()
	x.feed(&wire.ClientWelcome{Session: do.NewID(1, 1, 8), Schema: sum[:], Partitions: 4, Now: 5})
}

// The game's own interests are opened again in a new session. What the cluster opens there while the game logs in is not asked for.
func TestOnlyOwnInterestsAreOpenedAgain(t *testing.T) {
	x := newClientTest(t)
	x.c.Config.Login = func(ctx context.Context) error { return x.c.Sleep(ctx, time.Second) }
	h, err := x.c.AddInterest(coretest.StreetAt.Parent, 1, 2)
	require.NoError(t, err)
	x.newSession()
	x.feed(&wire.ClientInterestOpened{Handle: serverHandle + 1, Parent: coretest.StreetAt.Parent, Zones: []do.Zone{7}})
	x.tick(2 * coretest.Second)
	require.Equal(t, []wire.Frame{
		&wire.ClientAddInterest{Context: wire.ContextReopening | 2, Handle: h.id, Parent: coretest.StreetAt.Parent, Zones: []do.Zone{1, 2}},
	}, x.sent())
}

// A Login that opens the zones where the player begins has one interest in them in every session, not one more each time.
func TestLoginOpensItsInterestAgain(t *testing.T) {
	x := newClientTest(t)
	var view *Handle
	x.c.Config.Login = func(context.Context) (err error) {
		view, err = x.c.AddInterest(coretest.StreetAt.Parent, 2, 1)
		return err
	}
	other, err := x.c.AddInterest(coretest.StreetAt.Parent, 1)
	require.NoError(t, err)
	x.newSession()
	first := view
	x.newSession()
	require.Same(t, first, view)
	require.Equal(t, []*Handle{other, view}, x.c.Handles())
	require.Equal(t, []wire.Frame{
		&wire.ClientAddInterest{Context: 4, Handle: view.id, Parent: coretest.StreetAt.Parent, Zones: []do.Zone{1, 2}},
		&wire.ClientAddInterest{Context: wire.ContextReopening | 5, Handle: other.id, Parent: coretest.StreetAt.Parent, Zones: []do.Zone{1}},
	}, x.sent())
}

// After a restart a client is let in before anybody serves logins. It tries again; what is refused for good ends it.
func TestLoginWaitsForTheCluster(t *testing.T) {
	x := newClientTest(t)
	runs := 0
	answer := error(&wire.Error{Code: wire.CodeNoAI})
	x.c.Config.Login = func(context.Context) error { runs++; return answer }
	x.newSession()
	require.Equal(t, 1, runs)
	x.tick(coretest.Second)
	require.Equal(t, 2, runs)
	require.NoError(t, x.c.Err())
	answer = &wire.Error{Code: wire.CodeDenied}
	x.tick(coretest.Second)
	require.Equal(t, 3, runs)
	require.ErrorIs(t, x.c.Err(), wire.CodeDenied)
}

// A client that has never played waits for the cluster, too, but not for long. The time counts from the first failure,
// which may come only at the deadline of a call.
func TestFirstLoginWaitsForAWhile(t *testing.T) {
	x := newClientTest(t)
	x.tick(60 * coretest.Second)
	answer := wire.CodeTimeout.Err("")
	x.c.Config.Login = func(context.Context) error { return answer }
	x.c.login() // as the first welcome does
	x.tick(1)

	for i := range 20 {
		require.NoError(t, x.c.Err())
		answer = []wire.Code{wire.CodeRate, wire.CodeNoObject, wire.CodeUnknown, wire.CodeNoAI}[i%4].Err("")
		x.tick(coretest.Second / 2)
	}
	require.ErrorIs(t, x.c.Err(), wire.CodeNoAI)
}

func TestFirstLoginIsRefusedAtOnce(t *testing.T) {
	for _, code := range []wire.Code{
		wire.CodeDenied, wire.CodeUnique, wire.CodeHandler, wire.CodeNoObject, wire.CodeRate, wire.CodeOverload,
	} {
		x := newClientTest(t)
		x.c.Config.Login = func(context.Context) error { return code.Err("") }
		x.c.login()
		x.tick(1)
		require.ErrorIs(t, x.c.Err(), code)
	}
}

// After a failover the root is missing until its AI has restored it. Only an object that stays missing ends the client.
func TestLoginWaitsForTheRoot(t *testing.T) {
	x := newClientTest(t)
	runs := 0
	answer := wire.CodeNoParent.Err("")
	x.c.Config.Login = func(context.Context) error { runs++; return answer }
	x.newSession()
	for i, err := range []error{
		wire.CodeClosed.Err("the parent was deleted"), wire.CodeNoObject.Err(""),
		loop.ErrClosed, nil,
	} {
		answer = err
		x.tick(coretest.Second / 2)
		require.NoError(t, x.c.Err())
		require.Equal(t, i+2, runs)
	}

	answer = wire.CodeNoObject.Err("")
	x.newSession()
	for range restoreTries {
		require.NoError(t, x.c.Err())
		x.tick(coretest.Second / 2)
	}
	require.ErrorIs(t, x.c.Err(), wire.CodeNoObject)
}

func TestInterestIsOpenedAgainWhenItsParentIsRestored(t *testing.T) {
	x := newClientTest(t)
	x.c.Config.Login = func(context.Context) error { return nil }
	h, err := x.c.AddInterest(coretest.StreetAt.Parent, 1)
	require.NoError(t, err)
	x.newSession()
	for _, code := range []wire.Code{wire.CodeNoParent, wire.CodeNoParent, wire.CodeOK} {
		frames := x.sent()
		require.Len(t, frames, 1)
		x.feed(&wire.ClientInterestDone{Context: frames[0].(*wire.ClientAddInterest).Context, Handle: h.id, Code: code})
		x.tick(coretest.Second / 2)
	}
	require.Empty(t, x.sent())
	done, err := h.Done()
	require.True(t, done)
	require.NoError(t, err)
}

func TestReopenedInterestIsClosedIfItIsNoLongerAllowed(t *testing.T) {
	x := newClientTest(t)
	x.c.Config.Login = func(context.Context) error { return nil }
	h, err := x.c.AddInterest(coretest.StreetAt.Parent, 1)
	require.NoError(t, err)
	require.Zero(t, h.newest&wire.ContextReopening, "the game has opened it")
	x.newSession()
	for _, code := range []wire.Code{wire.CodeNoParent, wire.CodeDenied} {
		require.False(t, h.Closed())
		frames := x.sent()
		require.Len(t, frames, 1)
		asked := frames[0].(*wire.ClientAddInterest).Context
		require.EqualValues(t, uint32(1<<31), asked&(1<<31))
		x.feed(&wire.ClientInterestDone{Context: asked, Handle: h.id, Code: code})
		x.tick(coretest.Second / 2)
	}
	require.True(t, h.Closed())
	_, err = h.Done()
	require.ErrorIs(t, err, wire.CodeDenied)
	require.Empty(t, x.c.Handles())
}
