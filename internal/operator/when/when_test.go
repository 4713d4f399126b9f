package when

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestDurationsHaveDays(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"0s": 0, "10m": 10 * time.Minute, "1m30s": 90 * time.Second, "1h": time.Hour, "7d": 7 * day,
		"1d12h": 36 * time.Hour, "-1d12h": -36 * time.Hour, "1d500ms": day + time.Second/2,
	} {
		got, err := Duration(text)
		require.NoError(t, err)
		require.Equal(t, want, got, text)
		require.Equal(t, text, Format(want))
	}

	for _, text := range []string{"", "d", "7", "1d2", "1d0", "1d-2h", "2h1d", "1d1d", "1..5d", "106752d", "7days"} {
		_, err := Duration(text)
		require.Error(t, err, text)
	}
}

func TestTimes(t *testing.T) {
	now := time.Date(2026, 12, 31, 12, 0, 0, 0, time.FixedZone("", 3600))
	for _, c := range []struct{ text, past, future string }{
		{"1.5d", "2026-12-29T23:00:00Z", "2027-01-01T23:00:00Z"},
		{"20:14", "2026-12-30T19:14:00Z", "2026-12-31T19:14:00Z"},
		{"08:14:05.5", "2026-12-31T07:14:05.5Z", "2027-01-01T07:14:05.5Z"},
		{"Sat 18:00", "2026-12-26T17:00:00Z", "2027-01-02T17:00:00Z"},
		{"thursday", "2026-12-30T23:00:00Z", "2027-01-06T23:00:00Z"},
		{"Thu 12:00:01", "2026-12-24T11:00:01Z", "2026-12-31T11:00:01Z"},
		{"2026-12-25", "2026-12-24T23:00:00Z", "2026-12-24T23:00:00Z"},
		{"2026-12-25 20:14", "2026-12-25T19:14:00Z", "2026-12-25T19:14:00Z"},
		{"2026-12-25 20:14:05", "2026-12-25T19:14:05Z", "2026-12-25T19:14:05Z"},
		{"2026-12-25T20:14:00-02:00", "2026-12-25T22:14:00Z", "2026-12-25T22:14:00Z"},
	} {
		past, err := Past(c.text, now)
		require.NoError(t, err)
		require.Equal(t, c.past, past.UTC().Format(time.RFC3339Nano), c.text)

		future, err := Future(c.text, now)
		require.NoError(t, err)
		require.Equal(t, c.future, future.UTC().Format(time.RFC3339Nano), c.text)
	}

	for _, text := range []string{"", "noon", "Sa", "Sat noon", "-1h", "25:00", "2026-02-30", "1900-01-01", "100000d"} {
		_, err := Future(text, now)
		require.ErrorContains(t, err, "nor a duration after now", text)
	}
}

func FuzzTime(f *testing.F) {
	for _, text := range []string{"Sat 18:00", "sunday", "20:14:05", "3d"} {
		f.Add(text)
	}
	now := time.Date(2026, 12, 31, 12, 0, 0, 0, time.UTC)
	f.Fuzz(func(t *testing.T, text string) {
		if next, ok := readRecurring(text, now, 1); ok {
			require.WithinRange(t, next, now, now.Add(7*day))
		}
	})
}

func FuzzDuration(f *testing.F) {
	for _, text := range []string{"1h30m", "-1.5d3ns", "106751d23h", "0"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		got, err := Duration(text)
		if plain, wrong := time.ParseDuration(text); wrong == nil {
			require.NoError(t, err)
			require.Equal(t, plain, got)
		}
		if err != nil || got == -1<<63 {
			return
		}

		again, err := Duration(Format(got))
		require.NoError(t, err)
		require.Equal(t, got, again)
	})
}

func TestTimeThatTheClocksSkipIsAfterTheirJump(t *testing.T) {
	for name, day := range map[string]int{"America/New_York": 14, "Europe/Berlin": 28} {
		zone, err := time.LoadLocation(name)
		require.NoError(t, err)
		saturday := time.Date(2027, time.March, day-1, 12, 0, 0, 0, zone)

		for _, text := range []string{"Sun 02:30", saturday.AddDate(0, 0, 1).Format(time.DateOnly) + " 02:30"} {
			got, err := Future(text, saturday)
			require.NoError(t, err)
			require.Equal(t, "Sun 03:30", got.Format("Mon 15:04"), name)
		}
	}
}
