package clientagent

import (
	"time"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// Batches of latest values are most of a stream, and worthless when a client comes back. So empty batches are kept in their place, which
// leaves the count of frames right, and a client that has missed some is sent the newest values.

// replaceable is what a connection knows of the batches on its stream.
type replaceable struct {
	batches []batchSpan // in out.Stream, ascending
	upTo    uint64      // frames up to the last batch that was not kept
}

type batchSpan struct {
	from, to int    // bytes
	frames   int    // in the span
	sent     uint64 // frames up to its end
}

var emptyBatch = wire.AppendFrame(nil, &wire.ClientLatestBatch{})

// noteBatches records that the stream has got n batches from an offset on.
func (c *connection) noteBatches(from, n int) {
	if c.keeps && len(c.out.Stream) > from {
		c.replaceable.batches = append(c.replaceable.batches, batchSpan{from, len(c.out.Stream), n, c.sent})
	}
}

// keepStream adds out.Stream to the unread frames, without the values of its batches.
func (c *connection) keepStream() {
	r, at := &c.replaceable, 0
	for _, b := range r.batches {
		sent := b.sent - uint64(b.frames)
		c.unread.Add(c.out.Stream[at:b.from], sent)
		for ; sent < b.sent; sent++ {
			c.unread.Add(emptyBatch, sent+1)
		}
		at, r.upTo = b.to, b.sent
	}
	c.unread.Add(c.out.Stream[at:], c.sent)
	r.batches = r.batches[:0]
}

// inBatchMost is longer than a value can wait for a slow client. An older value was acknowledged, or has been replaced by an entry so long
// ago that the client could take its serial for a new one.
const inBatchMost = 5 * time.Minute

// replaceBatches schedules the newest values for a client that has received so many frames, if it has missed a batch.
func (t *session) replaceBatches(received uint64) {
	if received >= t.conn.replaceable.upTo {
		return
	}
	since := t.env.now - int64(inBatchMost+t.env.cfg.Linger)
	for _, k := range t.known.sorted() {
		for i := 0; k.holds() && i < len(k.o.latest); i++ {
			lf := &k.o.latest[i]
			if f := k.o.class.Field(lf.number); f != nil && f.Keywords.Audience().Any(fields.Views) && lf.at >= since {
				k.mark(i)
				k.streamed |= 1 << i
			}
		}
	}
}
