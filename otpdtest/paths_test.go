package otpdtest

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
)

// ARCHITECTURE.md follows these tests through the code, and internal/test/layout checks that they run what it names.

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
	do.Object `do:"manualrow"`
	Gold      int64                 `do:"required,db,ownrecv,min=0"`
	Buy       do.Call[int64, int64] `do:"ownsend"`
}

type ShopperAI struct{ Shopper }

func (s *ShopperAI) OnBuy(price int64) (left int64, err error) {
	s.Gold -= price
	return s.Gold, nil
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

func TestPathOfARetry(t *testing.T) {
	t.Parallel()
	registry := do.NewRegistry()
	require.NoError(t, registry.Behave(func() *ShopperAI { return &ShopperAI{} }))
	w := New(t, registry)
	near := w.AI("near")

	var log strings.Builder
	config := ai.Config{Registry: registry, Log: slog.New(slog.NewTextHandler(&log, nil))}
	far, err := ai.Connect(w.Context("far"), config)
	require.NoError(t, err)

	shopper := &ShopperAI{}
	w.Do(near, func(ctx context.Context) error {
		return near.CreateWait(ctx, shopper, ai.Place{Owner: far.Channel()})
	})
	w.SetLink("far", Link{RoundTrip: 100 * time.Millisecond})

	runs := 0
	for range 2 {
		require.NoError(t, far.Do(func(context.Context) error {
			runs++
			ai.Find[Shopper](far, shopper.ID()).Gold++
			return nil
		}))
		w.Do(near, func(context.Context) error {
			ai.Find[Shopper](near, shopper.ID()).Gold += 10
			return nil
		})
		w.Advance(time.Second)
	}
	require.EqualValues(t, 22, shopper.Gold)
	require.Equal(t, 4, runs)

	var metrics strings.Builder
	require.NoError(t, ai.WriteMetrics(&metrics, far))
	require.Contains(t, metrics.String(), `otpd_ai_handler_retries_total{cause="conflict"} 2`)
	require.Contains(t, metrics.String(), `otpd_ai_handler_retries_total{cause="transit"} 0`)

	why := "because somebody else changed a value at the same time: Gold of Shopper " + shopper.ID().String()
	require.Equal(t, 1, strings.Count(log.String(), why), "the second retry is not explained: %s", &log)
	require.NotContains(t, log.String(), "WARN")
}
