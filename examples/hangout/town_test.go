package main

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
)

const day = 24 * time.Hour

// skip lets much time pass, and what is due then happen.
func (w *world) skip(d time.Duration) {
	w.Skip(d)
	w.Advance(10 * time.Second)
}

func TestTheShopReopensWithItsPrices(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		w.Do(w.game.repo, func(context.Context) error {
			ai.Find[Shop](w.game.repo, shopID).Prices["cap"] = 7
			return nil
		})
		w.crash()

		anna := w.join("anna")
		require.Len(t, client.FindAll[Shopkeeper](anna.Repository), 1)
		require.EqualValues(t, 7, client.Find[Shop](anna.Repository, shopID).Prices["cap"])
		refused(anna, &anna.avatar.Buy, Order{"cap", 5}, "at that price")
		call(anna, &anna.avatar.Buy, Order{"cap", 7})
		require.EqualValues(t, 23, anna.avatar.Coins)
	})
}

func TestAStreakGrowsUntilADayIsMissed(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		anna := w.join("anna")
		for _, pause := range []time.Duration{day, day, 3 * day, day} {
			call(anna, &anna.avatar.CheckIn, "America/Lima")
			refused(anna, &anna.avatar.CheckIn, "Pacific/Kiritimati", "tomorrow")
			w.skip(pause)
		}
		require.EqualValues(t, 30+1+2+3+1, anna.avatar.Coins)
	})
}

// The world starts on a Wednesday.
func TestThePartyFollowsTheCalendar(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		anna := w.join("anna")
		party := func() bool {
			on := client.Find[Town](anna.Repository, townID).Party
			require.Equal(t, on, len(client.FindAll[Bonfire](anna.Repository)) == 1)
			return on
		}

		w.skip(5 * day)
		require.False(t, party(), "it is Monday, although Friday's alarm has only just rung")
		w.skip(5 * day)
		require.True(t, party())

		w.crash()
		anna = anna.back()
		require.True(t, party())
		w.skip(2 * day)
		require.False(t, party())
	})
}

func TestAPrizeComesOnceAlthoughItsWeekIsLongOver(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		anna, won := w.join("anna"), week(w.Now())
		call(anna, &anna.avatar.Fish, none{})
		refused(anna, &anna.avatar.Fish, none{}, "nothing bites")
		anna.logout()

		w.skip(20 * day)
		w.crash()
		anna = anna.back()
		require.Equal(t, []string{won}, anna.avatar.Trophies)
		require.EqualValues(t, 30+prize, anna.avatar.Coins)
	})
}
