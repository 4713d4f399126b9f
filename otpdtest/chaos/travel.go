package chaos

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/otpd/otpd/internal/operator/when"
	"github.com/otpd/otpd/internal/stored/messagerow"
)

const (
	day = 24 * time.Hour

	// longestLeap can pass a weekly alarm twice.
	longestLeap = 15 * day

	// A leap is made of hops, each hopGrowth times as long as the one before. It ends early if messages have needed
	// more than hopPatience to catch up with a hop, since the next one would take too much real time.
	shortestHop = time.Minute
	hopGrowth   = 10
	hopPatience = 4 * pollEvery

	// landing is the end of a leap, in which messages can catch up with its last hop.
	landing = 5 * time.Second
)

// defaultDate returns the date from which a world picks its start, unless Test.Options has one. It is late in a month,
// so that most worlds reach the next one.
func defaultDate(seed uint64) time.Time {
	return time.Date(2200, time.Month(1+seed%12), 22, 0, 0, 0, 0, time.UTC)
}

// startOf returns a seed's time in the week that begins at from. Seven seeds in a row have all days of the week. Some
// start just before midnight, for games whose frequent messages keep a leap from getting there.
func startOf(seed uint64, from time.Time) time.Time {
	timeOfDay := time.Duration(rand.New(rand.NewPCG(seed, 4)).Int64N(int64(day))).Truncate(time.Second)
	if seed%4 == 0 {
		timeOfDay = day - 2*time.Second
	}

	start := from.UTC().Truncate(day).Add(timeOfDay)
	for start.Before(from) || start.Weekday() != time.Weekday(seed%7) {
		start = start.Add(day)
	}
	return start
}

// travel moves the clock while everything runs. For a midnight or a message it stops short by the event's length, so
// that the next actions are under way at that moment.
func (w *world) travel(e *event) {
	w.endFaults()
	w.await(loginWait, w.actionsHaveReturned)
	w.users[e.player].logIn(loginWait)

	began := w.Now()
	target, goal := began.Add(e.length), ""
	switch e.fault {
	case leapToMidnight:
		target, goal = began.Truncate(day).Add(day-e.length), ", to just before midnight"

	case leapToMessage:
		m, found := w.pickMessage(e.seed)
		if !found {
			return
		}
		target, goal = m.Due.Add(-e.length), ", to just before "+m.Name()+" is due"
	}

	entry := w.note("the clock skips")
	if behind := w.leapTo(target); behind != "" {
		goal = ", and no further because of " + behind
		w.t.Logf("chaos: days were not skipped, because %s repeats too often to catch up", behind)
	}
	entry.text += " " + formatDuration(w.Now().Sub(began)) + goal
}

// pickMessage returns the next message of a random kind, among those that are due within longestSkip.
func (w *world) pickMessage(seed uint64) (m messagerow.Row, found bool) {
	var firsts []messagerow.Row
	for _, m := range w.messages() {
		wait := m.Due.Sub(w.Now())
		seen := slices.ContainsFunc(firsts, func(first messagerow.Row) bool { return first.Name() == m.Name() })
		if wait > 0 && wait <= longestSkip && !seen {
			firsts = append(firsts, m)
		}
	}

	if len(firsts) == 0 {
		return m, false
	}
	return firsts[seed%uint64(len(firsts))], true
}

// leapTo skips to a time, most of the way in one hop. If it gives up, it returns the kind of message that is to blame.
func (w *world) leapTo(target time.Time) (behind string) {
	began := w.Now()

	var stops []time.Time
	for way := target.Sub(began) - landing; way >= shortestHop; way /= hopGrowth {
		stops = append(stops, began.Add(way))
	}

	for i, stop := range slices.Backward(stops) {
		w.Skip(max(0, stop.Sub(w.Now())))
		if behind := w.catchUp(); behind != "" && i > 0 {
			return behind
		}
	}

	w.Skip(max(0, target.Sub(w.Now())))
	return ""
}

// catchUp waits for up to hopPatience while late messages are being delivered. If that is not enough, it returns the
// kind of one of them. Messages that are stuck do not count.
func (w *world) catchUp() (behind string) {
	late := w.lateMessages()
	for range hopPatience / pollEvery {
		if len(late) == 0 {
			return ""
		}

		before := late
		w.pass(pollEvery)
		late = w.lateMessages()

		behind = ""
		for _, m := range late {
			isSame := func(old messagerow.Row) bool { return old.ID == m.ID && old.Due.Equal(m.Due) }
			if !slices.ContainsFunc(before, isSame) {
				behind = m.Name()
			}
		}
	}
	return behind
}

func (w *world) lateMessages() []messagerow.Row {
	now := w.Now()
	return slices.DeleteFunc(w.messages(), func(m messagerow.Row) bool { return now.Sub(m.Due) <= shortRest })
}

// formatDuration leaves out the milliseconds of a long time.
func formatDuration(d time.Duration) string {
	if d >= time.Minute {
		return when.Format(d.Round(time.Second))
	}
	return when.Format(d.Round(time.Millisecond))
}
