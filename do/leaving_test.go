package do_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
)

type Lamplighter struct{ do.Object }

type LamplighterAI struct {
	Lamplighter
	to do.Location
}

func (l *LamplighterAI) OnBeforeLeave(to do.Location) { l.to = to }

type CarelessLamplighterAI struct{ Lamplighter }

func (*CarelessLamplighterAI) OnBeforeLeave() {}

// Usher has a field with the name of the hook, and so a method that looks exactly like it.
type Usher struct {
	do.Object
	BeforeLeave do.Event[do.Location] `do:"clsend,airecv"`
}

type UsherAI struct{ Usher }

func (*UsherAI) OnBeforeLeave(do.Location) {}

func TestOnBeforeLeaveIsAHookOfAIs(t *testing.T) {
	r := do.NewRegistry()
	require.NoError(t, r.Behave(func() *LamplighterAI { return new(LamplighterAI) }))

	b, to := binding.BehaviourFor(r, "Lamplighter", do.SideAI), do.Location{Parent: do.WellKnown(1), Zone: 2}
	in, err := b.New()
	require.NoError(t, err)
	require.NoError(t, b.BeforeLeave(t.Context(), in, to))
	require.Equal(t, to, in.Target().(*LamplighterAI).to)

	err = do.NewRegistry().BehaveAs(do.SideClient, func() *LamplighterAI { return new(LamplighterAI) })
	require.ErrorContains(t, err, "only the AI hears")

	err = do.NewRegistry().Behave(func() *CarelessLamplighterAI { return new(CarelessLamplighterAI) })
	require.ErrorContains(t, err, "do.Location")
}

func TestTheHandlerOfAFieldNeverBecomesTheLeaveHook(t *testing.T) {
	r := do.NewRegistry()
	require.NoError(t, r.Behave(func() *UsherAI { return new(UsherAI) }))

	b := binding.BehaviourFor(r, "Usher", do.SideAI)
	require.False(t, b.HearsLeave())
	require.True(t, b.Handles(b.Class().Fields()[0].Number))
}
