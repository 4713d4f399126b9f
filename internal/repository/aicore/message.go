package aicore

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/messagekind"
	"github.com/otpd/otpd/internal/repository"
)

// The On method of a durable message runs inside a handler that also removes the message's row. A wait would send the
// method's changes without that removal, so the method cannot wait once it has changed something. Package courier has
// the delivery itself.

// MessageRun is one call of the On method of a message.
type MessageRun struct {
	// Row is the Go object of a target that is not in memory, or nil.
	Row *binding.Instance
	// Gone says that the target does not exist, so Row has only its id.
	Gone bool
	// MayRead says that the method may query the database, as long as it has changed nothing.
	MayRead bool

	// Clashed is set if the method was refused a row that the handler had already inserted or removed.
	Clashed bool

	reading bool // it is in such a query
}

// ErrNeedsObject is wrapped by errors about what the method of a message cannot do on a row.
var ErrNeedsObject = errors.New("the target of the message is not in memory, so its method may only set the db " +
	"fields of the target, insert and remove rows, and send messages and events; do the rest in OnGenerate, or only " +
	"if repo.Runs the target")

var errMessageWaits = errors.New("the method of a message is one transaction, so it cannot wait; " +
	"if it takes a context, it may query the database before it changes or sends anything")

// SendMessage implements messagekind.Sender for the objects of this side.
func (s *State) SendMessage(to [16]byte, kind *messagekind.Kind, arg any, at time.Time) ([16]byte, error) {
	return s.courier.SendMessage(to, kind, arg, at)
}

// ChangeAlarm implements messagekind.Sender.
func (s *State) ChangeAlarm(of [16]byte, kind *messagekind.Kind, change messagekind.AlarmChange, at time.Time) error {
	return s.courier.ChangeAlarm(of, kind, change, at)
}

// RunMessage calls the method of a message within the handler. A panic is its error.
func (a *Handler) RunMessage(run *MessageRun, method func() error) error {
	a.message = run
	defer func() { a.message = nil }()
	return a.withoutFailedCalls(func() error { return a.s.guarded(method) })
}

// noteClash sets Clashed. m is nil outside of such a method.
func (m *MessageRun) noteClash() {
	if m != nil {
		m.Clashed = true
	}
}

// checkWait returns why the method may not wait now. m is nil outside of such a method.
func (m *MessageRun) checkWait() error {
	if m == nil || m.reading {
		return nil
	}
	return errMessageWaits
}

// checkAtomic refuses an Atomic that could not undo the changes of the target. m is nil outside of such a method.
func (m *MessageRun) checkAtomic() error {
	if m == nil || m.Row == nil {
		return nil
	}
	return ErrNeedsObject
}

// BeginReading lets the running method of a message wait for a query, if it may. The result ends that.
func (s *State) BeginReading() (end func()) {
	a := s.running()
	if a == nil || a.message == nil || !a.message.MayRead || len(a.ops) > 0 || a.HasChanges() {
		return func() {}
	}

	m := a.message
	if m.Row != nil && firstChanged(m.Row) != nil {
		return func() {}
	}
	m.reading = true
	return func() { m.reading = false }
}

// firstChanged returns a field of a Go object that has an unsaved change, or nil.
func firstChanged(in *binding.Instance) (changed *do.Field) {
	in.EachChanged(func(f *do.Field, _ []byte, _ error) { changed = f })
	return changed
}

// MessageRow returns the id of the row on which the running method of a message works, or zero. A target that is
// gone is no sender, or two of them could return the same goods to each other for ever.
func (s *State) MessageRow() do.ID {
	if a := s.running(); a != nil && a.message != nil && a.message.Row != nil && !a.message.Gone {
		return a.message.Row.Object().ID()
	}
	return do.ID{}
}

// Sender returns the object whose method the running handler is in, or zero.
func (a *Handler) Sender() do.ID {
	switch leaving := a.s.leaving.hookOf; {
	case leaving != nil: // its hook is a part of the handler that moves it
		return leaving.ID
	case a.Object != nil:
		return a.Object.ID
	}
	return a.s.MessageRow()
}

// FollowsWaking reports whether the handler is one that runs whenever a message wakes the zone of an object.
func (a *Handler) FollowsWaking(id do.ID) bool {
	return (a.isOnGenerate() || a.isOnRunHere()) && a.Object.ID == id && persist.ComesWithZone(a.Object.Class)
}

// NewInstance makes a Go object that is in no repository, by the game's function.
func (s *State) NewInstance(b *binding.Behaviour) (*binding.Instance, error) { return s.newInstance(b) }

// Removes reports whether the handler has removed a row since its last wait.
func (a *Handler) Removes(id do.ID) bool {
	return a.HasRow(id) && a.ops[a.lastOpOn(id)].Kind == OpRemove
}

// TakesMessages reports whether a handler that starts now can change the object as its AI.
func (o *Object) TakesMessages() bool {
	return o != nil && o.Runs && !o.Gone && !o.UberDOG && !o.isDeleting()
}

// MustEndBatch reports whether the next method would find something else in this transaction than in one of its own.
// That is so if the handler has moved an object, has work that follows its transaction, or has a value that is going to
// be refused, and that the next method could hide.
func (a *Handler) MustEndBatch() (must bool) {
	if len(a.starts.list) > 0 || slices.ContainsFunc(a.ops, Op.hasSequel) {
		return true
	}

	for o := range a.involved() {
		if o.Instance != nil {
			o.Instance.EachChanged(func(f *do.Field, _ []byte, refused error) {
				must = must || refused != nil || f.Keywords.Has(fields.Position)
			})
		}
	}
	return must
}

// hasSequel reports whether the op may give an object another AI, or has one of the game's hooks run.
func (p Op) hasSequel() bool {
	switch p.Kind {
	case OpCreate:
		return p.Object.HasRunHook() || (p.Object.Behaviour != nil && p.Object.Behaviour.Generates())
	case OpMove, OpDelete:
		return true
	}
	return false
}

// CheckOnlyRows fails if the handler has done something that cannot be part of a Transact, nor follow it. The
// error wraps why.
func (a *Handler) CheckOnlyRows(why error) error {
	for i := range a.ops {
		if p := &a.ops[i]; !p.isRow() && !p.isSent() {
			return fmt.Errorf("repository: %s %s: %w", verbOf(p), p.Object, why)
		}
	}
	for o := range a.involved() {
		if f := o.changedField(); f != nil {
			return fmt.Errorf("repository: set %s of %s: %w", f.Name, o, why)
		}
	}
	return nil
}

// isSent reports whether the op is a message that leaves after the handler's changes.
func (p *Op) isSent() bool { return p.Kind == OpSend || (p.Kind == OpEvent && p.Object.UberDOG) }

func verbOf(p *Op) string {
	if verb, ok := verbs[p.Kind]; ok {
		return verb
	}
	return "change"
}

// TakeRowsAndSends takes all that a handler has done which has passed CheckOnlyRows.
func (a *Handler) TakeRowsAndSends() (rows, sends []Op, err error) {
	if err := a.keepMessageIDs(); err != nil {
		return nil, nil, err
	}

	for _, p := range a.foldRows(a.ops) {
		if p.isRow() {
			rows = append(rows, p)
		} else {
			sends = append(sends, p)
		}
	}
	a.ops, a.rows = nil, rowIndex{}
	return rows, sends, nil
}

// MovedOrWent reports whether a handler has failed because its object is no longer this process's.
func MovedOrWent(err error) bool {
	return isTransit(err) || went(err) || errors.Is(err, repository.ErrNoObject)
}

// IsStale reports whether a handler has failed because it had used values that others have changed.
func IsStale(err error) bool { return errors.Is(err, errStale) }
