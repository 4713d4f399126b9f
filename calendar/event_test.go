package calendar_test

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/calendar"
)

func TestEventFollowsTheClocks(t *testing.T) {
	friday, monday := calendar.Weekly(time.Friday, "18:00", berlin), calendar.Weekly(time.Monday, "00:00", berlin)
	weekend := calendar.Between(friday, monday)
	night := calendar.Between(calendar.Daily("02:15", berlin), calendar.Daily("02:45", berlin))
	first := calendar.Monthly(1, "00:00", berlin)
	season := calendar.Between(first, first)
	sale := calendar.Between(calendar.Monthly(28, "06:00", berlin), calendar.Monthly(31, "18:00", berlin))

	for _, c := range []struct {
		event           calendar.Event
		now, start, end string
		on              bool
	}{
		{weekend, "2027-03-26 17:59 +0100", "2027-03-26 18:00 +0100", "2027-03-29 00:00 +0200", false},
		{weekend, "2027-03-26 18:00 +0100", "2027-03-26 18:00 +0100", "2027-03-29 00:00 +0200", true},
		{weekend, "2027-03-29 00:00 +0200", "2027-04-02 18:00 +0200", "2027-04-05 00:00 +0200", false},
		{weekend, "2027-10-31 23:59 +0100", "2027-10-29 18:00 +0200", "2027-11-01 00:00 +0100", true},
		{night, "2027-03-28 01:00 +0100", "2027-03-29 02:15 +0200", "2027-03-29 02:45 +0200", false},
		{night, "2027-03-28 12:00 +0200", "2027-03-29 02:15 +0200", "2027-03-29 02:45 +0200", false},
		{night, "2027-10-31 02:30 +0100", "2027-11-01 02:15 +0100", "2027-11-01 02:45 +0100", false},
		{season, "2027-03-01 00:00 +0100", "2027-03-01 00:00 +0100", "2027-04-01 00:00 +0200", true},
		{sale, "2027-02-28 12:00 +0100", "2027-02-28 06:00 +0100", "2027-02-28 18:00 +0100", true},
	} {
		span, on := c.event.At(at(t, c.now))
		require.Equal(t, []any{c.start, c.end, c.on}, []any{span.Start.Format(layout), span.End.Format(layout), on})
		require.Equal(t, map[bool]string{false: c.start, true: c.end}[on], c.event.Next(at(t, c.now)).Format(layout))
	}
}

func TestEventIsLikeWatchingTheClock(t *testing.T) {
	eachOddDay(t, func(r *rand.Rand, near time.Time, zone *time.Location, pick func() time.Time) {
		period := r.IntN(3)
		start, end := randomRule(r, period, near, zone), randomRule(r, period, near, zone)
		event, ok := between(start.schedule, end.schedule)
		if !ok {
			return
		}

		var spans []calendar.Span
		var open time.Time
		watchClock(near, zone, func(now, wall time.Time) {
			if end.matches(wall) && !open.IsZero() {
				spans, open = append(spans, calendar.Span{Start: open, End: now}), time.Time{}
			}
			if start.matches(wall) && open.IsZero() {
				open = now
			}
		})

		for range 200 {
			now := pick()
			i := slices.IndexFunc(spans, func(s calendar.Span) bool { return s.End.After(now) && s.End != s.Start })
			got, on := event.At(now)
			where := []any{"%s to %s in %s at %s", start.name, end.name, zone, now}
			require.Equal(t, spans[i], calendar.Span{Start: got.Start.UTC(), End: got.End.UTC()}, where...)
			require.Equal(t, !spans[i].Start.After(now), on, where...)
		}
	})
}

// between is calendar.Between for schedules that it may refuse.
func between(start, end calendar.Schedule) (_ calendar.Event, ok bool) {
	defer func() { ok = recover() == nil }()
	return calendar.Between(start, end), true
}
