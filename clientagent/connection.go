package clientagent

import (
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rules/resend"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/wire"
)

// connection links a session to its client. It has the carrier that moves the bytes, the output that waits to be
// written, and the signs that the client is alive. It knows frames and bytes, but no accounts, objects or views.
//
// A session sends frames with send, append, sendLatest and a few methods for frequent frames. It reads paused to know
// that the client does not read. In the other direction, the connection only ejects its session: when the client is
// silent, stalls, floods, or does not read what it must hear.
//
// sessions.byConnection finds the session for what the shell says about a carrier. The frames of both directions are
// counted since the session began, not since the carrier was connected.
type connection struct {
	// The fields that each delivery uses come first, so that they share cache lines.

	closed    bool       // nothing is sent any more
	dirty     bool       // in output.dirty
	unwritten bool       // in output.unwritten
	paused    bool       // the client does not read: see backlog.go
	inBeat    bool       // in beat.held
	rationed  bool       // latest values may be put off: see ration.go
	pending   int        // bytes that were flushed and are not known to be written
	allowed   int        // bytes of pending and out.Stream that do not count as backlog: see backlog.go
	acks      int        // bytes of out.Stream that acknowledge latest values, or wait for a tick
	sent      uint64     // frames appended to the stream since the session began
	output    *output    // gathers what is to be flushed
	charged   *allowance // in which the frames count that are being sent; nil: they are backlog, unless they are large
	out       Out        // begins with Stream
	session   *session
	entering  wire.EntersWriter // the ClientEnters frame at the end of out.Stream
	small     smallFrames

	allowances
	carrier
	returning
	overdue overdue
	gauge   gauge

	bytesIn, bytesOut uint64 // since the session came to this agent

	restUntil int64 // when the client's last rest ends, or has ended: see rest.go

	heard    int64  // when the client last sent anything
	flushed  int64  // when it was last flushed
	progress int64  // when pending last decreased or was 0
	frames   bucket // limits the rate of frames from the client
	bytes    bucket // limits the rate of bytes from the client

	ride     ride
	ticked   uint64 // the flush that the last tick in its view has asked for: see ticks
	lastTick int64  // when it was last flushed for a tick
	nextTick int64  // until when acknowledgements wait for the next one

	received     uint64 // frames received on the stream since the session began
	acknowledged uint64 // how many of them were acknowledged
	receivedAt   int64  // when the first frame came that is not acknowledged
	ackedAt      int64  // when the last acknowledgement was sent
}

// carrier is the network connection below a connection.
type carrier struct {
	id            do.ID  // as the shell calls it; zero: there is none
	token         []byte // random bytes for a client that comes back
	remote, local string
	kind          string // see transport.Carrier
	datagrams     bool
	lossy         bool // it has datagrams, or one before had: the newest of the latest values may have been lost
}

func (c *carrier) byTCP() bool { return transport.OverTCP(c.kind) }

// open starts a connection on a carrier that the shell has accepted.
func (c *connection) open(b *wire.SessionOpened) {
	o := c.output
	c.carrier = carrier{id: b.Session, token: b.Token, remote: b.Remote, local: b.Local, kind: b.Carrier, datagrams: b.Datagrams, lossy: b.Datagrams}
	c.keeps = len(b.Token) > 0
	if c.datagrams {
		o.datagrams++
	}
	c.out.Session = b.Session
	c.heard, c.progress, c.ackedAt = o.now, o.now, o.now
	c.frames = bucket{tokens: float64(2 * o.cfg.Frames), at: o.now}
	c.bytes = bucket{tokens: float64(2 * o.cfg.Bytes), at: o.now}
}

// close sends the reason, unless the session ends silently, and has the carrier closed after all output is written.
func (c *connection) close(d *closing) {
	if !d.silent {
		c.send(&wire.ClientEject{Reason: d.reason, Text: d.text})
	}
	c.out.Close, c.out.Reason, c.out.Text = true, d.reason, d.text
	c.markDirty()
	c.closed = true
	if c.datagrams {
		c.output.datagrams--
	}
}

// send appends a frame to the stream.
func (c *connection) send(f wire.Frame) { c.extend(wire.AppendFrame(c.out.Stream, f)) }

// enter adds an entry to the ClientEnters frame at the end of the stream, or begins one.
func (c *connection) enter(e *wire.ClientEnter) {
	if c.closed {
		return
	}
	stream, begun := c.entering.Append(c.out.Stream, e)
	c.grew(len(stream) - len(c.out.Stream))
	if c.out.Stream = stream; begun {
		c.sent++
		c.markView()
	}
}

// leave sends a ClientLeave.
func (c *connection) leave(alias uint32, reason wire.LeaveReason) {
	if c.put(wire.AppendClientLeave(c.out.Stream, alias, reason)) {
		c.markView()
	}
}

// done acknowledges a request of the client.
func (c *connection) done(context uint32, b *wire.Done) {
	c.extend(wire.AppendClientDone(c.out.Stream, context, b.Version, b.Now))
}

// doneSet is done for a set, for which no game waits.
func (c *connection) doneSet(context uint32, b *wire.Done) {
	if stream := wire.AppendClientDone(c.out.Stream, context, b.Version, b.Now); !c.ackWithTick(stream) {
		c.extend(stream)
	}
}

// doneLatest acknowledges a latest value of the client. Each value is acknowledged, in the order in which the object's
// State answered. An acknowledgement that overtook a later one would reset the client to an older value.
func (c *connection) doneLatest(alias uint32, b *wire.Done) {
	before := len(c.out.Stream)
	if stream := wire.AppendClientLatestDone(c.out.Stream, alias, b.Serial, b.Now); !c.ackWithTick(stream) {
		c.extend(stream)
		c.acks += len(c.out.Stream) - before
	}
}

// prompt reports whether the stream has more than acknowledgements of latest values, which wait like those.
func (c *connection) prompt() bool { return len(c.out.Stream) > c.acks }

// sendAcks has acknowledgements flushed that no other output has taken along.
func (c *connection) sendAcks() {
	if c.acks > 0 && !c.dirty && !c.inBeat && c.output.now >= c.nextTick {
		c.acks = 0
		c.markDirty()
	}
}

// extend replaces the stream's buffer by one that has another frame at its end.
func (c *connection) extend(stream []byte) {
	if c.put(stream) {
		c.markDirty()
	}
}

// put is extend without a flush. It returns false if the connection is closed.
func (c *connection) put(stream []byte) bool {
	if !c.closed {
		c.grew(len(stream) - len(c.out.Stream))
		c.out.Stream = stream
		c.sent++
	}
	return !c.closed
}

// append sends n encoded frames about what the session sees. A paused connection drops them, because its client is
// shown the present state of its view later.
func (c *connection) append(frames []byte, n int) {
	if c.closed || c.paused {
		return
	}
	c.out.Stream = append(c.out.Stream, frames...)
	c.sent += uint64(n)
	c.grew(len(frames))
	c.markView()
}

// mayUseDatagrams reports whether latest values can go into datagrams now. One could overtake the client's new aliases,
// and what it missed while it was away.
func (c *connection) mayUseDatagrams() bool {
	return c.datagrams && len(c.session.renamed) == 0 && len(c.resent) == 0
}

// sendLatest sends n latest values: in the datagram of this flush if they fit and may get lost, and else on the stream.
func (c *connection) sendLatest(frames []byte, n int, mayLose bool) {
	if mayLose && c.mayUseDatagrams() && len(frames) <= c.out.datagramRoom() {
		// They begin no second datagram, because each needs a packet of its own.
		c.out.Datagrams = append(c.out.Datagrams, frames...)
		c.out.Ends = append(c.out.Ends[:max(0, len(c.out.Ends)-1)], len(c.out.Datagrams))
		return
	}
	c.out.Stream = append(c.out.Stream, frames...)
	c.sent += uint64(n)
	c.grew(len(frames))
}

// beginAnew forgets the output: the client has none of it, and counts from the beginning.
func (c *connection) beginAnew() {
	o := &c.out
	o.Stream, o.Datagrams, o.Ends = o.Stream[:0], o.Datagrams[:0], o.Ends[:0]
	c.entering.Reset()
	c.small.endFrames()
	c.acks = 0
	c.sent, c.unread, c.resent, c.replaceable = 0, resend.Buffer{}, nil, replaceable{}
	c.allowances, c.allowed = allowances{}, 0
}

// flush passes the output to deliver. Until the carrier has written it, it is pending.
func (c *connection) flush(deliver func(*Out)) {
	o := &c.out
	if c.pending == 0 {
		c.progress = c.output.now
	}
	c.flushed = c.output.now
	if o.Rest == 0 {
		c.endRest()
	}
	c.checkUnheard()
	if c.output.cfg.FindBudgets && c.output.now >= c.gauge.next {
		c.checkLink()
	}
	c.keep()
	c.countOverdue(len(o.Stream))
	n := len(o.Stream) + len(o.Datagrams)
	if c.rationed {
		c.session.ration.flushed(n)
	}
	c.bytesOut += uint64(n)
	c.output.stats.BytesOut += uint64(n)
	c.output.stats.DatagramsOut += uint64(len(o.Ends))
	if deliver(o); o.Written {
		o.Written = false
		c.written(n, c.pending)
	} else if c.pending += n; !c.unwritten {
		c.unwritten = true
		c.output.unwritten = append(c.output.unwritten, c.session)
	}
	o.Stream, o.Datagrams, o.Ends = o.Stream[:0], o.Datagrams[:0], o.Ends[:0]
	c.acks, o.Rest = 0, 0
	c.entering.Reset()
	c.small.endFrames()
}

// markDirty schedules the connection for the next flush, and pauses it if too much output waits.
func (c *connection) markDirty() {
	c.schedule()
	c.markView()
}

func (c *connection) schedule() {
	if !c.dirty {
		c.dirty = true
		c.output.dirty = append(c.output.dirty, c.session)
	}
}

// scheduleView is schedule for output that waits for a spread tick or for the steps of a beat.
func (c *connection) scheduleView() {
	switch {
	case c.dirty || c.ride.place != 0:
	case c.output.beat.holds:
		c.output.beat.hold(c)
	default:
		c.schedule()
	}
}

// rides reports whether such output may be waiting.
func (c *connection) rides() bool { return c.ride.place != 0 || c.output.beat.holds }

// markView is markDirty for latest values and for objects that enter, move or leave, which ride with a spread tick.
func (c *connection) markView() {
	q := c.output
	q.owed++
	c.scheduleView()
	if waits := c.pending + len(c.out.Stream) - c.allowed; waits > q.backlog {
		c.overflow(waits)
	}
}

// drained notes how many bytes are not written yet.
func (c *connection) drained(pending int) {
	if pending < c.pending || pending == 0 {
		c.progress = c.output.now
	}
	n := max(0, c.pending-pending)
	c.pending = pending
	c.written(n, c.waiting())
}

// waiting returns how many bytes of the stream wait to be flushed or written.
func (c *connection) waiting() int { return c.pending + len(c.resent) + len(c.out.Stream) }

// behind reports whether latest values have to wait.
func (c *connection) behind() bool {
	return c.pending > c.output.cfg.Behind || c.held() || c.withheld()
}

// hear notes that n bytes came from the client, and ejects a client that sends too many.
func (c *connection) hear(n int) {
	cfg, now := &c.output.cfg, c.output.now
	if t := c.session; t.welcomed || !t.offered { // nothing puts off the deadline of the second hello
		c.heard = now
	}
	if c.overdue.unheard = false; n > 0 {
		c.spoke()
	}
	c.bytesIn += uint64(n)
	if !c.bytes.take(float64(n), float64(cfg.Bytes), float64(2*cfg.Bytes), now) {
		c.session.eject(wire.ReasonRate, fmt.Sprintf("more than %d bytes a second", cfg.Bytes))
	}
}

// admit counts a frame against the client's rate, and ejects a client that sends too many. It reports whether the
// session continues.
func (c *connection) admit() bool {
	cfg := &c.output.cfg
	if !c.session.closing.set && !c.frames.take(1, float64(cfg.Frames), float64(2*cfg.Frames), c.output.now) {
		c.session.eject(wire.ReasonRate, fmt.Sprintf("more than %d frames a second", cfg.Frames))
	}
	return !c.session.closing.set
}

// counts reports whether acknowledgements count the frame at the front of b. Heartbeats are not counted, because a client may send
// them beside the frames of its session.
func counts(b []byte) bool {
	kind, _ := wire.PeekFrame(b)
	return kind != wire.FrameClientHeartbeat
}

// count counts a handled frame of the stream, which is at the front of b.
func (c *connection) count(b []byte) {
	if !counts(b) {
		return
	}
	if c.received == c.acknowledged {
		c.receivedAt = c.output.now
	}
	c.received++
}

const (
	// serverHeartbeat is the least time between two acknowledgements, in nanoseconds. They are sent together with other
	// output.
	serverHeartbeat = int64(1e9)
	// lateHeartbeat is when frames are acknowledged even without other output, in nanoseconds. A packet of its own is
	// expensive.
	lateHeartbeat = int64(5e9)
)

// acknowledge acknowledges the frames of the stream if the first of them came at least waited nanoseconds ago.
func (c *connection) acknowledge(waited int64) {
	now := c.output.now
	if c.received > c.acknowledged && now-c.receivedAt >= waited && now-c.ackedAt >= serverHeartbeat {
		c.sendHeartbeat()
	}
}

func (c *connection) sendHeartbeat() {
	c.acknowledged, c.ackedAt = c.received, c.output.now
	c.send(&wire.ServerHeartbeat{Frames: c.received})
}

// silent reports whether the client was not heard for too long.
func (c *connection) silent() bool {
	limit := int64(c.output.cfg.Heartbeat)
	return limit > 0 && c.output.now-c.heard > limit
}

// checkAlive ejects a client that is silent or does not read. greeted says whether it has said Hello.
func (c *connection) checkAlive(greeted bool) {
	cfg, now := &c.output.cfg, c.output.now
	switch {
	case !greeted && now-c.heard > int64(cfg.HelloTimeout):
		c.session.eject(wire.ReasonHeartbeat, fmt.Sprintf("no Hello within %v", cfg.HelloTimeout))
	case c.silent():
		c.session.eject(wire.ReasonHeartbeat, fmt.Sprintf("no sign of life for %v", cfg.Heartbeat))
	case c.pending > 0 && now-c.progress > int64(cfg.WriteStall):
		c.session.eject(wire.ReasonSlow, fmt.Sprintf("output stalled for %v", cfg.WriteStall))
	}
}
