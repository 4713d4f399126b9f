package economy

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
)

// Cook forgets to clear Soup when that is ready, as if an operator had dropped the message.
type Cook struct {
	do.Object
	Soup  do.ID `do:"required,db"`
	Herbs int32 `do:"required,db"`
	Ready do.Message[none]
}

type CookAI struct {
	Cook
	game *Game
}

func (c *CookAI) OnReady(none) {}

// OnBeforeLeave takes the herb out of the soup. It ignores the error of Cancel.
func (c *CookAI) OnBeforeLeave(do.Location) {
	_ = ai.Cancel(c.game.repo, c.Soup)
	c.Herbs++
}

func cooks(g *Game, r *do.Registry) error {
	return r.Behave(func() *CookAI { return &CookAI{game: g} })
}

func TestCancelOfAMissingMessageNeitherPaysNorKeepsAnObjectFromLeaving(t *testing.T) {
	everyWay(t, cooks, func(t *testing.T, w *world) {
		var id do.ID
		w.Do(w.east, func(ctx context.Context) (err error) {
			if id, err = w.east.CreateStored(ctx, &Cook{}, ai.Place{}); err != nil {
				return err
			}
			_, err = w.east.Activate(ctx, id, ai.Place{At: do.Location{Parent: East, Zone: 1}, NoAI: true})
			return err
		})
		w.Do(w.east, func(context.Context) (err error) {
			cook := ai.Find[CookAI](w.east, id)
			cook.Soup, err = cook.Ready.SendAt(w.Now(), none{})
			return err
		})
		w.Advance(time.Second)
		require.Empty(t, w.messages())

		w.Expect("was delivered, canceled or dropped")
		w.Do(w.east, func(context.Context) error {
			return ai.Find[CookAI](w.east, id).Move(do.Location{Parent: West, Zone: 1})
		})
		w.Advance(time.Second)
		require.True(t, w.west.Runs(id))
		require.Zero(t, stored[Cook](w, w.west, id).Herbs)
	})
}

// The row of such a hero changes before each transaction on it has reached the database.
func TestMessageReachesAHeroWhoseGoldNeverStopsChanging(t *testing.T) {
	w := newWorld(t, nil)
	hero := w.online(East)
	w.SetDatabaseLink(otpdtest.Link{RoundTrip: 30 * time.Millisecond})

	var before int64
	w.Do(w.east, func(context.Context) error {
		w.east.Every(10*time.Millisecond, func(context.Context) error {
			hero.Gold++
			return nil
		}).For(&hero.Object)
		before = hero.Gold
		return hero.Pay.Send(1_000_000)
	})
	w.Advance(3 * time.Second)

	require.Greater(t, hero.Gold, before+1_000_000)
	require.Zero(t, w.metric("failures_total"))
}
