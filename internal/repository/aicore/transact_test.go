package aicore

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// row is a stored avatar, as a process loads it that is not its AI.
func (x *aiTest) row(id do.ID, name string, gold int) *coretest.AvatarAI {
	a := do.New[coretest.AvatarAI]()
	a.World = x.World
	in, err := binding.Bind(a)
	require.NoError(x.t, err)
	in.Attach(id, nil, nil)
	for it := coretest.Values(x.t, x.class, "Name", name, "Gold", gold).Iter(); it.Next(); {
		_, _, err := in.Apply(it.Number(), it.Value())
		require.NoError(x.t, err)
	}
	return a
}

// A row is part of a transaction, and comes to life here before that is decided. Whether with the values from before or
// after, its State is asked; its handlers wait for that.
func TestRowOfATransactionComesToLife(t *testing.T) {
	for _, committed := range []bool{true, false} {
		t.Run(fmt.Sprint(committed), func(t *testing.T) {
			x := newAITest(t)
			x.Buy = func(ctx context.Context, a *coretest.AvatarAI, o coretest.Order) (coretest.Receipt, error) {
				a.Gold -= 1
				return coretest.Receipt{}, nil
			}
			id := do.NewID(2, 1, 5)
			row, b := x.row(id, "Flippy", 10), x.stored("Goofy")
			result, tx := x.trade(row, b)
			x.step(&wire.EnterAI{Entry: wire.Entry{
				DO: id, Class: x.class.Number(), Version: do.Version{Inc: 1}, Location: coretest.StreetAt, AI: x.a.Channel(),
				Fields: coretest.Values(t, x.class, "Name", "Flippy", "HP", 100, "Gold", 10),
			}})
			a := x.a.Find(id).(*coretest.AvatarAI)
			x.step(x.call(a, 77, "tea"))
			require.Empty(t, x.sent(), "no handler counts with values that are in doubt")
			want := 10
			if committed {
				want = 5
				x.step(&wire.Done{Context: tx.Context})
				require.NoError(t, *result)
				get, other := x.asked()
				require.Empty(t, other)
				x.step(x.is(get[id], 2, "Name", "Flippy", "HP", 100, "Gold", 5))
			} else {
				x.step(&wire.Failed{Context: tx.Context, Code: wire.CodeConstraint})
				require.ErrorIs(t, *result, wire.CodeConstraint)
			}
			require.EqualValues(t, want, row.Gold)
			require.Equal(t, coretest.Values(t, x.class, "Gold", want-1), x.one().(*wire.Bundle).Ops[0].Fields)
		})
	}
}

// What fn does besides changing fields is refused: a save, an event or a wait would send its changes past the transaction, which
// may then not be done.
func TestTransactionOnlyChangesFields(t *testing.T) {
	x := newAITest(t)
	a, b := x.stored("Flippy"), x.stored("Goofy")
	x.sent()
	do1 := func(name string, act func(ctx context.Context) error) {
		t.Run(name, func(t *testing.T) {
			var inside error
			result := x.do(func(ctx context.Context) error {
				return x.a.Transact(ctx, func() error {
					a.Gold, b.Gold = a.Gold-5, b.Gold+5
					inside = act(ctx)
					return nil
				}, []*do.Object{&a.Object, &b.Object})
			})
			require.ErrorIs(t, inside, ErrTransaction)
			if name == "move" || name == "create" { // the gold may have paid for that
				require.Empty(t, x.afterRoundTrips())
				require.ErrorIs(t, *result, inside)
				require.Zero(t, a.Gold)
				return
			}

			tx := x.transaction()
			require.Len(t, tx.Parts, 2)
			x.step(&wire.Failed{Context: tx.Context, Code: wire.CodeConstraint})
			require.ErrorIs(t, *result, wire.CodeConstraint)
			require.EqualValues(t, []int64{0, 0}, []int64{a.Gold, b.Gold})
			require.Empty(t, x.sent())
		})
	}
	do1("save", func(context.Context) error { return a.Save() })
	do1("event", func(context.Context) error { return a.Say.Send("bought") })
	do1("move", func(context.Context) error { return a.Move(do.Location{Parent: coretest.Street, Zone: 21}) })
	do1("sleep", func(ctx context.Context) error { return x.a.Sleep(ctx, time.Second) })
	do1("send", func(context.Context) error { return x.a.Send(do.ObjectChannel(a.ID()), &wire.DeleteRAM{DO: a.ID()}) })
	do1("create", func(context.Context) error {
		return x.a.Create(do.New[coretest.AvatarAI](), Place{At: coretest.StreetAt})
	})
	do1("transact", func(ctx context.Context) error {
		return x.a.Transact(ctx, func() error { a.Gold++; return nil }, []*do.Object{&a.Object})
	})
}

// The State that coordinates a transaction is lost, and the database role lives on. The handler does not wait for its timeout.
func TestTransactionEndsWithItsCoordinator(t *testing.T) {
	x := newAITest(t)
	x.step(shardOf(2))
	a, b := x.row(do.NewID(2, 1, 5), "Flippy", 10), x.row(do.NewID(2, 1, 6), "Goofy", 10)
	x.sent()
	result, tx := x.trade(a, b)
	x.step(&wire.LinkLost{Dead: true, Hosts: []do.Range{do.PartitionRange(do.KindObject, 2)}})
	out := x.sent()
	i := slices.IndexFunc(out, func(m wire.Message) bool { return m.Body.Type() == wire.TypeDBOutcome })
	require.NotEqual(t, -1, i, "%v", out)
	x.step(&wire.DBDecided{Context: out[i].Body.Facts().Context, Tx: tx.Tx, Committed: true})
	require.NoError(t, *result)
	require.EqualValues(t, 15, b.Gold)
}
