package main

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
)

// pushWares replaces the shop's rows, as a designer does.
func pushWares(ctx context.Context, repo *ai.Repository, rows string) error {
	return wares.Push(ctx, repo, []byte("ID,Name,Look,Color,Price\n"+rows), time.Time{})
}

func (w *world) push(rows string) {
	w.Do(w.game.repo, func(ctx context.Context) error { return pushWares(ctx, w.game.repo, rows) })
	w.Advance(time.Second)
}

func TestANewPriceIsNeitherChargedUnseenNorRefunded(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		anna := w.join("anna")
		cheap := anna.buy("cap")
		call(anna, &anna.avatar.Wear, cheap)
		require.Equal(t, "cap", anna.avatar.Hat.Look)

		w.push("cap,Red cap,cap,#d9534f,60")
		w.crash()
		anna = anna.back()
		refused(anna, &anna.avatar.Buy, Order{"cap", 5}, "the price has changed")
		call(anna, &anna.avatar.Buy, Order{"cap", 60})
		refused(anna, &anna.avatar.Buy, Order{"cap", 60}, "cannot afford")

		call(anna, &anna.avatar.Sell, cheap)
		refused(anna, &anna.avatar.Sell, cheap, "not in your bag")
		require.EqualValues(t, startingCoins-60, anna.avatar.Coins)
		require.Zero(t, anna.avatar.Hat)
	})
}

func TestFurnitureOutlastsItsRow(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		anna := w.join("anna")
		bed := anna.buy("bed")
		refused(anna, &anna.avatar.Wear, bed, "no such hat")

		w.push("cap,Red cap,cap,#d9534f,5")
		refused(anna, &anna.avatar.Buy, Order{"bed", 25}, "no longer for sale")
		call(anna, &anna.avatar.Visit, anna.id())
		id := call(anna, &anna.avatar.Furnish, Placement{Number: bed})
		require.Equal(t, "Blue bed", anna.furniture()[0].Item.Name)

		call(anna, &anna.avatar.PickUp, id)
		call(anna, &anna.avatar.Sell, bed)
		require.EqualValues(t, startingCoins, anna.avatar.Coins)
	})
}
