package aicore

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// What a handler deletes is gone for this process at once, with what is below it; handlers of it wait for its State.
func TestWhatIsDeletedIsGoneAtOnce(t *testing.T) {
	for name, refused := range map[string]bool{"done": false, "refused": true} {
		t.Run(name, func(t *testing.T) {
			x := newAITest(t)
			a := x.made("Flippy", Place{})
			below := x.made("Hat", Place{At: do.Location{Parent: a.ID(), Zone: 1}})
			wins := 0
			x.Buy = func(ctx context.Context, a *coretest.AvatarAI, o coretest.Order) (coretest.Receipt, error) {
				wins++
				require.NoError(t, a.Delete())
				require.ErrorIs(t, a.Delete(), repository.ErrNoObject)
				require.Nil(t, x.a.Find(a.ID()))
				require.Nil(t, x.a.Find(below.ID()))
				require.Empty(t, x.a.FindAll(func(any) bool { return true }))
				return coretest.Receipt{Paid: 1}, nil
			}
			x.step(x.call(a, 1, "it"), x.call(a, 2, "it"))
			b := x.one().(*wire.Bundle)
			require.Equal(t, wire.OpDelete, b.Ops[0].Kind)
			require.Equal(t, 1, wins)
			if refused {
				x.step(&wire.Failed{Context: b.Context, DO: a.ID(), Code: wire.CodeOverload})
				require.Equal(t, 2, wins, "it is back, and whoever waited has a turn")
				return
			}
			x.step(&wire.Deleted{DO: a.ID(), Version: do.Version{Inc: 1, N: 2}})
			x.accept(b)
			require.Equal(t, 1, wins)
			require.Equal(t, wire.CodeGone, x.one().(*wire.Bundle).Ops[0].Reply.Code)
		})
	}
	x := newAITest(t)
	a := x.made("Flippy", Place{})
	err := x.do(func(context.Context) error {
		require.NoError(t, a.Delete())
		return errors.New("no")
	})
	require.EqualError(t, *err, "no")
	require.Empty(t, x.sent())
	require.NotNil(t, x.a.Find(a.ID()))
}

// A handler that was refused because its values were old runs again on the present ones; one that has sent something before tells
// its caller.
func TestHandlerWithOldValuesRunsAgain(t *testing.T) {
	x := newAITest(t)
	a := x.made("Flippy", Place{})
	runs := 0
	x.Buy = func(ctx context.Context, a *coretest.AvatarAI, o coretest.Order) (coretest.Receipt, error) {
		runs++
		if o.Item == "late" {
			a.HP--
			if err := x.a.Sleep(ctx, 1); err != nil {
				return coretest.Receipt{}, err
			}
		}
		a.Gold += 5
		return coretest.Receipt{Paid: int64(a.Gold)}, nil
	}
	refuse := func(b *wire.Bundle, gold int) {
		x.step(&wire.Failed{Context: b.Context, DO: a.ID(), Code: wire.CodeConflict, Fields: coretest.Values(t, x.class, "Gold", gold)})
	}
	x.step(x.call(a, 1, "tea"), x.call(a, 2, "tea"))
	out := x.sent()
	require.Len(t, out, 2, "the second goes on at once")
	refuse(out[0].Body.(*wire.Bundle), 500)
	refuse(out[1].Body.(*wire.Bundle), 500)
	out = x.sent()
	require.Len(t, out, 2)
	first, second := out[0].Body.(*wire.Bundle), out[1].Body.(*wire.Bundle)
	require.Equal(t, coretest.Values(t, x.class, "Gold", 505), first.Ops[0].Fields)
	require.Equal(t, coretest.Values(t, x.class, "Gold", 510), second.Ops[0].Fields)
	require.Equal(t, 4, runs)
	x.accept(first, second)

	x.step(x.call(a, 3, "tea"))
	for gold := range 2 {
		refuse(x.one().(*wire.Bundle), gold)
	}
	refuse(x.one().(*wire.Bundle), 7)
	require.Equal(t, wire.CodeConflict, x.one().(*wire.Bundle).Ops[0].Reply.Code, "three times are enough")
	require.EqualValues(t, 7, a.Gold)

	runs = 0
	x.step(x.call(a, 4, "late"))
	x.accept(x.one())
	x.tick(1)
	refuse(x.one().(*wire.Bundle), 8)
	require.Equal(t, wire.CodeConflict, x.one().(*wire.Bundle).Ops[0].Reply.Code)
	require.Equal(t, 1, runs)
}

// Another AI has the object when the handler hears that its values were old: it says that it does not run the object, so that the
// other one is asked.
func TestHandlerOfWhatAnotherAIHasIsNotRepeated(t *testing.T) {
	x := newAITest(t)
	a := x.made("Flippy", Place{})
	x.Buy = func(_ context.Context, a *coretest.AvatarAI, _ coretest.Order) (coretest.Receipt, error) {
		a.Mood = "busy"
		return coretest.Receipt{Paid: 1}, nil
	}
	x.step(x.call(a, 1, "tea"))
	b := x.one().(*wire.Bundle)
	x.step(
		&wire.ChangingOwner{DO: a.ID(), Version: do.Version{Inc: 1, N: 2, M: 1}, Old: x.a.Channel(), New: do.Session(do.NewID(0, 1, 9))},
		&wire.ChangingAI{DO: a.ID(), Version: do.Version{Inc: 1, N: 2, M: 2}, Old: x.a.Channel(), New: do.AI(do.NewID(0, 1, 9))},
	)
	x.step(&wire.Failed{Context: b.Context, DO: a.ID(), Code: wire.CodeConflict})
	require.Equal(t, wire.CodeNoObject, x.one().(*wire.Bundle).Ops[0].Reply.Code)
}

// A task that waits to be repeated ends with the repository: somebody waits for it.
func TestClosingEndsWhatWaitsToBeRepeated(t *testing.T) {
	x := newAITest(t)
	a, b, c := x.made("Flippy", Place{Partition: 1}), x.made("Goofy", Place{Partition: 2}), x.made("Sam", Place{Partition: 1})
	pay := func(from, to *coretest.AvatarAI) *error {
		return x.do(func(context.Context) error {
			for _, o := range []*coretest.AvatarAI{from, to} {
				if err := x.a.Change(&o.Object); err != nil {
					return err
				}
				o.Gold++
			}
			return nil
		})
	}
	pay(a, b)
	x.one()
	waits := pay(c, a)
	require.Empty(t, x.sent())
	require.ErrorIs(t, *waits, coretest.ErrPending)
	x.a.Close()
	require.ErrorIs(t, *waits, loop.ErrClosed)
}

// What a handler changes on objects that it has from before is sent, too: in dev mode with the rest, and the handler is named.
func TestNothingThatIsSetIsLostInSilence(t *testing.T) {
	for name, dev := range map[string]bool{"dev": true, "production": false} {
		t.Run(name, func(t *testing.T) {
			x := newAITest(t, func(c *Config) { c.Dev = dev })
			x.a.Scheduler.OwnLoop()
			a, kept := x.made("Flippy", Place{Partition: 1}), x.made("Goofy", Place{Partition: 1})
			x.Buy = func(ctx context.Context, a *coretest.AvatarAI, o coretest.Order) (coretest.Receipt, error) {
				a.Gold--
				kept.Gold++
				return coretest.Receipt{}, nil
			}
			x.step(x.call(a, 1, "tea"))
			b := x.one().(*wire.Bundle)
			if dev {
				require.Len(t, b.Ops, 3)
				require.ErrorContains(t, x.Errs[0], "OnBuy of Avatar "+a.ID().String()+" has set Gold of Avatar "+kept.ID().String())
				return
			}
			require.Len(t, b.Ops, 2)
			x.accept(b)
			x.tick(coretest.Second)
			require.Equal(t, coretest.Values(t, x.class, "Gold", 1), x.one().(*wire.SetFields).Fields)
			x.tick(coretest.Second)
			require.Empty(t, x.sent())
		})
	}
}

// A value that is refused is in nobody's way: it is as it was, and what else was set leaves with the next save.
func TestRefusedValueIsInNobodysWay(t *testing.T) {
	x := newAITest(t)
	a := x.made("Flippy", Place{})
	a.Name, a.HP = strings.Repeat("x", 100), 7
	require.Error(t, a.Save())
	require.Equal(t, "Flippy", a.Name)
	require.NoError(t, a.Save())
	require.Equal(t, coretest.Values(t, x.class, "HP", 7), x.one().(*wire.SetFields).Fields)
}

// What a handler sends to others leaves when what it did is applied, and never if that is refused; what comes later to the same
// channel keeps its place.
func TestMessagesWaitForTheirBundle(t *testing.T) {
	x := newAITest(t)
	a := x.made("Flippy", Place{})
	one, two := do.Session(do.NewID(9, 9, 1)), do.Session(do.NewID(9, 9, 2))
	x.do(func(context.Context) error {
		require.NoError(t, x.a.Change(&a.Object))
		a.HP--
		return errors.Join(x.a.Send(one, &wire.Eject{Text: "first"}), x.a.Send(two, &wire.Eject{Text: "first"}))
	})
	set := x.one()
	x.do(func(context.Context) error { return x.a.Send(one, &wire.Eject{Text: "second"}) })
	require.Empty(t, x.sent())
	x.accept(set)
	var texts []string
	for _, m := range x.sent() {
		texts = append(texts, m.Body.(*wire.Eject).Text)
	}
	require.Equal(t, []string{"first", "first", "second"}, texts)
	x.do(func(context.Context) error {
		x.a.Find(a.ID()).(*coretest.AvatarAI).HP--
		return x.a.Send(one, &wire.Eject{Text: "third"})
	})
	x.step(&wire.Failed{Context: x.one().(*wire.Bundle).Context, DO: a.ID(), Code: wire.CodeValue})
	require.Empty(t, x.sent())
}

// A commit waits for as long as the database takes no writes. Others of the same object are refused meanwhile, and nobody waits for
// that first one because of it.
func TestCommitThatWaitsIsInNobodysWay(t *testing.T) {
	x := newAITest(t)
	a := x.made("Flippy", Place{})
	x.sent()
	commit := func(ctx context.Context) error {
		a.Gold++
		return a.Commit(ctx)
	}
	x.do(commit)
	x.one()
	for range 2 {
		refused := x.do(commit)
		x.step(&wire.Failed{Context: x.one().(*wire.Bundle).Context, DO: a.ID(), Code: wire.CodeReadOnly})
		require.ErrorIs(t, *refused, wire.CodeReadOnly)
	}
}
