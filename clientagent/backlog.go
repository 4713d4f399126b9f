package clientagent

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// A connection's backlog is the output that waits for its client. Above Config.Backlog the session is paused, and its whole view
// is sent again later. So output that says nothing about whether the client keeps up must not count: the entries of what it is to see, and
// single large frames. Otherwise a view that is large enough would pause its session each time that it is sent.
//
// Such output counts in an allowance instead. Each allowance is bounded, by the size of the session's view or by a constant.

const (
	// mustHear is how many bytes may wait on a paused connection in addition to Backlog. They are refusals, calls, owned objects, and
	// objects that left.
	mustHear = 1 << 20
	// largeFrame is the size from which a frame is large.
	largeFrame = 256 << 10
	// largeMost is how many bytes of large frames may wait before the next one counts as backlog.
	largeMost = 4 << 20
)

// allowances have the output of a connection that is no backlog.
type allowances struct {
	loading  allowance // entries from openings
	repaired allowance // entries from repairs, and what a client that returns has missed
	entered  allowance // entries of large or watched objects that came otherwise
	large    allowance // other large frames
}

func (a *allowances) sum() int {
	return a.loading.bytes + a.repaired.bytes + a.entered.bytes + a.large.bytes
}

// allowance counts one kind of output that is no backlog.
type allowance struct {
	bytes  int // not known to be written
	before int // bytes from before the last round; see again
}

// again begins a new round, for example when the session closes an interest. Until the output of the last round is
// written, new output counts as backlog. This keeps a client from opening and closing interests again and again without
// reading.
func (a *allowance) again() { a.before = a.bytes }

// written takes up to n bytes off, and returns the rest.
func (a *allowance) written(n int) (rest int) {
	own := min(n, a.bytes)
	a.bytes, a.before = a.bytes-own, max(0, a.before-own)
	return n - own
}

// grew is told of each n bytes that are appended to the stream, before markDirty.
func (c *connection) grew(n int) {
	if c.charged != nil || n >= largeFrame {
		c.exempt(n)
	}
}

func (c *connection) exempt(n int) {
	switch {
	case c.charged != nil && c.charged.before == 0:
		c.allow(c.charged, n)
	case n >= largeFrame && c.large.bytes < largeMost:
		c.allow(&c.large, n)
	}
}

// allow excludes n bytes from the backlog, unless output of the last round is left in a.
func (c *connection) allow(a *allowance, n int) {
	if a.before == 0 {
		a.bytes += n
		c.allowed = max(c.allowed, c.sum())
	}
}

// written notes that the oldest n bytes were written, and that left bytes still wait. Updates may take the room that entries have had: they
// pile up while a slow client reads a large view, and it catches up with them if its link is fast enough for them at all.
func (c *connection) written(n, left int) {
	if c.allowed > 0 {
		c.large.written(c.entered.written(c.repaired.written(c.loading.written(n))))
		c.allowed = max(c.sum(), min(c.allowed, left))
	}
}

// overflow pauses a connection. If it is paused already, the session ends (reason 346).
func (c *connection) overflow(waits int) {
	switch {
	case !c.paused:
		c.pause()
	case waits > c.output.cfg.Backlog+mustHear:
		c.session.eject(wire.ReasonSlow, fmt.Sprintf("the client is not reading: more than %d bytes are waiting", c.output.cfg.Backlog+mustHear))
	}
}

// A game that loads a level may not read for a while. Up to Config.Backlog bytes wait for it. With more, the connection
// is paused: the client is told only which objects leave. When it has read everything, it is shown the present state of
// its view, in entries that replace its old values (rule 157). So the game sees what has changed, and not every step of
// it. Events are lost, and counted. Interests that the client has opened meanwhile are done when the view was shown, and calls
// are answered then, or at their deadline.

// pause has the connection drop what is sent about its session's view.
func (c *connection) pause() {
	if !c.paused {
		c.paused = true
		c.output.stats.Pauses++
	}
}

// sessionDrained handles how much output of a session is not written yet.
func (s *State) sessionDrained(b *wire.SessionDrained) {
	if t := s.sessions.byConnection(b.Session); t != nil {
		t.ration.translated(max(0, t.conn.pending-int(b.Pending)), int(b.Text))
		t.conn.drained(int(b.Pending))
		s.interests.resume(t)
	}
}

// resume shows a paused session the present state of its view, if the client has read all output.
func (in *interests) resume(t *session) {
	if !t.conn.paused || t.conn.overdue.stopped || t.conn.waiting() > 0 || t.conn.away() || t.ended || t.closing.set {
		return
	}
	in.showAgain(t)
}

// showAgain shows a session the present state of its view.
func (in *interests) showAgain(t *session) {
	in.outdate(t)
	t.forgetBases()
	locs := slices.SortedFunc(maps.Keys(t.watches), do.Location.Compare)
	op := &operation{t: t, anew: true}
	in.cover(op, locs, locs)
	in.watching.reload(t, op)
	for _, o := range t.owned {
		in.views.askOwner(o)
	}
	t.conn.paused, t.catchingUp = false, true
	if op.waits == 0 {
		op.caughtUp()
	}
}

// outdate has the next entry of each object shown, from wherever it comes: an object that moves is in no list until it
// arrives. Views that began while the session was paused end, so that they are shown as new.
func (in *interests) outdate(t *session) {
	for _, k := range t.known.sorted() {
		if k.outdated = k.view >= 0; k.unshown {
			in.views.removeViewer(k)
			in.objects.release(k, false)
		}
	}
}

// miss counts events that a paused session does not get.
func (t *session) miss(events int) {
	t.missed += uint64(events)
	t.env.stats.Missed += uint64(events)
}

// eventsOf returns the number of events in a set.
func eventsOf(class *do.Class, set fields.Map) (n int) {
	for it := set.Iter(); class != nil && it.Next(); {
		if f := class.Field(it.Number()); f != nil && f.Kind == do.FieldEvent {
			n++
		}
	}
	return n
}

// A browser goes on reading a WebSocket, and answers its pings, while the game in a hidden tab does not run. No backlog builds up here then,
// and the messages pile up in the game's memory. So the agent also counts what it sends to a client whose heartbeats are overdue. First
// latest values wait, which loses nothing. Then the session is paused. Any frame from the client ends both.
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
	unheard       bool  // output waits until anything comes from the client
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
	c.overdue.unheard = c.silence() > unheardAfter && c.keeps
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
