package clientagent

// ticks lets the output of a game loop leave as the game has gathered it: one write for each session, as soon as the tick is through.
// Acknowledgements ride along, or each input of a player would cost a packet of its own.
type ticks struct {
	flushes uint64 // for ticks, so far
	due     bool   // a session waits for the next one
	acks    queue[heldAck]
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
func (k *ticks) end(p *place) {
	if p == nil {
		return
	}
	k.due = true
	for _, w := range p.watches {
		w.session.conn.ticked = k.flushes + 1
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
	q := c.output
	if c.closed || q.now >= c.nextTick {
		return false
	}
	c.acks += len(stream) - len(c.out.Stream)
	c.out.Stream = stream
	c.sent++
	q.ticks.acks.add(heldAck{c, q.now + tickMost})
	return true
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
