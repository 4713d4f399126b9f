package calendar

import (
	"fmt"
	"time"
)

// Schedule is a time of day that comes back each day, week or month in a time zone. [Daily], [Weekly] and [Monthly]
// make one. The methods of the zero Schedule panic.
//
// If the clocks skip the time of day, as when daylight saving time starts, it comes at the moment of their jump. If
// they show it twice, only the first time counts.
type Schedule struct {
	period period
	day    int  // the weekday, or the day of the month
	clock  wall // since midnight
	zone   *time.Location
}

type period uint8

const (
	daily period = iota
	weekly
	monthly
)

// LastDay is the last day of each month, for [Monthly].
const LastDay = 31

// Daily returns the schedule of a time of day from "00:00" to "23:59". It panics if clock is anything else, or if zone
// is nil.
func Daily(clock string, zone *time.Location) Schedule { return newSchedule(daily, 0, clock, zone) }

// Weekly is [Daily] for one day of the week.
func Weekly(day time.Weekday, clock string, zone *time.Location) Schedule {
	if day < time.Sunday || day > time.Saturday {
		panic(fmt.Sprintf("calendar: %d is no weekday: use time.Sunday to time.Saturday", day))
	}
	return newSchedule(weekly, int(day), clock, zone)
}

// Monthly is [Daily] for one day of the month, from 1 to 31. A month that is too short uses its last day.
func Monthly(day int, clock string, zone *time.Location) Schedule {
	if day < 1 || day > LastDay {
		panic(fmt.Sprintf("calendar: %d is no day of a month: use 1 to 31, or calendar.LastDay", day))
	}
	return newSchedule(monthly, day, clock, zone)
}

func newSchedule(p period, day int, clock string, zone *time.Location) Schedule {
	checkZone(zone)
	t, err := time.Parse("15:04", clock)
	if err != nil {
		panic(fmt.Sprintf(`calendar: %q is no time of day: use "00:00" to "23:59"`, clock))
	}
	return Schedule{period: p, day: day, clock: wall(t.Hour()*3600 + t.Minute()*60), zone: zone}
}

// Next returns the first time of the schedule that is later than t, in the schedule's zone.
//
// It panics if t is zero, as a field is that was never set. An alarm would catch up on centuries from there.
func (s Schedule) Next(t time.Time) time.Time { return s.pending(t).reached(s.zone) }

// Last returns the latest time of the schedule that is not later than t, in the schedule's zone. So it is the start of
// the day, week or month that t is in. It panics if t is zero.
func (s Schedule) Last(t time.Time) time.Time { return s.before(s.pending(t)).reached(s.zone) }

// pending returns the first wall time of the schedule that has not been reached at t.
func (s Schedule) pending(t time.Time) wall {
	s.check()
	checkTime(t)

	w := s.after(wallAt(t, s.zone))
	for !w.reached(s.zone).After(t) { // the clocks were set back
		w = s.after(w)
	}
	return w
}

// after returns the first wall time of the schedule that is later than w.
func (s Schedule) after(w wall) wall {
	next := w.midnight() + s.clock
	for next <= w || !s.hasDayOf(next) {
		next += wallDay
	}
	return next
}

// before returns the wall time of the schedule that precedes w, which is one of its own.
func (s Schedule) before(w wall) wall {
	w -= wallDay
	for !s.hasDayOf(w) {
		w -= wallDay
	}
	return w
}

func (s Schedule) hasDayOf(w wall) bool {
	switch s.period {
	case weekly:
		return int(w.date().Weekday()) == s.day
	case monthly:
		day, endsMonth := w.date().Day(), (w+wallDay).date().Day() == 1
		return day == s.day || (day < s.day && endsMonth)
	default:
		return true
	}
}

func (s Schedule) check() {
	if s.zone == nil {
		panic("calendar: the schedule is not set: make it with Daily, Weekly or Monthly")
	}
}

func checkTime(t time.Time) {
	if t.IsZero() {
		panic("calendar: the time is zero: pass repo.Now() if there is no earlier time to count from")
	}
}
