package clientagent

import (
	"slices"
	"time"

	"github.com/otpd/otpd/wire"
)

// A client that hears nothing sends a ping with each heartbeat, and these packets are most of what a quiet session
// costs. So the pong lets such a client rest: its next heartbeat is due later than usual.
//
// Everything else counts on a heartbeat every two seconds. So the agent ends a rest by a probe as soon as it has output
// for the client, or somebody asks whether the client is there.

const (
	// usualBeat is the time between the heartbeats of a client that does not rest.
	usualBeat = 2 * time.Second
	// longestRest leaves two seconds for a heartbeat to arrive before its player counts as away.
	longestRest = time.Duration(quietAfter) - usualBeat
	// restAfter is for how long a client must have got nothing before it may rest, in nanoseconds.
	restAfter = int64(time.Second)
)

// pong answers a ping on the stream.
func (t *session) pong(ping *wire.ClientPing) {
	c, now := &t.conn, t.env.now

	rest := t.restAllowed()
	if rest > 0 {
		c.restUntil, c.out.Rest = now+int64(rest), rest
	}
	c.send(&wire.ClientPong{T1: ping.T1, T2: now, T3: now, Rest: uint32(rest.Milliseconds())})
}

// restAllowed returns for how long the client may rest now, or 0.
func (t *session) restAllowed() time.Duration {
	if t.reads&wire.ReadsRest == 0 || t.env.now-t.conn.flushed < restAfter {
		return 0
	}
	if len(t.asked) > 0 || slices.ContainsFunc(t.handles, (*handle).loading) {
		return 0 // a player who waits for an answer has to notice soon if the daemon dies
	}

	// A client notices a dead daemon only when its rest is over, and needs most of Linger to reach the heir.
	rest := longestRest
	for _, limit := range []time.Duration{t.env.cfg.Heartbeat, t.env.cfg.Linger} {
		if limit > 0 {
			rest = min(rest, limit/3)
		}
	}
	if rest <= usualBeat {
		return 0
	}
	return rest
}

// endRest appends a probe to the stream if the client is resting. It reports whether it did.
func (c *connection) endRest() bool {
	if c.restUntil <= c.output.now {
		return false
	}
	c.restUntil = c.output.now
	return c.put(append(c.out.Stream, probe...))
}

// silence returns for how many nanoseconds nothing has come from a client that was not resting.
func (c *connection) silence() int64 { return max(0, c.output.now-max(c.heard, c.restUntil)) }

// askedSilence is the silence that an AI is told of. The client has to show from now on that it is there.
func (c *connection) askedSilence() int64 {
	if c.endRest() {
		c.markDirty()
	}

	if whole := c.output.now - c.heard; whole > quietAfter {
		return whole // no rest explains that
	}
	return c.silence()
}
