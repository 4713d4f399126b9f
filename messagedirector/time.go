package messagedirector

import (
	"log/slog"
	"sync"
	"time"

	"github.com/otpd/otpd/internal/sys/throttle"
	"github.com/otpd/otpd/messagedirector/worldtime"
)

// timekeeper connects a worldtime.Clock with the machine's clocks and the log. All roles of a process read the same
// one, because they compare times with each other.
type timekeeper struct {
	// Set before run, then read-only.
	log      *slog.Logger
	followed chan struct{} // receives when this process has moved the world's time; capacity 1

	mu sync.Mutex
	// Guarded by mu.
	machine func() worldtime.Reading
	clock   *worldtime.Clock
	ran     time.Duration // at the last reading
	jumps   uint64
	eager   bool             // see FollowClockAtOnce
	warned  throttle.Limiter // of jumps beyond the first jumpsInFull
}

// jumpsInFull is how many jumps are logged however fast they come. After them it is one a second.
const jumpsInFull = 100

func newTimekeeper(start time.Time, offset time.Duration, log *slog.Logger) *timekeeper {
	machine := func() worldtime.Reading {
		now := time.Now()
		return worldtime.Reading{Wall: now.Add(offset).UnixNano(), Ran: now.Sub(start)}
	}
	return &timekeeper{log: log, followed: make(chan struct{}, 1), machine: machine, clock: worldtime.New(machine())}
}

// read returns the world's time. Unless then is nil, it is called with mu held, just after the reading.
func (k *timekeeper) read(then func(*worldtime.Clock)) int64 {
	k.mu.Lock()
	r := k.machine()
	if k.clock.Jumps(r) {
		r = k.machine() // the thread may only have paused between its looks at the two clocks
	}
	now, news := k.clock.Read(r)
	k.ran = r.Ran
	ahead := k.clock.Ahead()
	if then != nil {
		then(k.clock)
	}
	k.mu.Unlock()

	if news != (worldtime.News{}) {
		k.announce(news, ahead)
	}
	return now
}

func (k *timekeeper) announce(news worldtime.News, ahead time.Duration) {
	if news.Jumped != 0 {
		k.noteJump(news.Jumped.Round(time.Millisecond), ahead.Round(time.Millisecond))
	}

	if news.Followed != 0 {
		select {
		case k.followed <- struct{}{}:
		default:
		}
		k.log.Warn("the world's time follows the clock", "by", news.Followed.Round(time.Millisecond))
	}

	if news.Stranded != 0 {
		k.log.Error("the world's time is ahead of the clock, and cannot go back: "+
			"correct the clock, or if it is right, stop all daemons and start them again",
			"by", news.Stranded.Round(time.Second))
	}
}

func (k *timekeeper) noteJump(by, ahead time.Duration) {
	k.mu.Lock()
	k.jumps++
	logs := k.jumps <= jumpsInFull || k.warned.Allow(time.Now(), time.Second)
	k.mu.Unlock()

	switch {
	case !logs:
	case ahead == 0:
		k.log.Warn("the clock has jumped, and agrees with the world's time", "by", by)
	default:
		k.log.Warn("the clock has jumped away from the world's time: if it is wrong, correct it now",
			"by", by, "ahead", ahead, "patience", worldtime.Patience)
	}
}

// Now returns the world's time, which all processes of a cluster share. That is the wall clock's, except that it never
// goes back, and follows a jump of more than 2 s only after five minutes. Any goroutine may call it.
func (d *Director) Now() time.Time { return time.Unix(0, d.time.read(nil)) }

// OnMachine converts a deadline in the world's time for code that compares it with time.Now.
func (d *Director) OnMachine(deadline int64) time.Time {
	state := d.Clock()
	if state.Ahead == 0 && d.config.TimeOffset == 0 {
		return time.Unix(0, deadline)
	}
	return time.Now().Add(time.Duration(deadline - state.Now))
}

// ClockState says how the wall clock of a process relates to the world's time.
type ClockState struct {
	worldtime.Memo
	Jumps uint64 // since the start
}

// Clock returns the state of a director's clock.
func (d *Director) Clock() (s ClockState) {
	d.time.read(func(c *worldtime.Clock) { s = ClockState{c.Memo(), d.time.jumps} })
	return s
}

// FollowClockAtOnce is for a daemon on a developer's machine, whose clock jumps whenever it wakes.
func (d *Director) FollowClockAtOnce() {
	d.time.read(func(c *worldtime.Clock) { d.time.eager, c.Eager = true, true })
}

// ResumeClock is worldtime.Clock.Resume for a new director.
func (d *Director) ResumeClock(m worldtime.Memo) (behind time.Duration) {
	d.time.read(func(c *worldtime.Clock) { behind = c.Resume(m) })
	return behind
}
