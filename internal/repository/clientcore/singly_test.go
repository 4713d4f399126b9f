package clientcore

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

func TestOwnersAnswerIsTheFirstRefusalAmongItsEffects(t *testing.T) {
	x := newClientTest(t)
	x.enter(1, 1, true, "Name", "Flippy", "HP", 15)
	x.Duel = func(_ context.Context, a *coretest.Avatar, _ string) (coretest.Answer, error) {
		a.HP = 20
		return coretest.Answer{Text: "yes"}, a.Say.Send("en garde")
	}
	x.feed(x.called(1, 7, "Joe"))
	out := x.sent()
	require.Len(t, out, 2)
	x.feed(&wire.ClientRefused{Context: out[0].(*wire.ClientSet).Context, Alias: 1, Code: wire.CodeRate})
	require.Empty(t, x.sent())
	x.feed(&wire.ClientDone{Context: out[1].(*wire.ClientSet).Context, Version: do.Version{Inc: 1, N: 2}})
	require.Equal(t, []wire.Frame{&wire.ClientAnswer{Call: 7, Code: wire.CodeRate}}, x.sent())
}

func TestClientCannotUnsetAField(t *testing.T) {
	x := newClientTest(t)
	a := x.enter(1, 1, true, "Name", "Flippy", "Mood", "glad")
	require.NoError(t, a.Unset(&a.Mood))
	require.ErrorIs(t, a.Save(), repository.ErrDenied)
	require.Equal(t, "glad", a.Mood)
	require.Empty(t, x.sent())
}

func TestRefusedMoveEndsWhereTheAgentSaysTheObjectIs(t *testing.T) {
	x := newClientTest(t)
	a := x.enter(1, 1, true, "Name", "Flippy")
	require.NoError(t, a.Move(do.Location{Parent: coretest.Street, Zone: 21}))
	there := do.Location{Parent: coretest.Street, Zone: 30}
	x.feed(&wire.ClientRefused{Context: x.sent()[0].(*wire.ClientMove).Context, Alias: 1, Code: wire.CodeDenied, Location: there})
	require.Equal(t, there, a.Location())
}
