package stateserver

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/sys/agenda"
	"github.com/otpd/otpd/internal/sys/ordered"
	"github.com/otpd/otpd/wire"
)

// rows writes changes of db fields to the database, shortly after they were made in memory. This file has what is known of each
// row, and who waits for it. batch.go has how rows are written, postponed.go the changes that are written later, and
// confirm.go the replies to calls.
type rows struct {
	*env
	waiters rowWaiters

	all      map[do.ID]*rowWriter
	unsaved  int                 // rows that are pending
	commits  int                 // answers that wait for the database
	refusing map[uint32]refusing // by class

	goneBelow map[string]*ordered.Set[*rowWriter] // see fileGone

	placed   []*rowWriter            // by the present message: see place
	later    agenda.List[*rowWriter] // those that are behind, by when they have to be written
	stopping bool                    // nothing is postponed any more

	journalFailed bool // see wire.JournalIs

	postponements uint64 // how many changes were ever postponed
	noteBytes     int    // of all rows

	ready     []*group // for the next batch, oldest first
	stuck     []*group // those with a row that the database has refused, until it is time to try them again
	flight    *batch   // nil: none is in flight
	urgent    bool     // somebody waits for the next batch
	longer    uint8    // see wire.DBWriteAll
	nextWrite int64
	away      retry // of whole batches
	apart     retry // of stuck groups

	readySince, stuckSince int64 // times of the oldest changes in these lists

	replies    agenda.List[*heldReply] // by the deadlines of their calls
	awaited    int                     // rows for which replies wait, among those of the next batch
	lastCaller do.Channel              // of the last reply that was held
	restsUntil int64                   // before then, replies alone start no batch
	awayUntil  int64                   // see heardOfOutage

	lost recent[do.ID, refusing] // rows whose last write the database has refused for good
}

// rowWaiters are the messages that block an object until its row is written.
type rowWaiters interface {
	// rowWritten is called when the row has all changes, or will never have them.
	rowWritten(id do.ID, out *wire.Outbox)
	// rowDelayed is called when an attempt has failed, and there will be another one.
	rowDelayed(id do.ID, code wire.Code, text string, out *wire.Outbox)
}

func newRows(e *env, waiters rowWaiters) rows {
	return rows{
		env: e, waiters: waiters, all: make(map[do.ID]*rowWriter), refusing: make(map[uint32]refusing),
		goneBelow: make(map[string]*ordered.Set[*rowWriter]),
	}
}

// rowWriter has the unwritten db fields of one object. It exists until everything is written, even if the object is gone.
type rowWriter struct {
	agenda.Entry
	object   *object // nil if it is gone
	id       do.ID
	class    uint32
	row      uint64        // last known version of the row; 0: any
	dirty    []fields.Pair // ascending by number; copies of the values, nil to remove a field
	inFlight []fields.Pair // in the batch that is in flight
	group    *group        // of dirty; nil if there is nothing to write
	stuck    bool          // the database refused the last attempt of its group
	behind   bool          // the object has changes that are not in dirty yet: see postpone
	parent   bool          // it has decl.ParentField
	gone     bool          // the object has left memory
	below    string        // its key in rows.goneBelow; empty: it is not there
	used     int64         // time of the last message for the object, if Config.IdleUnload is set

	postponement uint64 // the number of its last postponed change, counted by rows.postponements
	bond         *bond  // nil unless it is behind, together with other rows

	commits []*commit
	flying  int // how many of commits wait only for inFlight

	notes *rowNotes // nil: none
}

// pending reports whether the row still lacks changes.
func (w *rowWriter) pending() bool { return len(w.dirty)+len(w.inFlight) > 0 }

// write adds a value to the next write of the row. nil removes the field.
func (rs *rows) write(w *rowWriter, n fields.Number, v []byte) {
	rs.enqueue(w, rs.now)
	i, found := search(w.dirty, n)
	switch {
	case !found:
		w.dirty = slices.Insert(w.dirty, i, fields.Pair{Number: n, Value: slices.Clone(v)})
	case v == nil:
		w.dirty[i].Value = nil
	default:
		w.dirty[i].Value = append(w.dirty[i].Value[:0], v...)
	}
	rs.fileGone(w)
	rs.note(w.id)
}

// attach gives an object a row. One of an earlier life may still have changes to write.
func (rs *rows) attach(o *object, version uint64) *rowWriter {
	w := rs.all[o.id]
	if w == nil {
		w = &rowWriter{id: o.id, row: version}
	}
	w.class, w.object, w.gone, w.parent, w.used = o.class.number, o, false, false, rs.now
	o.more().row, rs.all[o.id] = w, w
	rs.fileGone(w)
	return w
}

// detach takes from an object the row that is removed.
func (rs *rows) detach(o *object) {
	w := o.row()
	rs.dropPostponed(w)
	o.extra.row = nil
	rs.retire(w)
}

// writeGone writes to the row of an object that has left memory, and returns its writer.
func (rs *rows) writeGone(id do.ID, class uint32, pairs []fields.Pair) *rowWriter {
	w := rs.all[id]
	if w == nil {
		w = &rowWriter{id: id, class: class}
		rs.all[id] = w
	}
	for _, p := range pairs {
		rs.write(w, p.Number, p.Value)
	}
	rs.retire(w)
	return w
}

// wrote notes that a transaction has written a row that had no unwritten changes. version is 0 if it is unknown.
func (rs *rows) wrote(id do.ID, version uint64) {
	if w := rs.all[id]; w != nil {
		w.row = version
		rs.note(id)
	}
}

// retire is called when the object leaves memory. Its changes are still written.
func (rs *rows) retire(w *rowWriter) {
	rs.catchUp(w)
	rs.touch(w.id)
	w.gone, w.object = true, nil
	rs.fileGone(w)
	rs.note(w.id)
	if !w.pending() {
		delete(rs.all, w.id)
	}
}

// commit is an answer that is delayed until the database has the changes: for a durable set or bundle, or for an Unload.
type commit struct {
	request
	version do.Version
	others  []wire.Applied // of a bundle: see wire.Done
	left    int            // writers that are not done yet
	failed  bool           // a refusal was already sent

	// end is called instead of sending an answer, if it is set.
	end     func(code wire.Code, text string, out *wire.Outbox)
	patient bool // end is not called for an attempt that fails

	held *heldReply // is sent instead of an answer, if it is set

	ofLastWrite bool // an attempt that fails ends the wait, with wire.LastWriteKept
}

// commit answers c when the database has all that the writers have gathered until now.
func (rs *rows) commit(c *commit, out *wire.Outbox, writers ...*rowWriter) {
	for _, w := range writers {
		if rs.catchUp(w); w == nil || !w.pending() || len(w.commits) > 0 && w.commits[len(w.commits)-1] == c { // it may be named twice
			continue
		}
		if w.commits = append(w.commits, c); len(w.dirty) == 0 {
			w.flying = len(w.commits)
		}
		if c.held != nil {
			c.held.rows = append(c.held.rows, w)
			rs.expedite(c.held, w)
		} else {
			rs.hurry(w)
		}
		rs.note(w.id)
		c.left++
	}
	if rs.commits++; c.left == 0 {
		rs.answer(c, 0, wire.CodeOK, "", out)
	}
}

// await writes the rows of some objects now, and calls done once: with CodeOK when the database has all that they have now, or with the
// reason why it never will. Unless the caller is patient, the first attempt that fails ends the wait, too. The rows are written later all
// the same. Objects without a row are skipped.
func (rs *rows) await(ids []do.ID, patient bool, done func(code wire.Code, text string, out *wire.Outbox), out *wire.Outbox) {
	writers := make([]*rowWriter, len(ids))
	for i, id := range ids {
		writers[i] = rs.all[id]
		if w := writers[i]; !patient && w != nil && w.pending() {
			if code, text := rs.mayWrite(w.class); code != wire.CodeOK {
				done(code, text, out)
				return
			}
		}
	}
	rs.commit(&commit{end: done, patient: patient}, out, writers...)
}

// answer ends a commit. With another code than CodeOK its changes are only in memory.
func (rs *rows) answer(c *commit, row uint64, code wire.Code, text string, out *wire.Outbox) {
	rs.commits--
	c.failed = code != wire.CodeOK
	switch {
	case c.held != nil:
		rs.release(c.held, code, out)
	case c.end != nil:
		c.end(code, text, out)
	case c.failed:
		_ = rs.fail(c.request, code, text, out)
	default:
		d := c.Done(rs.speaker(c.DO), out)
		d.Version, d.Row, d.Others = c.version, row, c.others
	}
}

// landed answers those who waited for the last write of a row. With another code than CodeOK at least one value will never be
// written.
func (rs *rows) landed(w *rowWriter, code wire.Code, text string, out *wire.Outbox) {
	rs.notesLanded(w)
	commits := w.commits[:w.flying]
	if w.commits, w.flying = w.commits[w.flying:], 0; len(w.commits) == 0 {
		w.commits = nil
	}
	if w.inFlight, w.stuck = nil, false; !w.pending() {
		if rs.unsaved--; w.gone {
			delete(rs.all, w.id)
			rs.touch(w.id)
		}
	}
	rs.fileGone(w)
	rs.note(w.id)
	if delete(rs.refusing, w.class); code != wire.CodeOK {
		rs.counters.Lost++
		rs.lost.add(w.id, refusing{code, text}, rs.now)
	} else {
		rs.lost.drop(w.id)
	}
	for _, c := range commits {
		if c.left--; !c.failed && (c.left == 0 || code != wire.CodeOK) {
			rs.answer(c, w.row, code, text, out)
		}
	}
	if !w.pending() {
		rs.waiters.rowWritten(w.id, out)
	}
}

// delayed tells those who do not wait through a failed attempt.
func (rs *rows) delayed(w *rowWriter, code wire.Code, text string, out *wire.Outbox) {
	for _, c := range slices.Clone(w.commits) {
		switch {
		case c.failed:
		case c.ofLastWrite:
			rs.answer(c, 0, wire.CodeTimeout, wire.LastWriteKept, out)
		case c.end != nil && !c.patient:
			rs.answer(c, 0, code, text, out)
		}
	}
	w.commits = slices.DeleteFunc(w.commits, func(c *commit) bool { return c.failed }) // else they pile up during an outage
	rs.waiters.rowDelayed(w.id, code, text, out)
}

// refusing is the reason why the database accepts no writes, to the table of a class or at all. It is cleared when a write is
// accepted, or refused for good. Until then there is always a write to retry.
type refusing struct {
	code wire.Code
	text string
}

// mayWrite returns why a write to the table of a class would fail now, as far as that is known.
func (rs *rows) mayWrite(class uint32) (wire.Code, string) {
	r := rs.refusing[class]
	if rs.away.code == wire.CodeAway {
		r = rs.away.refusing
	}
	return r.code, r.text
}

// errCommits is the reason for refusing a commit.
const errCommits = "too many commits wait for the database"

// mayCommit returns the reason for refusing another commit: too many are waiting, or the database accepts no writes to the table
// of the class.
func (rs *rows) mayCommit(class uint32) (wire.Code, string) {
	if rs.commits >= rs.cfg.MaxCommits {
		return wire.CodeOverload, fmt.Sprintf("%s: the limit is %d", errCommits, rs.cfg.MaxCommits)
	}
	r := rs.refusing[class]
	return r.code, r.text
}

// search finds a field in pairs that are ascending by number.
func search(pairs []fields.Pair, n fields.Number) (i int, found bool) {
	return slices.BinarySearchFunc(pairs, n, func(p fields.Pair, n fields.Number) int { return cmp.Compare(p.Number, n) })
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

// split separates the values that are set from the fields that are removed. pairs is ascending by number.
func split(pairs []fields.Pair) (set fields.Map, remove []fields.Number) {
	size := 0
	for _, p := range pairs {
		if size += len(p.Value); p.Value == nil {
			remove = append(remove, p.Number)
		}
	}
	const mostForNumber = 3 // bytes, as for the header
	set = fields.AppendMapHeader(make([]byte, 0, size+mostForNumber*(1+len(pairs))), len(pairs)-len(remove))
	for _, p := range pairs {
		if p.Value != nil {
			set = append(fields.AppendUint(set, uint64(p.Number)), p.Value...)
		}
	}
	return set, remove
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

// errWentBack says that a row has a lower version than the State has written. The database role did not notice, because it was
// started after the failover.
var errWentBack = errors.New("the database has gone back")

// checkVersions has the next batch compare the versions of some rows. It adds no values: if a version is unknown, these
// would hide that the database has gone back.
func (rs *rows) checkVersions(ids []do.ID) {
	for _, id := range ids {
		if w := rs.all[id]; w != nil && w.row != 0 && !w.pending() {
			rs.write(w, kindField, fields.AppendUint(nil, uint64(wire.DBWriteSet)))
		}
	}
}

// rewrite writes all active objects again, after the database has gone back and the database role could not repair it.
type rewrite struct {
	world  *world
	rows   *rows
	waits  *waits
	paging *paging

	left []do.ID
}

// begin takes the versions of all rows for unknown. The values are written at the end of the Step.
func (rw *rewrite) begin() {
	rw.left = sortedIDs(rw.rows.all)
	for _, id := range rw.left {
		rw.rows.wrote(id, 0)
	}
	rw.paging.markAgain()
}

// step writes the objects as one group, since nothing tells which of them belong together. A blocked object follows later: a
// transaction may be changing its row, and its memory is then out of date.
func (rw *rewrite) step() {
	var writers []*rowWriter
	rw.left = slices.DeleteFunc(rw.left, func(id do.ID) bool {
		o := rw.world.objects[id]
		if o != nil && o.row() != nil && rw.waits.blockOf(id) != nil {
			return false
		}
		if rw.world.note(id); o == nil || o.row() == nil {
			return true
		}
		for slot, f := range o.class.stored {
			if f.Keywords.Has(fields.DB) {
				rw.rows.write(o.row(), f.Number, o.value(slot))
			}
		}
		if o.class.persistent { // its row may be one of those that are missing
			rw.rows.place(o.row(), placePair(o.location().String()))
			if !slices.ContainsFunc(o.class.Fields(), func(f *do.Field) bool { return f.Keywords.Has(fields.DB) && !f.Stored() }) {
				rw.rows.place(o.row(), putRow)
			}
			if o.row().parent {
				rw.rows.place(o.row(), isParent)
			}
		}
		rw.rows.hurry(o.row())
		writers = append(writers, o.row())
		return true
	})
	tie(writers)
}

// appendOpen adds that an object has yet to be written again.
func (rw *rewrite) appendOpen(img *wire.Image) {
	if _, left := slices.BinarySearchFunc(rw.left, img.Entry.DO, do.ID.Compare); left {
		img.Open = append(img.Open, wire.Message{To: []do.Channel{rw.world.self}, Body: &wire.DBWentBack{}})
	}
}

// Unsaved reports whether the object has changes that its row lacks.
func (o Object) Unsaved() bool { return o.o.row() != nil && (o.o.row().pending() || o.o.row().behind) }

// ChildCount returns how many children an object of this State has, here and in other States.
func (s *State) ChildCount(id do.ID) int {
	if f := s.families[id]; f != nil {
		return f.members + f.away
	}
	return 0
}
