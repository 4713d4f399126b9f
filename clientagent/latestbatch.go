package clientagent

import (
	"cmp"
	"slices"

	"github.com/otpd/otpd/wire"
)

// latestBatch encodes the rest of a feed for clients that read ClientLatestBatch. It keeps the result, because the sessions of a place are
// flushed one after the other, and after a tick all of them are owed the same.
type latestBatch struct {
	feed   *feed // nil: nothing is kept
	from   int
	order  []int // indexes of the values, by field and alias: that makes the steps small
	writer wire.LatestWriter
	whole  bool // writer has all values of order
}

// forget must be called before a feed changes.
func (b *latestBatch) forget() { b.feed = nil }

// encode returns n frames with the values of f from an index on, except those that a session has written, if that is not nil.
func (b *latestBatch) encode(f *feed, from int, without *session) (frames []byte, n, values int) {
	if b.feed != f || b.from != from {
		b.sort(f, from)
	}
	if values = len(b.order); !b.whole || without != nil {
		b.writer.Reset()
		for _, i := range b.order {
			v := &f.values[i]
			if without != nil && v.writer == without {
				values--
				continue
			}
			b.writer.Add(wire.ClientLatest{Alias: v.alias, Serial: v.serial, Field: v.field, Value: f.frames[f.start(i)+uint32(v.head) : v.end]})
		}
		b.whole = without == nil
	}
	frames, n = b.writer.Frames()
	return frames, n, values
}

func (b *latestBatch) sort(f *feed, from int) {
	b.feed, b.from, b.order, b.whole = f, from, b.order[:0], false
	for i := from; i < len(f.values); i++ {
		if !f.values[i].over {
			b.order = append(b.order, i)
		}
	}
	key := func(i int) uint64 { return uint64(f.values[i].field)<<32 | uint64(f.values[i].alias) }
	slices.SortFunc(b.order, func(i, j int) int { return cmp.Compare(key(i), key(j)) })
}
