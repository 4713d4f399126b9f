package loading

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// kennels has a full street, one with room, and a purse.
type kennels struct {
	*world
	full, roomy do.Location
	purse       *Ledger
}

func newKennels(t *testing.T) *kennels {
	t.Helper()
	k := &kennels{world: newWorld(t), purse: &Ledger{Gold: 10}}
	full, roomy := &Street{Capacity: map[string]uint32{"Pet": 0}}, &Street{}
	k.Do(k.game, func(context.Context) error {
		_, err := ai.Insert(k.game, k.purse)
		return errors.Join(err, k.game.Create(k.purse, do.Location{}),
			k.game.Create(full, do.Location{}), k.game.Create(roomy, do.Location{}))
	})
	k.full, k.roomy = do.Location{Parent: full.ID(), Zone: 1}, do.Location{Parent: roomy.ID(), Zone: 1}
	return k
}

func (k *kennels) pay() { ai.Find[Ledger](k.game, k.purse.ID()).Gold-- }

func (k *kennels) adopt(ctx context.Context, at do.Location) error {
	return k.game.CreateWait(ctx, &Pet{}, ai.Place{At: at})
}

func (k *kennels) buy(ctx context.Context, at do.Location) error {
	return ai.Atomic(ctx, func(ctx context.Context) error {
		k.pay()
		return k.adopt(ctx, at)
	})
}

func TestRefusedCreateWaitUndoesNothingInSilence(t *testing.T) {
	for name, handler := range map[string]func(ctx context.Context, k *kennels) error{
		"a change": func(ctx context.Context, k *kennels) error {
			k.pay()
			_ = k.adopt(ctx, k.full)
			return nil
		},
		"a creation": func(ctx context.Context, k *kennels) error {
			_ = k.game.Create(&Street{}, do.Location{})
			_ = k.adopt(ctx, k.full)
			return nil
		},
		"a timer": func(ctx context.Context, k *kennels) error {
			k.game.After(time.Second, func(context.Context) error { return nil })
			_ = k.adopt(ctx, k.full)
			return nil
		},
		"Await": func(ctx context.Context, k *kennels) error {
			pet := &Pet{}
			k.pay()
			_ = k.game.Create(pet, k.full)
			_ = k.game.Await(ctx, &pet.Object)
			return nil
		},
		"more attempts": func(ctx context.Context, k *kennels) error {
			k.pay()
			_ = k.adopt(ctx, k.full)
			_ = k.adopt(ctx, k.roomy)
			_ = k.adopt(ctx, k.roomy)
			return nil
		},
		"a change before Atomic": func(ctx context.Context, k *kennels) error {
			k.pay()
			_ = k.buy(ctx, k.full)
			return nil
		},
		"a change in an outer Atomic": func(ctx context.Context, k *kennels) error {
			return ai.Atomic(ctx, func(ctx context.Context) error {
				k.pay()
				_ = k.buy(ctx, k.full)
				return nil
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			k := newKennels(t)
			err := k.try(k.game, func(ctx context.Context) error { return handler(ctx, k) })

			require.ErrorIs(t, err, ai.ErrTransaction)
			require.ErrorContains(t, err, "has also undone its other changes")
			require.EqualValues(t, 10, k.purse.Gold)
			require.Empty(t, ai.FindAll[Pet](k.game))
		})
	}
}

func TestHandlerMayGoOnIfARefusedCreateWaitHasUndoneNothingElse(t *testing.T) {
	for name, handler := range map[string]func(ctx context.Context, k *kennels) error{
		"no earlier change": func(ctx context.Context, k *kennels) error {
			_ = k.adopt(ctx, k.full)
			k.pay()
			return k.adopt(ctx, k.roomy)
		},
		"Atomic": func(ctx context.Context, k *kennels) error {
			_ = k.buy(ctx, k.full)
			return k.buy(ctx, k.roomy)
		},
		"Commit": func(ctx context.Context, k *kennels) error {
			k.pay()
			if err := k.game.Commit(ctx); err != nil {
				return err
			}
			_ = k.adopt(ctx, k.full)
			return k.adopt(ctx, k.roomy)
		},
		"a wait inside Atomic has sent the earlier change": func(ctx context.Context, k *kennels) error {
			k.pay()
			_ = ai.Atomic(ctx, func(ctx context.Context) error {
				if err := k.adopt(ctx, k.roomy); err != nil {
					return err
				}
				k.pay()
				return k.adopt(ctx, k.full)
			})
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			k := newKennels(t)
			k.Do(k.game, func(ctx context.Context) error { return handler(ctx, k) })

			require.EqualValues(t, 9, k.purse.Gold)
			require.Len(t, ai.FindAll[Pet](k.game), 1)
		})
	}
}

func TestHandlersOwnErrorFollowsARefusedCreateWait(t *testing.T) {
	k, noRoom := newKennels(t), errors.New("no room")
	err := k.try(k.game, func(ctx context.Context) error {
		k.pay()
		if errors.Is(k.adopt(ctx, k.full), ai.CodeFull) {
			return noRoom
		}
		return nil
	})

	require.ErrorIs(t, err, noRoom)
	require.NotErrorIs(t, err, ai.ErrTransaction)
	require.EqualValues(t, 10, k.purse.Gold)
}
