package messagedirector

import (
	"sync"
	"time"
)

// timekeeper is the clock of a process: unix time that never goes back and never stands still. All roles of a process read the
// same one, because they compare times with each other.
//
// The wall clock can be set, by a person or over the network. If it is set forward, or the machine was suspended, this clock
// follows, because other processes do too, and calls carry their deadlines between them. If it is set back, this clock runs at
// half speed until the wall clock has caught up.
type timekeeper struct {
	mu sync.Mutex
	// Guarded by mu.
	unix int64         // nanoseconds: the last reading
	ran  time.Duration // how long the process had run at that reading
}

// at returns the time for a reading of the wall clock in unix nanoseconds and the time that the process has run.
func (k *timekeeper) at(wall int64, ran time.Duration) int64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	if since := ran - k.ran; since > 0 { // else a later call was faster
		k.ran = ran
		k.unix += int64(since / 2)
	}
	k.unix = max(k.unix, wall)
	return k.unix
}

// Now returns the time of this process. It follows the wall clock, but never goes back: see timekeeper. Any goroutine may call
// it.
func (d *Director) Now() time.Time {
	now := time.Now()
	return time.Unix(0, d.time.at(now.UnixNano(), now.Sub(d.start)))
}

// clocksApart is how far the clocks of two processes may differ before a warning. Calls carry their deadlines between processes,
// and the shortest must not be over on arrival.
const clocksApart = 2 * time.Second

// compareClocks warns if the clock of a peer, according to its hello, differs too much from this one.
func (p *peer) compareClocks(theirs int64, now time.Time) {
	ahead := time.Duration(theirs - now.UnixNano())
	if theirs == 0 || ahead.Abs() <= clocksApart {
		return
	}
	p.bus.log.Warn("clocks differ: calls between these processes time out too early or too late; synchronize the clocks, then restart the process whose clock was wrong",
		"node", p.id, "name", p.name, "ahead", ahead.Round(time.Millisecond))
}
