// Package worldtime decides what time it is in a world whose machines have clocks that can jump.
//
// What expires cannot be brought back, so the world's time runs on by the monotonic clock when a wall clock jumps:
//
//   - It never goes back, and never stands still.
//   - A process whose wall clock is within [Tolerance] of it reads that clock.
//   - One process leads, and the others take its [Report].
//   - The leader follows a larger difference once most daemons have had it for [Patience].
//   - It follows backward by running at half speed, and by [MaxBack] at most.
//
// The package does no I/O and reads no clock. Times are Unix nanoseconds.
package worldtime

import (
	"errors"
	"slices"
	"time"
)

const (
	// MinJump is the smallest change of a wall clock that is reported.
	MinJump = 500 * time.Millisecond
	// Tolerance is how far clocks may differ. The shortest deadline of a call must not be over on its arrival.
	Tolerance = 2 * time.Second
	// Patience is how long a larger difference has to last.
	Patience = 5 * time.Minute
	// MaxBack is the most time that a world gives back, since players have to bear half speed for twice as long.
	MaxBack = time.Minute
)

// ErrAhead says that a process cannot take the time of its world, because its own would have to go back too far.
var ErrAhead = errors.New("the world's time has gone back, and that of a running process cannot: restart this process")

// Reading is what the two clocks of a machine show at one moment.
type Reading struct {
	Wall int64
	Ran  time.Duration // by the monotonic clock
}

// origin returns the wall clock's time for Ran == 0. It changes only if that clock jumps.
func (r Reading) origin() int64 { return r.Wall - int64(r.Ran) }

// News is what a reading has brought to light. It is nearly always zero.
type News struct {
	Jumped   time.Duration // the wall clock, by so much
	Followed time.Duration // the world's time, by so much
	Stranded time.Duration // the world stays so far ahead of the wall clocks, which is more than MaxBack
}

// Clock is the world's time in one process. It is not safe for concurrent use.
type Clock struct {
	// Leads says that this process decides for its world.
	Leads bool
	// Eager has a leader follow forward at once.
	Eager bool
	// Patience is the constant of that name, except in tests.
	Patience time.Duration
	// Others has the result of Ahead in each other daemon.
	Others []time.Duration

	last   Reading
	now    int64 // at the last reading
	origin int64 // the time that the world aims at, for Ran == 0

	pending  time.Duration // the difference that most daemons have; 0: none
	since    time.Duration // when they began to have it
	stranded bool          // it was reported as News.Stranded

	heard   time.Duration // when the last report came
	reached int64         // the world's time in an earlier run, if the wall clock was behind that at the start
}

// New returns a clock that leads, and trusts its first reading.
func New(r Reading) *Clock {
	return &Clock{Leads: true, Patience: Patience, last: r, now: r.Wall, origin: r.origin()}
}

// Jumps reports whether the wall clock has jumped between the last reading and r.
func (c *Clock) Jumps(r Reading) bool {
	return time.Duration(r.origin()-c.last.origin()).Abs() >= MinJump
}

// Read returns the world's time. Readings must come in order. All other methods refer to the last one.
func (c *Clock) Read(r Reading) (now int64, news News) {
	if c.Jumps(r) {
		news.Jumped = time.Duration(r.origin() - c.last.origin())
	}
	passed := r.Ran - c.last.Ran
	c.last = r

	if c.Leads {
		news.Followed, news.Stranded = c.decide()
	} else {
		c.pending = 0
	}

	c.now = max(c.now+int64(passed/2), c.aim())
	return c.now, news
}

// Ahead returns how far the wall clock is ahead of the world's time, or 0 if they are within Tolerance.
func (c *Clock) Ahead() time.Duration {
	ahead := time.Duration(c.last.origin() - c.origin)
	if ahead.Abs() <= Tolerance {
		return 0
	}
	return ahead
}

// aim returns what the time would be if it could go back.
func (c *Clock) aim() int64 {
	if c.Ahead() == 0 {
		return c.last.Wall
	}
	return c.origin + int64(c.last.Ran)
}

// decide moves the world's time towards the wall clocks, if that is due.
func (c *Clock) decide() (followed, stranded time.Duration) {
	own := c.Ahead()
	if own == 0 {
		c.origin = c.last.origin()
	}

	ahead := agreed(own, c.Others)
	if ahead == 0 {
		c.pending = 0
		return 0, 0
	}
	if c.pending == 0 || (ahead-c.pending).Abs() > Tolerance {
		c.pending, c.since, c.stranded = ahead, c.last.Ran, false
	}

	switch {
	case own > 0 && ahead > 0 && (c.Eager || c.corrected()):
		ahead = own // what the others have reported may be from before the last step
	case c.last.Ran-c.since < c.Patience, c.stranded:
		return 0, 0
	case ahead < -MaxBack:
		c.stranded = true
		return 0, -ahead
	}

	c.origin += int64(ahead)
	c.pending = 0
	return ahead, 0
}

// corrected reports whether a wall clock that was in the world's past at the start has just left it.
func (c *Clock) corrected() bool {
	return c.last.Ran < c.Patience && c.now < c.reached && c.reached <= c.last.Wall
}

// agreed returns the largest difference that more than half of the daemons have at least, in either direction.
func agreed(own time.Duration, others []time.Duration) time.Duration {
	if !slices.ContainsFunc(others, func(d time.Duration) bool { return d != own }) {
		return own
	}

	var room [64]time.Duration // spares an allocation
	all := append(append(room[:0], own), others...)
	slices.Sort(all)
	return max(0, all[(len(all)-1)/2]) + min(0, all[len(all)/2])
}
