package clientagent

import (
	"encoding/binary"
	"math"
	"sort"

	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/wire"
)

// A client that reads small values gets each value of a feed as its difference from a base: the value of that field
// which it last got on the stream. The agent does not record that for each session. The values of a feed are numbered,
// and a session is always sent all that are current. So the number up to which it was sent the feed on its stream names
// all its bases, however rarely that happens, and sessions with the same number get the same bytes.
//
// Datagrams make no bases. Now and then the stream brings all that has changed since it last did.

// Times for connections with datagrams, in nanoseconds.
const (
	// rebaseEvery is how often values go to the stream. It happens at multiples of it, so that sessions share bases.
	rebaseEvery = int64(400e6)
	// baseTransit is how long datagrams go on using the older bases, because the newer ones may need a retransmission.
	baseTransit = int64(200e6)
	// rebaseWithin is how long a value from a datagram may become a base. Its serial must not wrap around meanwhile.
	rebaseWithin = int64(5e9)
)

const (
	// maxSmallFrame is the size at which a ClientSmall on the stream ends.
	maxSmallFrame = 4 << 10
	// maxDatagrams is about how many datagrams one flush has. Further values go to the stream.
	maxDatagrams = 8
)

// watchBases says which values of a feed a client has as bases.
type watchBases struct {
	since        uint64 // it has none of the values up to this number
	newer, older rebase
}

// rebase is one time that a session was sent a feed on its stream.
type rebase struct {
	upTo        uint64 // number of the feed's last value
	first, last uint64 // numbers of the frames
	at          int64
}

func (t *session) readsSmall() bool {
	const both = wire.ReadsSmall | wire.ReadsLatestBatch
	return t.reads&both == both
}

// needsWhole reports whether a client gets a value whole, too, because it predicts the field. A difference in a
// datagram is useless while its base waits for a retransmission, and the predictor would slow down meanwhile.
func (k *knownObject) needsWhole(lf *latestField) bool {
	if !k.owned || !k.t.conn.datagrams || !k.t.readsSmall() || k.o.class == nil {
		return false
	}

	_, predicted := k.o.class.Inputs()
	return predicted != nil && predicted.Number == lf.number
}

// forgetBases has the next value of each field sent whole.
func (w *placeWatch) forgetBases() {
	w.bases = watchBases{since: w.upTo, newer: rebase{upTo: w.upTo}}
}

// forgetBases is called for a client that has dropped its bases.
func (t *session) forgetBases() {
	for _, w := range t.watches {
		w.forgetBases()
	}
	for _, slot := range t.known.slots {
		slot.known.forgetHiddenBases()
	}
	t.conn.small.endFrames()
	t.conn.small.arrived = arrivedFrames{}
}

// mayHaveBases reports whether the feed counts on the client's bases of an object.
func (k *knownObject) mayHaveBases() bool {
	if len(k.o.latest) == 0 || k.t.ended || !k.t.readsSmall() {
		return false
	}
	w := k.placeWatch()
	return w != nil && w.bases.since < w.upTo
}

// gotOnStream reports whether the newest value of a field is a base of the client.
func (k *knownObject) gotOnStream(lf *latestField) bool {
	if len(lf.past.ring) == 0 || !k.t.readsSmall() || k.view < 0 {
		return false
	}
	v, w := lf.past.at(0), k.placeWatch()
	return w != nil && v.serial == lf.serial && w.bases.since < v.number && v.number <= w.bases.newer.upTo
}

// tellSmall sends a session the rest of a feed as small values.
func (q *output) tellSmall(w *placeWatch) {
	c, b := &w.session.conn, &w.bases
	if !w.sure && c.mayUseDatagrams() && q.now/rebaseEvery == b.newer.at/rebaseEvery {
		base, numbers := b.newer.upTo, frameNumbers{b.newer.last, math.MaxUint64}
		if q.now-b.newer.at < baseTransit && b.older.upTo > b.since {
			base, numbers = b.older.upTo, frameNumbers{b.older.last, b.newer.first}
		}

		e := q.encodings.small(&w.place.feed, encodingKey{from: w.told, base: base, datagram: true}, b.since)
		if len(c.out.Datagrams)+len(e.bytes) <= maxDatagrams*transport.MaxDatagram {
			q.sendSmall(w, e, numbers)
			return
		}
	}

	f, from := &w.place.feed, w.told
	switch {
	case b.newer.upTo == w.upTo:
	case q.now-b.newer.at > rebaseWithin:
		w.forgetBases()
	default:
		from = sort.Search(w.told, func(i int) bool { return f.values[i].number > b.newer.upTo })
	}

	if c.datagrams && b.newer.last == c.small.number {
		c.small.stream = openFrame{} // datagrams could not tell two bases in one frame apart
	}
	first := c.small.number
	if !c.small.stream.endsAt(c.out.Stream) {
		first++
	}

	q.sendSmall(w, q.encodings.small(f, encodingKey{from: from, base: b.newer.upTo}, b.since), frameNumbers{})
	b.older = b.newer
	b.newer = rebase{upTo: f.last, first: first, last: c.small.number, at: q.now}
}

// frameNumbers are the numbers that a ClientSmall in a datagram may have so that the client finds the right bases.
type frameNumbers struct{ from, below uint64 }

// sendSmall sends an encoding without the session's own values.
func (q *output) sendSmall(w *placeWatch, e *encoding, numbers frameNumbers) {
	t, first := w.session, 0
	if w.wrote > e.key.from {
		for i, r := range e.records {
			if e.feed.values[r.index].writer == t {
				t.conn.sendRecords(e, first, i, numbers)
				first = i + 1
			}
		}
	}
	t.conn.sendRecords(e, first, len(e.records), numbers)

	if !e.large {
		return
	}
	for i := range e.feed.encoded.currentFrom(w.told) {
		if e.feed.values[i].writer != t && len(e.feed.value(i)) > wire.MaxSmallValue {
			from := len(t.conn.out.Stream)
			q.appendFed(w, i, i+1)
			t.conn.noteBatches(from, 1)
		}
	}
}

// smallFrames is what a connection knows of its ClientSmall frames. The zones of one flush share a frame.
type smallFrames struct {
	number           uint64 // of the last one on the stream; it counts only while there are datagrams
	stream, datagram openFrame
	arrived          arrivedFrames
}

func (s *smallFrames) endFrames() { s.stream, s.datagram = openFrame{}, openFrame{} }

// openFrame is a ClientSmall that can take more records while nothing follows it.
type openFrame struct {
	number       uint64
	records, end int // offsets in its buffer
}

func (f *openFrame) endsAt(buf []byte) bool { return f.end > 0 && f.end == len(buf) }

func (f *openFrame) begin(buf []byte, number uint64) []byte {
	buf = wire.AppendSmallHeader(buf, number)
	*f = openFrame{number, len(buf), len(buf)}
	return buf
}

// fill appends the record first, and as many of those before last as keep buf within limit. It returns the index of the
// next one. Only the first record is encoded again, since it now follows another one.
func (f *openFrame) fill(buf []byte, limit int, e *encoding, first, last int) (_ []byte, next int) {
	start := 0
	if first > 0 {
		r := e.record(first)
		buf, start = r.Append(buf, nil), e.end(first)
	}

	next = last
	if end := start + limit - len(buf); e.end(last-1) > end {
		next = max(first+1, sort.Search(last, func(i int) bool { return e.end(i) > end }))
	}

	buf = append(buf, e.bytes[start:e.end(next-1)]...)
	f.extend(buf)
	return buf, next
}

// add appends a record, and copies it to last. That is zero, or the record that was appended to buf before.
func (f *openFrame) add(buf []byte, r, last *wire.SmallRecord) []byte {
	if last.Alias == 0 || f.end == f.records {
		buf = r.Append(buf, nil)
	} else {
		buf = r.Append(buf, last)
	}

	*last = *r
	f.extend(buf)
	return buf
}

// extend has the frame end where buf does.
func (f *openFrame) extend(buf []byte) {
	f.end = len(buf)
	binary.BigEndian.PutUint16(buf[f.records-2:], uint16(f.end-f.records))
}

// sendRecords sends the records from first up to last, which is excluded.
func (c *connection) sendRecords(e *encoding, first, last int, numbers frameNumbers) {
	if first == last {
		return
	}

	c.output.stats.Deliveries += uint64(last - first)
	c.output.stats.SmallValues += uint64(last - first)
	for first < last {
		if e.key.datagram {
			first = c.fillDatagram(e, first, last, numbers)
		} else {
			first = c.fillStream(e, first, last)
		}
	}
	c.scheduleView()
}

// openStream has the stream end in a ClientSmall with room for a record. It returns how many frames it has begun.
func (c *connection) openStream() (begun int) {
	f := &c.small.stream
	if f.endsAt(c.out.Stream) && f.end-f.records < maxSmallFrame {
		return 0
	}

	var number uint64
	if c.datagrams {
		c.small.number++
		number = c.small.number
	}
	c.out.Stream = f.begin(c.out.Stream, number)
	c.sent++
	return 1
}

func (c *connection) fillStream(e *encoding, first, last int) (next int) {
	f, from := &c.small.stream, len(c.out.Stream)
	begun := c.openStream()

	c.out.Stream, next = f.fill(c.out.Stream, f.records+maxSmallFrame, e, first, last)
	c.grew(len(c.out.Stream) - from)
	c.noteBatches(from, begun)
	return next
}

// openDatagram has the last datagram end in a ClientSmall with one of some numbers, and with room for a record.
func (c *connection) openDatagram(r *wire.SmallRecord, numbers frameNumbers) {
	const headers = 32 // more than those of a frame and a record
	o, f := &c.out, &c.small.datagram

	if len(o.Ends) == 0 || o.datagramRoom() < headers+max(len(r.Value), binary.MaxVarintLen64*len(r.Diff)) {
		o.Ends = append(o.Ends, len(o.Datagrams))
		*f = openFrame{}
	}
	if !f.endsAt(o.Datagrams) || f.number < numbers.from || f.number >= numbers.below {
		o.Datagrams = f.begin(o.Datagrams, numbers.from)
	}
	if f.number == c.small.number {
		c.small.stream = openFrame{} // the bases that this number stands for must not change any more
	}
}

func (c *connection) fillDatagram(e *encoding, first, last int, numbers frameNumbers) (next int) {
	o, f, r := &c.out, &c.small.datagram, e.record(first)
	c.openDatagram(&r, numbers)

	o.Datagrams, next = f.fill(o.Datagrams, len(o.Datagrams)+o.datagramRoom(), e, first, last)
	o.Ends[len(o.Ends)-1] = len(o.Datagrams)
	return next
}

// datagramRoom returns how many bytes the last datagram can still take.
func (o *Out) datagramRoom() int {
	size := len(o.Datagrams)
	if n := len(o.Ends); n > 1 {
		size -= o.Ends[n-2]
	}
	return transport.MaxDatagram - size
}
