package stateserver

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// Log makes one numbered stream of records of what a State does, and holds the State's outputs until every standby has acknowledged
// their record. Without a standby it holds nothing. Like the State it does no I/O, reads no clock and starts no goroutine.
// docs/development/consistency.md has the steps.
//
// Its owner calls Step for each input, then Ready, sends what that returns, and calls Advance.
type Log struct {
	state *State
	heard lastInputs
	stamp wire.Stamp // of the last output. Zero until the shard has had a standby

	readers []*reader
	number  uint64 // of the last record
	beat    int64  // when the next record is due, whatever has changed
	last    bool   // see Stopped

	// For the next record.
	outputs []byte         // encoded
	fresh   []wire.Message // not yet
	needed  bool           // an output waits for it

	out      wire.Outbox // the outputs that were not sent yet
	holds    []hold      // of out, in order
	bytes    int         // of the outputs and changes in records that are not acknowledged
	released int         // how many of out Ready has returned
	sent     uint64      // the last record whose outputs are all sent
}

// hold says that the outputs before an index wait for a record.
type hold struct {
	record uint64
	end    int
}

// reader is the cursor of one standby.
type reader struct {
	name     do.ID
	first    uint64     // its first record
	unfilled [][]do.ID  // what it has yet to get of what the State knew then
	schema   *do.Schema // the last that it got
	filling  int        // bytes of its fill that are not acknowledged
	acked    uint64
	unacked  []sentRecord // from acked+1 on

	listens  bool
	whole    uint64 // the first record after which it has all objects and gets all inputs; 0: none yet
	round    uint64 // what Settle makes settled
	settled  uint64
	complete uint64 // the first record that says so; 0: none yet
}

type sentRecord struct {
	at            int64
	bytes, filled int
}

const (
	// heartbeat is the longest time between two records.
	heartbeat = int64(100 * time.Millisecond)
	// window is how many records may be unacknowledged before changes gather for the next one.
	window = 2
	// fillAtOnce is about how many objects a record has for a standby that is being filled.
	fillAtOnce = 512
	// fillBytes is about the most that they weigh, and fillWindow how much of a fill may be unacknowledged.
	fillBytes  = 1 << 20
	fillWindow = 4 * fillBytes
	// keepBytes is the size of the largest buffer that is reused.
	keepBytes = 4 << 20
	// The most that is held before the log is Full.
	maxHeld      = 1 << 17
	maxHeldBytes = 64 << 20
)

// NewLog returns the log of a State, which gets its inputs through the log from now on.
func NewLog(s *State) *Log { return &Log{state: s} }

// State returns the State, for reading.
func (l *Log) State() *State { return l.state }

// Start is State.Start.
func (l *Log) Start() {
	from := len(l.out.Messages)
	l.state.Start(&l.out)
	l.take(from, false)
}

// Repeated reports whether the State must not get an input: it has had it before it was promoted, or has sent it. Otherwise the log notes
// the input, and Step must follow.
func (l *Log) Repeated(m *wire.Message) bool {
	return m.Stamp.Sender != 0 && (m.Stamp.Sender == l.state.sender() || !l.heard.add(m.Stamp))
}

// sender is the State's name in stamps.
func (s *State) sender() uint64 { return wire.ShardSender(s.cfg.Partitions[0], s.cfg.Instance) }

// Step is State.Step.
func (l *Log) Step(m wire.Message) error {
	from := len(l.out.Messages)
	err := l.state.Step(m, &l.out)
	if l.stamp.Sender != 0 {
		_, set := m.Body.(*wire.SetFields)
		_, tick := m.Body.(*wire.SetEach)
		l.take(from, (set || tick) && l.state.loose.passed)
	}
	return err
}

// take numbers the outputs from an index on, and adds them to the next record. lone says that the input has set latest
// fields of loose objects. A successor does not repeat their updates, and the answer need not wait for the record: see loose.
//
// Requests to the database role are not repeated either: a role that has taken over could not tell whether its predecessor had them.
// The images say what was under way.
func (l *Log) take(from int, lone bool) {
	if l.stamp.Sender == 0 {
		return
	}
	loose := &l.state.loose
	updates := loose.updates
	l.needed = l.needed || loose.waits
	loose.passed, loose.waits, loose.updates = false, false, updates[:0]
	for i := from; i < len(l.out.Messages); i++ {
		m := &l.out.Messages[i]
		l.stamp.Number++
		if m.Stamp = l.stamp; len(l.readers) == 0 {
			continue
		}
		if len(updates) > 0 && updates[0] == i {
			updates = updates[1:]
			continue
		}
		switch m.Body.(type) {
		case *wire.TickEnd: // without it, agents write a moment later
			continue
		case *wire.Done, *wire.DoneEach:
			l.needed = l.needed || !lone
		default:
			l.needed = true
		}
		if m.To[0] != director && m.To[0] != database {
			l.fresh = append(l.fresh, *m)
		}
	}
}

// Stamps reports whether the outputs have stamps, which the director has to leave as they are.
func (l *Log) Stamps() bool { return l.stamp.Sender != 0 }

// Ready returns the records that are due at a time, in Unix nanoseconds, and the outputs that may be sent. The outputs are valid until
// Advance. A State that was deposed sends nothing while it has a standby, which may have been promoted.
func (l *Log) Ready(now int64) (records, outputs []wire.Message) {
	if len(l.readers) == 0 {
		l.released, l.holds = len(l.out.Messages), l.holds[:0]
		return nil, l.out.Messages
	}
	if l.state.deposed {
		return nil, nil
	}
	l.outputs = wire.AppendMessages(l.outputs, l.fresh)
	l.fresh = slices.Delete(l.fresh, 0, len(l.fresh))
	acked, beats := l.acked(), now >= l.beat
	if beats {
		l.beat = now + heartbeat
		slowest := slices.MinFunc(l.readers, func(a, b *reader) int { return cmp.Compare(a.settled, b.settled) })
		l.state.loose.beat(l.state.note, slowest.settled)
	}
	record := l.number
	if l.needed || l.state.unlogged.left() > 0 {
		record++
	}
	if beats || l.number-acked < window && (record > l.number || slices.ContainsFunc(l.readers, (*reader).expects)) {
		records = l.cut(now)
	}
	if n := len(l.holds); n > 0 && l.holds[n-1].record >= record {
		l.holds[n-1].end = len(l.out.Messages)
	} else {
		l.holds = append(l.holds, hold{record, len(l.out.Messages)})
	}
	for len(l.holds) > 0 && l.holds[0].record <= acked {
		l.released = l.holds[0].end
		l.holds = slices.Delete(l.holds, 0, 1)
	}
	l.sent = acked
	return records, l.out.Messages[:l.released]
}

// Advance says that what Ready has returned is sent.
func (l *Log) Advance() {
	if l.released > 0 {
		l.out.Messages = slices.Delete(l.out.Messages, 0, l.released)
		for i := range l.holds {
			l.holds[i].end -= l.released
		}
		l.released = 0
	}
}

// acked returns the last record that all standbys have.
func (l *Log) acked() uint64 {
	least := l.number
	for _, r := range l.readers {
		least = min(least, r.acked)
	}
	return least
}

// expects reports whether a standby needs a record although nothing has changed.
func (r *reader) expects() bool {
	return r.fills() || r.whole == 0 && r.listens && len(r.unfilled) == 0 || r.complete == 0 && r.whole != 0 && r.settled >= r.whole
}

// fills reports whether the next record has more objects for a standby.
func (r *reader) fills() bool { return len(r.unfilled) > 0 && r.filling < fillWindow }

// cut makes the next record, and returns it for each standby.
func (l *Log) cut(now int64) (records []wire.Message) {
	l.number++
	s := l.state
	latest := s.latestImages(l.number)
	changes := s.images.advance(s.unlogged, math.MaxInt)
	changes.Images = append(latest, changes.Images...)
	heard, bytes := l.heard.news(), len(l.outputs)+s.images.weigh(changes.Images)
	outputs := slices.Clone(l.outputs) // records are read after this returns
	for _, r := range l.readers {
		b := &wire.LogRecord{
			Number: l.number, First: l.number == r.first, Replica: *changes, Heard: heard, Out: outputs, Sent: l.stamp.Number,
			Settled: r.settled, Last: l.last,
		}
		if b.First {
			b.Heard = l.heard.all()
		}
		if r.schema != s.schema {
			r.schema, b.Replica.Schema = s.schema, s.schema.Text()
		}
		sent := sentRecord{at: now, bytes: bytes}
		if r.fills() {
			more, rest := s.images.replicaWithin(distinct(r.unfilled[0]), fillBytes)
			if r.unfilled[0] = rest; len(rest) == 0 {
				r.unfilled = r.unfilled[1:]
			}
			sent.filled, b.Replica.Images = s.images.weigh(more.Images), append(more.Images, changes.Images...)
		}
		if r.whole == 0 && r.listens && len(r.unfilled) == 0 {
			r.whole = l.number
		}
		if r.complete == 0 && r.whole != 0 && r.settled >= r.whole {
			r.complete = l.number
		}
		b.Complete = r.complete != 0
		r.unacked = append(r.unacked, sent)
		l.bytes, r.filling = l.bytes+sent.bytes, r.filling+sent.filled
		records = append(records, wire.Message{To: []do.Channel{recordChannel(r.name)}, From: ackChannel(r.name), Body: b})
	}
	if l.outputs, l.needed = l.outputs[:0], false; cap(l.outputs) > keepBytes {
		l.outputs = nil
	}
	return records
}

// recordChannel is where a standby gets its records, and ackChannel where it acknowledges them.
func recordChannel(name do.ID) do.Channel { return do.ControlOf(do.RoleStateServer, name) }
func ackChannel(name do.ID) do.Channel    { return do.ControlOf(do.RoleDirector, name) }

// Attach adds a standby, which gets everything that the State knows with the next records. Outputs wait for it from now on. Attach
// returns the channel on which its acknowledgements come. The name must be new.
func (l *Log) Attach(name do.ID) do.Channel {
	s := l.state
	if l.stamp.Sender = s.sender(); len(l.readers) == 0 {
		s.unlogged, s.loose.on = &changes{noted: make(map[do.ID]struct{})}, true
	}
	known := s.images.known()
	r := &reader{name: name, first: l.number + 1, acked: l.number, unfilled: make([][]do.ID, 1+len(known)/fillAtOnce)}
	for _, id := range known { // sorting all at once would take too long, and the order of a map differs from run to run
		hash := (binary.BigEndian.Uint64(id[:]) ^ binary.BigEndian.Uint64(id[8:])) * 0x9e3779b97f4a7c15 >> 32
		slice := &r.unfilled[hash%uint64(len(r.unfilled))]
		*slice = append(*slice, id)
	}
	l.readers = append(l.readers, r)
	return ackChannel(name)
}

// Detach forgets a standby, so that no output waits for it. The standby must never be promoted.
func (l *Log) Detach(name do.ID) {
	if r := l.reader(name); r != nil {
		l.acknowledge(r, l.number)
		l.readers = slices.DeleteFunc(l.readers, func(o *reader) bool { return o == r })
		if s := l.state; len(l.readers) == 0 {
			s.unlogged, s.loose, l.outputs, l.fresh, l.needed = nil, loose{}, nil, nil, false
		}
	}
}

func (l *Log) reader(name do.ID) *reader {
	if i := slices.IndexFunc(l.readers, func(r *reader) bool { return r.name == name }); i >= 0 {
		return l.readers[i]
	}
	return nil
}

// Acknowledged handles a message from a standby. It ignores anything but a new LogAck.
func (l *Log) Acknowledged(m *wire.Message) {
	b, ok := m.Body.(*wire.LogAck)
	if r := l.reader(m.From.ID); ok && r != nil && r.acked < b.Number && b.Number <= l.number {
		r.listens = b.Listens
		l.acknowledge(r, b.Number)
	}
}

func (l *Log) acknowledge(r *reader, number uint64) {
	for _, sent := range r.unacked[:number-r.acked] {
		l.bytes, r.filling = l.bytes-sent.bytes, r.filling-sent.filled
	}
	r.unacked, r.acked = slices.Delete(r.unacked, 0, int(number-r.acked)), number
}

// BeginRound begins a round, by which standbys learn what they need not keep any longer. Its owner waits until all that the State has sent
// has arrived, and all that others have sent to it. Then it steps through that, and calls Settle. One round is open at a time.
func (l *Log) BeginRound() {
	for _, r := range l.readers {
		r.round = min(r.acked, l.sent)
	}
}

// Settle ends a round.
func (l *Log) Settle() {
	for _, r := range l.readers {
		r.settled = r.round
	}
}

// AwaitsRound reports whether a standby lacks only a round to be complete.
func (l *Log) AwaitsRound() bool {
	return slices.ContainsFunc(l.readers, func(r *reader) bool { return r.settled < r.whole && r.whole <= l.sent })
}

// Stopped says that the State gets no more inputs until Continue, and that all of its outputs have arrived. The next record tells the
// standbys, which then repeat none, and has all latest values.
func (l *Log) Stopped() {
	l.last, l.beat = true, 0
	l.state.loose.end(l.state.note)
}

// Continue undoes Stopped.
func (l *Log) Continue() { l.last = false }

// Idle reports whether all standbys have acknowledged all changes, and all outputs are sent.
func (l *Log) Idle() bool {
	return len(l.out.Messages) == 0 && (len(l.readers) == 0 || l.acked() == l.number && l.state.unlogged.left() == 0)
}

// Held returns the number of outputs that are not sent yet.
func (l *Log) Held() int { return len(l.out.Messages) }

// Full reports whether so much is held that the State should get no more inputs for now.
func (l *Log) Full() bool {
	return len(l.readers) > 0 && (len(l.out.Messages) > maxHeld || l.bytes+len(l.outputs) > maxHeldBytes)
}

// Next returns when Ready has to be called next, in Unix nanoseconds. It is 0 without a standby.
func (l *Log) Next() int64 {
	if len(l.readers) == 0 {
		return 0
	}
	return max(l.beat, 1)
}

// ReaderStatus describes a standby as the owner of its shard sees it.
type ReaderStatus struct {
	Name     do.ID
	Complete bool          // it knows that it has everything, and may be promoted
	Silent   time.Duration // the age of the oldest record that it has not acknowledged
}

// Standbys describes the standbys at a time, in the order in which they were attached.
func (l *Log) Standbys(now int64) (all []ReaderStatus) {
	for _, r := range l.readers {
		status := ReaderStatus{Name: r.name, Complete: r.complete != 0 && r.acked >= r.complete}
		if len(r.unacked) > 0 {
			status.Silent = time.Duration(now - r.unacked[0].at)
		}
		all = append(all, status)
	}
	return all
}

// lastInputs has the last input of each sender. A sender is forgotten when maxSenders others have been heard since, at the earliest.
type lastInputs struct {
	young, old map[uint64]*lastInput
	recent     *lastInput   // inputs come in runs
	changed    []*lastInput // since news was called
}

type lastInput struct {
	wire.Stamp
	changed bool
}

const maxSenders = 1 << 14

// add notes an input, and reports whether it is new.
func (h *lastInputs) add(s wire.Stamp) bool {
	last := h.recent
	if last == nil || last.Sender != s.Sender {
		if last = h.young[s.Sender]; last == nil {
			last = cmp.Or(h.old[s.Sender], &lastInput{Stamp: wire.Stamp{Sender: s.Sender}})
			if delete(h.old, s.Sender); h.young == nil || len(h.young) == maxSenders {
				h.changed = slices.DeleteFunc(h.changed, func(in *lastInput) bool { return h.old[in.Sender] == in })
				h.old, h.young = h.young, make(map[uint64]*lastInput)
			}
			h.young[s.Sender] = last
		}
		h.recent = last
	}
	if s.Number <= last.Number {
		return false
	}
	if last.Number = s.Number; !last.changed {
		last.changed, h.changed = true, append(h.changed, last)
	}
	return true
}

// has reports whether an input, or a later one of its sender, was added.
func (h *lastInputs) has(s wire.Stamp) bool {
	last := cmp.Or(h.young[s.Sender], h.old[s.Sender])
	return last != nil && s.Number <= last.Number
}

// news returns the last inputs of the senders that were heard since the last call.
func (h *lastInputs) news() (stamps []wire.Stamp) {
	for _, last := range h.changed {
		stamps, last.changed = append(stamps, last.Stamp), false
	}
	h.changed = h.changed[:0]
	return stamps
}

// all returns the last input of every sender.
func (h *lastInputs) all() (stamps []wire.Stamp) {
	for _, generation := range [...]map[uint64]*lastInput{h.old, h.young} {
		for _, last := range generation {
			stamps = append(stamps, last.Stamp)
		}
	}
	slices.SortFunc(stamps, func(a, b wire.Stamp) int { return cmp.Compare(a.Sender, b.Sender) })
	return stamps
}
