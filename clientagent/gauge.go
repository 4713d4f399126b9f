package clientagent

import (
	"cmp"
	"slices"

	"github.com/otpd/otpd/wire"
)

// A link that is slower than its traffic fills queues in the kernel, in proxies and in routers, where the agent can
// neither see them nor replace old values. What shows them on every carrier is how late the client acknowledges frames.
// While it is late, the link is full, so the rate of its acknowledgements is what the link carries. The session then
// gets a budget below that rate, which grows again while the client is on time.
//
// A long frame of the game, a longer route and a busy daemon make acknowledgements late, too. So a link counts as slow
// only if they keep coming one by one, and either get later and later, or the carrier takes no more output.
//
// Only clients that answer ClientProbe are measured. The heartbeats of others are too rare to tell these cases apart.

// Times of a gauge, in nanoseconds.
const (
	// The intervals of probes, with and without a sign of trouble.
	checkOften, checkRarely = int64(95e6), int64(495e6)
	// A queue of the first length makes a link suspect, and one of the second lowers the budget of a slow link.
	slowQueue, fullQueue = int64(150e6), int64(15e6)
	// slowGrowth is by how much the queue of a suspect link must grow.
	slowGrowth = int64(100e6)
	// A queue must last for the first time to measure the link, and for the second to stop the growth of a budget.
	slowFor, fullFor = int64(500e6), int64(90e6)
	// usualAfter is when a delay that does not grow becomes the usual one.
	usualAfter = int64(5e9)
	// drainWithin is when a lower budget must have shortened the delay. Otherwise no queue has caused that.
	drainWithin = int64(2e9)
	// Acknowledgements within burstGap of each other are a burst, as after a stall.
	burstGap = int64(30e6)
	// stallFrom is the step of the agent's clock from which the agent itself was held up.
	stallFrom = int64(50e6)
)

const (
	// busyRate is the traffic from which a link is checked, and minFound the least budget for it, in bytes a second.
	busyRate, minFound = 8000, 4000
	// maxCheckpoints limits those that are not acknowledged.
	maxCheckpoints = 128
	// minSteps is how many separate acknowledgements a measurement needs.
	minSteps = 3
	// A slow link is given the first part of its capacity once its queue is gone, and at least the second until then.
	usedShare, drainShare = 0.8, 0.15
)

// gauge finds the budget of a slow link.
type gauge struct {
	next int64        // when checkLink is due
	last checkpoint   // when a probe was last due
	open []checkpoint // not acknowledged, oldest first

	usual     int64 // delay of an acknowledgement without a queue
	ackedAt   int64 // when the last one came; 0: none has
	lastQueue int64 // what it has shown
	late      bool  // that was too much
	jitter    jitter
	trial     trial

	budget   float64    // bytes a second; 0: the link keeps up
	capacity float64    // what the link carried when it was last full
	measured checkpoint // the acknowledgement that has shown that
	fullAt   int64

	drainFrom  int64 // checkpoints from this time on show the effect of the lower budget; 0: none is awaited
	drainDelay int64 // the delay of the first of them; 0: it has not come
}

// trial is the time over which a link's rate is being measured.
type trial struct {
	from    checkpoint // the acknowledgement with which it began, with the time of its arrival
	queue   int64      // at that time
	steps   int        // acknowledgements since then, without those within a burst
	blocked bool       // latest values have waited for the carrier
}

// jitter measures how a delay goes up and down. A queue moves it in one direction for long, which does not count.
type jitter struct{ delay, change, mean int64 }

// margin takes the next delay, and returns how much of a queue may only seem to be one.
func (j *jitter) margin(delay int64) int64 {
	change, swing := delay-j.delay, int64(0)
	if (change < 0) != (j.change < 0) {
		swing = min(max(change, -change), slowQueue)
	}

	j.delay, j.change = delay, change
	j.mean += (swing - j.mean) / 16
	return max(0, 5*(j.mean-fullQueue)) // the sizes of flushes cause smaller swings on any link
}

// checkpoint is the end of a flush.
type checkpoint struct {
	at            int64
	frames, bytes uint64 // so far
	size          int    // of the flush
	stalled       int64  // output.stalled
}

// rateSince returns the bytes a second between two checkpoints.
func (p checkpoint) rateSince(before checkpoint) float64 {
	return float64(p.bytes-before.bytes) * 1e9 / float64(max(p.at-before.at, 1))
}

// checkLink ends the flush that is about to happen with a probe, if one is due. The first one measures the link before
// it is busy.
func (c *connection) checkLink() {
	if !c.session.readsSmall() {
		return
	}

	g, now := &c.gauge, c.output.now
	g.next = now + checkOften

	overdue := len(g.open) > 0 && g.ackedAt != 0 && now-g.open[0].at > g.usual+slowQueue
	urgent := g.last.at == 0 || overdue || g.late || g.budget > 0
	if !urgent && now-g.last.at < checkRarely {
		return
	}

	p := checkpoint{at: now, bytes: c.bytesOut + uint64(c.out.size()), size: c.out.size(), stalled: c.output.stalled}
	if (urgent || p.rateSince(g.last) >= busyRate) && len(g.open) < maxCheckpoints {
		c.put(append(c.out.Stream, probe...))
		p.frames = c.sent
		g.open = append(g.open, p)
	}
	g.last = p
}

var probe = wire.AppendFrame(nil, &wire.ClientProbe{})

// gaugeLink handles the client's acknowledgement of so many frames.
func (c *connection) gaugeLink(frames uint64) {
	g, q := &c.gauge, c.output
	n := 0
	for n < len(g.open) && g.open[n].frames <= frames {
		n++
	}
	if n == 0 {
		return
	}

	acked := g.open[n-1]
	g.open = slices.Delete(g.open, 0, n)
	c.frames.tokens++ // the agent has asked for this frame, so it does not count against the client's rate

	delay := q.now - acked.at
	if g.ackedAt == 0 || delay < g.usual {
		g.usual = delay
	}

	queue := delay - g.usual - g.jitter.margin(delay) - q.beat.period - (q.stalled - acked.stalled)
	limit := slowQueue
	if g.budget > 0 {
		queue -= int64(float64(acked.size) / g.capacity * 1e9) // the time that this flush needs by itself
		limit = fullQueue
	}

	if c.pending > q.cfg.Behind && q.now-c.flushed > burstGap {
		g.trial.blocked = true
	}

	arrival := checkpoint{at: q.now, bytes: acked.bytes}
	if g.late && g.outruns(arrival) {
		g.budget = 0
	}
	if queue > limit {
		g.checkDrain(acked.at, delay)
		g.lower(arrival, queue)
	} else {
		g.raise(arrival)
	}

	g.ackedAt, g.lastQueue = q.now, queue
	c.session.updateRation()
}

// outruns reports whether the client catches up far faster than its link was thought to allow. Then it was only busy.
func (g *gauge) outruns(arrival checkpoint) bool {
	seconds := float64(arrival.at-g.measured.at) / 1e9
	return float64(arrival.bytes-g.measured.bytes) > g.capacity*(1.5*seconds+0.5)
}

// lower handles a late acknowledgement.
func (g *gauge) lower(arrival checkpoint, queue int64) {
	switch {
	case !g.late:
		g.late, g.trial = true, trial{from: arrival, queue: queue}
		g.capacity = max(g.capacity, g.budget*usedShare) // the link has carried that
	case g.budget == 0 && queue < g.trial.queue: // the client is catching up
		g.trial = trial{from: arrival, queue: queue}
	case arrival.at-g.ackedAt >= burstGap:
		g.measure(arrival, queue)
	}

	if g.budget > 0 {
		// What is left of the capacity drains the queue in about a second.
		g.budget = max(minFound, g.capacity*max(drainShare, usedShare-float64(queue)/1e9))
	}
}

// measure counts a step of the trial, and ends the trial once it shows what the link carries.
func (g *gauge) measure(arrival checkpoint, queue int64) {
	t := &g.trial
	t.steps++

	lasted := arrival.at - t.from.at
	if lasted >= fullFor {
		g.fullAt = arrival.at
	}
	if lasted < slowFor || t.steps < minSteps {
		return
	}

	rate := max(minFound, arrival.rateSince(t.from))
	switch {
	case t.blocked || min(queue, g.lastQueue) >= t.queue+slowGrowth: // one acknowledgement alone may follow a stall
	case g.budget > 0: // the rate may only be that of the budget, and the delay that of a shaky link
		rate = max(rate, g.capacity*0.9)
	case lasted >= usualAfter:
		g.usual += t.queue
		return
	default:
		return
	}

	g.capacity, g.budget, g.measured = rate, rate, arrival
	g.trial = trial{from: arrival, queue: queue}
	g.drainFrom = cmp.Or(g.drainFrom, arrival.at)
}

// checkDrain accepts a delay as the usual one if a lower budget does not shorten it.
func (g *gauge) checkDrain(sent, delay int64) {
	if g.drainFrom == 0 || sent < g.drainFrom {
		return
	}

	if g.drainDelay != 0 && delay > g.drainDelay-fullQueue {
		g.usual = min(delay, g.drainDelay)
	}
	g.drainFrom, g.drainDelay = sent+drainWithin, delay
}

// raise handles an acknowledgement that is on time. The budget grows slowly near the known capacity, and then ever
// faster, because the link seems to have become better.
func (g *gauge) raise(arrival checkpoint) {
	used := arrival.rateSince(g.trial.from)
	g.trial, g.late = trial{from: arrival}, false
	g.drainFrom, g.drainDelay = 0, 0
	if g.budget == 0 {
		return
	}

	const doubling = 10e9 // nanoseconds
	x := float64(arrival.at-g.fullAt) / doubling
	g.budget = max(minFound, g.capacity*usedShare*(1+x*x*max(1, x*x)))

	if g.budget > 3*max(used, g.capacity) {
		g.budget = 0
	}
}
