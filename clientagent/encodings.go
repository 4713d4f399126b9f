package clientagent

import (
	"cmp"
	"iter"
	"math"
	"slices"

	"github.com/otpd/otpd/wire"
)

// encodings keeps what feeds were encoded to during one flush, because many sessions are owed the same. Budgets leave
// sessions at different points of a feed, so a flush can have thousands of short encodings. They lie side by side in a
// few buffers.
type encodings struct {
	feeds []*encodedFeed
	used  int // so many at the front of feeds are in use

	// Memory for the slices of each encoding.
	bytes   []byte
	records []smallRecord
	diffs   []int64

	writer wire.LatestWriter
}

// encodedFeed has the encodings of one feed, and what they have in common.
type encodedFeed struct {
	feed    *feed
	from    int            // current has all values from this index on that are not over
	current []currentValue // by field and alias: that makes the steps small
	all     []encoding
}

type currentValue struct {
	rank  uint64
	index int // in the feed
}

// encoding is the rest of a feed, as batches or as small values. It is valid until the next one is asked for.
type encoding struct {
	key                   encodingKey
	sinceFrom, sinceBelow uint64 // the range of watchBases.since for which it is right
	feed                  *feed
	bytes                 []byte

	// Batches.
	frames, values int32

	// Small values.
	records []smallRecord
	diffs   []int64
	large   bool // some values are too large for a record
}

type encodingKey struct {
	from     int    // index of the first value
	base     uint64 // the bases are the values that were current when the feed had come to this number
	datagram bool
	batches  bool
}

// smallRecord says where the parts of a wire.SmallRecord are.
type smallRecord struct {
	index   int32 // in the feed
	end     int32 // in encoding.bytes
	diffEnd int32 // in encoding.diffs
}

// end returns the offset in bytes at which the i-th record ends.
func (e *encoding) end(i int) int { return int(e.records[i].end) }

// record returns the i-th record.
func (e *encoding) record(i int) (r wire.SmallRecord) {
	var start int32
	if i > 0 {
		start = e.records[i-1].diffEnd
	}

	e.feed.wholeRecord(&r, int(e.records[i].index))
	r.Diff = e.diffs[start:e.records[i].diffEnd]
	return r
}

// wholeRecord sets r to the i-th value.
func (f *feed) wholeRecord(r *wire.SmallRecord, i int) {
	v := &f.values[i]
	r.Alias, r.Field, r.Serial = v.alias, v.field, v.serial
	r.Value, r.Diff = f.value(i), nil
}

// forget must be called before a feed gets or loses values.
func (es *encodings) forget() {
	for _, ef := range es.feeds[:es.used] {
		ef.feed.encoded, ef.feed = nil, nil
		clear(ef.all)
	}

	es.used = 0
	es.bytes, es.records, es.diffs = es.bytes[:0], es.records[:0], es.diffs[:0]
}

// of returns the encodings of a feed.
func (es *encodings) of(f *feed) *encodedFeed {
	if f.encoded != nil {
		return f.encoded
	}

	if es.used == len(es.feeds) {
		es.feeds = append(es.feeds, new(encodedFeed))
	}
	ef := es.feeds[es.used]
	es.used++

	*ef = encodedFeed{feed: f, from: len(f.values), current: ef.current[:0], all: ef.all[:0]}
	f.encoded = ef
	return ef
}

// get returns an encoding. A new one is empty.
func (ef *encodedFeed) get(key encodingKey, since uint64) (e *encoding, isNew bool) {
	for i := len(ef.all) - 1; i >= 0; i-- {
		if e := &ef.all[i]; e.key == key && e.sinceFrom <= since && since < e.sinceBelow {
			return e, false
		}
	}

	ef.all = append(ef.all, encoding{feed: ef.feed, key: key, sinceBelow: math.MaxUint64})
	return &ef.all[len(ef.all)-1], true
}

// currentFrom returns the indexes of the values from an index on that are not over, by field and alias.
func (ef *encodedFeed) currentFrom(from int) iter.Seq[int] {
	return func(yield func(int) bool) {
		ef.collect(from)
		for _, c := range ef.current {
			if c.index >= from && !yield(c.index) {
				return
			}
		}
	}
}

// collect extends current back to an index.
func (ef *encodedFeed) collect(from int) {
	had := len(ef.current)
	for i := from; i < ef.from; i++ {
		if v := &ef.feed.values[i]; !v.over {
			ef.current = append(ef.current, currentValue{uint64(v.field)<<32 | uint64(v.alias), i})
		}
	}

	ef.from = min(ef.from, from)
	if len(ef.current) > had {
		slices.SortFunc(ef.current, func(a, b currentValue) int { return cmp.Compare(a.rank, b.rank) })
	}
}

// batches returns n frames with the values of f from an index on, except those that a session has written, if that is
// not nil.
func (es *encodings) batches(f *feed, from int, without *session) (frames []byte, n, values int) {
	if without != nil {
		return es.writeBatches(f, from, without)
	}

	e, isNew := es.of(f).get(encodingKey{from: from, batches: true}, 0)
	if isNew {
		frames, n, values = es.writeBatches(f, from, nil)
		es.bytes = append(es.bytes, frames...)
		e.bytes = es.bytes[len(es.bytes)-len(frames):]
		e.frames, e.values = int32(n), int32(values)
	}
	return e.bytes, int(e.frames), int(e.values)
}

// writeBatches is batches without keeping the result.
func (es *encodings) writeBatches(f *feed, from int, without *session) (frames []byte, n, values int) {
	es.writer.Reset()
	for i := range es.of(f).currentFrom(from) {
		if v := &f.values[i]; without == nil || v.writer != without {
			es.writer.Add(wire.ClientLatest{Alias: v.alias, Serial: v.serial, Field: v.field, Value: f.value(i)})
			values++
		}
	}

	frames, n = es.writer.Frames()
	return frames, n, values
}

// small returns small values for a client that has none of the feed's values up to the number since.
func (es *encodings) small(f *feed, key encodingKey, since uint64) *encoding {
	e, isNew := es.of(f).get(key, since)
	if isNew {
		es.writeSmall(e, since)
	}
	return e
}

// writeSmall fills a new encoding.
func (es *encodings) writeSmall(e *encoding, since uint64) {
	f := e.feed
	bytes, records, diffs := len(es.bytes), len(es.records), len(es.diffs)

	var pair [2]wire.SmallRecord // a record and the one before it, by turns
	var before *wire.SmallRecord
	for i := range f.encoded.currentFrom(e.key.from) {
		v, r := &f.values[i], &pair[len(es.records)%2]
		past := &v.o.latest[v.index].past
		f.wholeRecord(r, i)
		if len(r.Value) > wire.MaxSmallValue {
			e.large = true
			past.forget()
			continue
		}

		if base := e.baseOf(v, past, since); base != nil {
			start := len(es.diffs)
			es.diffs, _ = wire.AppendDiff(es.diffs, v.serial-base.serial, past.value(base), r.Value)
			r.Diff = es.diffs[start:]
		}
		if !e.key.datagram {
			past.add(v, r.Value)
		}

		es.bytes = r.Append(es.bytes, before)
		end, diffEnd := len(es.bytes)-bytes, len(es.diffs)-diffs
		es.records = append(es.records, smallRecord{int32(i), int32(end), int32(diffEnd)})
		before = r
	}

	e.bytes, e.records, e.diffs = es.bytes[bytes:], es.records[records:], es.diffs[diffs:]
}

// baseOf returns the client's base for a value, or nil. It limits the encoding to the clients that have the same.
func (e *encoding) baseOf(v *feedValue, past *pastValues, since uint64) *pastValue {
	switch base := past.find(e.key.base, since); {
	case base == nil:
	case base.writer != nil && base.writer != v.writer: // its writer was not sent the base
	case base.number <= since:
		e.sinceFrom = max(e.sinceFrom, base.number)
	default:
		e.sinceBelow = min(e.sinceBelow, base.number)
		return base
	}
	return nil
}

// pastValues has the last values of a latest field that any session has got as bases from the object's present feed.
// It grows while sessions need older ones than it has.
type pastValues struct {
	ring   []pastValue
	bytes  []byte // a slot for each value of ring
	width  uint8  // of a slot
	newest uint8  // index in ring
	extra  uint8  // how many it keeps beyond minPast
	lost   bool   // a value was overwritten since it last grew
}

type pastValue struct {
	number uint64 // in the feed
	writer *session
	serial uint16
	slot   uint8 // its index in the ring
	size   uint8
}

// The limits of pastValues. A session that is further behind gets a whole value.
const minPast, maxPast = 2, 64

// at returns the value that has so many newer ones.
func (p *pastValues) at(age int) *pastValue {
	i := int(p.newest) - age
	if i < 0 {
		i += len(p.ring)
	}
	return &p.ring[i]
}

// find returns the newest value up to a number, or nil. Those up to since are of no use to the caller.
func (p *pastValues) find(upTo, since uint64) *pastValue {
	for age := range p.ring {
		if v := p.at(age); v.number <= upTo {
			return v
		}
	}

	if p.lost && upTo > since {
		p.extra, p.lost = uint8(min(2*len(p.ring), maxPast)-minPast), false
	}
	return nil
}

// add keeps a value unless it is the newest one already.
func (p *pastValues) add(v *feedValue, value []byte) {
	n := len(p.ring)
	if n > 0 && p.at(0).number == v.number {
		return
	}

	i := min(int(p.newest)+1, n)
	switch {
	case i < n:
		p.lost = n == minPast+int(p.extra)
	case n < minPast+int(p.extra):
		p.ring = append(p.ring, pastValue{})
	default:
		i, p.lost = 0, true
	}

	if len(value) > int(p.width) || len(p.bytes) < len(p.ring)*int(p.width) {
		p.grow(len(value))
	}

	p.newest = uint8(i)
	p.ring[i] = pastValue{v.number, v.writer, v.serial, uint8(i), uint8(len(value))}
	copy(p.value(&p.ring[i]), value)
}

// value returns the bytes of a value in the ring.
func (p *pastValues) value(v *pastValue) []byte { return p.bytes[int(v.slot)*int(p.width):][:v.size] }

// grow makes a slot of at least a size for each value that the ring may have.
func (p *pastValues) grow(size int) {
	const spare = 4 // bytes, since the size of a number depends on its value

	old := *p
	if size > int(p.width) {
		p.width = uint8(min(size+spare, wire.MaxSmallValue))
	}
	p.bytes = make([]byte, max(len(p.ring), minPast+int(p.extra))*int(p.width))
	for i := range p.ring {
		copy(p.value(&p.ring[i]), old.value(&p.ring[i]))
	}
}

// forget has the next value sent whole to everybody.
func (p *pastValues) forget() { p.ring, p.lost = p.ring[:0], false }
