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
// Clients that read ClientProbe acknowledge when they are asked. Others do so every two seconds, which is coarser.

// Times of a gauge, in nanoseconds.
const (
	// Checkpoints are made at the first interval, and probes of a link without trouble at the second.
	checkOften, checkRarely = int64(95e6), int64(495e6)
	// assumedDelay is the usual delay of a link until a shorter one was seen. It may be full from the beginning.
	assumedDelay = int64(200e6)
	// A queue of the first length makes a link slow, and one of the second lowers the budget of a slow link.
	slowQueue, fullQueue = int64(150e6), int64(15e6)
	// A queue must last for the first time to measure the link, and for the second to stop the growth of a budget.
	// A retransmission or a long frame of the game is over sooner.
	slowFor, fullFor = int64(700e6), int64(90e6)
	// drainWithin is when a lower budget must have shortened the delay. Otherwise no queue has caused that.
	drainWithin = int64(2e9)
)

const (
	// busyRate is the traffic from which a link is checked, and minFound the least budget for it, in bytes a second.
	busyRate, minFound = 8000, 4000
	// maxCheckpoints limits those that are not acknowledged.
	maxCheckpoints = 128
)

// gauge finds the budget of a slow link.
type gauge struct {
	next   int64        // when the next checkpoint is due
	last   checkpoint   // when that was last decided
	open   []checkpoint // not acknowledged, oldest first
	probed bool         // the first probe was sent, which measures the link before it is busy

	usual int64      // delay of an acknowledgement without a queue, less assumedDelay
	late  bool       // the last acknowledgement was
	from  checkpoint // the acknowledgement from which the link's rate is measured, with the time of its arrival
	queue int64      // at that time

	jitter jitter

	budget   float64 // bytes a second; 0: the link keeps up
	capacity float64 // what the link carried when it was last full
	fullAt   int64

	drainFrom  int64 // checkpoints from this time on show the effect of the lower budget; 0: none is awaited
	drainDelay int64 // the delay of the first of them; 0: it has not come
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
}

// rateSince returns the bytes a second between two checkpoints.
func (p checkpoint) rateSince(before checkpoint) float64 {
	return float64(p.bytes-before.bytes) * 1e9 / float64(max(p.at-before.at, 1))
}

// checkLink makes a checkpoint of the flush that is about to happen, if the link is busy.
func (c *connection) checkLink() {
	g, now, probes := &c.gauge, c.output.now, c.session.readsSmall()
	p := checkpoint{at: now, bytes: c.bytesOut + uint64(c.out.size()), size: c.out.size()}
	troubled := g.late || g.budget > 0
	busy := troubled || p.rateSince(g.last) >= busyRate || (probes && !g.probed)

	g.last, g.next = p, now+checkRarely
	if !busy || len(g.open) == maxCheckpoints {
		return
	}
	if troubled || !probes {
		g.next = now + checkOften
	}

	if probes {
		c.put(append(c.out.Stream, probe...))
		g.probed = true
	}
	if len(c.out.Stream) > 0 {
		p.frames = c.sent
		g.open = append(g.open, p)
	}
}

var probe = wire.AppendFrame(nil, &wire.ClientProbe{})

// gaugeLink handles the client's acknowledgement of so many frames.
func (c *connection) gaugeLink(frames uint64) {
	g, now, probes := &c.gauge, c.output.now, c.session.readsSmall()
	n := 0
	for n < len(g.open) && g.open[n].frames <= frames {
		n++
	}
	if n == 0 && (probes || len(g.open) > 0 || g.budget == 0) {
		return
	}

	acked := g.last // of a client that gets nothing but datagrams
	if n > 0 {
		acked = g.open[n-1]
		g.open = slices.Delete(g.open, 0, n)
		g.usual = min(g.usual, now-acked.at-assumedDelay)
	}

	// A client that was not asked may have had that checkpoint for long. It is late only with what it lacks.
	delay := now - acked.at
	if !probes {
		delay = 0
		if len(g.open) > 0 {
			delay = now - g.open[0].at
		}
	}

	queue, limit := delay-assumedDelay-g.usual-c.output.beat.period, slowQueue
	if g.budget > 0 {
		queue -= int64(float64(acked.size) / g.capacity * 1e9) // the time that this flush needs by itself
		limit = fullQueue
	}

	if probes {
		queue -= g.jitter.margin(delay)
	}

	arrival := checkpoint{at: now, bytes: max(acked.bytes, g.from.bytes)}
	if queue > limit {
		g.checkDrain(acked.at, delay)
		g.lower(arrival, queue, probes)
	} else {
		g.raise(arrival, probes)
	}
	c.session.updateRation()
}

// lower handles a late acknowledgement.
func (g *gauge) lower(arrival checkpoint, queue int64, probes bool) {
	if !g.late {
		g.late, g.queue = true, queue
		g.capacity = max(g.capacity, g.budget*usedShare) // the link has carried that
		if probes || g.budget == 0 {
			g.from = arrival
		}
	}

	lasted, rate := arrival.at-g.from.at, max(minFound, arrival.rateSince(g.from))
	if lasted >= fullFor {
		g.fullAt = arrival.at
	}

	if lasted >= slowFor {
		// Unless the queue has grown, the rate may only be that of the budget, and the delay that of a shaky link.
		if g.budget > 0 && queue < g.queue+slowQueue {
			rate = max(rate, g.capacity*0.9)
		}
		g.capacity, g.from, g.queue = rate, arrival, queue
		g.drainFrom = cmp.Or(g.drainFrom, arrival.at)
	} else if g.budget == 0 {
		return
	}

	// What is left of the capacity drains the queue in about a second.
	g.budget = max(minFound, g.capacity*max(0.4, usedShare-float64(queue)/1e9))
}

// checkDrain accepts a delay as the usual one if a lower budget does not shorten it.
func (g *gauge) checkDrain(sent, delay int64) {
	if g.drainFrom == 0 || sent < g.drainFrom {
		return
	}

	if g.drainDelay != 0 && delay > g.drainDelay-fullQueue {
		g.usual = min(delay, g.drainDelay) - assumedDelay
	}
	g.drainFrom, g.drainDelay = sent+drainWithin, delay
}

// usedShare is the part of its capacity that a slow link is given once its queue is gone.
const usedShare = 0.8

// raise handles an acknowledgement that is on time. The budget grows slowly near the known capacity, and then ever
// faster, because the link seems to have become better.
func (g *gauge) raise(arrival checkpoint, probes bool) {
	used := arrival.rateSince(g.from)
	g.from, g.late = arrival, false
	g.drainFrom, g.drainDelay = 0, 0
	if g.budget == 0 {
		return
	}

	doubling := 10e9 // nanoseconds
	if !probes {
		doubling *= 4
	}
	calm := arrival.at - g.fullAt
	x := float64(calm) / doubling
	g.budget = max(minFound, g.capacity*usedShare*(1+x*x*max(1, x*x)))

	if g.budget > 3*max(used, g.capacity) {
		g.budget = 0
	}
}
