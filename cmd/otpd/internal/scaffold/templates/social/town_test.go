package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/client"
)

const day = 24 * time.Hour

// skip lets much time pass, and what is due then happen.
func (w *world) skip(d time.Duration) {
	w.Skip(d)
	w.Advance(10 * time.Second)
}

func TestAStreakGrowsUntilADayIsMissed(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		anna := w.join("anna")
		for _, pause := range []time.Duration{day, day, 3 * day, day} {
			call(anna, &anna.avatar.CheckIn, "America/Lima")
			refused(anna, &anna.avatar.CheckIn, "Pacific/Kiritimati", "tomorrow")
			w.skip(pause)
		}
		require.EqualValues(t, startingCoins+dailyCoins*(1+2+3+1), anna.avatar.Coins)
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
		require.Equal(t, []Angler{{anna.avatar.Name, 1}}, call(anna, &anna.avatar.Anglers, none{}))
		anna.logout()

		w.skip(20 * day)
		w.crash()
		anna = anna.back()
		require.Equal(t, []string{won}, anna.avatar.Trophies)
		require.EqualValues(t, startingCoins+prize, anna.avatar.Coins)
	})
}
