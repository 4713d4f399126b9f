package stateserver

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// database is the channel of the database role.
var database = do.Control(do.RoleDatabase)

// rows writes changes of db fields to the database, shortly after they were made in memory. It tracks all requests to the
// database until they are answered.
type rows struct {
	*env
	state *State // resumes the messages that waited for the database

	all       map[do.ID]*rowWriter
	dirty     []*rowWriter // writers with changes and no write under way, oldest first
	nextWrite int64
	backoff   int64 // delay between attempts while the database is unavailable
	requests  map[uint32]*dbRequest
	sent      []uint32            // contexts of requests in the order of sending; answered ones may remain
	commits   int                 // answers that wait for the database
	refusing  map[uint32]refusing // by class
	nextIdle  int64               // when to look for unused objects
}

// rowWriter writes the db fields of one object. It has at most one write under way, so that writes stay in order, and it
// collects later changes for the next one. It exists until everything is written, even if the object is gone.
type rowWriter struct {
	id       do.ID
	class    uint32
	row      uint64        // last known version of the row; 0: any
	dirty    []fields.Pair // ascending by number; copies of the values, nil to remove a field
	inFlight []fields.Pair // sent to the database and not acknowledged
	request  uint32        // context of the last unanswered write, which includes all earlier ones; 0: none
	group    *group        // rows that must be written together with dirty; nil: none
	since    int64         // time of the oldest change in dirty
	queued   bool          // it is in rows.dirty
	gone     bool          // the object has left memory
	used     int64         // time of the last message for the object, if Config.IdleUnload is set

	turn    uint64 // counts the writes
	commits []turnCommit
}

// commit is an answer that is delayed until the database has the changes: for a durable set or bundle, or for an Unload.
type commit struct {
	request
	version do.Version
	others  []wire.Applied // of a bundle: see wire.Done
	left    int            // writers that are not done yet
	failed  bool           // a refusal was already sent

	part    *wire.BundleApplied // the answer to the State that decides about a bundle, instead of that to a request
	decides do.Channel          // that State

	patient bool // with end: it waits through attempts that fail, see await
	// end is called instead of sending an answer, if it is set.
	end func(code wire.Code, text string, out *wire.Outbox)
}

// turnCommit is a commit that waits for a particular write.
type turnCommit struct {
	*commit
	turn uint64
}

// anyRow has the next write accept any version of the row.
func (w *rowWriter) anyRow() { w.row = 0 }

// pending reports whether the row still lacks changes.
func (w *rowWriter) pending() bool { return len(w.dirty) > 0 || w.request != 0 }

// dbRequest is an unanswered request to the database.
type dbRequest struct {
	at      int64
	context uint32
	writer  *rowWriter // a write of one row
	group   *group     // a write of several rows
	fault   do.ID      // the object whose row caused the refusal of a group, if it is known
	block   *block     // a load, a dormant set, a unique value, or a deletion
	txHold  *txHold    // a question about the outcome of a transaction
}

// ask registers a request to the database and returns its context.
func (rs *rows) ask(r *dbRequest) uint32 {
	context := rs.newContext()
	r.at, r.context = rs.now, context
	rs.requests[context] = r
	rs.sent = append(rs.sent, context)
	return context
}

// answered returns the request with a context and removes it. It returns nil if the request was already answered.
func (rs *rows) answered(context uint32) *dbRequest {
	r := rs.requests[context]
	delete(rs.requests, context)
	return r
}

// write adds a value to the next write of the row. nil removes the field.
func (rs *rows) write(w *rowWriter, n fields.Number, v []byte) {
	i, found := search(w.dirty, n)
	switch {
	case !found:
		w.dirty = slices.Insert(w.dirty, i, fields.Pair{Number: n, Value: slices.Clone(v)})
	case v == nil:
		w.dirty[i].Value = nil
	default:
		w.dirty[i].Value = append(w.dirty[i].Value[:0], v...)
	}
	w.since = cmp.Or(w.since, rs.now)
	rs.note(w.id)
	rs.enqueue(w)
}

// search finds a field in pairs that are ascending by number.
func search(pairs []fields.Pair, n fields.Number) (i int, found bool) {
	return slices.BinarySearchFunc(pairs, n, func(p fields.Pair, n fields.Number) int { return cmp.Compare(p.Number, n) })
}

// enqueue includes a writer with changes in the next writeDue.
func (rs *rows) enqueue(w *rowWriter) {
	if !w.queued && w.request == 0 && len(w.dirty) > 0 {
		w.queued = true
		rs.dirty = append(rs.dirty, w)
	}
}

// writeDue writes the collected changes, oldest first, once per WriteInterval, or less often while the database is unavailable.
func (rs *rows) writeDue(out *wire.Outbox) {
	if len(rs.dirty) == 0 || rs.now < rs.nextWrite {
		return
	}
	rs.nextWrite = rs.now + int64(rs.cfg.WriteInterval)
	list := rs.dirty
	rs.dirty = nil
	for _, w := range list {
		w.queued = false
		rs.send(w, out)
	}
}

// send writes the collected changes, unless an earlier write is still under way.
func (rs *rows) send(w *rowWriter, out *wire.Outbox) {
	if w.group != nil {
		rs.sendGroup(w.group, out)
		return
	}
	if w.request != 0 || len(w.dirty) == 0 {
		return
	}
	w.inFlight, w.dirty = w.dirty, nil
	w.turn++
	rs.post(w, out)
}

// post sends what is in flight.
func (rs *rows) post(w *rowWriter, out *wire.Outbox) {
	w.request = rs.ask(&dbRequest{writer: w})
	set := &wire.DBSet{Context: w.request, DO: w.id, Epoch: rs.cfg.Epoch, Row: w.row}
	set.Fields, set.Delete = split(w.inFlight)
	out.SendTo(database, rs.self, set)
}

// split separates the values that are set from the fields that are removed.
func split(pairs []fields.Pair) (set fields.Map, remove []fields.Number) {
	var sets []fields.Pair
	for _, p := range pairs {
		if p.Value == nil {
			remove = append(remove, p.Number)
		} else {
			sets = append(sets, p)
		}
	}
	return fields.MapOf(sets...), remove
}

// commit answers c when the database has all that the writers have gathered until now.
func (rs *rows) commit(c *commit, out *wire.Outbox, writers ...*rowWriter) {
	for _, w := range writers {
		if w == nil || !w.pending() || len(w.commits) > 0 && w.commits[len(w.commits)-1].commit == c { // it may be named twice
			continue
		}
		turn := w.turn
		if len(w.dirty) > 0 {
			turn++
		}
		w.commits = append(w.commits, turnCommit{c, turn})
		rs.note(w.id)
		c.left++
		if rs.backoff == 0 {
			rs.send(w, out) // do not wait for WriteInterval: the database role collects writes while it writes a batch
		}
	}
	if c.left == 0 {
		rs.committed(c, 0, out)
		return
	}
	rs.commits++
}

// errCommits is the reason for refusing a commit.
const errCommits = "too many commits wait for the database"

// refusing is the reason why the database accepts no writes to the table of a class. It is cleared when a write is accepted, or
// refused for another reason. Until then there is always a write to retry.
type refusing struct {
	code wire.Code
	text string
}

// mayCommit returns the reason for refusing another commit: too many are waiting, or the database accepts no writes to the table
// of the class.
func (rs *rows) mayCommit(class uint32) (wire.Code, string) {
	if rs.commits >= rs.cfg.MaxCommits {
		return wire.CodeOverload, fmt.Sprintf("%s: the limit is %d", errCommits, rs.cfg.MaxCommits)
	}
	r := rs.refusing[class]
	return r.code, r.text
}

// committed sends the delayed answer.
func (rs *rows) committed(c *commit, row uint64, out *wire.Outbox) {
	if c.end != nil || c.part != nil {
		rs.notCommitted(c, wire.CodeOK, "", out)
		return
	}
	d := c.Done(rs.speaker(c.DO), out)
	d.Version, d.Row, d.Others = c.version, row, c.others
}

// notCommitted answers that the changes were not written and are only in memory.
func (rs *rows) notCommitted(c *commit, code wire.Code, text string, out *wire.Outbox) {
	switch {
	case c.end != nil:
		c.end(code, text, out)
		return
	case c.part != nil:
		c.part.Code, c.part.Text = code, text
		out.SendTo(c.decides, rs.self, c.part)
		return
	}
	_ = rs.fail(c.request, code, text, out)
}

// landed ends a write. CodeOK means that the database has it. With any other code it will never be written.
func (rs *rows) landed(w *rowWriter, code wire.Code, text string, out *wire.Outbox) {
	w.inFlight, w.request = nil, 0
	rs.note(w.id)
	rs.endCommits(w, w.turn, code, text, out)
	w.since = 0
	if len(w.dirty) > 0 {
		w.since = rs.now
		rs.enqueue(w)
		return
	}
	rs.drained(w, out)
}

// endCommits answers the commits that wait for the writes up to a turn.
func (rs *rows) endCommits(w *rowWriter, turn uint64, code wire.Code, text string, out *wire.Outbox) {
	commits := w.commits
	w.commits = nil
	for _, c := range commits {
		if c.turn > turn {
			w.commits = append(w.commits, c)
			continue
		}
		c.left--
		switch {
		case c.failed:
		case code != wire.CodeOK:
			c.failed = true
			rs.commits--
			rs.notCommitted(c.commit, code, text, out)
		case c.left == 0:
			rs.commits--
			rs.committed(c.commit, w.row, out)
		}
	}
}

// drained is called when all changes of an object are written. It continues with what waited for that.
func (rs *rows) drained(w *rowWriter, out *wire.Outbox) {
	if w.gone {
		delete(rs.all, w.id)
	}
	p := rs.state.waits.blockOf(w.id)
	switch {
	case p == nil:
	case p.until == untilThawed:
		if p.txHold.draining {
			rs.state.txHolds.reportFrozen(p.txHold, out)
		}
	case p.until != untilDrained:
	case p.held != nil:
		if p.held.object.id == w.id { // else it is another object of the bundle
			rs.state.uniques.ask(p, out)
		}
	case p.erase != nil:
		p.erase.ask(out)
	default:
		p.dormant.fetch(out)
	}
}

// retire is called when the object leaves memory. Its changes are still written.
func (rs *rows) retire(w *rowWriter) {
	w.gone = true
	rs.note(w.id)
	if !w.pending() {
		delete(rs.all, w.id)
	}
}

// written handles Done of a write.
func (rs *rows) written(b *wire.Done, out *wire.Outbox) {
	r := rs.answered(b.Context)
	if r == nil {
		return
	}
	rs.backoff = 0
	switch p := r.block; {
	case p == nil:
	case p.erase != nil:
		p.erase.done(out)
		return
	case p.dormant != nil:
		p.dormant.written(b.Row, out)
		return
	case !p.held.dropped:
		rs.state.uniques.accepted(p, b.Row, out)
		return
	default:
		return
	}
	if r.writer == nil {
		return // a request of another kind
	}
	rs.counters.Writes++
	delete(rs.refusing, r.writer.class)
	r.writer.row = b.Row
	rs.note(r.writer.id)
	rs.landed(r.writer, wire.CodeOK, "", out)
}

// ErrLost is wrapped by the error about a value that was accepted but that the database refuses for good, for example because of
// a constraint that was added to the table. The value is only in memory.
var ErrLost = errors.New("not written")

// failed handles the refusal of a request to the database.
func (rs *rows) failed(b *wire.Failed, out *wire.Outbox) error {
	r := rs.answered(b.Context)
	if r == nil {
		return nil
	}
	r.fault = b.DO
	newer := b.Code == wire.CodeEpoch
	rs.deposed = newer
	lost := rs.counters.Lost
	rs.refused(r, b.Code, b.Text, out)
	if newer {
		rs.state.depose(out)
	} else if rs.counters.Lost > lost {
		return errLost(b.DO, b.Code, b.Text)
	}
	return nil
}

func errLost(id do.ID, code wire.Code, text string) error {
	return fmt.Errorf("%w: %w", ErrLost, &Refusal{Role: role, Of: wire.TypeDBSet, DO: id, Code: code, Text: text})
}

// refused handles a refusal. Writes are retried while the database is unavailable, and also if the row was changed by somebody
// else: the State owns the object, so its values win (rule 138).
func (rs *rows) refused(r *dbRequest, code wire.Code, text string, out *wire.Outbox) {
	switch {
	case r.group != nil:
		rs.groupRefused(r, code, text, out)
		return
	case r.block != nil:
		rs.blockRefused(r.block, code, text, out)
		return
	case r.txHold != nil:
		rs.state.txHolds.refused(r.txHold, code, out)
		return
	}
	w := r.writer
	if !passes(code) {
		delete(rs.refusing, w.class)
		if len(w.inFlight) == 1 || !ofOneValue(code) {
			rs.lose(w, code, text, out)
			return
		}
		// A write has what different senders have set, and the database leaves only what is wrong out of a group.
		rs.again(w, code)
		if w.group == nil {
			w.group = &group{members: []*rowWriter{w}}
		}
		rs.send(w, out)
		return
	}
	rs.again(w, code)
	if code != wire.CodeConflict {
		rs.backOff()
		rs.notTaken(w, code, text, out)
	}
}

// ofOneValue reports whether a write was refused because of one of its values.
func ofOneValue(code wire.Code) bool {
	switch code {
	case wire.CodeValue, wire.CodeConstraint, wire.CodeUnique, wire.CodeNoField:
		return true
	}
	return false
}

// lose ends a write of which at least one value will never be written.
func (rs *rows) lose(w *rowWriter, code wire.Code, text string, out *wire.Outbox) {
	rs.counters.Lost++
	rs.landed(w, code, text, out)
}

// blockRefused handles the refusal of what a block asked of the database.
func (rs *rows) blockRefused(b *block, code wire.Code, text string, out *wire.Outbox) {
	switch {
	case b.erase != nil:
		b.erase.refused(code, text, out)
	case b.dormant != nil:
		b.dormant.refused(code, text, out)
	case !b.held.dropped:
		rs.state.uniques.refused(b, code, text, out)
	}
}

// passes reports whether a request that was refused with this code may succeed later.
func passes(code wire.Code) bool {
	switch code {
	case wire.CodeAway, wire.CodeDBError, wire.CodeNotReady, wire.CodeOverload, wire.CodeTimeout, wire.CodeLinkLost, wire.CodeConflict:
		return true
	}
	return takesNone(code)
}

// unanswered reports whether the database may have done what ended with this code: the request, or the answer to it, was lost.
func unanswered(code wire.Code) bool { return code == wire.CodeTimeout || code == wire.CodeLinkLost }

// takesNone reports whether the database accepts no writes to the table at all.
func takesNone(code wire.Code) bool { return code == wire.CodeReadOnly || code == wire.CodeDiskFull }

// again schedules a failed write for another attempt.
func (rs *rows) again(w *rowWriter, code wire.Code) {
	if code == wire.CodeConflict {
		w.anyRow()
	}
	rs.note(w.id)
	w.regather()
	rs.enqueue(w)
}

// notTaken refuses the requests that wait for a write which the database does not accept now.
func (rs *rows) notTaken(w *rowWriter, code wire.Code, text string, out *wire.Outbox) {
	if takesNone(code) {
		rs.refusing[w.class] = refusing{code, text}
		rs.state.txHolds.refuseDraining(w, code, text, out)
	}
	rs.endImpatient(w, code, text, out)
	rs.refuseBehind(w, code, text, out)
}

// refuseBehind refuses a unique value or a DeleteDisk that waits for a failing write. Without that write the database would
// refuse it as well, and waiting would block the object until the database is available again.
func (rs *rows) refuseBehind(w *rowWriter, code wire.Code, text string, out *wire.Outbox) {
	p := rs.state.waits.blockOf(w.id)
	switch {
	case p == nil || p.until != untilDrained:
	case p.held != nil:
		if p.held.object.id == w.id {
			rs.state.uniques.refuse(p, code, text, out)
		}
	case p.erase != nil:
		p.erase.fail(code, text, out)
	}
}

// backOff doubles the delay before the next attempt, up to a second.
func (rs *rows) backOff() {
	rs.backoff = min(max(2*rs.backoff, int64(rs.cfg.WriteInterval)), int64(time.Second))
	rs.nextWrite = rs.now + rs.backoff
}

// regather adds the values of a failed write to the next one, except those that have changed since. Commits that waited for the
// failed write wait for the next one.
func (w *rowWriter) regather() {
	w.dirty = overlay(w.inFlight, w.dirty)
	w.inFlight = nil
	w.request = 0
	w.turn--
	for i := range w.commits {
		w.commits[i].turn = w.turn + 1
	}
}

// expire ends requests without an answer, because the database or the link to it was lost.
func (rs *rows) expire(out *wire.Outbox) {
	for len(rs.sent) > 0 {
		r := rs.requests[rs.sent[0]]
		if r != nil {
			if rs.now-r.at < int64(rs.cfg.AnswerTimeout) {
				return
			}
			delete(rs.requests, rs.sent[0])
			rs.refused(r, wire.CodeTimeout, "no answer from the database", out)
		}
		rs.sent = rs.sent[1:]
	}
}

// linkLost ends the requests that a lost database role had: another one takes its place.
func (rs *rows) linkLost(out *wire.Outbox) {
	for _, context := range slices.Clone(rs.sent) {
		if r := rs.requests[context]; r != nil {
			delete(rs.requests, context)
			rs.refused(r, wire.CodeLinkLost, "the link to the database role was lost", out)
		}
	}
}

// lag returns the number of unfinished writes and the age of the oldest one in nanoseconds.
func (rs *rows) lag() (n uint64, nanos int64) {
	n = uint64(len(rs.dirty) + len(rs.requests))
	if len(rs.dirty) > 0 {
		nanos = rs.now - rs.dirty[0].since
	}
	for _, context := range rs.sent {
		if r := rs.requests[context]; r != nil {
			return n, max(nanos, rs.now-r.at)
		}
	}
	return n, nanos
}

// loaded handles the answer to a DBGet.
func (rs *rows) loaded(b *wire.DBObject, out *wire.Outbox) {
	switch r := rs.answered(b.Context); {
	case r == nil:
	case r.txHold != nil:
		rs.state.txHolds.loaded(r.txHold, b, out)
	case r.block != nil && r.block.until == untilLoaded:
		rs.backoff = 0
		r.block.dormant.loaded(b, out)
	}
}

// forRow returns what a set or unset changes in the row, ascending by number.
func (k *class) forRow(op *wire.Op) (pairs []fields.Pair) {
	set := op.Fields
	if op.Kind == wire.OpUnset {
		set, _, _, _ = unsetting(k, set.Numbers())
	}
	for it := k.inDatabase(set).Iter(); it.Next(); {
		p := fields.Pair{Number: it.Number(), Value: it.Value()}
		if fields.IsNil(p.Value) {
			p.Value = nil
		}
		pairs = append(pairs, p)
	}
	return pairs
}

// inDatabase returns the values of a set that belong in the row. Moleculars are split into their parts.
func (k *class) inDatabase(set fields.Map) fields.Map {
	return k.parts(set).Filter(func(n fields.Number) bool { return k.Field(n).Keywords.Has(fields.DB) })
}

// overlay is older values with newer ones over them. It may be the memory of newer.
func overlay(older, newer []fields.Pair) []fields.Pair {
	if len(older) == 0 {
		return newer
	}
	all := slices.Clone(newer)
	for _, p := range older {
		if i, found := search(all, p.Number); !found {
			all = slices.Insert(all, i, p)
		}
	}
	return all
}
