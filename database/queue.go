package database

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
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

const (
	// queryWait is how long a query may wait in the lane. It is half of a caller's default timeout, so that under overload the
	// answers that are worked out still have a reader.
	queryWait = 5 * time.Second
	// Queries share a transaction, up to mostQueries, only while their batches take less than quickQueries.
	mostQueries  = 16
	quickQueries = 25 * time.Millisecond
)

// lane has the queries whose cost may grow with their table. They run beside all other requests, in batches of their own. A query
// first passes through the queue, so that it does not overtake the writes before it.
type lane struct {
	lines   []*line           // those with waiting queries, in the order of their turns
	all     map[lineKey]*line // also the empty ones, so that bursts of quick queries keep sharing transactions
	waiting int               // in all lines
	running int               // batches
}

// lineKey says which queries share a line.
type lineKey struct {
	class uint32
	kind  OpKind
}

// lineOf returns the line of a query. It makes that if there is none.
func (l *lane) lineOf(r *request) *line {
	key := lineKey{r.class, r.op.Kind}
	if l.all == nil {
		l.all = make(map[lineKey]*line)
	}
	if l.all[key] == nil {
		l.all[key] = &line{size: 1}
	}
	return l.all[key]
}

// line has the waiting queries of one kind about one class. Lines take turns, so that a crowd at a leaderboard does not starve the
// count of a group's members.
type line struct {
	waiting []*request
	size    int    // of its next batch
	ended   *batch // its last one, until that has been timed
}

// laneWidth returns how many batches of queries run at once.
func (c Config) laneWidth() int { return max(1, c.Workers/2) }

// expensive reports whether a query about a class may read many more rows than it returns.
func expensive(class *do.Class, op *Op) bool {
	where := op.Where
	if op.Kind == OpFind {
		where = []Condition{{Field: op.Field, Is: wire.Equal}}
	}
	if slices.ContainsFunc(where, func(c Condition) bool { return c.Is == wire.Equal && class.Field(c.Field).Keywords.Has(fields.Unique) }) {
		return false
	}
	// A State reads a page of the index of places, and players wait for it.
	if len(where) == 1 && where[0].Field == decl.PlaceField {
		return false
	}
	return op.Kind == OpCount || op.Order != nil || len(where) > 1 || len(where) == 1 && where[0].Is != wire.Equal
}

// enterLane adds queries whose turn in the queue has come.
func (s *State) enterLane(queries []*request, out *wire.Outbox) {
	l := &s.lane
	for _, r := range queries {
		if l.waiting >= s.cfg.Waiting {
			_ = s.fail(r, wire.CodeOverload, fmt.Sprintf("too many queries wait for the database: the limit is %d", s.cfg.Waiting), out)
			continue
		}

		n := l.lineOf(r)
		if len(n.waiting) == 0 {
			l.lines = append(l.lines, n)
		}
		r.at = s.now
		n.waiting = append(n.waiting, r)
		l.waiting++
	}
}

// refuseQueries fails the waiting queries that entered the lane at a time or before it.
func (s *State) refuseQueries(until int64, code wire.Code, text string, out *wire.Outbox) {
	l := &s.lane
	for _, n := range l.lines {
		for len(n.waiting) > 0 && n.waiting[0].at <= until {
			_ = s.fail(n.waiting[0], code, text, out)
			n.waiting[0], n.waiting = nil, n.waiting[1:]
			l.waiting--
		}
	}
	l.lines = slices.DeleteFunc(l.lines, func(n *line) bool { return len(n.waiting) == 0 })
}

// runQueries starts as many batches of queries as the lane has room for.
func (s *State) runQueries(out *wire.Outbox) {
	s.refuseQueries(s.now-int64(queryWait), wire.CodeOverload, "too many counts, ranks and sorted or filtered queries wait for the database", out)
	for l := &s.lane; l.running < s.cfg.laneWidth() && len(l.lines) > 0; l.running++ {
		n := l.lines[0]
		switch {
		case n.ended == nil:
		case s.now-n.ended.began < int64(quickQueries):
			n.size = min(n.size+1, mostQueries, s.cfg.Batch)
		default:
			n.size = 1
		}
		size := min(n.size, len(n.waiting))
		s.start(&batch{requests: slices.Clone(n.waiting[:size]), size: size, line: n, began: s.now})
		clear(n.waiting[:size])
		n.waiting, n.ended, l.waiting, l.lines = n.waiting[size:], nil, l.waiting-size, l.lines[1:]
		if len(n.waiting) > 0 {
			l.lines = append(l.lines, n)
		}
	}
}

// queries runs a batch of the lane in half of the time that ctx has. If that is not enough, the other half is for finding out whether
// the queries are slow or the database is away, and for answering those that only shared the batch with a slow one.
func (w *Work) queries(ctx context.Context, b Backend) *wire.DBWorked {
	deadline, ok := ctx.Deadline()
	if !ok {
		return w.batch(ctx, b)
	}
	limit := time.Until(deadline) / 2
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	worked := w.batch(limited, b)
	if worked.Code == wire.CodeOK || !errors.Is(limited.Err(), context.DeadlineExceeded) {
		return worked
	}
	if _, err := b.Schema(ctx); err != nil {
		return worked
	}
	worked = &wire.DBWorked{Work: w.Number}
	for i := range w.Ops {
		if result, ok := w.quickly(ctx, b, i, limit/(2*mostQueries)); ok {
			worked.Results = append(worked.Results, result)
			continue
		}

		text := fmt.Sprintf("a query about %s took more than %v", w.Ops[i].Class.Name(), limit.Round(100*time.Millisecond))
		worked.Results = append(worked.Results, wire.DBResult{Class: wire.AnyClass, Code: wire.CodeDBError, Text: text})
	}
	return worked
}

// quickly runs one query of a batch that has run out of time again, alone and within a short limit. It reports whether
// the database has answered.
func (w *Work) quickly(ctx context.Context, b Backend, i int, limit time.Duration) (wire.DBResult, bool) {
	if len(w.Ops) == 1 {
		return wire.DBResult{}, false
	}

	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	result := w.alone(ctx, b, i)
	return result, result.Code != wire.CodeAway
}
