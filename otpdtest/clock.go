package otpdtest

import (
	"fmt"
	"time"

	"github.com/otpd/otpd/internal/rig/cluster"
)

// defaultStart is later than any wall clock: a deadline that a game computed with time.Now is then always the nearer
// one, and counts from now.
var defaultStart = time.Date(2200, 1, 1, 12, 0, 0, 0, time.UTC)

// A world's time is in nanoseconds since 1970, which overflow in 2262. These limits leave room for timers and messages.
var (
	earliestTime = time.Date(1971, 1, 1, 0, 0, 0, 0, time.UTC)
	latestTime   = time.Date(2250, 1, 1, 0, 0, 0, 0, time.UTC)
)

// StartAt sets the world's clock, to a time in the years 1971 to 2249. By default it starts at noon UTC on Wednesday,
// 1 January 2200.
func StartAt(t time.Time) Option {
	return func(c *config) {
		if t.Before(earliestTime) || !t.Before(latestTime) {
			c.invalid = fmt.Errorf("option StartAt: %s is not in the years 1971 to 2249", t)
		}
		c.start = t.Add(-cluster.Stride) // a cluster begins with one step of its clock
	}
}

// Now returns the time in this world.
func (w *World) Now() time.Time {
	defer w.take()()
	return time.Unix(0, w.cluster.Now())
}

// Advance moves the clock, with all timers and tasks that are due, and everything that they cause.
func (w *World) Advance(d time.Duration) {
	w.t.Helper()
	defer w.take()()
	w.settle()
	for end := w.cluster.Now() + int64(d); w.cluster.Now() < end; {
		w.pass(time.Duration(end - w.cluster.Now()))
	}
}

// Skip moves the clock in one jump, which takes no longer for a year than for a second. Whatever has become due then
// runs late: each timer once, and all alarms and messages in their order. Ticks go on with their usual dt, players stay
// connected, and nothing restarts.
//
// A call that is still waiting times out. Use [World.Advance] for things that should happen on time.
func (w *World) Skip(d time.Duration) {
	w.t.Helper()
	defer w.take()()
	if d < 0 || d >= latestTime.Sub(w.Now()) {
		w.t.Fatalf("otpdtest: skip %s from %s: the clock cannot go back, or beyond the year 2249", d, w.Now().UTC())
	}

	w.settle()
	w.skipped = w.cluster.Now() + int64(d)
	w.cluster.Skip(d)
	w.busy = w.settle()
}

// SkippedTo implements repository.Host.
func (s *host) SkippedTo() int64 { return s.w.skipped }

// OnMachine implements repository.Host. A world in the future needs no conversion, which keeps its deadlines exact.
func (s *host) OnMachine(deadline int64) time.Time {
	if at := time.Unix(0, deadline); time.Until(at) > 24*time.Hour {
		return at
	}
	return time.Now().Add(time.Duration(deadline - s.Now()))
}
