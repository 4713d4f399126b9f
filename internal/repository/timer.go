package repository

import (
	"cmp"
	"math"
	"time"

	"github.com/otpd/otpd/internal/agenda"
)

// Timer is something that happens later on the loop.
type Timer struct {
	agenda.Entry // its time is unix nanoseconds of the repository's clock
	every        int64
	keepsPhase   bool // after a delay it fires at its former times again
	fire         func()
	yields       func() bool  // while this is true it is put off
	patience     int64        // by so many nanoseconds at most
	due          int64        // its time before it was put off; 0: it was not
	game         *timerOfGame // nil: it is the repository's own
}

const (
	maxYield  = 2
	yieldStep = int64(time.Millisecond)
)

// Timers know the repository's time, and what is to happen later.
type Timers struct {
	now  int64 // unix nanoseconds, as the last input said
	list agenda.List[*Timer]
}

// Now returns the time of the last input, unix nanoseconds.
func (t *Timers) Now() int64 { return t.now }

// Advance moves the clock, never back, without firing timers.
func (t *Timers) Advance(now int64) { t.now = max(t.now, now) }

// Add calls fire at a time, and then every so often; every 0: once.
func (t *Timers) Add(at, every int64, fire func()) *Timer {
	x := &Timer{every: every, fire: fire}
	t.list.Add(at, x)
	return x
}

// After calls fire once, d from now.
func (t *Timers) After(d time.Duration, fire func()) *Timer { return t.Add(later(t.now, d), 0, fire) }

// endOfTime is a year before unix nanoseconds overflow, in 2262. That leaves room for the margins that are added to deadlines.
const endOfTime = math.MaxInt64 - int64(365*24*time.Hour)

// later returns the time d after now, but at most endOfTime.
func later(now int64, d time.Duration) int64 { return now + min(int64(d), endOfTime-now) }

// Stop cancels a timer. It ignores nil and timers that have fired.
func (t *Timers) Stop(x *Timer) {
	if x != nil {
		x.every = 0
		t.list.Remove(x)
	}
}

// run fires everything that is due. A repeating timer that missed several times fires once.
func (t *Timers) run() {
	now := t.now
	for t.list.Due(now) {
		x := t.list.First()
		t.list.Remove(x)
		due := cmp.Or(x.due, t.list.At(x))
		if x.due = 0; x.yields != nil && now-due < x.patience && x.yields() {
			x.due = due
			t.list.Add(now+yieldStep, x)
			continue
		}
		if x.every > 0 {
			next := due + x.every
			switch {
			case next > now:
			case x.keepsPhase:
				next = now + x.every - (now-next)%x.every
			default:
				next = now + x.every
			}
			t.list.Add(next, x)
		}
		x.fire()
	}
}

// next is when the next timer is due, 0 if there is none.
func (t *Timers) next() int64 {
	if t.list.Len() == 0 {
		return 0
	}
	return t.list.At(t.list.First())
}
