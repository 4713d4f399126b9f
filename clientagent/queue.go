package clientagent

import (
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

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
	need := len(value) + 8
	if cap(s.bytes)-len(s.bytes) < need {
		s.bytes = make([]byte, 0, max(slabBytes, need))
	}
	at := len(s.bytes)
	s.bytes = fields.AppendMapHeader(s.bytes, 1)
	s.bytes = fields.AppendUint(s.bytes, uint64(n))
	s.bytes = append(s.bytes, value...)
	return fields.Map(s.bytes[at:len(s.bytes):len(s.bytes)])
}
