package aicore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// The caller of a call or of DoWait is told of a success only when the database has the handler's stored changes. The
// handler itself ends as soon as they are applied, so nothing but the answer waits.
//
// For most calls the object's State holds the reply, because it has both the reply and the rows. This file has the
// other cases: UberDOGs, DoWait, changes that have left at a wait, and rows in another shard.

// Footprint has the objects for whose rows somebody is going to wait.
type Footprint struct {
	Reach
	Losses uint64 // State.StateLosses before the first of them was changed
}

// DoConfirmed is Do, but done hears of a success only when the database has the handler's stored changes.
func (s *State) DoConfirmed(parent context.Context, fn func(ctx context.Context) error, done func(error)) {
	s.do(parent, &Handler{Task: fn, After: done, waitedFor: true})
}

// confirms reports whether somebody is told of the handler's success, and may rely on it.
func (a *Handler) confirms() bool { return a.Call != nil || a.waitedFor }

// awaitsRow reports whether the op changes something stored that its State writes in the background.
func (p Op) awaitsRow() bool {
	if p.Kind == OpMove {
		return persist.MovesAtOnce(p.Object.Class, p.from, p.To)
	}

	setsAtOnce := slices.ContainsFunc(p.Old, func(old repository.OldValue) bool { return persist.AtOnce(old.Field) })
	return !p.isRow() && (setsAtOnce || p.stores()) && !p.Object.UberDOG
}

// noteUnconfirmed remembers the rows that the handler's answer has to wait for, of some ops that leave as w.
func (a *Handler) noteUnconfirmed(ops []Op, w *Write) {
	if !a.confirms() || slices.ContainsFunc(ops, Op.isRow) { // the database decides such a write, with all of its ops
		return
	}

	for _, p := range ops {
		if !p.awaitsRow() {
			continue
		}

		w.Refusable = !a.acted
		if w.Commit == nil {
			a.AwaitsRowOf(p.Object.ID)
		}
	}
}

// LaterReply returns the last step of a write that is Refusable. It names the call for the operators' history.
func (w *Write) LaterReply() wire.Op {
	op := wire.Op{Kind: wire.OpReply, DO: w.Lead().ID}
	if w.by != nil && w.by.Call != nil {
		op.Owner, op.Reply.Context = w.by.Call.Caller, w.by.Call.Context
	}
	return op
}

// AwaitsRowOf has the handler's answer wait for the row of an object.
func (a *Handler) AwaitsRowOf(id do.ID) {
	if f := a.footprint(); f != nil {
		f.Objects = append(f.Objects, id)
	}
}

// footprint returns what the handler's answer waits for, or nil if the handler confirms nothing.
func (a *Handler) footprint() *Footprint {
	if a.unconfirmed == nil && a.confirms() {
		a.unconfirmed = &Footprint{Losses: a.s.StateLosses}
	}
	return a.unconfirmed
}

// stateConfirms reports whether the State of the handler's object can hold the reply for all stored changes, of which
// ops are the last.
func (a *Handler) stateConfirms(ops []Op) bool {
	if a.unconfirmed != nil {
		return false
	}

	here := a.s.Shards.Of(a.Object.ID)
	elsewhere := func(p Op) bool { return p.awaitsRow() && a.s.Shards.Of(p.Object.ID) != here }
	return !slices.ContainsFunc(ops, elsewhere) || slices.ContainsFunc(ops, Op.isRow)
}

// confirm calls done when the database has the stored changes of a handler that has been applied. Those cannot be
// taken back, so each error is an unknown outcome.
func (a *Handler) confirm(done func(error)) {
	s, f := a.s, a.unconfirmed
	if f == nil {
		done(nil)
		return
	}

	slices.SortFunc(f.Objects, do.ID.Compare)
	f.Objects = slices.Compact(f.Objects)

	wait := &Handler{What: "confirmation of " + a.name()}
	wait.routine.Parent = a.routine.Parent
	wait.Task = func(ctx context.Context) error { return s.AwaitStored(ctx, *f) }
	wait.After = func(err error) { done(NotStored(err)) }
	if s.Scheduler.Closed.Load() {
		wait.After(loop.ErrClosed)
		return
	}
	s.Spawn(wait)
}

// ErrNotConfirmed is in the errors of NotStored.
var ErrNotConfirmed = errors.New("the changes are applied, but the database has not confirmed them")

// NotStored returns the error for changes that are applied, if the wait for their rows has failed with err. It hides a
// code in err, which could say that nothing was done.
func NotStored(err error) error {
	if err == nil {
		return nil
	}

	cause := errors.New(NotDone(err).Error())
	if refusal, ok := errors.AsType[*wire.Error](err); ok {
		cause = errors.New(refusal.Error())
	}
	for _, ended := range []error{context.DeadlineExceeded, context.Canceled, loop.ErrClosed} {
		if errors.Is(err, ended) {
			cause = ended
		}
	}
	return loop.OutcomeUnknown(fmt.Errorf("%w: %w", ErrNotConfirmed, cause))
}

// confirmCall answers the call of a handler that has been applied.
func (a *Handler) confirmCall(result []byte) {
	s, in, o := a.s, a.Call, a.Object
	throughState := a.answersByState()

	a.confirm(func(err error) {
		reply := in.reply(result)
		if err != nil {
			reply = wire.CallReply{Context: in.Context, DO: in.ID, Field: in.Field, Code: wire.CodeUnknown}
		}

		if throughState {
			s.Writes.EmitReply(nil, in, reply, o)
		} else {
			s.AnswerCall(in, reply)
		}
	})
}
