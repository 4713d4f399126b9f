package clientagent

import (
	"github.com/otpd/otpd/internal/agenda"
	"github.com/otpd/otpd/wire"
)

// ticks lets the output of a game loop leave as the game has gathered it: one write for each session, as soon as the tick is through.
// Acknowledgements ride along, or each input of a player would cost a packet of its own.
type ticks struct {
	flushes uint64 // for ticks, so far
	due     bool   // a session waits for the next one
	acks    queue[heldAck]
	rides   agenda.List[*ride]
}

// ride is a session's wait for the last part of a spread tick that it sees. Meanwhile, latest values, entries and leaves cause no write.
// Which part is the last is learnt from the period before, so the wait has an end.
type ride struct {
	agenda.Entry
	conn       *connection // nil: it does not wait
	part, last uint8       // the one that came last, and the last one of the period before
	partAt     int64
}

// heldAck is an acknowledgement that waits for a tick.
type heldAck struct {
	conn  *connection
	until int64
}

// tickMost is the longest time between two ticks for which acknowledgements wait, in nanoseconds. It covers 20 Hz with a late tick, and is
// well below the 200 ms after which clients repeat latest values.
const tickMost = int64(75e6)

// Ticked reports whether sessions wait for a wire.Flush with Ticked.
func (s *State) Ticked() bool { return s.output.ticks.due }

// end notes that a tick has changed objects at a place, which is nil if nobody watches it.
func (k *ticks) end(p *place, phase wire.Phase) {
	if p == nil {
		return
	}
	k.due = true
	for _, w := range p.watches {
		c := &w.session.conn
		if c.ticked = k.flushes + 1; phase.Parts > 0 {
			k.notePart(c, phase)
		} else if c.ride.conn != nil {
			c.schedule()
		}
	}
}

// notePart has a session flushed if this is the last part that it sees, and lets its output wait for the next such part.
func (k *ticks) notePart(c *connection, phase wire.Phase) {
	r, now, step := &c.ride, c.output.now, int64(phase.Step)
	period := step * int64(phase.Parts)
	again := phase.Part == r.part && now-r.partAt < period/2
	if phase.Part <= r.part && !again {
		r.last = r.part
	}
	r.part, r.partAt = phase.Part, now
	wait := (int64(r.last) - int64(r.part)) * step
	if wait <= 0 {
		c.schedule()
		wait = period
	}
	if again {
		return
	}
	k.rides.Remove(r)
	if r.conn = nil; wait+rideLate <= tickMost {
		r.conn = c
		k.rides.Add(now+wait+rideLate, r)
	} else {
		c.schedule()
	}
}

// rideLate is how late a part may be, in nanoseconds.
const rideLate = int64(15e6)

// endRides has the sessions flushed whose part has not come.
func (k *ticks) endRides(now int64) {
	for k.rides.Due(now) {
		r := k.rides.First()
		k.rides.Remove(r)
		if c := r.conn; !c.closed && (c.prompt() || len(c.out.Ends)+len(c.session.latest) > 0) { // acknowledgements have a wait of their own
			c.schedule()
		}
		r.conn = nil
	}
}

// flush returns the number of the flush that is due.
func (k *ticks) flush() uint64 {
	k.due = false
	k.flushes++
	return k.flushes
}

// expectTick is called after a flush for a tick. If that has followed another one closely, the next is worth waiting for.
func (c *connection) expectTick() {
	now := c.output.now
	if now-c.lastTick <= tickMost {
		c.nextTick = now + tickMost
	}
	c.lastTick = now
}

// ackWithTick is extend for an acknowledgement that leaves with the next tick. It returns false, and does nothing, if none is expected.
func (c *connection) ackWithTick(stream []byte) bool {
	if c.output.now >= c.nextTick {
		return false
	}
	c.holdAck(stream)
	return true
}

// holdAck is extend for an acknowledgement that waits for other output, for at most tickMost.
func (c *connection) holdAck(stream []byte) {
	if q := c.output; !c.closed {
		c.acks += len(stream) - len(c.out.Stream)
		c.out.Stream = stream
		c.sent++
		q.ticks.acks.add(heldAck{c, q.now + tickMost})
	}
}

// releaseAcks has the acknowledgements flushed whose tick has not come.
func (k *ticks) releaseAcks(now int64) {
	n := 0
	for ; n < k.acks.len() && k.acks.at(n).until <= now; n++ {
		if c := k.acks.at(n).conn; c.acks > 0 && now >= c.nextTick && !c.closed {
			c.acks = 0
			c.markDirty()
		}
	}
	k.acks.drop(n)
}
