package clientagent

import (
	"net"
	"runtime"
	"time"
)

// This is the shell's part of working in beats (beat.go). Between two beats, what clients send waits in the sockets of
// the poller, which is parked, in the listener for QUIC, and in Agent.input if a connection's goroutine has read it.

const (
	// leadLeast is how long before a tick the agent reads if that takes no time. Timers are up to so much late.
	leadLeast = time.Millisecond
	// stepsCheck is how often the State is told the time while it waits for the steps of a beat.
	stepsCheck = 2 * time.Millisecond
	// Released packets count as processed when no input has come for releaseQuiet, or on one core for releaseYields
	// turns of the scheduler. quic-go gives no sign of that, and many packets carry no input.
	releaseQuiet  = 500 * time.Microsecond
	releaseYields = 3
)

// heldPackets is a transport.Beat, except in tests.
type heldPackets interface {
	Set(on bool)
	Release() int
	Waited(remote net.Addr) time.Duration
}

// reading is the timetable of an agent's beats. It is owned by Agent.Run.
type reading struct {
	timer *time.Timer
	next  int64         // time of the next beat in Unix nanoseconds; 0: input is read as it comes
	began time.Time     // of the last beat
	takes time.Duration // moving average of how long the reading of a beat takes
	lead  time.Duration // how long before a tick the next beat is

	oneCore func() bool // Go changes the number of cores when the limit of a container changes
}

func (r *reading) beats() bool { return r.next != 0 }

// followBeat starts and stops the beats, as the State has decided.
func (a *Agent) followBeat() {
	r, period := &a.reading, time.Duration(a.state.output.beat.period)
	if beats := period != 0; beats != r.beats() {
		a.log.Debug("the beat has changed", "period", period)
		a.polling.beats.Store(beats)
		a.packets.Set(beats)

		a.cfg.Director.AnnounceBeat(0)
		r.next = 0
		if beats {
			r.next = a.state.now
			r.timer.Reset(0)
		}
	}

	if !r.beats() {
		a.polling.unpark()
	}
}

// beat reads all clients if it is time for that, and sets the timer again.
func (a *Agent) beat() {
	r, b := &a.reading, &a.state.output.beat
	a.tick(time.Now())
	if b.period == 0 || !r.beats() {
		return
	}

	if now := a.cfg.Director.Now().UnixNano(); now >= r.next {
		a.flushTicked() // the steps of the last beat have had their time
		r.began = time.Now()
		a.readAll()
		a.state.stats.Beats++
		r.plan(b, now, time.Since(r.began))
		a.announceBeat()
	}

	wait := time.Duration(r.next - a.cfg.Director.Now().UnixNano())
	if len(b.awaited) > 0 {
		wait = min(wait, stepsCheck)
	}
	r.timer.Reset(wait)
}

// announceBeat lets a tick of this process run, and has the next one wait for its inputs.
func (a *Agent) announceBeat() {
	next := int64(0)
	if len(a.state.output.beat.loops) > 0 {
		runtime.Gosched() // with only one processor, the State has yet to pass the inputs on
		next = a.reading.next
	}
	a.cfg.Director.AnnounceBeat(next)
}

// plan sets the time of the beat after one that began at now.
func (r *reading) plan(b *beat, now int64, took time.Duration) {
	// A pause of the process says nothing about the next beat.
	r.takes += (min(took, 2*r.takes+leadLeast) - r.takes) / 8

	// The State needs time for the inputs, too. A shorter lead must not cause a second beat for the same part.
	lead := leadLeast + r.takes*3/2
	r.next = b.next(now+int64(max(0, r.lead-lead)), int64(lead))
	r.lead = lead
}

// readAll handles what all clients have sent since the last beat. Clients that keep sending can prolong it by
// about half a period at most.
func (a *Agent) readAll() {
	released := a.packets.Release()
	a.readPolled()
	a.readQueued()

	// Input that misses this beat would wait for a second one.
	end := time.Now().Add(time.Duration(a.state.output.beat.period / 2))
	for ; released > 0 && time.Now().Before(end); released-- {
		in, ok := a.awaitReleased()
		if !ok {
			return
		}

		a.take(in)
		a.route()
		a.readQueued()
	}
}

// awaitReleased returns the next input, or false if the connections seem to have processed all released packets.
func (a *Agent) awaitReleased() (timed, bool) {
	if a.reading.oneCore() {
		a.yieldToReaders()
		if len(a.input) == 0 {
			return timed{}, false
		}
	}

	select {
	case in := <-a.input:
		return in, true
	case <-time.After(releaseQuiet):
		return timed{}, false
	}
}

// yieldToReaders lets other goroutines run until they add no more to Agent.input, or have filled it.
func (a *Agent) yieldToReaders() {
	for quiet := 0; quiet < releaseYields; {
		before := len(a.input)
		runtime.Gosched()

		quiet++
		if len(a.input) != before {
			quiet = 0
		}
	}
}

// readPolled handles what waits in the sockets of the poller.
func (a *Agent) readPolled() {
	q := &a.polling
	more := q.unpark()
	for turns := len(a.peers)/pollSlab + 2; more && turns > 0; {
		select {
		case in := <-q.inputs:
			a.takePolled(in)
			more = in.more
			turns--
		case in := <-a.input: // the poller may be waiting for room there
			a.take(in)
		}
		a.route()
	}
}

// readQueued handles what waits in Agent.input.
func (a *Agent) readQueued() {
	for n := beatReads*len(a.peers) + inputQueue; n > 0 && len(a.input) > 0; {
		full := len(a.input) == cap(a.input)
		for waiting := len(a.input); waiting > 0 && len(a.input) > 0; {
			taken := a.take(<-a.input)
			a.route()
			waiting -= taken
			n -= taken
		}
		if full {
			runtime.Gosched() // readers that have waited for room may have more
		}
	}
}

// beatReads is how many reads for each client a beat takes from Agent.input at most: the highest rate of inputs
// causes 13 in the longest beat.
const beatReads = 16

// unpark lets the poller read again. It returns false if the poller was not parked.
func (q *polling) unpark() bool {
	if !q.parked {
		return false
	}

	q.parked = false
	q.resume <- struct{}{}
	return true
}
