package ai_test

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/testcluster"
)

// One handler may make a whole level, change all of it, move it and clear it away: the time for that grows with the number of objects.
func TestHandlerOfVeryManyObjects(t *testing.T) {
	const n = 5000
	c := testcluster.New(t)
	registry := do.NewRegistry()
	require.NoError(t, errors.Join(registry.Class(Pile{}), registry.Class(Coin{})))
	r := runAI(t, c, "level", registry)
	first, second := do.WellKnown(3), do.WellKnown(4)
	on(t, r, func(ctx context.Context) error {
		return errors.Join(r.CreateWait(ctx, do.New[Pile](), ai.Place{ID: first}), r.CreateWait(ctx, do.New[Pile](), ai.Place{ID: second}))
	})
	on(t, r, func(context.Context) error {
		for range n {
			if err := r.Create(do.New[Coin](), do.Location{Parent: first, Zone: 1}); err != nil {
				return err
			}
		}
		return nil
	})
	each := func(fn func(x *Coin) error) {
		on(t, r, func(context.Context) (err error) {
			for _, x := range ai.FindAll[Coin](r) {
				err = errors.Join(err, fn(x))
			}
			return err
		})
	}
	each(func(x *Coin) error { x.Worth++; return nil })
	each(func(x *Coin) error { return x.Move(do.Location{Parent: second, Zone: 2}) })
	there := 0
	for _, o := range c.Truth() {
		if o.Location == (do.Location{Parent: second, Zone: 2}) {
			there++
		}
	}
	require.Equal(t, n, there)
	each(func(x *Coin) error { return x.Delete() })
	require.Len(t, c.Truth(), 2)
}
