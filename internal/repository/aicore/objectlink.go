package aicore

import (
	"bytes"
	"context"
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// A State is the binding.Link of its objects.
var _ binding.Link = (*State)(nil)

// Save sends what changed on an object. Within a handler that waits until the handler returns nil.
func (s *State) Save(x *do.Object) error {
	o, err := s.Record(x, "save")
	if err != nil {
		return err
	}
	ops, err := o.TakeChanges()
	if len(ops) == 0 || err != nil {
		return err
	}
	s.AddOps(o, ops...)
	return nil
}

// AddOps adds ops to the running handler, or sends them if there is none.
func (s *State) AddOps(o *Object, ops ...Op) {
	if s.Scheduler.Closed.Load() {
		return
	}
	a, err := s.CurrentHandler()
	if err != nil {
		s.Writes.Emit(ops, &Write{})
		return
	}
	if a.ops = append(a.ops, ops...); o != nil {
		a.involve(o)
	}
}

// Commit is Save, and waits until the database has the object's changes and everything else that the handler did since its
// last wait. It is a save point.
func (s *State) Commit(ctx context.Context, x *do.Object) error {
	o, err := s.Record(x, "commit")
	if err != nil {
		return err
	}
	a, err := s.CurrentHandler()
	if err != nil {
		return fmt.Errorf("repository: commit %s: %w", o.ID, err)
	}
	if a.tick != nil {
		return fmt.Errorf("repository: commit %s: %w", o.ID, errTickWaits)
	}
	if err := a.mayWait(); err != nil {
		return fmt.Errorf("repository: commit %s: %w", o.ID, err)
	}
	a.involve(o)
	a.noteSavePoint()
	if err := a.undoUnless(a.gatherForCommit); err != nil {
		return err
	}
	if err := a.checkQueue(); err != nil {
		return err
	}
	w := a.newWrite(true)
	w.Commit = o
	defer a.observeCommit(o.ID)
	return a.sendAndWait(a.take(), w, &loop.Waiter{What: "commit", Of: o, Context: ctx})
}

// Delete deletes an object. Find does not return it any more, unless the deletion is refused.
func (s *State) Delete(x *do.Object) error {
	o, err := s.Record(x, "delete")
	if err != nil {
		return err
	}
	if o.Class.Traits().Persistent && s.running().inTick() {
		return fmt.Errorf("repository: delete %s: %w", o.ID, s.NotInTick("delete persistent objects"))
	}
	ops, err := o.TakeChanges()
	if err != nil {
		return err
	}
	o.setDeleting(true)
	s.AddOps(o, append(ops, Op{Kind: OpDelete, Object: o})...)
	return nil
}

// setDeleting notes whether this side is deleting the object.
func (o *Object) setDeleting(deleting bool) { o.s.countDeletion(&o.deleting, deleting) }

// countDeletion sets a flag of an object that counts in State.deletions.
func (s *State) countDeletion(flag *bool, set bool) {
	if *flag == set {
		return
	}
	if *flag = set; set {
		s.deletions++
	} else {
		s.deletions--
	}
}

// isDeleting reports whether this side is deleting the object or one above it, or one above it was deleted.
func (o *Object) isDeleting() bool {
	if o.s.deletions == 0 {
		return false
	}
	for range len(o.s.Objects) {
		if o == nil || o.deleting || o.isDoomed() {
			break
		}
		o = o.s.Objects[o.At.Parent]
	}
	return o != nil && (o.deleting || o.isDoomed())
}

// Move moves an object. Its changes leave with the move as one bundle (rule 169).
func (s *State) Move(x *do.Object, to do.Location) error {
	o, err := s.Record(x, "move")
	if err != nil {
		return err
	}
	if to.IsZero() {
		to = do.Location{} // there are no zones without a parent
	}
	if err := s.mayMove(o, to); err != nil {
		return fmt.Errorf("repository: move %s: %w", o.ID, err)
	}
	if o.s.leaving.runsHooks(o, to) {
		return s.leaving.moveWithHooks(o, to)
	}
	return o.move(to)
}

// move is Move for an object that may move, and has no hooks to run.
func (o *Object) move(to do.Location) error {
	s := o.s
	if f := o.Class.Marked(fields.Position); f != nil && o.At != to {
		o.Instance.Touch(f.Number) // the agent checks the move by the position, even if that has not changed
	}
	ops, err := o.takeMove(to)
	if err != nil {
		return err
	}
	if o.At != to {
		ops = append(ops, Op{Kind: OpMove, Object: o, To: to, from: o.At})
		o.At = to
		o.UpdateTarget()
	}
	if len(ops) > 0 {
		s.AddOps(o, ops...)
	}
	return nil
}

// mayMove returns why the running handler cannot move an object. If that is for a zone that sleeps, the object also gets its position back.
func (s *State) mayMove(o *Object, to do.Location) error {
	if o.At == to {
		return nil
	}
	if o.Class.Traits().Persistent && to.Parent != o.At.Parent && s.running().inTick() {
		return s.NotInTick("give persistent objects another parent")
	}
	if err := s.checkBesideGrid(o.Instance, to); err != nil {
		return err
	}
	err := s.Waking.put(o, to)
	if f := o.Class.Marked(fields.Position); err != nil && f != nil {
		o.Instance.UndoField(f.Number)
	}
	return err
}

// SendEvent sends an event, or a molecular of events or of present values. Changes of the object leave first.
func (s *State) SendEvent(x *do.Object, f *do.Field, arg []byte, to do.Channel) error {
	o, err := s.Record(x, "send "+f.Name+" of")
	if err != nil {
		return err
	}
	m := fields.MapOf(fields.Pair{Number: f.Number, Value: arg})
	if !to.IsZero() {
		s.AddOps(o, Op{Kind: OpSend, Send: func() { s.SendTo(o, m, to) }, Channel: to})
		return nil
	}
	if f.HasValue() {
		if a := s.running(); a.inTick() {
			if bad, err := o.checkTickSets(m, nil); err != nil {
				return a.refuseChanges(o, bad, err)
			}
		}
		if err := o.checkDoubt(m, nil); err != nil {
			return err
		}
		p := Op{Kind: OpSet, Object: o, Fields: m}
		p.Old = o.saveFields(m)
		o.Instance.MarkSavedField(f.Number) // the parts are sent with it
		s.AddOps(o, p)
		return nil
	}
	ops, err := o.TakeChanges()
	if err != nil {
		return err
	}
	checked := s.saveWithdrawals(o)
	event := Op{Kind: OpEvent, Object: o, Fields: m, hearing: s.hearingOf(o, f), unchecked: !checked}
	s.AddOps(o, append(ops, event)...)
	return nil
}

// Call calls a field of an object and waits for the one answer. It is a save point.
func (s *State) Call(ctx context.Context, x *do.Object, f *do.Field, arg []byte) ([]byte, error) {
	o, err := s.Record(x, "call "+f.Name+" of")
	if err != nil {
		return nil, err
	}
	return s.CallObject(ctx, o, f, arg)
}

// callRequest returns the request of a call that is made now.
func (s *State) callRequest(ctx context.Context, o *Object, f *do.Field, arg []byte) request {
	deadline := repository.CallDeadline(ctx, &s.Scheduler, s.Now(), f)
	ask := func(context uint32) (bool, error) {
		return false, s.SendCall(context, o, f, bytes.Clone(arg), deadline)
	}
	return request{what: o.CallName(f), to: o.Channel(), deadline: deadline, ask: ask, isCall: true}
}

// CallObject is Call for a record, which need not be in the table.
func (s *State) CallObject(ctx context.Context, o *Object, f *do.Field, arg []byte) ([]byte, error) {
	s.noteCall(o)
	reply, err := s.sendCall(ctx, o, f, arg)
	if err != nil {
		return nil, err
	}
	b, _ := reply.([]byte)
	if err := o.admitAnswer(f, b); err != nil {
		return nil, fmt.Errorf("repository: %s: %w", o.CallName(f), err)
	}
	return b, nil
}

// OnlyFields is the error for anything that would leave before the transaction whose function runs.
func (s *State) OnlyFields() error {
	if !s.InTransaction {
		return nil
	}
	return fmt.Errorf("%w: its function may only change fields, and insert and remove rows; "+
		"do everything else before or after it", ErrTransaction)
}

// sendCall sends a call, and waits for the answer. If that is a refusedCall, the running handler is
// parked. The refusal is never passed on: the handler's own caller would take it to mean that nothing was done.
func (s *State) sendCall(ctx context.Context, callee *Object, f *do.Field, arg []byte) (any, error) {
	a := s.running()
	if a == nil || f.OwnerAnswers() {
		return s.exchange(ctx, s.callRequest(ctx, callee, f, arg))
	}

	for {
		var mark uint32
		sent, tentative := true, a.tentative

		r := s.callRequest(ctx, callee, f, arg)
		r.mark = func() uint32 {
			mark = a.s.Waking.callMark(a, callee)
			if mark == wire.ContextUnheld {
				sent = a.sent
				a.sendsTentatively()
			}
			return mark
		}

		reply, err := s.exchange(ctx, r)
		a.tentative = tentative

		at, refused := refusedZone(err)
		if !refused || mark != wire.ContextUnheld {
			return reply, err
		}

		need := &asleepError{parent: at.Parent, zones: []do.Zone{at.Zone}, subject: callee}
		need.unknown = !s.Zones.pages(at.Parent)
		if !sent && a.wanted() {
			a.sent = false
			a.mustRetry = fmt.Errorf("repository: %s: %w", r.what, need.retry())
			return nil, a.mustRetry
		}
		if err := a.s.parked.parkInCall(ctx, a, need); err != nil {
			return nil, fmt.Errorf("repository: %s: %w", r.what, err)
		}
	}
}

// TakeInput is behind do.Input.Take.
func (s *State) TakeInput(x *do.Object) (arg []byte, ok bool) {
	o, err := s.Record(x, "take an input of")
	if err != nil {
		return nil, false
	}
	return s.inputs.takeForGame(o)
}
