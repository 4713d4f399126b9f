package otpdtest

import (
	"slices"
	"time"
)

// Link describes the network between an AI or a client and the daemon. The zero value is a perfect one.
type Link struct {
	// RoundTrip is the time there and back. Each direction takes half of it.
	RoundTrip time.Duration
	// Jitter is the most by which a packet is later than that, at random. Datagrams then overtake each other.
	Jitter time.Duration
	// Loss is the share of packets that are lost in each direction, from 0 to 1. A client's datagrams, which carry latest values, are
	// gone then. Everything else is on a reliable stream: it is sent again a round trip later, and holds up what is behind it.
	// With 1 nothing arrives until the link is changed.
	Loss float64
}

// SetLink delays and loses what the AIs and clients with this name send and receive from now on. It may be called before they connect.
// Which packets are lost depends on the [Seed].
//
// Messages then need time, which [World.Settle] does not give them: use [World.Advance].
func (w *World) SetLink(name string, l Link) {
	w.t.Helper()
	w.checkLink(name, l)
	defer w.take()()
	w.host(name).link = l
}

// checkLink ends the test if a link is impossible.
func (w *World) checkLink(name string, l Link) {
	w.t.Helper()
	if l.RoundTrip < 0 || l.Jitter < 0 || !(l.Loss >= 0 && l.Loss <= 1) {
		w.t.Fatalf("otpdtest: link of %s: %+v: times cannot be negative, and Loss is from 0 to 1", name, l)
	}
}

// minResend is the shortest time after which a stream sends a lost packet again.
const minResend = 10 * time.Millisecond

// pipe is one direction of a member's link.
type pipe struct {
	host      *host
	stream    []packet // in the order of sending
	datagrams []packet // in the order of arrival
}

type packet struct {
	at     int64 // when it arrives, unix nanoseconds
	arrive func()
}

// direct reports whether a packet would arrive at once.
func (p *pipe) direct() bool { return p.host.link == Link{} && len(p.stream)+len(p.datagrams) == 0 }

// send calls arrive when a packet has passed, which may be at once.
func (p *pipe) send(datagram bool, arrive func()) {
	if p.direct() {
		arrive()
		return
	}
	p.queue(datagram, arrive)
}

// queue leaves a packet for deliver.
func (p *pipe) queue(datagram bool, arrive func()) {
	w, l := p.host.w, p.host.link
	x := packet{w.cluster.Now() + int64(l.RoundTrip/2) + w.chance.Int64N(int64(l.Jitter)+1), arrive}
	if !datagram {
		p.stream = append(p.stream, x)
		return
	}
	i := len(p.datagrams)
	for i > 0 && p.datagrams[i-1].at > x.at {
		i--
	}
	p.datagrams = slices.Insert(p.datagrams, i, x)
}

// deliver hands over the packets that are due, and reports whether there were any.
func (p *pipe) deliver() (any bool) {
	w, l := p.host.w, p.host.link
	now := w.cluster.Now()
	for len(p.stream) > 0 && p.stream[0].at <= now {
		if w.chance.Float64() < l.Loss {
			p.stream[0].at = now + int64(max(l.RoundTrip, minResend))
			break
		}
		any = true
		pop(&p.stream).arrive()
	}
	for len(p.datagrams) > 0 && p.datagrams[0].at <= now {
		if x := pop(&p.datagrams); w.chance.Float64() >= l.Loss {
			any = true
			x.arrive()
		}
	}
	return any
}

// flush hands over the rest of the stream at once.
func (p *pipe) flush() {
	for len(p.stream) > 0 {
		pop(&p.stream).arrive()
	}
}

// drop loses everything that is under way.
func (p *pipe) drop() { p.stream, p.datagrams = nil, nil }

// shorten returns step, or the time until the next packet arrives if that is less.
func (p *pipe) shorten(step time.Duration) time.Duration {
	now := p.host.w.cluster.Now()
	for _, q := range [][]packet{p.stream, p.datagrams} {
		if len(q) > 0 && q[0].at > now {
			step = min(step, time.Duration(q[0].at-now))
		}
	}
	return step
}

func pop(q *[]packet) packet {
	x := (*q)[0]
	*q = (*q)[1:]
	return x
}
