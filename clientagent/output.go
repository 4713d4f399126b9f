package clientagent

import (
	"math"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// Out is the output for one connection. Flush passes it to a function. The function either copies the bytes, or it
// keeps Stream or Datagrams and replaces them by other buffers of length 0.
type Out struct {
	// Stream contains whole frames for the stream.
	Stream  []byte
	Session do.ID // of the SessionOpened message for this connection
	Of      do.ID // the session, if its client came back on this connection
	// Datagrams contains consecutive datagrams, and Ends the offset at which each of them ends. Each has whole frames
	// and at most transport.MaxDatagram bytes. Datagrams may get lost.
	Datagrams []byte
	Ends      []int
	// Close says that the connection has to be closed, with Reason and Text, after Stream is written. Reason 0 is no
	// eject.
	Close  bool
	Reason wire.Reason
	Text   string
	// Linger is how long the client may take to read the last frames and close the connection itself; 0: as after an eject.
	Linger time.Duration
	// Rest is for how long the client may be silent from now on, if Stream tells it so.
	Rest time.Duration
	// GoesOn says that the session does not end with the connection.
	GoesOn bool
	// Sought says that the connection had no session of its own: its client waited for one that this agent does not have yet.
	Sought bool
	// Written is set by the function if it has written Stream already. Then it does not count as backlog.
	Written bool
}

// output schedules the output of all connections. The goroutine that drives the State flushes it.
type output struct {
	*env
	dirty     []*session // in the order in which they got output
	cuts      []Out      // connections to close whose sessions go on
	unwritten []*session // sessions whose output was flushed, but may not be written yet
	backlogs  []Backlog  // result of Backlogged
	owed      uint64     // number of frames so far
	backlog   int        // Config.Backlog, near at hand for each delivery
	loaded    int        // bytes that openings have produced since the last flush
	datagrams int        // number of connections with datagrams

	feeds     []*place    // places whose feeds have got values since the last flush, in that order
	owing     []owedWatch // watches that a flush has passed over
	feedLeast int         // a feed with fewer values is not trimmed
	moved     []int       // buffer of trimFeed
	encodings encodings
	hidden    hiddenValues // buffer of writeMarked

	rationed  []*session    // sessions whose latest values may have been put off: see ration.go
	rationsAt int64         // when they are checked next
	turns     turns         // of the session that is being served
	exempt    []*placeWatch // buffer of tellWithExempt
	stalled   int64         // for how long the agent was held up so far, which is no fault of any link

	ticks ticks
	beat  beat
}

// Backlog is the output of a session that may not be written yet.
type Backlog struct {
	Session do.ID
	Pending uint32 // bytes, as far as the State knows
}

// Backlogged returns all sessions with a backlog. The slice is valid until the next call.
func (s *State) Backlogged() []Backlog {
	s.output.backlogs = s.output.backlogs[:0]
	keep := s.output.unwritten[:0]
	for _, t := range s.output.unwritten {
		if t.conn.unwritten = t.conn.pending > 0 && !t.conn.closed && !t.conn.away(); t.conn.unwritten {
			keep = append(keep, t)
			s.output.backlogs = append(s.output.backlogs, Backlog{t.conn.out.Session, uint32(t.conn.pending)})
		}
	}
	clear(s.output.unwritten[len(keep):])
	s.output.unwritten = keep
	return s.output.backlogs
}

// Owed returns how many frames there were for all sessions so far. Coalesced frames are included.
func (s *State) Owed() uint64 { return s.output.owed }

// Dirty reports whether a session has output. A session that is behind counts even if the output has to wait.
func (s *State) Dirty() bool {
	return len(s.output.dirty)+len(s.output.feeds)+len(s.output.owing)+len(s.output.cuts) > 0
}

// part is the part of the sessions that a flush is for.
type part struct {
	slot, slots, turn, turns uint32
	now, gathered            int64  // the time, and for how long output is gathered, in nanoseconds
	ticked                   uint64 // instead: the sessions with this connection.ticked; 0: no
	beat                     bool   // with ticked: all sessions, since the steps of a beat have come
}

func (q *output) partOf(f *wire.Flush) part {
	if f.Ticked {
		return part{slots: 1, turns: 1, now: q.now, ticked: q.ticks.flush(), beat: q.beat.due}
	}
	slots := max(uint32(f.Slots), 1)
	return part{
		slot: uint32(f.Slot), slots: slots, turn: uint32(f.Turn), turns: max(uint32(f.Turns), 1),
		now: q.now, gathered: int64(slots) * int64(flushSlot),
	}
}

// ackSoon is how soon after its client was heard a session is flushed, in nanoseconds, if output is gathered for longer. After 25 ms, QUIC
// would send a packet that only acknowledges what the client has sent. TCP waits for longer.
const ackSoon = int64(20e6)

// has reports whether the session is in the part. While output is gathered for long, a session also gets it with an acknowledgement that its
// client must be sent anyway, and then skips its slot if that comes soon after.
func (p *part) has(t *session) bool {
	if p.ticked != 0 {
		return p.beat || t.conn.ticked == p.ticked
	}
	c, own := &t.conn, uint32(t.number)%p.slots == p.slot
	if p.bySlot(c.byTCP()) {
		return own
	}
	return c.heard > c.flushed && p.now-c.heard >= ackSoon || own && p.now-c.flushed >= p.gathered/2
}

// bySlot reports whether nothing but its slot decides if a session is in the part.
func (p *part) bySlot(tcp bool) bool { return tcp || p.gathered <= ackSoon }

// skips reports whether a session is certainly not in the part.
func (p *part) skips(number uint32, tcp bool) bool { return p.bySlot(tcp) && number%p.slots != p.slot }

// keepsAcks reports whether a session is sent nothing because it has only acknowledgements of latest values. While output is gathered for
// long, they leave with what comes next, or when the session's deadlines are checked. By QUIC a packet has to acknowledge what came anyway.
func (p *part) keepsAcks(t *session) bool {
	c := &t.conn
	return p.gathered > ackSoon && c.byTCP() && c.acks > 0 && !c.prompt() && len(c.resent)+len(t.latest) == 0 && !c.closed && !c.paused
}

// turnOf reports whether the session gets latest values even without other output.
func (p *part) turnOf(number uint32) bool { return number/p.slots%p.turns == p.turn }

// due reports whether a flush sends anything to a session. It does not if there are only latest values and their acknowledgements, and it
// is not the session's turn.
func (p *part) due(t *session) bool { return t.conn.prompt() || p.turnOf(uint32(t.number)) }

// latestDue reports whether a flush sends latest values to a session. It does not if the session is behind or paused.
func (q *output) latestDue(p *part, t *session) bool {
	return t.conn.closed || !t.conn.away() && !t.conn.behind() && !t.conn.paused && p.due(t)
}

// Flush passes the output of each session to deliver, in the order in which the sessions got it. The latest values of a
// session that is behind stay until a SessionDrained message tells that it has caught up. deliver must not call the
// State.
func (s *State) Flush(deliver func(*Out)) { s.FlushPart(&wire.Flush{}, deliver) }

// FlushPart flushes one of f.Slots equal parts of the sessions. If the parts are flushed one after the other, not all
// writers wake up at once. Sessions that have only latest values get them in one of f.Turns flushes. This saves packets
// when there are too many, and the values are a little older.
func (s *State) FlushPart(f *wire.Flush, deliver func(*Out)) {
	part := s.output.partOf(f)
	for i := range s.output.cuts {
		deliver(&s.output.cuts[i])
	}
	clear(s.output.cuts)
	s.output.cuts = s.output.cuts[:0]
	defer s.output.encodings.forget()
	s.output.flushFeeds(&part)
	if part.beat {
		s.output.beat.release()
		s.stats.BeatFlushes++
	}
	keep := s.output.dirty[:0]
	for _, t := range s.output.dirty {
		if !part.has(t) || !part.due(t) && !t.conn.closed {
			keep = append(keep, t)
			continue
		}
		if t.conn.away() || t.conn.withheld() || t.waiting.asked != 0 && !t.conn.closed {
			if !t.conn.closed {
				keep = append(keep, t) // until its client is back, heard, or let in
			}
			continue
		}
		rationed := t.conn.rationed && !t.conn.closed
		switch {
		case !s.output.latestDue(&part, t):
		case rationed:
			s.output.serve(t)
		default:
			s.output.writeLatest(t, unlimited)
		}
		if rationed && len(t.latest) > 0 {
			s.output.listRationed(t)
		}
		if part.keepsAcks(t) {
			t.conn.dirty = false
			continue
		}
		if len(t.conn.out.Stream) > 0 {
			t.conn.acknowledge(0)
		}
		if len(t.conn.out.Stream)+len(t.conn.resent)+len(t.conn.out.Ends) > 0 || t.conn.out.Close {
			if t.conn.flush(deliver); part.ticked != 0 {
				t.conn.expectTick()
			}
		}
		if t.conn.dirty = len(t.latest) > 0 && !rationed; t.conn.dirty {
			keep = append(keep, t)
		}
	}
	clear(s.output.dirty[len(keep):])
	s.output.dirty = keep
	s.output.loaded = 0
}

// unlimited is the room of a session without a budget.
const unlimited = math.MaxInt

// writeLatest writes the latest values that are scheduled for this session alone. They go into the datagram if there is
// room, and else to the stream. Once they have taken so many bytes, all but those of owned objects keep waiting.
func (q *output) writeLatest(t *session, bytes int) {
	if len(t.latest) > 0 {
		t.latest = q.writeMarked(t, t.latest, bytes)
	}
}

// writeMarked is writeLatest for any list of marks. It returns those that keep waiting.
func (q *output) writeMarked(t *session, refs []latestRef, bytes int) []latestRef {
	keep := refs[:0]
	for _, r := range refs {
		marked := r.k.marks&(1<<r.index) != 0
		if bytes <= 0 && marked && !r.k.owned && r.k.view >= 0 {
			keep = append(keep, r)
			continue
		}

		sure := r.k.streamed&(1<<r.index) != 0
		r.k.marks &^= 1 << r.index
		r.k.streamed &^= 1 << r.index
		if t.conn.closed || !marked || !r.k.hearsLatest(int(r.index)) {
			continue // the object left, or an entry had the value
		}
		lf := &r.k.o.latest[r.index]
		if len(lf.frame) == 0 || lf.whole || lf.writer == t {
			continue // There is no value, or the session has it.
		}
		if r.k.feedOwes(lf) && !r.k.bypassesFeed() && !r.k.needsWhole(lf) {
			w := r.k.placeWatch()
			w.sure = w.sure || sure
			continue
		}

		q.stats.Deliveries++
		bytes -= len(lf.frame)
		if r.k.getsHiddenSmall(lf) {
			q.hidden.add(hiddenValue{r.k, lf, sure})
		} else {
			t.conn.sendLatest(lf.frame, 1, !sure)
		}
	}

	q.hidden.send(&t.conn)
	clear(refs[len(keep):])
	return keep
}

// Only single values have a limit, so the values of an object or of an update may not fit into one frame. Those that do not follow at once
// as updates, which all clients understand.

// frameFields is the most bytes of fields in one frame. The rest of wire.MaxFrame is for its other members.
const frameFields = wire.MaxFrame - 1<<10

// fitting returns the fields that fit into a frame, and the others, or nil.
func fitting(m fields.Map) (first, rest fields.Map) {
	if len(m) <= frameFields {
		return m, nil
	}
	const numberMost = 5 // bytes of a field's number
	var in, out fields.MapBuilder
	room := frameFields
	for it := m.Iter(); it.Next(); {
		to := &out
		if n := numberMost + len(it.Value()); n <= room {
			to, room = &in, room-n
		}
		_ = to.Add(it.Number(), it.Value()) // cannot fail, since the fields come from a map
	}
	return in.Map(), out.Map()
}

// appendUpdates appends as many ClientUpdates as some fields need, and returns their number.
func appendUpdates(dst []byte, alias uint32, m fields.Map) (_ []byte, n int) {
	for ; len(m) > 0; n++ {
		var first fields.Map
		first, m = fitting(m)
		dst = wire.AppendClientUpdates(dst, alias, first)
	}
	return dst, n
}

// sendWith sends a frame about an object, and the fields that did not fit into it.
func (c *connection) sendWith(f wire.Frame, alias uint32, rest fields.Map) {
	if c.closed {
		return
	}
	stream, n := appendUpdates(wire.AppendFrame(c.out.Stream, f), alias, rest)
	c.sent += uint64(n)
	c.extend(stream)
}

// queue is a FIFO queue. It consists of pages, so that a long one is not copied when it grows. There may be hundreds of
// thousands of objects that left the view of one client.
type queue[T any] struct {
	pages [][]T // all but the last one are full
	first int   // index of the front in the first page
	n     int
}

// queuePage is the size of a page. The first page grows up to that size, because most queues are short.
const queuePage = 256

func (q *queue[T]) len() int { return q.n }

// at returns the i-th element from the front.
func (q *queue[T]) at(i int) *T {
	i += q.first
	return &q.pages[i/queuePage][i%queuePage]
}

func (q *queue[T]) add(v T) {
	last := len(q.pages) - 1
	if last < 0 || len(q.pages[last]) == queuePage {
		var page []T
		if last >= 0 {
			page = make([]T, 0, queuePage)
		}
		q.pages = append(q.pages, page)
		last++
	}
	q.pages[last] = append(q.pages[last], v)
	q.n++
}

// drop removes n elements from the front.
func (q *queue[T]) drop(n int) {
	q.n -= n
	if q.n == 0 {
		*q = queue[T]{}
		return
	}
	q.first += n
	if whole := q.first / queuePage; whole > 0 {
		clear(q.pages[:whole])
		q.pages, q.first = q.pages[whole:], q.first%queuePage
	}
}

// slab allocates forwarded sets and their fields in larger pieces. The receivers own what was allocated, so a piece is
// never reused.
type slab struct {
	sets  []wire.SetFields
	bytes []byte
}

const (
	slabSets  = 64
	slabBytes = 4 << 10
)

// set returns a zero SetFields.
func (s *slab) set() *wire.SetFields {
	if len(s.sets) == cap(s.sets) {
		s.sets = make([]wire.SetFields, 0, slabSets)
	}
	s.sets = append(s.sets, wire.SetFields{})
	return &s.sets[len(s.sets)-1]
}

// oneField returns a map with a copy of one field.
func (s *slab) oneField(n fields.Number, value []byte) fields.Map {
	if need := len(value) + 8; cap(s.bytes)-len(s.bytes) < need {
		s.bytes = make([]byte, 0, max(slabBytes, need))
	}
	at := len(s.bytes)
	s.bytes = fields.AppendMapHeader(s.bytes, 1)
	s.bytes = fields.AppendUint(s.bytes, uint64(n))
	s.bytes = append(s.bytes, value...)
	return fields.Map(s.bytes[at:len(s.bytes):len(s.bytes)])
}
