package backup

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// history is the times of the backups in a folder, the newest first.
type history []time.Time

func (h history) after(made time.Time, keep int) history {
	h = slices.Insert(h, 0, made)
	surplus := Surplus(h, keep, func(t time.Time) time.Time { return t })
	return slices.DeleteFunc(h, func(t time.Time) bool { return slices.Contains(surplus, t) })
}

func TestAWeekOfBadBackupsDoesNotReplaceAllGoodOnes(t *testing.T) {
	for _, every := range []time.Duration{10 * time.Minute, time.Hour, day} {
		var h history
		for n := 1; time.Duration(n)*every < 100*day; n++ {
			now := night.Add(time.Duration(n) * every)
			h = h.after(now, 7)

			require.Len(t, h, min(n, 7))
			for i := range min(n, 3) {
				require.Equal(t, now.Add(-time.Duration(i)*every), h[i], "the latest three stay")
			}

			oldest := now.Sub(h[len(h)-1])
			require.LessOrEqual(t, oldest, 18*day)
			if now.Sub(night) > 2*week {
				require.Greater(t, oldest, week, "every %v, at %v", every, now)
			}
		}
	}
}

func TestThinningCountsOnlyPeriodsWithABackup(t *testing.T) {
	var h history
	for _, first := range []int{0, 300} { // with a downtime between them
		for n := range 7 {
			h = h.after(night.AddDate(0, 0, first+n), 7)
		}
	}
	require.True(t, h[6].Before(night.AddDate(0, 0, 7)), h)
}

func TestAnyLimitKeepsThatManyAndTheNewest(t *testing.T) {
	for keep := 1; keep <= 12; keep++ {
		var h history
		for n := 1; n < 200; n++ {
			now := night.Add(time.Duration(n) * 7 * time.Hour)
			h = h.after(now, keep)
			require.Len(t, h, min(n, keep))
			require.Equal(t, now, h[0])
		}
	}
}

// The manual has this example.
func TestSevenDailyBackupsAreFiveDaysAndTwoMondays(t *testing.T) {
	var (
		h    history
		kept []string
	)
	for n := range 27 {
		h = h.after(night.AddDate(0, 0, n), 7)
	}
	for _, made := range h {
		kept = append(kept, made.Format("Mon 2"))
	}
	require.Equal(t, []string{"Fri 29", "Thu 28", "Wed 27", "Tue 26", "Mon 25", "Mon 18", "Mon 11"}, kept)
}
