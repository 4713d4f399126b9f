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
	// servicePause is the time without a turn from which on something else than the budget has held a session up.
	servicePause = int64(200e6)
	// budgetRest is how long after the budget has last held something back its intervals end.
	budgetRest = int64(1500e6)
)

// budgetWaits turns the waits of some values into an interval that seldom changes.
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

// gap returns the time between two turns of values that have waited since some time, as far as the budget is its cause.
func (r *ration) gap(now, lastTurn, waitingSince int64) int64 {
	waitingSince = max(waitingSince, r.resumedAt)
	if r.overAt < waitingSince {
		return 0
	}
	return min(now-lastTurn, now-waitingSince+usualStep)
}

// noteTurn is called before a place that was put off is sent.
func (w *placeWatch) noteTurn(now int64) {
	if r := &w.session.ration; r.overAt != 0 && w.owed && w.waits.add(r.gap(now, w.toldAt, w.putOffAt)) {
		w.checkIntervals()
	}
}

// noteMarkedTurn is called before the values for this session alone are sent.
func (t *session) noteMarkedTurn(now int64) {
	r := &t.ration
	var gap int64
	if r.markedSince != 0 {
		gap = r.gap(now, r.markedAt, r.markedSince)
	}
	r.markedSince = 0

	if r.markedWaits.add(gap) {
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
