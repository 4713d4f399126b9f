package calendar

import (
	"cmp"
	"fmt"
	"time"
)

// Event is something that starts and ends again and again, such as a weekend's party. [Between] makes one. The methods
// of the zero Event panic.
type Event struct{ start, end Schedule }

// Span is one run of an [Event]. It includes Start, but not End.
type Span struct{ Start, End time.Time }

// Between returns the event that starts at each time of one schedule, and ends at the next time of another. Both ends
// follow the clocks, so a span is shorter or longer if daylight saving time changes during it. A span that the clocks
// skip as a whole does not take place. With the same schedule twice, each span ends as the next one starts.
//
// It panics unless both schedules are daily, weekly or monthly in one time zone, or if a short month would change their
// order, as February does for the 28th and the 31st.
func Between(start, end Schedule) Event {
	start.check()
	end.check()
	if start.period != end.period {
		panic("calendar: an event must start as often as it ends: use two daily, two weekly or two monthly schedules")
	}
	if start.zone.String() != end.zone.String() {
		panic(fmt.Sprintf("calendar: an event starts in %s and ends in %s: use one time zone", start.zone, end.zone))
	}

	orderIn := func(days int) int {
		return cmp.Or(cmp.Compare(min(start.day, days), min(end.day, days)), cmp.Compare(start.clock, end.clock))
	}
	if start.period == monthly && orderIn(28) != orderIn(LastDay) {
		panic(fmt.Sprintf("calendar: an event cannot last from day %d to day %d, which are one day in February: "+
			"let it end on day 1", start.day, end.day))
	}
	return Event{start, end}
}

// At reports whether the event is on at t. The span is the one that t is in, or else the next one. It panics if t is
// zero.
func (e Event) At(t time.Time) (span Span, on bool) {
	for start := e.start.before(e.start.pending(t)); ; start = e.start.after(start) {
		// The end is found on the wall, since a jump of the clocks can give it the same time as the start.
		span = Span{start.reached(e.start.zone), e.end.after(start).reached(e.start.zone)}
		if span.End.After(t) && span.End.After(span.Start) {
			return span, !span.Start.After(t)
		}
	}
}

// Next returns the first time after t at which the event starts or ends. It panics if t is zero.
func (e Event) Next(t time.Time) time.Time {
	span, on := e.At(t)
	if on {
		return span.End
	}
	return span.Start
}
