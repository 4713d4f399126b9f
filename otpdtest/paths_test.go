package otpdtest

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
)

// ARCHITECTURE.md follows these three tests through the code, and internal/test/layout checks that they run what it names.

func TestPathOfAnInput(t *testing.T) {
	t.Parallel()
	a := newArena(t)
	p, watcher := a.join("flippy", 0, 0, Link{}), a.join("dot", 1, 1, Link{})
	p.hold(Stick{X: 1}, 200*time.Millisecond)
	p.rest()
	require.Positive(t, p.me.Body.X)
	require.Equal(t, p.me.Body, client.Find[Runner](watcher.c, p.me.ID()).Body)
}

type Shopper struct {
	do.Object
	Gold int64                 `do:"required,db,ownrecv,min=0"`
	Buy  do.Call[int64, int64] `do:"ownsend"`
}

type ShopperAI struct{ Shopper }

func (s *ShopperAI) OnBuy(ctx context.Context, price int64) (left int64, err error) {
	s.Gold -= price
	return s.Gold, s.Commit(ctx)
}

func TestPathOfAPayment(t *testing.T) {
	t.Parallel()
	registry := do.NewRegistry()
	require.NoError(t, registry.Behave(func() *ShopperAI { return &ShopperAI{} }))
	w := New(t, registry)
	game := w.AI("game")
	c := w.Client("flippy", w.LetIn)
	w.Do(game, func(ctx context.Context) error {
		id, err := game.CreateStored(ctx, &Shopper{Gold: 100}, ai.Place{})
		require.NoError(t, err)
		_, err = game.Activate(ctx, id, ai.Place{Owner: c.Session().Channel()})
		return err
	})
	var me *Shopper
	w.Do(c, func(ctx context.Context) (err error) {
		me, err = client.AwaitOwn[Shopper](ctx, c)
		return err
	})

	left, err := Call(c, &me.Buy, 30)
	require.NoError(t, err)
	require.EqualValues(t, 70, left)
	require.EqualValues(t, 70, me.Gold, "the reply follows its effects")
	w.Do(game, func(ctx context.Context) error {
		row, err := ai.Load[Shopper](ctx, game, me.ID())
		require.NoError(t, err)
		require.EqualValues(t, 70, row.Object.Gold)
		return nil
	})
}

func TestPathOfAWakingZone(t *testing.T) {
	t.Parallel()
	w := newIsland(t)
	for _, name := range []string{"ann", "bob"} { // the zone is generated for her, and read for him
		c, err := w.look(name, 505)
		require.NoError(t, err)
		require.Len(t, client.FindAll[Pile](c), 3)
		w.Kill(name)
		w.Advance(time.Minute)
	}
	require.Equal(t, "generate wake sleep wake sleep ", w.hooks[505])
}
