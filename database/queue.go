package database

import (
	"cmp"
	"iter"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// queue has the requests that are not in a batch yet, in order of arrival. Requests about the same object are run in that order
// (rule 149): one is taken only if those before it are done or in the same batch, which runs in order.
type queue struct {
	waiting []*request
	busy    map[do.ID]struct{} // objects that a running batch is about
	due     int64              // when a postponed request may be tried: after a take, the first one. 0: none

	deciding bool // a batch of the kind decisions is running
}

// batchKind says which requests may share a batch.
type batchKind uint8

const (
	plain batchKind = iota
	// ofStates is not postponed by locks, as the others are.
	ofStates
	// decisions has transactions, and questions for their outcomes. Writes take turns in the database, and many take no more round trips
	// than one. So only one such batch runs, while the next one gathers.
	decisions
)

func (r *request) kind() batchKind {
	switch {
	case r.all != nil:
		return ofStates
	case r.op.Kind == OpTransact || r.op.Kind == OpOutcome:
		return decisions
	}
	return plain
}

// batch is what the backend does in one transaction.
type batch struct {
	requests []*request
	ops      int        // a request has one, or one for each of its groups
	size     int        // rows, at least
	again    []*request // those that go back to the queue when the batch ends
	queries  []*request // those that enter the lane when the batch ends

	line  *line // of a batch of the lane, else nil
	began int64 // of such a batch
}

// with yields each request with its results.
func (b *batch) with(results []wire.DBResult) iter.Seq2[*request, []wire.DBResult] {
	return func(yield func(*request, []wire.DBResult) bool) {
		for _, r := range b.requests {
			n := max(1, len(r.groups))
			if !yield(r, results[:n]) {
				return
			}
			results = results[n:]
		}
	}
}

func (q *queue) add(r *request) { q.waiting = append(q.waiting, r) }

// objects yields the objects for which a request has to wait its turn. A find has none, and the objects of a transaction are
// held by their States.
func (r *request) objects(yield func(do.ID) bool) {
	if !r.DO.IsZero() && !yield(r.DO) || r.op.Kind != OpGroup {
		return
	}
	for i := range r.op.Parts {
		if !yield(r.op.Parts[i].ID) {
			return
		}
	}
}

// runs reports whether a running batch is about an object of the request.
func (q *queue) runs(r *request) bool {
	for id := range r.objects {
		if _, busy := q.busy[id]; busy {
			return true
		}
	}
	return false
}

// take takes a batch of about size rows, or transactions.
func (q *queue) take(size int, now int64) *batch {
	b := &batch{}
	q.due = 0
	blocked := map[do.ID]bool{} // objects whose later requests have to wait
	taken := map[*request]struct{}{}
	n := 0
	for ; n < len(q.waiting) && b.hasRoom(size); n++ {
		r := q.waiting[n]
		early := r.due > now
		if early {
			q.due = min(cmp.Or(q.due, r.due), r.due)
		} else if r.expensive {
			b.queries, taken[r] = append(b.queries, r), struct{}{}
			continue
		}
		kind := r.kind()
		free := !early && !(kind == decisions && q.deciding) && !q.runs(r) && (len(b.requests) == 0 || kind == b.requests[0].kind())
		for id := range r.objects {
			free = free && !blocked[id]
		}
		if free {
			b.requests, taken[r] = append(b.requests, r), struct{}{}
			b.size += max(1, len(r.op.Parts))
			if !r.mayComeBack() && r.groups == nil {
				continue // else it may be done again, after the others of the batch: see leaveOut
			}
		}
		for id := range r.objects {
			if n < len(q.waiting)-1 {
				blocked[id] = true
			}
		}
	}
	if len(taken) > 0 {
		q.remove(n, taken)
	}
	q.deciding = q.deciding || b.decides()
	return b
}

func (b *batch) hasRoom(size int) bool {
	return b.size < size || b.decides() && len(b.requests) < size && b.size < wire.ChunkRows
}

func (b *batch) decides() bool { return len(b.requests) > 0 && b.requests[0].kind() == decisions }

// remove removes what was taken, which is among the first n requests, and marks its objects as busy.
func (q *queue) remove(n int, taken map[*request]struct{}) {
	kept := slices.DeleteFunc(slices.Clone(q.waiting[:n]), func(r *request) bool {
		_, ok := taken[r]
		return ok
	})
	for r := range taken {
		for id := range r.objects {
			q.busy[id] = struct{}{}
		}
	}
	gone := n - len(kept)
	copy(q.waiting[gone:], kept)
	clear(q.waiting[:gone])
	q.waiting = q.waiting[gone:]
}

// end ends a batch. What goes back to the queue comes before everything that is there.
func (q *queue) end(b *batch) {
	q.deciding = q.deciding && !b.decides()
	for _, r := range b.requests {
		for id := range r.objects {
			delete(q.busy, id)
		}
	}
	if len(b.again) > 0 {
		q.waiting = append(b.again, q.waiting...)
	}
}
