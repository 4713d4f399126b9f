package calendar_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/calendar"
)

func TestDayOfAPlayer(t *testing.T) {
	type visit struct {
		zone, clock string
		begins      bool
		streak      int32
	}
	const home, la, tokyo, apia = "Europe/Berlin", "America/Los_Angeles", "Asia/Tokyo", "Pacific/Apia"

	for name, visits := range map[string][]visit{
		"at home, with a day of 25 hours": {
			{home, "2027-10-30 00:00", true, 1},
			{home, "2027-10-30 23:59", false, 1},
			{home, "2027-10-31 23:59", true, 2},
			{home, "2027-11-01 00:00", true, 3},
			{home, "2027-11-03 00:00", true, 1},
			{home, "2027-10-01 12:00", false, 1}, // the server's clock was set back
		},
		"a flight skips Tuesday": {
			{la, "2027-01-04 21:00", true, 1},
			{tokyo, "2027-01-06 06:00", true, 2},
			{tokyo, "2027-01-07 20:00", true, 3},
		},
		"a flight arrives before the day is over": {
			{la, "2027-01-04 00:30", true, 1},
			{tokyo, "2027-01-05 06:00", false, 1},
			{tokyo, "2027-01-06 23:00", true, 2},
		},
		"a flight repeats Tuesday": {
			{tokyo, "2027-01-05 08:00", true, 1},
			{la, "2027-01-05 20:00", false, 1},
			{la, "2027-01-06 23:00", true, 2},
		},
		"a flight makes Wednesday long": {
			{tokyo, "2027-01-05 08:00", true, 1},
			{la, "2027-01-06 23:00", true, 2},
		},
		"a flight excuses no missed day": {
			{la, "2027-01-04 21:00", true, 1},
			{tokyo, "2027-01-06 17:00", true, 1},
		},
		"the country skips Friday": {
			{apia, "2011-12-29 08:00", true, 1},
			{apia, "2011-12-31 23:00", true, 2},
		},
		"the country skips tomorrow's Friday": {
			{apia, "2011-12-28 08:00", true, 1},
			{apia, "2011-12-31 00:00", true, 1},
		},
		"three dates at one moment": {
			{"Etc/GMT+12", "2027-01-04 23:00", true, 1},
			{"UTC", "2027-01-05 11:00", false, 1},
			{"Pacific/Kiritimati", "2027-01-06 01:00", false, 1},
		},
	} {
		t.Run(name, func(t *testing.T) {
			var day calendar.Day
			for _, v := range visits {
				zone := calendar.MustZone(v.zone)
				now, err := time.ParseInLocation("2006-01-02 15:04", v.clock, zone)
				require.NoError(t, err)
				require.Equal(t, v.begins, day.Turn(now, zone), v.clock)
				require.Equal(t, v.streak, day.Streak, v.clock)
			}
		})
	}
}

func TestDayBeginsOnceIfTheClocksGoBackAcrossMidnight(t *testing.T) {
	var day calendar.Day
	now, zone := at(t, "2006-10-28 23:30 -0330"), calendar.MustZone("America/St_Johns")
	require.True(t, day.Turn(now, zone))
	require.False(t, day.Turn(now, zone))
}

func TestDaySaysWhenItEnds(t *testing.T) {
	var day calendar.Day
	day.Turn(at(t, "2027-03-27 00:30 +0100"), berlin)
	require.Equal(t, calendar.Day{
		Number: int32(at(t, "2027-03-27 00:00 +0000").Unix() / 86400), Streak: 1,
		Ends: at(t, "2027-03-28 00:00 +0100").UTC(), StreakEnds: at(t, "2027-03-29 00:00 +0200").UTC(),
	}, day)
}

func TestNoChoiceOfZonesPaysMoreThanOnceADay(t *testing.T) {
	for seed := range uint64(50) {
		r := rand.New(rand.NewPCG(seed, 2))
		start := at(t, "2027-01-01 00:00 +0000").Add(time.Duration(r.IntN(24)) * time.Hour)
		var day calendar.Day
		rewards := 0

		for now := start; now.Before(start.AddDate(0, 0, 30)); now = now.Add(time.Duration(r.IntN(8)) * quarter) {
			hours := r.IntN(27) - 12
			if seed%2 == 0 && r.IntN(4) == 0 {
				hours = r.IntN(100_000) - 50_000
			}

			before := day
			begins := day.Turn(now, time.FixedZone("", hours*3600))
			require.Equal(t, begins, day.Number != before.Number)
			require.GreaterOrEqual(t, day.Number, before.Number)
			require.False(t, begins && now.Before(before.Ends), "a change of zone has ended a day")
			require.WithinRange(t, day.Ends, now.Add(1), now.Add(50*time.Hour))
			if begins {
				rewards++
			}
			require.LessOrEqual(t, rewards, int(now.Sub(start).Hours()/24)+3)
		}
		require.GreaterOrEqual(t, rewards, 14)
	}
}

func TestTravellerWhoPlaysEachDayKeepsTheStreak(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 3))
		now, zone := at(t, "2027-01-01 00:00 +0000"), berlin
		var day calendar.Day
		var days int32

		for range 100 {
			if day.Turn(now, zone) {
				days++
			}
			require.Equal(t, days, day.Streak, "seed %d at %s", seed, now.In(zone))

			// The next visit is at some time of tomorrow, in the zone that the player leaves or in the new one.
			left := zone
			if r.IntN(3) == 0 {
				zone = time.FixedZone("", (r.IntN(27)-12)*3600)
			}
			year, month, date := now.In(left).Date()
			next := time.Date(year, month, date+1, r.IntN(24), 0, 0, 0, left)
			if r.IntN(2) == 0 && int64(day.Number) == dateNumber(now.In(left)) {
				next = time.Date(year, month, date+1, r.IntN(24), 0, 0, 0, zone)
			}
			if next.After(now) {
				now = next
			}
		}
		require.Greater(t, days, int32(70))
	}
}

func dateNumber(t time.Time) int64 {
	return time.Date(t.Year(), t.Month(), t.Day(), 0, 0, 0, 0, time.UTC).Unix() / 86400
}

func BenchmarkTurn(b *testing.B) {
	var day calendar.Day
	now := at(b, "2027-03-01 00:00 +0000")
	for b.Loop() {
		day.Turn(now, calendar.PlayerZone("America/New_York"))
	}
}
