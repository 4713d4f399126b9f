package aicore

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// laneSets returns the sets that the AI has sent, none of which may have become a Write.
func (x *aiTest) laneSets() []wire.Set {
	x.t.Helper()
	require.Empty(x.t, repository.RequestsOf[*Write](&x.a.Requests))
	require.False(x.t, x.a.Quiet())
	return x.one().(*wire.SetEach).Sets
}

func (x *aiTest) acceptSets(sets ...wire.Set) { x.acceptEach(&wire.SetEach{Sets: sets}) }

func (x *aiTest) refuseSet(set wire.Set, code wire.Code) {
	x.refuse(set.Alone(do.Channel{}).Body, code)
}

// threeSteps returns a cart that has made three steps without an answer.
func threeSteps(t *testing.T) (x *aiTest, cart *CartAI, steps []wire.Set, round func()) {
	x, all, round := carts(t, 1)
	for range 3 {
		round()
	}

	steps = x.laneSets()
	require.Len(t, steps, 3)
	require.Equal(t, cartBody{X: 6, Input: 3}, all[0].Body)
	return x, all[0], steps, round
}

func TestEachStepInTheLaneExpectsTheResultOfTheLast(t *testing.T) {
	x, cart, steps, _ := threeSteps(t)
	for i, step := range steps[1:] {
		_, before := fieldset.Lone(cart.Class(), steps[i].Fields)
		require.Equal(t, fieldset.Had(cart.Class(), step.Fields, func(int) []byte { return before }), step.Had)
		require.Equal(t, steps[i].Context, step.After)
	}

	x.acceptSets(steps...)
	require.True(t, x.a.Quiet())
}

func TestStepsBehindARefusedOneAreRepeatedAtOnce(t *testing.T) {
	x, cart, steps, _ := threeSteps(t)
	x.acceptSets(steps[0])
	x.refuseSet(steps[1], wire.CodeConflict)
	require.Equal(t, cartBody{X: 4, Input: 3}, cart.Body, "the first input, and the only one that is still there")

	again := x.one()
	x.refuseSet(steps[2], wire.CodeConflict)
	x.acceptEach(again)
	require.Equal(t, cartBody{X: 4, Input: 3}, cart.Body)
	require.True(t, x.a.Quiet())
	require.Empty(t, x.Errs)
}

func TestHandlerThatHasReadAStepFailsWithIt(t *testing.T) {
	x, cart, steps, _ := threeSteps(t)
	var seen []int32
	x.do(func(context.Context) error {
		seen = append(seen, x.a.Find(cart.ID()).(*CartAI).Body.X)
		return nil
	})

	x.acceptSets(steps[:2]...)
	x.refuseSet(steps[2], wire.CodeValue)
	require.Equal(t, []int32{6, 4}, seen)
	require.ErrorIs(t, x.reported(), wire.CodeValue)
}

func TestStepThatHasWaitedInItsStateIsAnsweredAlone(t *testing.T) {
	x, cart, steps, _ := threeSteps(t)
	x.accept(steps[0].Alone(do.Channel{}).Body)
	x.acceptSets(steps[1:]...)

	require.True(t, x.a.Quiet())
	require.Equal(t, cartBody{X: 6, Input: 3}, cart.Body)
}

func TestLostLinkUndoesTheLane(t *testing.T) {
	x, cart, steps, _ := threeSteps(t)
	x.acceptSets(steps[0])
	x.a.Lost(context.Canceled, x.now)

	require.Equal(t, cartBody{X: 2, Input: 1}, cart.Body)
}

func TestTicksAreHeldWhileTheLaneIsOverdue(t *testing.T) {
	x, a, _, _ := twoShards(t)
	x.a.StartTicks(100*time.Millisecond, func(context.Context, time.Duration) error {
		x.find(a).Look++
		return nil
	})
	for range 20 {
		x.tick(int64(100 * time.Millisecond))
	}

	sets := x.one().(*wire.SetEach).Sets
	require.Len(t, sets, 3)

	x.acceptSets(sets...)
	require.Equal(t, coretest.Values(t, x.class, "Look", 20), x.one().(*wire.SetEach).Sets[0].Fields)
}

func TestDeletingALeafLeavesTheLaneAlone(t *testing.T) {
	x, walker, coin, _ := twoShards(t)
	x.unbooked(walker, 1)
	x.do(func(context.Context) error { return x.find(coin).Delete() })

	require.Empty(t, x.a.Objects[walker.ID()].Unanswered)
}

// Answers are always a round behind and in reverse order, and contexts wrap around meanwhile.
func TestLaneThatIsNeverEmptyKeepsItsValues(t *testing.T) {
	const rounds = 30
	x, all, round := carts(t, 100)
	x.a.Requests.Last = repository.MaxContext - 1050

	var open []wire.Set
	for range rounds {
		round()
		next := x.laneSets()
		for i := range open {
			x.acceptSets(open[len(open)-1-i])
		}
		open = next
	}

	for i, set := range open {
		x.refuseSet(set, wire.CodeValue)
		require.Equal(t, cartBody{X: 2 * (rounds - 1), Input: rounds}, all[i].Body)
	}
}

// Its handler would be undone, and started again without end.
func TestClosedRepositoryHandlesNoInput(t *testing.T) {
	x, _, round := carts(t, 1)
	x.a.Close()

	x.a.Scheduler.HoldBack = func(r loop.Runnable) bool {
		require.NotNil(t, r.Step, "a handler is about to start")
		return false
	}
	round()
}

func TestInputsStayFilled(t *testing.T) {
	x, cart, steps, round := threeSteps(t)
	x.acceptSets(steps...)
	kept := cart.Pedal.Inputs
	round()
	x.acceptSets(x.laneSets()...)

	require.EqualValues(t, 4, cart.Pedal.First)
	require.Equal(t, []pedal{{By: 2}}, cart.Pedal.Inputs)
	require.NotSame(t, &kept[0], &cart.Pedal.Inputs[0])

	x.do(func(context.Context) error {
		x.a.Find(cart.ID()).(*CartAI).Pedal.Inputs[0].By = 9
		return context.Canceled
	})
	require.Equal(t, []pedal{{By: 2}}, cart.Pedal.Inputs, "a change is undone like any other")
}

func TestBorrowerAsksForTheIntervalOfReports(t *testing.T) {
	x, _, round := carts(t, 1)
	x.a.Config.Borrowing = EagerBorrowing()
	round()

	set := x.laneSets()[0]
	require.NotZero(t, set.Borrow)
	require.True(t, set.Paced)
}

// The new parent may be hidden, and a step must not reach the agents before the move does.
func TestLoansBelowAnObjectEndWhenItGetsAnotherParent(t *testing.T) {
	bay := do.Location{Parent: do.NewID(1, 1, 77), Zone: 1}
	for name, c := range map[string]struct {
		change func(x *aiTest, ship *CartAI)
		ends   bool
	}{
		"a handler moves it": {func(x *aiTest, ship *CartAI) {
			x.do(func(context.Context) error { return ship.Move(bay) })
		}, true},
		"a tick moves it while its State is behind": {func(x *aiTest, ship *CartAI) {
			x.once(func(context.Context) error { ship.Body.X++; return ship.Save() })
			x.tick(int64(300 * time.Millisecond))
			x.once(func(context.Context) error { return ship.Move(bay) })
		}, true},
		"it moves below its own deck": {func(x *aiTest, ship *CartAI) {
			deck := In[CartAI](x.a, ship.ID(), nil)[0]
			x.do(func(context.Context) error { return ship.Move(do.Location{Parent: deck.ID(), Zone: 1}) })
		}, true},
		"its missing parent is created": {func(x *aiTest, _ *CartAI) {
			require.NoError(t, x.a.Create(do.New[CartAI](), Place{ID: coretest.Street, At: bay}))
		}, true},
		"it only changes its zone": {func(x *aiTest, ship *CartAI) {
			x.do(func(context.Context) error { return ship.Move(do.Location{Parent: coretest.Street, Zone: 99}) })
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			x, all, _ := carts(t, 3)
			x.a.Config.Borrowing = EagerBorrowing()
			ship, deck, passenger := all[0], all[1], all[2]
			require.NoError(t, deck.Move(do.Location{Parent: ship.ID(), Zone: 1}))
			require.NoError(t, passenger.Move(do.Location{Parent: deck.ID(), Zone: 1}))
			x.accept(x.bodies()...)

			bypasses := func() bool {
				before := x.a.StepCounts().Bypassed.Load()
				x.once(func(context.Context) error { passenger.Body.X++; return passenger.Save() })
				return x.a.StepCounts().Bypassed.Load() > before
			}
			require.False(t, bypasses())
			asked := x.laneSets()[0]
			lent := wire.SetDone{Context: asked.Context, Version: do.Version{Inc: 1, N: 9}, Now: 1, Lent: true}
			x.step(&wire.DoneEach{Sets: []wire.SetDone{lent}})
			require.True(t, bypasses())
			x.bodies()

			c.change(x, ship)
			isReturn := func(b wire.Body) bool { _, is := b.(*wire.ReturnLoan); return is }
			require.Equal(t, c.ends, slices.ContainsFunc(x.bodies(), isReturn))
			require.Equal(t, !c.ends, bypasses())
		})
	}
}
