package accounts_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/operator/belongings"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

type Pavilion struct {
	do.Object `do:"persistent,onmap,paged=1s"`
	Account   do.ID `do:"required,db,index"`
}

// At each moment of Ann's deletion, her pavilion is loaded, a stranger builds in it, and it leaves memory again.
func TestADeletionSparesWhatArrivesAndFallsAsleep(t *testing.T) {
	c := newCamp(t, nil)
	kept := 0
	for delay, tooLate := time.Duration(0), false; !tooLate; delay += campLatency {
		c.signUp()
		var tent do.ID
		c.Do(c.game, func(ctx context.Context) error {
			hers := &Pavilion{Account: c.ann}
			err := c.game.CreateWait(ctx, hers, ai.Place{At: c.ground, Partition: 1})
			tent = hers.ID()
			return err
		})

		c.startDeletion()
		c.Advance(delay)
		tooLate = c.ann.IsZero()
		c.Do(c.game, func(ctx context.Context) error {
			_, _ = ai.Activate[Pavilion](ctx, c.game, tent, ai.Place{At: c.ground}) // it may be active, or gone
			_ = c.game.WakeZones(ctx, tent, 7)
			inside := ai.Place{At: do.Location{Parent: tent, Zone: 7}, Partition: 3}
			if c.game.CreateWait(ctx, &Tent{Account: do.WellKnown(9)}, inside) == nil {
				kept++
			}
			_, _ = c.game.Request(ctx, do.ObjectChannel(tent), func(n uint32) wire.Body {
				return &wire.DeleteRAM{Context: n, DO: tent}
			})
			return nil
		})

		c.Advance(5 * time.Second)
		require.Zero(t, c.ann)
		c.Do(c.game, func(ctx context.Context) error {
			tents, err := ai.Count[Tent](ctx, c.game)
			require.EqualValues(t, kept, tents, "after %v", delay)
			return err
		})
	}
	require.Greater(t, kept, 5)
}

func (c *camp) world(ctx context.Context) *belongings.World {
	ask := func(to do.Channel, build func(uint32) wire.Body) (wire.Body, error) {
		return c.game.Request(ctx, to, build)
	}
	return &belongings.World{Schema: c.game.Schema(), Ask: ask}
}

// pitch creates a tent in one partition, with a basket in the next.
func (c *camp) pitch(account, parent do.ID, partition do.Partition) (tent, basket do.ID) {
	c.Do(c.game, func(ctx context.Context) error {
		outer, inner := &Tent{Account: account}, new(Basket)
		err := c.game.CreateWait(ctx, outer, ai.Place{At: do.Location{Parent: parent}, Partition: partition})
		require.NoError(c.t, err)
		tent = outer.ID()

		err = c.game.CreateWait(ctx, inner, ai.Place{At: do.Location{Parent: tent}, Partition: partition + 1})
		require.NoError(c.t, err)
		basket = inner.ID()

		err = aicore.Of(c.game).FlushRows(ctx, false)
		return err
	})
	return tent, basket
}

// parents returns the parent of each of some objects that has a row.
func (c *camp) parents(ids ...do.ID) map[do.ID]do.ID {
	parents := map[do.ID]do.ID{}
	c.Do(c.game, func(ctx context.Context) error {
		for _, id := range ids {
			row, err := c.world(ctx).Get(id)
			require.NoError(c.t, err)
			if row != nil {
				parents[id] = row.Location().Parent
			}
		}
		return nil
	})
	return parents
}

// Ann's tent has too many contents for a check. A stranger's tent has come into her basket, with a basket of its own.
// The daemon dies at each moment of the sweep.
func TestADeletionSparesWhatItHasNotChecked(t *testing.T) {
	deletions := 0
	for delay := time.Duration(0); delay < time.Second; delay += 4 * campLatency {
		c := newCamp(t, nil)
		hers, herBasket := c.pitch(do.WellKnown(8), c.ground.Parent, 1)
		his, hisBasket := c.pitch(do.WellKnown(9), herBasket, 2)

		c.SetDatabaseLink(otpdtest.Link{RoundTrip: 4 * campLatency})
		c.Do(c.game, func(ctx context.Context) error {
			row, err := c.world(ctx).Get(hers)
			require.NoError(t, err)
			return c.world(ctx).DeleteContainer(slices.Repeat([]*belongings.Row{row}, wire.MaxExpected+1))
		})
		c.Advance(delay)
		c.SetDatabaseLink(otpdtest.Link{})
		c.RestartDaemon()
		c.Advance(5 * time.Second)

		if left := c.parents(hers, herBasket, his, hisBasket); len(left) < 4 {
			require.Equal(t, map[do.ID]do.ID{his: {}, hisBasket: his}, left, "after %v", delay)
			deletions++
		}
	}
	require.Greater(t, deletions, 15)
}

func TestADeletionTakesOwnTentsInsideOfEachOtherInAnyOrder(t *testing.T) {
	for _, outerFirst := range []bool{true, false} {
		var outer do.ID
		c := newCamp(t, func(_ context.Context, _ auth.Identity, rows []do.ID) ([]do.ID, error) {
			if len(rows) == 2 && (rows[0] == outer) == outerFirst { // the last is deleted first
				slices.Reverse(rows)
			}
			return rows, nil
		})
		c.signUp()
		outer, outerBasket := c.pitch(c.ann, c.ground.Parent, 1)
		inner, innerBasket := c.pitch(c.ann, outerBasket, 2)

		c.startDeletion()
		c.Advance(10 * time.Second)
		require.Zero(t, c.ann)
		require.Empty(t, c.parents(outer, outerBasket, inner, innerBasket))
	}
}
