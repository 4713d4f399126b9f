package aicore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/sys/backoff"
	"github.com/otpd/otpd/wire"
)

// Begin is called when an object that this AI ran has left the table. Its unsaved changes are collected after the handlers that were
// queued before, and ahead of OnDisable or OnDelete, so that a failure there does not undo them.
func (x *lastWrites) Begin(o *Object) {
	if !o.RanAtEnd || o.Instance == nil {
		return
	}
	w := x.of(o.ID)
	w.handlers++
	w.o, w.written = o, nil
	if len(w.queue) == 0 {
		w.row, w.unconfirmed = o.RowVersion, o.Unconfirmed && o.RowVersion == 0
	}
	o.Instance.Attach(o.ID, nil, lastLink{x, o})
	x.s.Scheduler.Enqueue(loop.Runnable{Step: func() { x.Take(o)() }})
	if len(o.Pending) > 0 {
		x.awaitSaved(w, o)
	}
}

// awaitSaved waits for the answers to what was saved just before the object went. Its State compares that with the row,
// so what the database cannot take now is a last write, too. Where a handler waits for the answer, that decides what to
// do. A bundle for several States is tried again for a while: the last word waits for its answer, or the bundle would
// set values in the object's next life.
func (x *lastWrites) awaitSaved(w *objectWrites, o *Object) {
	for _, r := range slices.Compact(slices.Clone(o.Unanswered)) {
		sets := func(p Op) bool {
			return p.Object == o && (p.Kind == OpSet || p.Kind == OpUnset)
		}
		alone := !slices.ContainsFunc(r.Ops, func(p Op) bool { return !sets(p) })
		if alone && (r.Run != nil || r.Waited) || !alone && !r.Sets(o) {
			continue
		}
		w.handlers++
		r.Done = append(r.Done, func(err error) {
			w.handlers--
			if alone && mayPass(err) && !errors.Is(err, wire.CodeLinkLost) && !errors.Is(err, wire.CodeTimeout) {
				x.saveAgain(w, o, r.Ops)
			}
			x.sendNext(w)
		})
	}
}

// saveAgain queues what an object's State has refused, but for fields that were written since.
func (x *lastWrites) saveAgain(w *objectWrites, o *Object, ops []Op) {
	keep := func(n fields.Number) bool { return o.InDatabase(n) && !w.wrote(n) }
	for i := range ops {
		removed := slices.DeleteFunc(slices.Clone(ops[i].Numbers), func(n fields.Number) bool { return !keep(n) })
		x.write(o, ops[i].Fields.Filter(keep), removed)
	}
}

// wrote reports whether a last write has a field.
func (w *objectWrites) wrote(n fields.Number) bool {
	has := func(m fields.Map) bool { _, ok := m.Get(n); return ok }
	return has(w.written) || slices.ContainsFunc(w.queue, func(l lastWrite) bool { return has(l.set) || slices.Contains(l.remove, n) })
}

// End is called when the object's last handler has ended.
func (x *lastWrites) End(o *Object) {
	if !o.RanAtEnd || o.Instance == nil {
		return
	}
	if o.HasTarget() {
		o.Instance.Detach()
	}
	o.LastHandlerDone = true
	if w := x.byID[o.ID]; w != nil {
		w.handlers--
		x.sendNext(w)
	}
}

// Take marks the changes of the object's db fields as saved, and returns the function that queues them. Values that
// their type refuses are reported and left out.
func (x *lastWrites) Take(o *Object) (queue func()) {
	if !o.ChangedAfterEnd(o.InDatabase) {
		return func() {}
	}
	var set []fields.Pair
	o.Instance.EachChanged(func(f *do.Field, value []byte, err error) {
		switch {
		case !o.InDatabase(f.Number):
		case err != nil:
			x.s.Report(fmt.Errorf("repository: last write of %s of %s: %w", f, o.ID, err))
		default:
			set = append(set, fields.Pair{Number: f.Number, Value: slices.Clone(value)})
		}
	})
	removed := slices.DeleteFunc(o.Instance.Removed(nil), func(n fields.Number) bool { return !o.InDatabase(n) })
	o.Instance.MarkSaved()
	return func() {
		if len(set)+len(removed) > 0 {
			x.write(o, fields.MapOf(set...), removed)
		}
	}
}

// lastLink is the binding.Link of an object that is gone, until its last handler has ended.
type lastLink struct {
	x *lastWrites
	o *Object
}

// Save queues what is changed. In the object's own handler that happens when it returns nil.
func (l lastLink) Save(*do.Object) error {
	if err := l.x.s.CheckLoop("save", l.o.ID); err != nil {
		return err
	}
	var bad error
	l.o.Instance.EachChanged(func(f *do.Field, _ []byte, err error) {
		if err != nil && bad == nil {
			bad = fmt.Errorf("repository: save %s of %s: %w", f, l.o.ID, err)
		}
	})
	if bad != nil {
		return bad
	}
	if a, err := l.x.s.CurrentHandler(); err != nil || a.Object != l.o {
		l.x.Take(l.o)()
	}
	return nil
}

// Commit is Save, and waits until the database has that and the rest of the handler's transaction. It is a save point.
func (l lastLink) Commit(ctx context.Context, x *do.Object) error {
	if err := l.Save(x); err != nil {
		return err
	}

	s := l.x.s
	h, err := s.CurrentHandler()
	if err != nil {
		return fmt.Errorf("repository: commit %s: %w", l.o.ID, err)
	}
	others := Footprint{Losses: s.StateLosses}
	if others.Objects, err = h.SendForCommit(); err != nil {
		return err
	}

	if err := l.x.Commit(ctx, l.o); err != nil {
		return err
	}
	if err := s.AwaitStored(ctx, others); err != nil {
		return fmt.Errorf("repository: commit %s: %w", l.o.ID, NotStored(err))
	}
	return nil
}

func (l lastLink) gone(verb string) error {
	return fmt.Errorf("repository: %s %s: %w: it is gone", verb, l.o.ID, repository.ErrNoObject)
}

// Delete fails: the object is gone.
func (l lastLink) Delete(*do.Object) error { return l.gone("delete") }

// Move fails: the object is gone.
func (l lastLink) Move(*do.Object, do.Location) error { return l.gone("move") }

// SendEvent fails: the object is gone.
func (l lastLink) SendEvent(_ *do.Object, f *do.Field, _ []byte, _ do.Channel) error {
	return l.gone("send " + f.Name + " of")
}

// Call fails: the object is gone.
func (l lastLink) Call(_ context.Context, _ *do.Object, f *do.Field, _ []byte) ([]byte, error) {
	return nil, l.gone("call " + f.Name + " of")
}

// lastWrites sends an AI's last writes of objects that it ran. Each write waits for the answer to the one before, and
// is repeated until the database has it. The State keeps them meanwhile, in case this process ends: see sendAhead.
type lastWrites struct {
	s    *State
	byID map[do.ID]*objectWrites
	// words are requests of States to be told when all was written of an object, with the version of the life that ended.
	words map[do.ID]do.Version
}

// objectWrites are the last writes of one object.
type objectWrites struct {
	id          do.ID
	o           *Object // the record of the life that ended; its values are those that the row had
	handlers    int     // last handlers that have not ended, and answers to what was saved before
	queue       []lastWrite
	context     uint32        // of the request for the first of the queue; 0: none is open
	pause       time.Duration // before the first is repeated
	kept        bool          // the last answer says that the State keeps the first
	timer       *loop.Timer
	row         uint32        // version that the row must have; 0: any
	unconfirmed bool          // the AI was cut off since: the row is loaded before anything else is written
	written     fields.Map    // what was written since the life ended
	waiting     loop.Waitlist // handlers that commit, or that activate the object
	afterwards  []func()      // see WhenWritten
	failures    int
	err         error // of the last failure
}

// lastWrite is one message: it sets values, or removes them.
type lastWrite struct {
	set    fields.Map
	remove []fields.Number
}

func (w *lastWrite) body(id do.ID, context, row uint32) wire.Body {
	if len(w.remove) > 0 {
		return &wire.DeleteFields{Context: context, DO: id, Fields: w.remove, Row: row}
	}
	return &wire.SetFields{Context: context, DO: id, Fields: w.set, Row: row}
}

// maxLastWrites is how many objects may have last writes without an answer.
const maxLastWrites = 1 << 16

const (
	firstLastPause = 50 * time.Millisecond
	maxLastPause   = time.Second
)

func (x *lastWrites) of(id do.ID) *objectWrites {
	w := x.byID[id]
	if w == nil {
		w = &objectWrites{id: id}
		x.byID[id] = w
	}
	return w
}

// write queues values, and the removal of others.
func (x *lastWrites) write(o *Object, set fields.Map, removed []fields.Number) {
	err := x.s.failure
	if err == nil && len(x.byID) > maxLastWrites {
		err = fmt.Errorf("%w: too many wait for the database: the limit is %d", wire.CodeOverload, maxLastWrites)
	}
	if err != nil {
		x.s.Report(fmt.Errorf("repository: last write of %s: %w", o, err))
		return
	}
	w := x.of(o.ID)
	queued, busy := len(w.queue), w.context != 0 || w.timer != nil
	if set.Len() > 0 {
		w.queue = append(w.queue, lastWrite{set: set})
	}
	if len(removed) > 0 {
		w.queue = append(w.queue, lastWrite{remove: removed})
	}

	if busy {
		x.sendAhead(w, w.queue[queued:])
	}
	x.sendNext(w)
}

// sendAhead sends writes whose turn has not come, without asking for an answer. A repeated write is always followed by
// the later ones, so the State ends up with the newest values. An AI that was cut off has to check the row instead.
func (x *lastWrites) sendAhead(w *objectWrites, later []lastWrite) {
	if !w.unconfirmed && w.row == 0 {
		x.sendUnanswered(w, later)
	}
}

func (x *lastWrites) sendUnanswered(w *objectWrites, writes []lastWrite) {
	for i := range writes {
		x.s.send(do.ObjectChannel(w.id), x.credited(writes[i].body(w.id, 0, w.row)))
	}
}

// credited names the cause of a write for the ledger. It may have the changes of several handlers.
func (x *lastWrites) credited(write wire.Body) wire.Body {
	if persist.HasLedger(x.s.Schema()) {
		wire.SetCause(write, wire.Cause{Handler: "last save"})
	}
	return write
}

// sendNext sends the first write of the queue, or the request for the row that must come before it. Without any it ends the writes.
func (x *lastWrites) sendNext(w *objectWrites) {
	switch {
	case w.context != 0 || w.timer != nil:
	case len(w.queue) > 0:
		w.context = x.s.Requests.Add(w)
		body := x.credited(w.queue[0].body(w.id, w.context, w.row))
		if w.unconfirmed {
			body = &wire.GetAll{Context: w.context, DO: w.id}
		}
		x.s.send(do.ObjectChannel(w.id), body)
		x.sendAhead(w, w.queue[1:])
		w.timer = x.s.Timers.After(x.s.Config.Timeout, func() { x.answered(w, 0, wire.CodeTimeout) })
	case len(w.afterwards) > 0:
		then := w.afterwards
		w.afterwards = nil
		for _, f := range then {
			f()
		}
		x.sendNext(w)
	default:
		if w.handlers <= 0 {
			delete(x.byID, w.id)
			x.sendLastWord(w.id)
		}
		w.waiting.Wake(&x.s.Scheduler)
	}
}

// answered takes in the answer to the first write; row is the version of the row after it.
func (x *lastWrites) answered(w *objectWrites, row uint32, err error) {
	x.endRequest(w)
	refusal, _ := errors.AsType[*wire.Error](err)
	w.kept = refusal != nil && refusal.Text == wire.LastWriteKept
	if mayPass(err) {
		w.pause = backoff.Doubling{First: firstLastPause, Max: maxLastPause}.Next(w.pause)
		w.timer = x.s.Timers.After(w.pause, func() {
			w.timer = nil
			x.sendNext(w)
		})
		return
	}
	if err == nil {
		w.applied(row)
	}
	w.queue, w.pause = slices.Delete(w.queue, 0, 1), 0
	if err != nil {
		x.failed(w, err)
	}
	x.sendNext(w)
}

// failed tells handlers that commit the object, and the log, that a write was refused.
func (x *lastWrites) failed(w *objectWrites, err error) {
	w.failures++
	w.err = err
	w.waiting.Wake(&x.s.Scheduler)
	if !errors.Is(err, wire.CodeNoObject) { // it has no row
		x.s.Report(fmt.Errorf("repository: last write of %s: %w", w.id, err))
	}
}

func (x *lastWrites) endRequest(w *objectWrites) {
	x.s.Requests.Remove(w.context)
	x.s.Timers.Stop(w.timer)
	w.context, w.timer = 0, nil
}

// mayPass reports whether a write that failed by err may succeed later. Two temporary codes do not count. After
// CodeUnknown alone, awaitSaved could repeat a write that was applied. After CodeEpoch, the values are from a deposed
// State, and may be out of date.
func mayPass(err error) bool {
	return wire.HasCode(err, func(c wire.Code) bool {
		return c.Temporary() && c != wire.CodeUnknown && c != wire.CodeEpoch
	})
}

// LinkLost repeats writes whose answer may have been lost.
func (x *lastWrites) linkLost(b *wire.LinkLost) {
	for id, w := range x.byID {
		w.unconfirmed = w.unconfirmed || b.Holds(id)
	}
	for _, w := range repository.RequestsOf[*objectWrites](&x.s.Requests) {
		if b.Holds(w.id) {
			x.answered(w, 0, wire.CodeLinkLost)
		}
	}
}

// Commit waits until all last writes of an object are in the database. It is called in a handler.
func (x *lastWrites) Commit(ctx context.Context, o *Object) error {
	w := x.byID[o.ID]
	if w == nil {
		return nil
	}
	failures := w.failures
	err := w.waiting.Until(&x.s.Scheduler, ctx, "last write of "+o.String(), func() bool {
		return len(w.queue) == 0 || w.failures > failures
	})
	if err != nil {
		err = loop.OutcomeUnknown(err) // the writes stay queued
	} else if w.failures > failures {
		err = w.err
	}
	if err != nil {
		return fmt.Errorf("repository: commit %s: %w", o.ID, err)
	}
	return nil
}

// WhenWritten is Commit for a caller that does not wait. An object without a row has nothing to write.
func (x *lastWrites) WhenWritten(o *Object, then func(error)) {
	w := x.byID[o.ID]
	if w == nil || len(w.queue) == 0 {
		then(nil)
		return
	}

	failures := w.failures
	w.afterwards = append(w.afterwards, func() {
		if w.failures > failures && !errors.Is(w.err, wire.CodeNoObject) {
			then(w.err)
			return
		}
		then(nil)
	})
}

// wait waits until an earlier life of an object has no more to write. It is a save point if it waits.
func (x *lastWrites) wait(ctx context.Context, id do.ID) error {
	w := x.byID[id]
	if w == nil {
		return nil
	}
	return w.waiting.Until(&x.s.Scheduler, ctx, "last writes of "+id.String(), func() bool { return x.byID[id] != w })
}

// askLastWord is a State's request to be told when all was written of an object that went. If the object is still here, the AI has
// missed that it went.
func (x *lastWrites) askLastWord(b *wire.AskLastWord) {
	if o := x.s.Objects[b.DO]; o != nil && o.Runs && o.Version.Inc == b.Version.Inc {
		x.s.lose(o)
		o.End(repository.Disable)
	}
	x.words[b.DO] = b.Version
	if x.byID[b.DO] == nil {
		x.sendLastWord(b.DO)
	}
}

// sendLastWord answers askLastWord.
func (x *lastWrites) sendLastWord(id do.ID) {
	if v, asked := x.words[id]; asked {
		delete(x.words, id)
		x.s.send(do.ObjectChannel(id), &wire.LastWord{DO: id, Version: v})
	}
}

// fail gives up: the cluster is lost for good.
func (x *lastWrites) fail(err error) {
	for _, w := range repository.RequestsOf[*objectWrites](&x.s.Requests) {
		x.answered(w, 0, err)
	}
	for _, w := range x.byID {
		x.s.Timers.Stop(w.timer)
	}
}

// close sends the queued writes without waiting for answers, which nobody would hear.
func (x *lastWrites) close() {
	for _, id := range slices.SortedFunc(maps.Keys(x.byID), do.ID.Compare) {
		w := x.byID[id]
		if len(w.queue) > 0 && w.pause > 0 && !w.kept {
			x.s.Report(fmt.Errorf("repository: last write of %s: it may be lost, since the process ends before the "+
				"database has taken it", w.id))
		}

		rest := w.queue
		if w.context != 0 {
			rest = rest[1:]
		}
		x.sendUnanswered(w, rest)
		w.queue = nil
	}
}

// An AI that was cut off may have been declared dead, and another may have run the object since. So before the AI writes on, it loads the
// row, and writes only if every field that it would set still has a value that this AI knows. From then on the row's version must not
// change.

// rowLoaded takes in the row.
func (x *lastWrites) rowLoaded(w *objectWrites, b *wire.GetAllResp) {
	x.endRequest(w)
	if b.Entry.Version.Inc == 0 && w.matches(b.Entry.Fields) {
		w.row, w.unconfirmed = b.Entry.Version.N, false
	} else {
		w.queue = nil
		x.failed(w, &wire.Error{Code: wire.CodeConflict, Text: "another process has run the object since"})
	}
	x.sendNext(w)
}

// matches reports whether the row has expected values in all fields that are still to be written.
func (w *objectWrites) matches(row fields.Map) bool {
	for i := range w.queue {
		for it := w.queue[i].set.Iter(); it.Next(); {
			if !w.expects(it.Number(), row) {
				return false
			}
		}
		for _, n := range w.queue[i].remove {
			if !w.expects(n, row) {
				return false
			}
		}
	}
	return true
}

// expects reports whether a field of the row has its last known value, the value before writes that had no answer when the life ended, or
// the value of a write in the queue, which may have been done without an answer.
func (w *objectWrites) expects(n fields.Number, row fields.Map) bool {
	f := w.o.Class.Field(n)
	value, _ := row.Get(n)
	known, written := w.written.Get(n)
	if !written && f.Slot >= 0 {
		known = w.o.Values[f.Slot]
	}
	if bytes.Equal(value, known) {
		return true
	}
	if p := w.o.Pending.Field(n); p != nil && !written && bytes.Equal(value, p.Confirmed) {
		return true
	}
	return slices.ContainsFunc(w.queue, func(queued lastWrite) bool {
		if v, ok := queued.set.Get(n); ok {
			return bytes.Equal(v, value)
		}
		return slices.Contains(queued.remove, n) && (len(value) == 0 || bytes.Equal(value, f.Default))
	})
}

// applied notes that the first write was done; row is the version of the row after it.
func (w *objectWrites) applied(row uint32) {
	first := &w.queue[0]
	w.written = fields.Merge(w.written, first.set)
	for _, n := range first.remove {
		w.written = w.written.Without(n)
		if f := w.o.Class.Field(n); f != nil && f.Slot >= 0 {
			w.o.Values[f.Slot] = bytes.Clone(f.Default)
		}
	}
	if w.row != 0 {
		w.row = row
	}
}
