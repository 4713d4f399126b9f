package database

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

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
	lines   []*line // in the order of their turns
	waiting int     // in all lines
	running int     // batches
}

// line has the waiting queries of one kind about one class. Lines take turns, so that a crowd at a leaderboard does not starve the
// count of a group's members.
type line struct {
	class   uint32
	kind    OpKind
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
		i := slices.IndexFunc(l.lines, func(n *line) bool { return n.class == r.class && n.kind == r.op.Kind })
		if i < 0 {
			i, l.lines = len(l.lines), append(l.lines, &line{class: r.class, kind: r.op.Kind, size: 1})
		}
		r.at = s.now
		l.lines[i].waiting = append(l.lines[i].waiting, r)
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
// the queries are slow or the database is away.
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
		text := fmt.Sprintf("a query about %s took more than %v", w.Ops[i].Class.Name(), limit.Round(100*time.Millisecond))
		worked.Results = append(worked.Results, wire.DBResult{Class: wire.AnyClass, Code: wire.CodeDBError, Text: text})
	}
	return worked
}
