package stateserver

import (
	"errors"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// database is the channel of the database role.
var database = do.Control(do.RoleDatabase)

// requests tracks what the State asks of the database besides batches, until it is answered.
type requests struct {
	*env

	open map[uint32]*dbRequest
	sent []uint32 // contexts in the order of sending; answered ones may remain
}

// dbRequest is an unanswered request to the database.
type dbRequest struct {
	at      int64
	block   *block   // a load, an inactive set, a unique value, or a deletion
	revival *revival // or this
}

// ask registers a request and returns its context.
func (rq *requests) ask(r *dbRequest) uint32 {
	context := rq.newContext()
	r.at, rq.open[context], rq.sent = rq.now, r, append(rq.sent, context)
	return context
}

// answered returns the request with a context and removes it. It returns nil if the request was already answered.
func (rq *requests) answered(context uint32) *dbRequest {
	r := rq.open[context]
	delete(rq.open, context)
	for len(rq.sent) > 0 && rq.open[rq.sent[0]] == nil {
		rq.sent = rq.sent[1:]
	}
	return r
}

// due returns when the oldest request times out, 0 if there is none.
func (rq *requests) due() int64 {
	if len(rq.sent) == 0 {
		return 0
	}
	return rq.open[rq.sent[0]].at + int64(rq.cfg.AnswerTimeout)
}

const noAnswer = "no answer from the database"

// expireRequests ends requests without an answer, because the database or the link to it was lost.
func (s *State) expireRequests(out *wire.Outbox) {
	for at := s.requests.due(); at != 0 && at <= s.now; at = s.requests.due() {
		s.requestRefused(s.requests.sent[0], wire.CodeTimeout, noAnswer, out)
	}
}

// databaseLost ends the requests that a lost database role had: another one takes its place.
func (s *State) databaseLost(out *wire.Outbox) {
	const text = "the link to the database role was lost"
	if s.rows.flight != nil {
		_ = s.rows.failed(&wire.Failed{Code: wire.CodeLinkLost, Text: text}, out)
	}
	if s.grids.open != nil {
		_ = s.grids.answered(wire.CodeLinkLost, text, out)
	}
	for _, context := range slices.Clone(s.requests.sent) {
		s.requestRefused(context, wire.CodeLinkLost, text, out)
	}
}

// databaseLoaded handles the answer to a DBGet.
func (s *State) databaseLoaded(b *wire.DBObject, out *wire.Outbox) {
	switch r := s.requests.answered(b.Context); {
	case r == nil:
	case r.revival != nil:
		s.revivals.loaded(r.revival, b.Fields, out)
	case r.block.until == untilLoaded:
		s.rows.away = retry{}
		r.block.inactive.loaded(b, out)
	}
}

// databaseDone handles the answer to a DBSet or DBDelete.
func (s *State) databaseDone(b *wire.Done, out *wire.Outbox) {
	r := s.requests.answered(b.Context)
	if r == nil || r.block == nil {
		return
	}
	s.rows.away = retry{}
	switch p := r.block; {
	case p.erase != nil:
		p.erase.done(out)
	case p.inactive != nil:
		p.inactive.written(b.Row, out)
	case !p.held.dropped:
		s.uniques.accepted(p, b.Row, out)
	}
}

// databaseWrote handles the answer to a batch.
func (s *State) databaseWrote(b *wire.DBWritten, out *wire.Outbox) error {
	if !s.rows.flies(b.Context) || len(b.Rows) != s.rows.flight.rows {
		s.rows.longer = min(s.rows.longer+1, wire.MostLonger) // it was late, not lost. On a slow link each attempt would be
		return nil
	}
	err := s.rows.written(b, out)
	if errors.Is(err, errWentBack) {
		s.rewrite.begin()
	}
	return s.unlessDeposed(err, out)
}

// databaseRefused handles the refusal of a batch or a request.
func (s *State) databaseRefused(b *wire.Failed, out *wire.Outbox) error {
	if s.rows.flies(b.Context) {
		return s.unlessDeposed(s.rows.failed(b, out), out)
	}
	s.deposed = b.Code == wire.CodeEpoch && s.requests.open[b.Context] != nil
	s.requestRefused(b.Context, b.Code, b.Text, out)
	return s.unlessDeposed(nil, out)
}

func (s *State) unlessDeposed(err error, out *wire.Outbox) error {
	if !s.deposed {
		return err
	}
	s.depose(out)
	return nil
}

// requestRefused ends a request, unless it was answered.
func (s *State) requestRefused(context uint32, code wire.Code, text string, out *wire.Outbox) {
	switch r := s.requests.answered(context); {
	case r == nil:
	case r.revival != nil:
		s.revivals.refused(r.revival, code, out)
	case r.block.erase != nil:
		r.block.erase.refused(code, text, out)
	case r.block.inactive != nil:
		r.block.inactive.refused(code, text, out)
	case !r.block.held.dropped:
		s.uniques.refused(r.block, code, text, out)
	}
}

// rowWritten implements rowWaiters.
func (s *State) rowWritten(id do.ID, out *wire.Outbox) {
	switch p := s.waits.blockOf(id); {
	case p == nil:
	case p.until != untilDrained:
	case p.held != nil:
		if p.held.object.id == id { // else it is another object of the bundle
			s.uniques.ask(p, out)
		}
	case p.erase != nil:
		p.erase.ask(out)
	default:
		p.inactive.fetch(out)
	}
}

// rowDelayed implements rowWaiters. It refuses a unique value or a DeleteDisk. The database would refuse it as well, and waiting
// would block the object until the database is available again.
func (s *State) rowDelayed(id do.ID, code wire.Code, text string, out *wire.Outbox) {
	switch p := s.waits.blockOf(id); {
	case p == nil || p.until != untilDrained:
	case p.held != nil:
		if p.held.object.id == id {
			s.uniques.refuse(p, code, text, out)
		}
	case p.erase != nil:
		p.erase.fail(code, text, out)
	default:
		p.inactive.refuseBeforeLastWrites(code, text, out)
	}
}

// passes reports whether a request that the database has refused with this code may succeed later. Unlike
// Code.Temporary, it includes a conflict, after which the State can read the row again, and leaves out CodeEpoch, which
// ends the State.
func passes(code wire.Code) bool {
	return code == wire.CodeConflict || (code.Temporary() && code != wire.CodeEpoch)
}

// unanswered reports whether the database may have done what ended with this code. Unlike Code.OutcomeUnknown, it
// includes CodeTimeout, which the State gives to its own requests when their answers do not come.
func unanswered(code wire.Code) bool { return code.OutcomeUnknown() || code == wire.CodeTimeout }

// takesNone reports whether the database accepts no writes to the table at all.
func takesNone(code wire.Code) bool { return code == wire.CodeReadOnly || code == wire.CodeDiskFull }

// refusals remembers which writes of AIs were refused, so that a bundle that was built on one is refused, too: see wire.Bundle.After.
// An AI relies on that when it runs the bundle's handler again without waiting for the answer.
type refusals struct {
	all    map[refusedWrite]struct{}
	pages  map[do.ID][]refusedWrite // each has an image of its own, so that a new refusal does not repeat all of its object's
	order  []do.ID                  // of pages, oldest first
	old    int                      // how many of order were there at the last sweep
	opened uint64                   // how many pages there have been
	sweeps int64
}

// A page has up to pageSize refusals, and a well-known id from firstPage on.
const (
	pageSize  = 16
	firstPage = 1 << 62
)

type refusedWrite struct {
	ai do.Channel
	wire.Earlier
}

// sweepEvery is the least time for which a refusal is remembered. An AI that takes a tenth of it to hear the answer counts as dead.
const sweepEvery = int64(30 * time.Second)

// isWrite reports whether a Bundle can name a message of this type.
func isWrite(t wire.Type) bool {
	return slices.ContainsFunc([]wire.Body{
		(*wire.Bundle)(nil), (*wire.SetFields)(nil), (*wire.DeleteFields)(nil), (*wire.SetLocation)(nil), (*wire.Create)(nil), (*wire.DeleteRAM)(nil),
	}, func(b wire.Body) bool { return b.Type() == t })
}

// add remembers a refusal, and returns the id of its page.
func (rs *refusals) add(w refusedWrite) do.ID {
	if rs.all == nil {
		rs.all, rs.pages = make(map[refusedWrite]struct{}), make(map[do.ID][]refusedWrite)
	}
	if n := len(rs.order); n == rs.old || len(rs.pages[rs.order[n-1]]) == pageSize {
		rs.order = append(rs.order, do.WellKnown(firstPage+rs.opened))
		rs.opened++
	}
	page := rs.order[len(rs.order)-1]
	rs.pages[page], rs.all[w] = append(rs.pages[page], w), struct{}{}
	return page
}

// sweep forgets the refusals that the last sweep has seen, unless a bundle that names one may still wait in the line of its object.
func (rs *refusals) sweep(now int64, lines map[do.ID]*line, note func(do.ID)) {
	if now < rs.sweeps {
		return
	}
	kept := slices.DeleteFunc(rs.order[:rs.old], func(page do.ID) bool {
		note(page)
		rs.pages[page] = slices.DeleteFunc(rs.pages[page], func(w refusedWrite) bool {
			if lines[w.DO] == nil {
				delete(rs.all, w)
			}
			return lines[w.DO] == nil
		})
		if len(rs.pages[page]) == 0 {
			delete(rs.pages, page)
		}
		return rs.pages[page] == nil
	})
	rs.order = append(kept, rs.order[rs.old:]...)
	rs.old, rs.sweeps = len(rs.order), now+sweepEvery
}

// appendOpen adds the refusals of a page to its image.
func (rs *refusals) appendOpen(img *wire.Image) {
	for _, w := range rs.pages[img.Entry.DO] {
		img.Open = append(img.Open, wire.Message{To: []do.Channel{w.ai}, From: do.ObjectChannel(w.DO), Body: &wire.Failed{Context: w.Context, DO: w.DO, Code: wire.CodeConflict}})
	}
}

// dooms reports whether a write that a bundle names was refused, or may yet be. The second is true of a write that waits for the last
// word about a deleted object, and lets others pass.
func (rs *refusals) dooms(from do.Channel, after []wire.Earlier, lines map[do.ID]*line) bool {
	return slices.ContainsFunc(after, func(e wire.Earlier) bool {
		if _, refused := rs.all[refusedWrite{from, e}]; refused {
			return true
		}
		l := lines[e.DO]
		return l != nil && l.word != nil && e.Context != 0 && slices.ContainsFunc(l.queue, func(m *waiting) bool {
			return m.forWord && m.From == from && m.Body.Facts().Context == e.Context
		})
	})
}

// recent remembers the last keys that were added, with a value each, for a short time. After that an ID may have been used again, or
// have a row.
type recent[K comparable, V any] struct {
	ring []K
	at   int
	all  map[K]added[V]
}

type added[V any] struct {
	value V
	at    int64
}

const (
	maxRecent = 4096                    // number of keys
	recently  = int64(10 * time.Second) // time until a key is forgotten
)

func (r *recent[K, V]) has(k K, now int64) bool {
	_, ok := r.get(k, now)
	return ok
}

func (r *recent[K, V]) get(k K, now int64) (value V, ok bool) {
	a, ok := r.all[k]
	return a.value, ok && now-a.at < recently
}

func (r *recent[K, V]) drop(k K) { delete(r.all, k) }

func (r *recent[K, V]) add(k K, value V, now int64) {
	_, known := r.all[k]
	switch {
	case known:
	case len(r.ring) < maxRecent:
		r.ring = append(r.ring, k)
	default:
		delete(r.all, r.ring[r.at])
		r.ring[r.at] = k
		r.at = (r.at + 1) % maxRecent
	}
	if r.all == nil {
		r.all = make(map[K]added[V])
	}
	r.all[k] = added[V]{value, now}
}
