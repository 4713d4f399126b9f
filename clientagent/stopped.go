package clientagent

// A browser goes on reading a WebSocket, and answers its pings, while the game in a hidden tab does not run. No backlog builds up here then,
// and the messages pile up in the game's memory. So the agent also counts what it sends to a client whose heartbeats are overdue. First
// latest values wait, which loses nothing. Then the session is paused (pause.go). Any frame from the client ends both.
//
// Silence alone proves nothing: the TypeScript client in a hidden tab has few timers, and acknowledges when something arrives.

const (
	// overdueHold and overduePause are after how many flushes to an overdue client its latest values wait, and its session is paused.
	overdueHold, overduePause = 64, 1024
	// holdMost is after how much silence a session is paused whose latest values wait, in nanoseconds. Their serials wrap around, so they
	// cannot wait for ever.
	holdMost = int64(30e9)
)

// overdue is what a connection knows of a client that may have stopped.
type overdue struct {
	flushes, size int   // of the stream, since the client has been silent for quietAfter
	spoke         int64 // when the client last sent a frame; unlike for connection.heard, pongs do not count
	beatAt        int64 // when it last acknowledged
	regular       bool  // it acknowledges often, so its silence means something
	unheard       bool  // output waits until anything comes from the client: see unheard.go
	stopped       bool  // the session stays paused until the client speaks
}

// spoke notes that the client runs.
func (c *connection) spoke() {
	o := &c.overdue
	o.flushes, o.size, o.spoke, o.stopped, o.unheard = 0, 0, c.output.now, false, false
}

// beat notes a heartbeat that acknowledges frames. A client that cannot come back to its session may send them as rarely as Config.Heartbeat
// allows, so it has to show its pace first.
func (c *connection) beat() {
	o, now := &c.overdue, c.output.now
	o.regular = o.regular || c.keeps || o.beatAt != 0 && now-o.beatAt <= quietAfter
	o.beatAt = now
}

// countOverdue is told of each flush of n bytes of the stream.
func (c *connection) countOverdue(n int) {
	o := &c.overdue
	if n == 0 || !o.regular || c.output.now-o.spoke <= quietAfter {
		return
	}
	o.flushes++
	if o.size += n; o.flushes >= overduePause || o.size > c.output.backlog {
		c.stop()
	}
}

// held reports whether latest values wait for the client to speak.
func (c *connection) held() bool { return c.overdue.flushes >= overdueHold }

// checkHeld pauses a connection whose latest values have waited for long.
func (c *connection) checkHeld() {
	if c.held() && c.output.now-c.overdue.spoke > holdMost {
		c.stop()
	}
}

func (c *connection) stop() {
	c.overdue.stopped = true
	c.pause()
}
