package clientagent

import (
	"time"

	"github.com/otpd/otpd/internal/rules/interval"
)

// The interval that a budget gives to a place depends on everything else that the session gets, so it is measured.
// Only the time counts for which values have waited for the budget. A place that is just quiet has no interval.

// In nanoseconds.
const (
	// usualStep is how much further apart than their wait two values are at most, if their object keeps moving.
	usualStep = int64(100e6)
	// budgetRest is how long after the budget has last held something back its intervals end.
	budgetRest = int64(1500e6)
)

// budgetWaits turns the waits of some values into an interval that seldom changes. One long wait, as in an outage,
// does not raise it.
type budgetWaits struct {
	gaps     [3]uint16 // between their last turns, in milliseconds
	interval uint16
}

// add takes in a turn, and reports whether the interval has changed.
func (b *budgetWaits) add(gap int64) (changed bool) {
	x, y, z := b.gaps[1], b.gaps[2], interval.Told(min(time.Duration(gap), interval.Longest))
	b.gaps = [3]uint16{x, y, z}

	median := max(min(x, y), min(max(x, y), z))
	switch {
	case median > b.interval+b.interval/6:
		b.interval = median
	case max(x, y, z) < b.interval-b.interval/8:
		b.interval = max(x, y, z)
	default:
		return false
	}
	return true
}

// noteTurn is called before a place that was put off is sent.
func (w *placeWatch) noteTurn(now int64) {
	r := &w.session.ration
	if r.overAt == 0 || !w.owed {
		return
	}

	var gap int64
	if r.overAt >= w.putOffAt {
		gap = min(now-w.toldAt, now-w.putOffAt+usualStep)
	}
	if w.waits.add(gap) {
		w.checkIntervals()
	}
}

// noteMarkedTurn is called after the turn of the values for this session alone, of which so many were waiting. They
// leave one by one, so their interval is the time that a round through all of them takes.
func (t *session) noteMarkedTurn(now int64, waiting int) {
	r := &t.ration
	if len(t.latest) > 0 {
		r.overAt = now
	}
	if r.markedLeft <= 0 {
		r.markedLeft, r.markedSince = waiting, now
	}

	r.markedLeft = min(r.markedLeft-(waiting-len(t.latest)), len(t.latest))
	if r.markedLeft <= 0 && r.markedWaits.add(now-r.markedSince+usualStep) {
		t.intervals.thinned = true
		t.checkAllIntervals()
	}
}

// endBudgetIntervals forgets the waits of a session whose budget has been enough for a while.
func (t *session) endBudgetIntervals() {
	r := &t.ration
	if r.overAt == 0 || t.env.now-r.overAt < budgetRest {
		return
	}
	r.overAt = 0

	for _, w := range t.watches {
		w.waits = budgetWaits{}
	}
	r.markedWaits = budgetWaits{}
	t.checkAllIntervals()
}
