package clientagent

import (
	"cmp"
	"math"
	"slices"

	"github.com/otpd/otpd/wire"
)

// encodings keeps what feeds were encoded to during one flush, because many sessions are owed the same.
type encodings struct {
	all  []*encoding
	used int // so many at the front of all belong to feeds
}

// encoding is the rest of a feed, as batches or as small values.
type encoding struct {
	feed  *feed
	next  *encoding // of the same feed
	key   encodingKey
	order []int // indexes of the values, by field and alias: that makes the steps small

	// Batches.
	writer wire.LatestWriter
	whole  bool // writer has all values of order

	// Small values.
	sinceFrom, sinceBelow uint64 // the range of watchBases.since for which they are right
	records               []smallRecord
	diffs                 []int64 // memory for the records
	bytes                 []byte
	large                 []int // indexes of the values that are too large for a record
}

type encodingKey struct {
	from     int    // index of the first value
	base     uint64 // the bases are the values that were current when the feed had come to this number
	datagram bool
	batches  bool
}

type smallRecord struct {
	wire.SmallRecord
	writer *session // already has the value; may be nil
	end    int      // in encoding.bytes
}

// forget must be called before a feed gets or loses values.
func (es *encodings) forget() {
	for _, e := range es.all[:es.used] {
		e.feed.encoded, e.feed = nil, nil
		clear(e.records)
	}
	es.used = 0
}

// get returns an encoding of a feed. A new one has only its order.
func (es *encodings) get(f *feed, key encodingKey, since uint64) (e *encoding, isNew bool) {
	for e = f.encoded; e != nil; e = e.next {
		if e.key == key && e.sinceFrom <= since && since < e.sinceBelow {
			return e, false
		}
	}

	if es.used == len(es.all) {
		es.all = append(es.all, new(encoding))
	}
	e = es.all[es.used]
	es.used++

	*e = encoding{
		feed: f, next: f.encoded, key: key, sinceBelow: math.MaxUint64, writer: e.writer,
		order: e.order[:0], records: e.records[:0], diffs: e.diffs[:0], bytes: e.bytes[:0], large: e.large[:0],
	}
	f.encoded = e

	for i := key.from; i < len(f.values); i++ {
		if !f.values[i].over {
			e.order = append(e.order, i)
		}
	}
	rank := func(i int) uint64 { return uint64(f.values[i].field)<<32 | uint64(f.values[i].alias) }
	slices.SortFunc(e.order, func(i, j int) int { return cmp.Compare(rank(i), rank(j)) })
	return e, true
}

// batches returns n frames with the values of f from an index on, except those that a session has written, if that is
// not nil.
func (es *encodings) batches(f *feed, from int, without *session) (frames []byte, n, values int) {
	e, _ := es.get(f, encodingKey{from: from, batches: true}, 0)
	values = len(e.order)

	if !e.whole || without != nil {
		e.writer.Reset()
		for _, i := range e.order {
			v := &f.values[i]
			if without != nil && v.writer == without {
				values--
				continue
			}
			e.writer.Add(wire.ClientLatest{Alias: v.alias, Serial: v.serial, Field: v.field, Value: f.value(i)})
		}
		e.whole = without == nil
	}

	frames, n = e.writer.Frames()
	return frames, n, values
}

// small returns small values for a client that has none of the feed's values up to the number since.
func (es *encodings) small(f *feed, key encodingKey, since uint64) *encoding {
	e, isNew := es.get(f, key, since)
	if isNew {
		for _, i := range e.order {
			e.addSmall(i, since)
		}
	}
	return e
}

// addSmall encodes the i-th value of the feed.
func (e *encoding) addSmall(i int, since uint64) {
	v, value := &e.feed.values[i], e.feed.value(i)
	past := &v.o.latest[v.index].past
	if len(value) > wire.MaxSmallValue {
		e.large = append(e.large, i)
		past.forget()
		return
	}

	r := wire.SmallRecord{Alias: v.alias, Field: v.field, Serial: v.serial, Value: value}
	switch base := past.find(e.key.base, since); {
	case base == nil:
	case base.writer != nil && base.writer != v.writer: // its writer was not sent the base
	case base.number <= since:
		e.sinceFrom = max(e.sinceFrom, base.number)
	default:
		e.sinceBelow = min(e.sinceBelow, base.number)
		start := len(e.diffs)
		e.diffs, _ = wire.AppendDiff(e.diffs, v.serial-base.serial, base.value, value)
		r.Diff = e.diffs[start:]
	}
	if !e.key.datagram {
		past.add(v, value)
	}

	var before *wire.SmallRecord
	if n := len(e.records); n > 0 {
		before = &e.records[n-1].SmallRecord
	}
	e.bytes = r.Append(e.bytes, before)
	e.records = append(e.records, smallRecord{r, v.writer, len(e.bytes)})
}

// pastValues has the last values of a latest field that any session has got as bases from the object's present feed.
// It grows while sessions need older ones than it has.
type pastValues struct {
	ring   []pastValue
	newest uint8 // index in ring
	extra  uint8 // how many it keeps beyond minPast
	lost   bool  // a value was overwritten since it last grew
}

type pastValue struct {
	number uint64 // in the feed
	writer *session
	serial uint16
	value  []byte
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
		p.ring = slices.Grow(p.ring, 1)[:n+1] // which reuses the memory of a forgotten value
	default:
		i, p.lost = 0, true
	}

	p.newest = uint8(i)
	p.ring[i] = pastValue{v.number, v.writer, v.serial, append(p.ring[i].value[:0], value...)}
}

// forget has the next value sent whole to everybody.
func (p *pastValues) forget() { p.ring, p.lost = p.ring[:0], false }
