package clientagent

import (
	"time"

	"github.com/otpd/otpd/wire"
)

// The clients take anything that arrives for a sign of life, and look for another connection when nothing does. So the agent sends while it
// hears the client, and only then:
//
//   - A client whose packets are lost would go on watching a busy zone in which it cannot act. Its output waits. The connection is not closed,
//     because a game that loads a level is just as silent, and would have only Config.Linger to come back.
//   - A large frame on a slow uplink holds up the pings behind it. The agent answers its parts.

const (
	// unheardAfter is after how much silence a flush is the last one, in nanoseconds. The TypeScript client in a hidden tab answers what
	// arrives more than 3 s after its last heartbeat, so it is never kept waiting.
	unheardAfter = int64(3500e6)
	// partEvery is the least time between two answers to parts of a frame. Clients wait for 700 ms or more.
	partEvery = 200 * time.Millisecond
)

// checkUnheard is called before each flush, and makes it the last one if the client is not heard.
func (c *connection) checkUnheard() {
	c.overdue.unheard = c.output.now-c.heard > unheardAfter && c.keeps && c.overdue.regular
	if c.overdue.unheard && len(c.out.Stream) == 0 {
		c.sendHeartbeat() // a datagram may be lost
	}
}

// withheld reports whether output waits until the client is heard. It never waits until the session would be paused for that.
func (c *connection) withheld() bool {
	return c.overdue.unheard && !c.closed && c.output.now-c.heard <= holdMost && c.waiting() < c.output.backlog/2
}

// answerPart handles a heartbeat that acknowledges nothing, by which the shell says that part of a frame has arrived.
func (c *connection) answerPart() {
	if c.keeps && len(c.out.Stream) == 0 && c.output.now-c.flushed >= int64(partEvery) {
		c.sendHeartbeat()
	}
}

// partFrames returns the frames that tell the State of a part of a frame, or nil if it is too early for them. Before the first whole frame
// there is no session to keep alive.
func (p *peer) partFrames() []byte {
	if !p.framed || time.Since(p.partAt) < partEvery {
		return nil
	}
	p.partAt = time.Now()
	return wire.AppendFrame(nil, &wire.ClientHeartbeat{})
}
