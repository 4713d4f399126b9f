package loop

import (
	"cmp"
	"math"
	"time"

	"github.com/otpd/otpd/internal/sys/agenda"
)

// Timer is something that happens later on the loop.
type Timer struct {
	agenda.Entry       // its time is unix nanoseconds of the repository's clock
	Every        int64 // nanoseconds; 0: the timer fires once
	KeepsPhase   bool  // after a delay it fires at its former times again
	Fire         func()
	Yields       func() bool // while this is true it is put off
	Patience     int64       // by so many nanoseconds at most
	due          int64       // its time before it was put off; 0: it was not
}

// yieldStep is how long a timer that yields is put off at a time.
const yieldStep = int64(time.Millisecond)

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
	x := &Timer{Every: every, Fire: fire}
	t.list.Add(at, x)
	return x
}

// Start schedules a timer that is not scheduled.
func (t *Timers) Start(at int64, x *Timer) { t.list.Add(at, x) }

// After calls fire once, d from now.
func (t *Timers) After(d time.Duration, fire func()) *Timer { return t.Add(Later(t.now, d), 0, fire) }

// EndOfTime is a year before unix nanoseconds overflow, in 2262. That leaves room for the margins that are added to
// deadlines.
const EndOfTime = math.MaxInt64 - int64(365*24*time.Hour)

// Later returns the time d after now, but at most EndOfTime.
func Later(now int64, d time.Duration) int64 { return now + min(int64(d), EndOfTime-now) }

// Stop cancels a timer. It ignores nil and timers that have fired.
func (t *Timers) Stop(x *Timer) {
	if x != nil {
		x.Every = 0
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
		if x.due = 0; x.Yields != nil && now-due < x.Patience && x.Yields() {
			x.due = due
			t.list.Add(now+yieldStep, x)
			continue
		}
		if x.Every > 0 {
			next := due + x.Every
			switch {
			case next > now:
			case x.KeepsPhase:
				next = now + x.Every - (now-next)%x.Every
			default:
				next = now + x.Every
			}
			t.list.Add(next, x)
		}
		x.Fire()
	}
}

// next is when the next timer is due, 0 if there is none.
func (t *Timers) next() int64 {
	if t.list.Len() == 0 {
		return 0
	}
	return t.list.At(t.list.First())
}
