package calendar_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/calendar"
)

var berlin = calendar.MustZone("Europe/Berlin")

// at parses a time such as "2027-03-28 03:00 +0200".
func at(t testing.TB, text string) time.Time {
	t.Helper()
	parsed, err := time.Parse(layout, text)
	require.NoError(t, err)
	return parsed
}

const layout = "2006-01-02 15:04 -0700"

func TestScheduleComesOnceWhateverTheClocksDo(t *testing.T) {
	zone := calendar.MustZone
	for name, c := range map[string]struct {
		schedule calendar.Schedule
		times    []string
	}{
		"skipped": {calendar.Daily("02:30", berlin), []string{
			"2027-03-27 02:30 +0100", "2027-03-28 03:00 +0200", "2027-03-29 02:30 +0200",
		}},
		"repeated": {calendar.Daily("02:30", berlin), []string{
			"2027-10-30 02:30 +0200", "2027-10-31 02:30 +0200", "2027-11-01 02:30 +0100",
		}},
		"half an hour": {calendar.Weekly(time.Sunday, "02:15", zone("Australia/Lord_Howe")), []string{
			"2023-09-24 02:15 +1030", "2023-10-01 02:30 +1100", "2023-10-08 02:15 +1100",
		}},
		"no midnight": {calendar.Daily("00:00", zone("America/Santiago")), []string{
			"2023-09-02 00:00 -0400", "2023-09-03 01:00 -0300", "2023-09-04 00:00 -0300",
		}},
		"two midnights": {calendar.Daily("00:00", zone("America/Havana")), []string{
			"2023-11-04 00:00 -0400", "2023-11-05 00:00 -0400", "2023-11-06 00:00 -0500",
		}},
		"no Friday": {calendar.Weekly(time.Friday, "18:00", zone("Pacific/Apia")), []string{
			"2011-12-23 18:00 -1000", "2011-12-31 00:00 +1400", "2012-01-06 18:00 +1400",
		}},
		"two days in one jump": {calendar.Daily("00:00", zone("Pacific/Apia")), []string{
			"2011-12-29 00:00 -1000", "2011-12-31 00:00 +1400", "2012-01-01 00:00 +1400",
		}},
		"short month": {calendar.Monthly(30, "12:00", time.UTC), []string{
			"2027-01-30 12:00 +0000", "2027-02-28 12:00 +0000", "2027-03-30 12:00 +0000",
		}},
		"last day": {calendar.Monthly(calendar.LastDay, "23:59", berlin), []string{
			"2028-01-31 23:59 +0100", "2028-02-29 23:59 +0100", "2028-03-31 23:59 +0200", "2028-04-30 23:59 +0200",
		}},
		"before 1970": {calendar.Daily("06:00", time.UTC), []string{
			"1969-12-30 06:00 +0000", "1969-12-31 06:00 +0000", "1970-01-01 06:00 +0000",
		}},
	} {
		t.Run(name, func(t *testing.T) {
			for i, want := range c.times[1:] {
				next := c.schedule.Next(at(t, c.times[i]))
				require.Equal(t, want, next.Format(layout))
				require.Equal(t, next, c.schedule.Next(next.Add(-1)))
				require.Equal(t, next, c.schedule.Last(next))
				require.Equal(t, c.times[i], c.schedule.Last(next.Add(-1)).Format(layout))
			}
		})
	}
}

// oddDays are days near which the clocks of a zone do something unusual.
var oddDays = [][2]string{
	{"Europe/Berlin", "2027-03-28"},
	{"Europe/Berlin", "2027-10-31"},
	{"Europe/Berlin", "2040-12-31"}, // a leap year, after the last change that any file lists
	{"Europe/Dublin", "2100-03-28"},
	{"Australia/Lord_Howe", "2023-10-01"},
	{"Australia/Lord_Howe", "2024-04-07"},
	{"America/Havana", "2023-03-12"},
	{"America/Havana", "2023-11-05"},
	{"America/Santiago", "2023-04-02"},
	{"America/Santiago", "2023-09-03"},
	{"America/Asuncion", "2023-10-01"},
	{"America/St_Johns", "2006-10-29"}, // from 00:01 back to the day before
	{"Antarctica/Troll", "2024-10-27"},
	{"Pacific/Apia", "2011-12-30"},
	{"Pacific/Kwajalein", "1969-09-30"}, // back by 23 hours
	{"Asia/Kathmandu", "2028-02-29"},
}

const quarter = 15 * time.Minute

// rule is a schedule for the model, which asks about each quarter of an hour on the wall.
type rule struct {
	schedule calendar.Schedule
	name     string
	matches  func(wall time.Time) bool
}

func randomRule(r *rand.Rand, period int, near time.Time, zone *time.Location) rule {
	hour := []int{0, 1, 2, 23, r.IntN(24)}[r.IntN(5)]
	clock := fmt.Sprintf("%02d:%02d", hour, 15*r.IntN(4))
	day := near.AddDate(0, 0, r.IntN(3)-1)
	isTime := func(wall time.Time) bool { return wall.Hour() == hour && wall.Format("15:04") == clock }

	switch period {
	case 0:
		return rule{calendar.Daily(clock, zone), clock, isTime}
	case 1:
		matches := func(wall time.Time) bool { return isTime(wall) && wall.Weekday() == day.Weekday() }
		return rule{calendar.Weekly(day.Weekday(), clock, zone), day.Format("Mon ") + clock, matches}
	default:
		matches := func(wall time.Time) bool {
			days := time.Date(wall.Year(), wall.Month()+1, 0, 0, 0, 0, 0, time.UTC).Day()
			return isTime(wall) && wall.Day() == min(day.Day(), days)
		}
		return rule{calendar.Monthly(day.Day(), clock, zone), day.Format("2 ") + clock, matches}
	}
}

// watchClock is the model. It looks at a clock for some months, and reports each quarter of an hour on the wall once,
// when the clock first shows it or a later one.
func watchClock(near time.Time, zone *time.Location, see func(now, wall time.Time)) {
	var latest time.Time
	for now := near.AddDate(0, 0, -70); now.Before(near.AddDate(0, 0, 70)); now = now.Add(quarter) {
		_, offset := now.In(zone).Zone()
		wall := now.Add(time.Duration(offset) * time.Second)
		if latest.IsZero() {
			latest = wall
		}
		for latest.Before(wall) {
			latest = latest.Add(quarter)
			see(now, latest)
		}
	}
}

// eachOddDay runs a seeded test several times for each of the oddDays. pick returns a time near that day.
func eachOddDay(t *testing.T, test func(r *rand.Rand, near time.Time, zone *time.Location, pick func() time.Time)) {
	t.Helper()
	for i, odd := range oddDays {
		r, near := rand.New(rand.NewPCG(1, uint64(i))), at(t, odd[1]+" 00:00 +0000").UTC()
		pick := func() time.Time { return near.Add(time.Duration(r.IntN(400)-200)*quarter - time.Duration(r.IntN(2))) }
		for range 20 {
			test(r, near, calendar.MustZone(odd[0]), pick)
		}
	}
}

func TestScheduleIsLikeWatchingTheClock(t *testing.T) {
	eachOddDay(t, func(r *rand.Rand, near time.Time, zone *time.Location, pick func() time.Time) {
		var times []time.Time
		rule := randomRule(r, r.IntN(3), near, zone)
		watchClock(near, zone, func(now, wall time.Time) {
			if rule.matches(wall) {
				times = append(times, now)
			}
		})

		for range 200 {
			now, i := pick(), 0
			for !times[i].After(now) {
				i++
			}
			require.Equal(t, times[i], rule.schedule.Next(now).UTC(), "%s in %s at %s", rule.name, zone, now)
			require.Equal(t, times[i-1], rule.schedule.Last(now).UTC(), "%s in %s at %s", rule.name, zone, now)
		}
	})
}

func TestMistakesPanicWithAdvice(t *testing.T) {
	now, noon := at(t, "2027-01-01 00:00 +0000"), calendar.Daily("12:00", berlin)
	monthly := func(day int, clock string) calendar.Schedule { return calendar.Monthly(day, clock, berlin) }

	for _, c := range []struct {
		want    string
		mistake func()
	}{
		{`"24:00" is no time of day`, func() { calendar.Daily("24:00", berlin) }},
		{`"6pm" is no time of day`, func() { calendar.Daily("6pm", berlin) }},
		{`"18:00:30" is no time of day`, func() { calendar.Daily("18:00:30", berlin) }},
		{`"" is no time of day`, func() { calendar.Daily("", berlin) }},
		{"7 is no weekday", func() { calendar.Weekly(7, "12:00", berlin) }},
		{"-1 is no weekday", func() { calendar.Weekly(-1, "12:00", berlin) }},
		{"0 is no day of a month", func() { monthly(0, "12:00") }},
		{"32 is no day of a month", func() { monthly(32, "12:00") }},
		{"zone is nil", func() { calendar.Daily("12:00", nil) }},
		{"zone is nil", func() { new(calendar.Day).Turn(now, nil) }},
		{`no time zone "Berlin"`, func() { calendar.MustZone("Berlin") }},
		{"schedule is not set", func() { calendar.Schedule{}.Next(now) }},
		{"schedule is not set", func() { calendar.Event{}.At(now) }},
		{"schedule is not set", func() { calendar.Between(noon, calendar.Schedule{}) }},
		{"time is zero", func() { noon.Next(time.Time{}) }},
		{"time is zero", func() { noon.Last(time.Time{}) }},
		{"time is zero", func() { new(calendar.Day).Turn(time.Time{}, berlin) }},
		{"as often as it ends", func() { calendar.Between(noon, monthly(1, "12:00")) }},
		{"use one time zone", func() { calendar.Between(noon, calendar.Daily("13:00", time.UTC)) }},
		{"one day in February", func() { calendar.Between(monthly(28, "00:00"), monthly(31, "00:00")) }},
		{"one day in February", func() { calendar.Between(monthly(31, "06:00"), monthly(29, "12:00")) }},
	} {
		func() {
			defer func() { require.Contains(t, fmt.Sprint(recover()), c.want) }()
			c.mistake()
		}()
	}
}

func BenchmarkNext(b *testing.B) {
	now, last := at(b, "2027-03-01 00:00 +0000"), calendar.Monthly(calendar.LastDay, "12:00", berlin)
	for b.Loop() {
		last.Next(now)
	}
}
