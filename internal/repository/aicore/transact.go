package aicore

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/class/tracking"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/sys/ordered"
	"github.com/otpd/otpd/wire"
)

// transactions are this repository's transactions without an outcome. Until it is known, handlers of their objects wait: they would
// use values that the transaction may change.
type transactions struct {
	s        *State
	parts    map[do.ID][]*transactionPart // by their objects, in the order of their transactions
	requests map[uint32]*transaction      // those that wait for the answer to a DBTransact, by its context
}

// transaction is a transaction without an outcome.
type transaction struct {
	tx    do.ID
	parts []transactionPart
	rows  TakenRows     // of the last run of its function
	held  tracking.Held // the maps and slices of its parts, which the game may have in variables
	attempts
}

// transactionPart is its effect on one object.
type transactionPart struct {
	in    *binding.Instance
	id    do.ID
	o     *Object // the object's record; nil: it is not here, and in is a loaded row
	late  bool    // it entered, or its values were told again, during the transaction
	sets  []transactionSet
	where wire.DBPart
	news  []*do.Field // db fields that somebody else has set since fn first ran

	unchanged []fields.Pair // the stored fields that fn has not set, with the values that it saw: see addConditions
}

// transactionSet is its effect on one field.
type transactionSet struct {
	fields.Pair
	old   []byte // the value before; nil: unset
	heard bool   // the State has told the new value, so the present one is not older
	other bool   // somebody else has set it since the transaction was requested
}

// Transact lets fn change db fields of stored objects, whatever their States and whether they are active, and applies all of
// that in one transaction of the database, or nothing. If a changed field no longer has the value known here, the error is
// CodeConflict, and the objects are as before. A handler that returns it can run again.
// fn may be called several times: see prepare and conditions.go.
//
// It is a save point, so the handler must not have changed anything stored before.
// fn only changes fields, and inserts and removes rows.
// When Transact returns nil, the changes are on disk and were broadcast. If the answer does not come, the database is
// asked for the outcome. CodeUnknown means that this has no answer yet either. The request is then repeated in the
// background. Until the outcome is known, handlers of the objects here wait, and the fields cannot be saved.
func (ts *transactions) Transact(ctx context.Context, fn func() error, objects []*do.Object) error {
	s := ts.s
	h, err := s.CurrentHandler()
	if err != nil {
		return fmt.Errorf("repository: transact: %w", err)
	}
	if err := h.CheckPaid("called Transact"); err != nil {
		return err
	}

	t := &transaction{}
	defer h.Discard(&t.rows)
	if err := ts.begin(h, t, objects); err != nil {
		return err
	}
	defer t.restoreHeld()
	if t.tx, err = s.newID(Place{Partition: 1}); err != nil {
		return err
	}
	if err := ts.prepare(ctx, h, t, fn); err != nil {
		return err
	}

	for {
		if err := h.MayStore("called Transact"); err != nil {
			ts.decided(t, false)
			return err
		}

		began := s.Now()
		h.AwaitsTransaction = true
		err = h.Attempt(func() error { return ts.decide(ctx, t) })
		h.AwaitsTransaction = false
		if _, again := t.outdatedConditions(err); !again {
			break
		}

		ts.hurry(ctx, t, began)
		if err := ts.prepareAgain(ctx, h, t, fn, err); err != nil {
			return awaitDoubts(h, err)
		}
	}
	if errors.Is(err, wire.CodeUnknown) {
		h.Transacted(&t.rows, err)
		if !errors.Is(err, loop.ErrClosed) {
			s.Spawn(&Handler{
				What: "outcome",
				Task: func(ctx context.Context) error { return ts.findOut(ctx, t) },
			})
		}
		return err
	}
	if err == nil {
		h.Transacted(&t.rows, nil)
		t.noteSaved(h)
	}
	ts.decided(t, err == nil)
	return errors.Join(err, h.AwaitDoubts())
}

// doubt puts the objects of a transaction in doubt until it has an outcome, since it may change the values that their
// handlers would use.
func (ts *transactions) doubt(t *transaction) {
	for i := range t.parts {
		p := &t.parts[i]
		ts.parts[p.id] = append(ts.parts[p.id], p)
		if o := ts.s.Objects[p.id]; o != nil {
			ts.doubtPart(p, o)
		}
	}
}

func (ts *transactions) doubtPart(p *transactionPart, o *Object) {
	p.o = o
	d := o.RaiseDoubt()
	d.Transactions = append(d.Transactions, p)
}

// entered puts an object in doubt that enters during a transaction over it. Its entry may be older or newer than that.
func (ts *transactions) entered(o *Object) {
	for _, p := range ts.parts[o.ID] {
		if p.late = true; p.o != o {
			ts.doubtPart(p, o)
		}
	}
}

// decided ends a transaction.
func (ts *transactions) decided(t *transaction, committed bool) {
	if committed {
		ts.apply(t)
		for _, f := range ts.s.features {
			f.Committed(t.rows.Ops)
		}
	}
	for i := range t.parts {
		unlist(ts.parts, t.parts[i].id, &t.parts[i])
	}
	for i := range t.parts {
		p := &t.parts[i]
		if p.o == nil || p.o.Doubt == nil {
			continue
		}
		p.o.Doubt.Transactions = ordered.Without(p.o.Doubt.Transactions, OpenTransaction(p))
		p.o.Doubt.Settle()
		f := p.o.Class.Marked(fields.Position)
		if committed && f != nil && slices.ContainsFunc(p.sets, func(x transactionSet) bool { return x.Number == f.Number }) {
			p.o.FollowPosition()
		}
	}
}

// decide requests a transaction, and its outcome if there is no answer. CodeUnknown: there is still none.
func (ts *transactions) decide(ctx context.Context, t *transaction) error {
	// The State of the first object answers, so the request has to end when that is lost.
	to := do.ObjectChannel(t.parts[0].id)
	if ts.s.Delivery(to) == loop.NotSent {
		return cmp.Or(ts.s.failure, errLinkLost)
	}
	var request uint32
	_, err := ts.s.Request(ctx, "transact "+t.tx.String(), to, func(c uint32) wire.Body {
		request, ts.requests[c] = c, t
		b := &wire.DBTransact{Context: c, Tx: t.tx}
		for i := range t.parts {
			b.Parts = append(b.Parts, t.parts[i].where)
		}
		for i := range t.rows.Ops {
			b.Rows = append(b.Rows, ts.s.rowWrite(&t.rows.Ops[i]))
		}
		return b
	})
	delete(ts.requests, request)
	if unsure(err) {
		return ts.settle(ctx, t, err)
	}
	return err
}

// begin sends what the handler and the objects have not sent yet, so that fn's changes stand alone.
func (ts *transactions) begin(h *Handler, t *transaction, objects []*do.Object) error {
	var rows []*binding.Instance // an object that is gone counts as a row, too
	seen := make(map[do.ID]bool)
	for i, x := range objects {
		in := binding.InstanceOf(x)
		if in == nil || x.ID().IsZero() {
			return fmt.Errorf("repository: transact: %w: object %d has no id", ErrTransaction, i)
		}
		if seen[x.ID()] {
			return fmt.Errorf("repository: transact: %w: %s is there twice", ErrTransaction, x.ID())
		}
		seen[x.ID()] = true
		if o := ts.s.Objects[x.ID()]; o != nil && o.Instance == in {
			h.BuildOn(o)
			if err := ts.s.Save(x); err != nil {
				return err
			}
		} else {
			rows = append(rows, in)
		}
		t.parts = append(t.parts, transactionPart{in: in, id: x.ID(), where: wire.DBPart{DO: x.ID()}})
	}
	if len(t.parts) == 0 {
		return fmt.Errorf("repository: transact: %w: no objects", ErrTransaction)
	}
	if err := h.SavePoint(); err != nil {
		return err
	}

	for _, in := range rows {
		if err := h.CheckUnchanged(in); err != nil {
			return err
		}
		in.Undo() // of what a Store has failed to write
	}
	for i := range t.parts {
		t.held.AddOwn(&t.parts[i].in.Values, fields.DB)
	}
	return nil
}

// restoreHeld returns the parts to the maps and slices that they had at the beginning, with their present values.
func (t *transaction) restoreHeld() {
	if !t.held.Restore() {
		return
	}

	for i := range t.parts {
		t.parts[i].in.Undo()
	}
}

// collect runs fn and takes what it changed. The objects are afterwards as they were, whatever happens.
func (ts *transactions) collect(h *Handler, t *transaction, fn func() error) error {
	ts.s.InTransaction = true
	defer func() {
		ts.s.InTransaction = false
		for i := range t.parts {
			t.parts[i].in.Undo()
		}
	}()
	objects := make(map[*do.Object]bool)
	for i := range t.parts {
		objects[t.parts[i].in.Object()] = true
	}
	listed := func(x *do.Object) bool { return objects[x] }
	h.Discard(&t.rows)

	var err error
	t.restoreHeld()
	t.rows, err = h.TakeRows(func() error { return h.OnlyChanging(listed, fn) })
	t.held.DropReplaced()
	if err != nil {
		return err
	}

	for i := range t.parts {
		ts.s.StampPart(t.parts[i].in)
	}
	if err := t.gather(); err != nil {
		return err
	}
	for i := range t.parts {
		t.parts[i].in.Undo() // a listed object's change is not the handler's
	}
	ts.addConditions(t)
	return ts.checkLatest(h, t)
}

// checkLatest refuses a transaction of the game that changes a latest field of an object which this process does not
// run. A message is only delivered by Transact if no AI takes it.
func (ts *transactions) checkLatest(h *Handler, t *transaction) error {
	if h.Durable {
		return nil
	}

	for i := range t.parts {
		p := &t.parts[i]
		if ts.isHere(p) && ts.s.Objects[p.id].Runs {
			continue
		}

		for _, set := range p.sets {
			if err := h.CheckLatest(p.in.Object().Class().Field(set.Number)); err != nil {
				return err
			}
		}
	}
	return nil
}

// gather takes what fn changed, and the values before.
func (t *transaction) gather() error {
	changed, removedAnyVersion := len(t.rows.Ops) > 0, t.removedAnyVersion()
	for i := range t.parts {
		p := &t.parts[i]
		var build fields.MapBuilder
		if err := p.in.Changed(&build); err != nil {
			return fmt.Errorf("repository: transact: %w", err)
		}
		if removed := p.in.Removed(nil); len(removed) > 0 {
			return fmt.Errorf("repository: transact %s: %w: field %s is unset", p.id, ErrTransaction, removed[0])
		}
		var pairs, expect []fields.Pair
		for it := build.Map().Iter(); it.Next(); {
			f := p.in.Object().Class().Field(it.Number())
			if f == nil || f.Kind != do.FieldState || !f.Keywords.Has(fields.DB) {
				return fmt.Errorf("repository: transact %s: %w: %v is not a db field", p.id, ErrTransaction, f)
			}
			set := transactionSet{Pair: fields.Pair{Number: f.Number, Value: bytes.Clone(it.Value())}}
			saved, _ := p.in.Saved(f.Number)
			set.old = bytes.Clone(orInitial(f, saved))
			if set.old != nil {
				expect = append(expect, fields.Pair{Number: f.Number, Value: set.old})
			} else {
				p.where.Absent = append(p.where.Absent, f.Number)
			}
			p.sets, pairs = append(p.sets, set), append(pairs, set.Pair)
		}
		if len(pairs) > 0 && removedAnyVersion[p.id] {
			return fmt.Errorf("repository: transact %s: %w: its row is changed and removed, but Remove got no version "+
				"to compare: pass it the Row that was read", p.id, ErrTransaction)
		}
		if p.showsAndMoves() {
			return fmt.Errorf("repository: transact %s: %w: it stops hiding and gets a new position, which its "+
				"old cell would see: change both after Transact", p.id, ErrTransaction)
		}
		p.where.Fields, p.where.Expect = fields.MapOf(pairs...), fields.MapOf(expect...)
		changed = changed || len(pairs) > 0
	}
	if !changed {
		return fmt.Errorf("repository: transact: %w", ErrUnchanged)
	}
	return nil
}

// orInitial returns a field's value or, if nobody has set it, what a new row has. That is nil unless the field is
// required or has a default.
func orInitial(f *do.Field, value []byte) []byte {
	if value == nil && (f.Keywords.Has(fields.Required) || f.Default != nil) {
		return f.Initial()
	}
	return value
}

// showsAndMoves reports whether a hidden object becomes visible and changes its position. It would get to its new cell
// only after the transaction.
func (p *transactionPart) showsAndMoves() bool {
	shows, moves := false, false
	for _, set := range p.sets {
		switch words := p.in.Object().Class().Field(set.Number).Keywords; {
		case bytes.Equal(set.old, set.Value):
		case words.Has(fields.Hidden):
			shows = bytes.Equal(set.old, fields.AppendBool(nil, true))
		case words.Has(fields.Position):
			moves = true
		}
	}
	return shows && moves
}

// noteSaved tells the handler of a committed transaction which fields that has changed.
func (t *transaction) noteSaved(h *Handler) {
	for i := range t.parts {
		for _, set := range t.parts[i].sets {
			h.NoteSaved(t.parts[i].id, set.Number)
		}
	}
}

// removedAnyVersion returns the rows that the transaction removes, whatever they contain by now. It may be nil.
func (t *transaction) removedAnyVersion() (ids map[do.ID]bool) {
	for i := range t.rows.Ops {
		if p := &t.rows.Ops[i]; p.Kind == OpRemove && p.Row == 0 {
			if ids == nil {
				ids = make(map[do.ID]bool)
			}
			ids[p.Object.ID] = true
		}
	}
	return ids
}

// unsure reports whether the transaction may have been done in spite of the error.
func unsure(err error) bool {
	return errors.Is(err, loop.ErrUnanswered) || wire.HasCode(err, wire.Code.OutcomeUnknown) ||
		errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}

// settle asks for the outcome of a transaction without an answer, for as long as a request may take.
func (ts *transactions) settle(ctx context.Context, t *transaction, why error) error {
	committed, err := ts.outcome(limited{context.WithoutCancel(ctx), ts.s.Now() + int64(ts.s.Config.Timeout)}, t.tx)
	if err != nil {
		return fmt.Errorf("repository: transact %s: %w: %w, and then %w", t.tx, &wire.Error{Code: wire.CodeUnknown}, why, err)
	}
	if !committed {
		return fmt.Errorf("repository: transact %s: %w: nothing was done: %w", t.tx,
			&wire.Error{Code: wire.CodeTimeout}, NotDone(why))
	}
	return nil
}

// limited is a context with a deadline by the repository's clock.
type limited struct {
	context.Context
	until int64 // unix nanoseconds
}

func (c limited) Deadline() (time.Time, bool) { return time.Unix(0, c.until), true }

// outcomeEvery is the pause between two requests for an outcome.
const outcomeEvery = 500 * time.Millisecond

// outcome asks for the outcome of a transaction until there is an answer, or ctx ends.
func (ts *transactions) outcome(ctx context.Context, tx do.ID) (committed bool, err error) {
	for {
		if committed, err = ts.Outcome(ctx, tx); err == nil || ts.s.failure != nil || errors.Is(err, loop.ErrClosed) {
			return committed, err
		}
		if late := ts.s.Sleep(ctx, outcomeEvery); late != nil {
			return false, err
		}
	}
}

// findOut goes on asking after the handler that began the transaction has given up. The objects stay in doubt until there is
// an answer.
func (ts *transactions) findOut(ctx context.Context, t *transaction) error {
	committed, err := ts.outcome(ctx, t.tx)
	if err != nil {
		return err
	}
	ts.decided(t, committed)
	return nil
}

// Outcome asks for the outcome of a transaction. If it was not committed, it never will be.
func (ts *transactions) Outcome(ctx context.Context, tx do.ID) (committed bool, err error) {
	b, err := ts.s.Request(ctx, "outcome of "+tx.String(), do.Control(do.RoleDatabase), func(c uint32) wire.Body {
		return &wire.DBOutcome{Context: c, Tx: tx}
	})
	if err != nil {
		return false, err
	}
	decided, ok := b.(*wire.DBDecided)
	if !ok {
		return false, fmt.Errorf("repository: outcome of %s: unexpected %s", tx, b.Type())
	}
	return decided.Committed, nil
}

// apply gives the objects here the committed values, unless their State has told them already. A State does not tell an AI
// what that has set itself.
func (ts *transactions) apply(t *transaction) {
	for i := range t.parts {
		p := &t.parts[i]
		o := ts.s.Objects[p.id]
		ask := o != nil && p.late // the State has applied it, and knows the present values
		row := o == nil || o.Instance != p.in
		for _, set := range p.sets {
			f := p.in.Object().Class().Field(set.Number)
			if f == nil {
				continue
			}
			if row {
				// gather has checked the value.
				_, _, _ = p.in.Apply(set.Number, set.Value)
			}
			if o == nil || p.late || set.heard {
				continue
			}
			if f = o.Class.Field(set.Number); f == nil || f.Slot < 0 {
				continue
			}
			switch {
			case !o.Writes(f.Number) && !repository.Equal(orInitial(f, o.Values[f.Slot]), set.old):
				// The present value is newer.
			case set.other:
				// Somebody has set it to the old value, before the transaction or after it. Only the State knows.
				ask = true
			default:
				o.ApplyRemote(f, set.Value, repository.Snapshot)
			}
		}
		if ask {
			ts.s.reloads.doubtLink(o)
			ts.s.reloads.askAgain()
		}
	}
}

// othersSet notes which fields somebody else has set during a transaction.
func (ts *transactions) othersSet(id do.ID, m fields.Map) {
	ts.noteNews(id, m)
	ts.eachSet(id, m, func(x *transactionSet, _ []byte) { x.other = true })
}

// ownSet notes which effects of a transaction a State has told.
func (ts *transactions) ownSet(id do.ID, m fields.Map) {
	ts.eachSet(id, m, func(x *transactionSet, told []byte) { x.heard = x.heard || bytes.Equal(told, x.Value) })
}

// eachSet calls fn for what open transactions set of an object and m has, too.
func (ts *transactions) eachSet(id do.ID, m fields.Map, fn func(x *transactionSet, told []byte)) {
	for _, p := range ts.parts[id] {
		for j := range p.sets {
			if told, ok := m.Get(p.sets[j].Number); ok {
				fn(&p.sets[j], told)
			}
		}
	}
}

// unlist removes an item from the list of an object, and the list if that leaves it empty.
func unlist[T comparable](lists map[do.ID][]T, id do.ID, item T) {
	lists[id] = ordered.Without(lists[id], item)
	if len(lists[id]) == 0 {
		delete(lists, id)
	}
}
