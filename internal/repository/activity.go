package repository

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// activity is one run of one handler. What it does is kept in ops until it returns nil, together with what it changed on the
// objects that it used; then all of it leaves as one bundle. An error drops the ops and undoes the changes. A wait inside
// the handler is a save point: what it did before is sent, and an error undoes only what came after.
type activity struct {
	s      *State
	number uint64
	co     *coroutine
	what   string // names it in errors and logs, if field is nil
	o      *object
	view   *ownerView // it is a handler of o's owner view
	used   []*object  // objects that it found, named or made
	ops    []op
	sent   bool      // something that it did has left: it cannot run again
	runs   int       // number of runs before, which used values that had changed
	call   *incoming // the call that it answers
	from   Caller

	usedSet  objectSet // the same as used, once it has waited: see uses
	waited   bool      // other handlers have run since it started
	failures uint64    // strays.failures when it last started or continued
	stale    error     // not nil: it has to run again, whatever it returns: see checkNamed

	// One of the two: the On method of a field with its argument, or a function.
	field *do.Field
	arg   []byte
	task  func(ctx context.Context) error

	parent context.Context // of the caller of Do; nil for handlers that the loop runs by itself
	after  func(error)     // called at the end

	deadline int64 // of a handler that nobody waits for; 0: none
	limit    atomic.Pointer[limit]

	reusable bool // the game cannot have kept it
	missed   bool // the value was set earlier, when this side was not told

	awaitsTransaction bool            // it waits for its own transaction, which is why its objects are in doubt
	refused           func(err error) // tells a waiting caller why it failed; nil if call is answered instead, or nobody waits
}

// changeHandler returns the run of the On method of a state field that has changed. Such runs come with every value of every
// moving object, so those whose method takes no context, and cannot keep one, are reused.
func (o *object) changeHandler(f *do.Field, before []byte, n news) *activity {
	if o.behaviour.TakesContext(f.Number) {
		return &activity{o: o, field: f, arg: bytes.Clone(before), missed: n == missed}
	}
	var a *activity
	if n := len(o.s.spare); n > 0 {
		a, o.s.spare = o.s.spare[n-1], o.s.spare[:n-1]
	} else {
		a = new(activity)
	}
	a.o, a.field, a.arg, a.reusable = o, f, append(a.arg, before...), true
	return a
}

// maxSpare is how many runs are kept for reuse.
const maxSpare = 64

// recycle keeps a run for reuse.
func (a *activity) recycle() {
	s := a.s
	if a.reusable && len(s.spare) < maxSpare {
		*a = activity{arg: a.arg[:0]}
		s.spare = append(s.spare, a)
	}
}

// Caller is the sender of the event or call that a handler handles: the channel of a session or process, and the account
// that the agent has added (rule 91). It is zero for tasks and callbacks.
type Caller struct {
	Channel do.Channel
	Account do.ID
}

// incoming is a call from somebody else, which is answered once.
type incoming struct {
	context  uint32
	caller   do.Channel
	id       do.ID
	field    fields.Number
	deadline int64
}

// handlerContext is the context of a handler. Its deadline is that of the call that the handler answers. Only handlers that
// were started by Do can be cancelled. Every wait ends at the deadline, and when the repository closes. Other goroutines
// that were given the context, or one derived from it, learn of the deadline and of the handler's end.
type handlerContext struct{ a *activity }

type callerKey struct{}

type missedKey struct{}

type againKey struct{}

// Again reports whether the handler with this context is repeated, because somebody else had changed what it sets. Its
// changes of objects were undone; other effects were not.
func Again(ctx context.Context) bool {
	again, _ := ctx.Value(againKey{}).(bool)
	return again
}

// Missed reports whether the On method with this context handles a value that was set earlier and missed: while the object
// was out of view, or because a message was lost (rule 167).
func Missed(ctx context.Context) bool {
	m, _ := ctx.Value(missedKey{}).(bool)
	return m
}

// CallerOf returns the caller of the handler with this context.
func CallerOf(ctx context.Context) Caller {
	c, _ := ctx.Value(callerKey{}).(Caller)
	return c
}

func (c handlerContext) Deadline() (time.Time, bool) {
	if c.a.parent != nil {
		return c.a.parent.Deadline()
	}
	if c.a.deadline != 0 {
		return time.Unix(0, c.a.deadline), true
	}
	if c.a.call == nil || c.a.call.deadline == 0 {
		return time.Time{}, false
	}
	return time.Unix(0, c.a.call.deadline), true
}

// limit ends a handler's context for other goroutines. It is made when the first of them asks, which is rare.
type limit struct {
	context.Context
	stop context.CancelFunc
}

func (c handlerContext) Done() <-chan struct{} {
	if c.a.parent != nil {
		return c.a.parent.Done()
	}
	at, ok := c.Deadline()
	if !ok || c.a.s.cfg.Now == nil {
		return nil
	}
	if c.a.limit.Load() == nil {
		l := &limit{}
		l.Context, l.stop = context.WithTimeout(context.Background(), time.Duration(at.UnixNano()-c.a.s.cfg.Now()))
		if !c.a.limit.CompareAndSwap(nil, l) {
			l.stop()
		}
	}
	return c.a.limit.Load().Done()
}

// cancelled reports whether ctx can end a wait on the loop before its deadline. The context of a handler that was not
// started by Do cannot.
func cancelled(ctx context.Context) bool {
	if h, ok := ctx.(handlerContext); ok && h.a.parent == nil {
		return false
	}
	return ctx.Done() != nil
}

func (c handlerContext) Err() error {
	switch {
	case c.a.s.sched.closed.Load():
		return context.Canceled
	case c.a.parent != nil:
		return c.a.parent.Err()
	}
	if l := c.a.limit.Load(); l != nil {
		return l.Err()
	}
	return nil
}

func (c handlerContext) Value(key any) any {
	switch key.(type) {
	case missedKey:
		return c.a.missed
	case againKey:
		return c.a.runs > 0
	case callerKey:
		return c.a.from
	}
	if c.a.parent != nil {
		return c.a.parent.Value(key)
	}
	return nil
}

// perform runs the handler on the current coroutine.
func (a *activity) perform() {
	a.co = a.s.sched.current
	if a.runs > 0 { // it will use the same objects
		_ = a.awaitDoubts() // if the repository is closed, the next wait fails
		a.s.handlers++
		a.number, a.used, a.usedSet = a.s.handlers, nil, nil
		a.waited, a.failures, a.stale = false, 0, nil
	}
	a.undoSuspects()
	reply, err := a.invoke()
	if a.stale != nil {
		err = a.stale
	}
	if a.s.sched.closed.Load() && !errors.Is(err, ErrClosed) {
		err = errors.Join(err, ErrClosed)
	}
	a.finish(reply, err)
}

// invoke calls the game's code. If Config.Recover is set, a panic is the handler's error. Otherwise it ends the process,
// with the stack of the coroutine, which the loop's stack does not show.
func (a *activity) invoke() (reply []byte, err error) {
	defer func() {
		p := recover()
		if p != nil && !a.s.cfg.Recover {
			panic(panicked(p))
		}
		if p != nil {
			reply, err = nil, panicked(p)
		}
	}()
	ctx := handlerContext{a}
	if a.task != nil {
		return nil, a.task(ctx)
	}
	if a.view != nil {
		return a.view.behaviour.Handle(ctx, a.view.inst, a.field.Number, a.arg)
	}
	return a.o.behaviour.Handle(ctx, a.o.inst, a.field.Number, a.arg)
}

// panicked makes an error of a recovered panic.
func panicked(p any) error { return fmt.Errorf("%w: %v\n%s", ErrPanic, p, debug.Stack()) }

// guarded runs a piece of the game's code that is no handler. Its panic is handled like a handler's.
func (s *State) guarded(fn func() error) (err error) {
	if s.cfg.Recover {
		defer func() {
			if p := recover(); p != nil {
				err = panicked(p)
			}
		}()
	}
	return fn()
}

// finish sends what the handler did, or undoes it.
func (a *activity) finish(reply []byte, err error) {
	if err == nil {
		err = a.gatherAll()
	}
	if err == nil && a.after != nil {
		err = a.commitLast()
	}
	if err == nil && a.undecidedObject() != nil && (len(a.ops) > 0 || a.call != nil || a.after != nil) {
		err = fmt.Errorf("repository: it used %s: %w: %w", a.undecidedObject(), errStale, &wire.Error{Code: wire.CodeConflict})
	}
	if a.deadline != 0 {
		a.s.last.end(a.o)
	}
	if err != nil {
		a.undo()
		a.undoStrays()
		a.ended(err)
		return
	}
	a.send(reply)
}

// ended is called when the changes of the handler were applied or undone. It answers the caller of the handler, or runs the
// handler again if that had used old values.
func (a *activity) ended(err error) {
	if err != nil && a.runAgain(err) {
		return
	}
	if err != nil {
		if a.refuse(err) {
			err = fmt.Errorf("%w (%w)", err, ErrConcealed)
		}
		if a.call != nil && !errors.Is(err, ErrPanic) {
			err = fmt.Errorf("%w: %w", ErrAnswered, err)
		}
		if a.after == nil && !errors.Is(err, ErrClosed) {
			a.s.report(a.failed(err))
		}
	}
	if a.after != nil {
		a.after(err)
	}
	if l := a.limit.Load(); l != nil {
		l.stop()
	}
	a.recycle()
}

// gatherAll appends what changed on the objects that the handler used.
func (a *activity) gatherAll() error {
	if a.stale != nil {
		return a.stale
	}
	a.findStrays()
	if a.view != nil {
		if err := a.view.checkUnchanged(); err != nil {
			return err
		}
	}
	if err := a.checkWhole(); err != nil {
		return err
	}
	if a.o != nil {
		if err := a.gather(a.o); err != nil {
			return err
		}
	}
	for _, o := range a.used {
		if err := a.gather(o); err != nil {
			return err
		}
	}
	return nil
}

// gather appends what changed on o since its last save.
func (a *activity) gather(o *object) error {
	if o.gone {
		return a.gatherLast(o)
	}
	ops, err := o.takeChanges()
	a.ops = append(a.ops, ops...)
	return err
}

// send sends the ops with the reply. The reply of an AI's object goes through the object's State, in one bundle with the
// effects, so that it cannot overtake them. UberDOGs have no State, and clients cannot use it this way: they reply when
// their writes are settled.
func (a *activity) send(reply []byte) {
	ops := a.take()
	if a.call == nil && (len(ops) == 0 || !a.s.port.bundles()) {
		if len(ops) > 0 {
			a.s.writes.emit(ops, nil)
		}
		a.ended(nil)
		return
	}
	var answer wire.CallReply
	if a.call != nil {
		answer = wire.CallReply{Context: a.call.context, DO: a.call.id, Field: a.call.field, Result: reply}
		if a.s.port.bundles() && a.o != nil && !a.o.uberdog {
			a.s.writes.emit(ops, &write{run: a, call: a.call, reply: &answer, owner: a.o})
			return
		}
	}
	whenSettled(a.s.writes.emit(ops, &write{}), func(err error) {
		if err == nil && a.call != nil {
			a.s.port.answerCall(a.call, answer)
		}
		a.ended(staleness(err))
	})
}

// whenSettled calls done when all writes have their answers, with the first error.
func whenSettled(writes []*write, done func(err error)) {
	open := 1
	var failed error
	settled := func(err error) {
		if failed == nil {
			failed = err
		}
		if open--; open == 0 {
			done(failed)
		}
	}
	for _, w := range writes {
		switch {
		case !w.settled:
			open++
			w.waited = true
			w.done = append(w.done, settled)
		case w.err != nil && failed == nil:
			failed = w.err
		}
	}
	settled(nil)
}

// refuse answers the caller of the handler with an error. It reports whether details were concealed from it.
func (a *activity) refuse(err error) (concealed bool) {
	switch {
	case a.call != nil:
		if a.isReplaced() && (errors.Is(err, errStale) || errors.Is(err, ErrNoObject)) {
			err = &wire.Error{Code: wire.CodeNoObject} // the State then asks the object's new AI
		}
		reply := errorReply(a.call, err)
		if a.s.port.bundles() { // a client answers the game, and has nothing to hide from it
			reply, concealed = publicReply(a.call, err)
		}
		a.s.writes.emitReply(nil, a.call, reply, a.o)
	case a.refused != nil:
		a.refused(err)
	}
	return concealed
}

// isReplaced reports whether the handler answers a call to an object's AI, has done nothing yet, and this side is not the AI
// any more.
func (a *activity) isReplaced() bool {
	return a.call != nil && !a.sent && a.s.port.bundles() && a.o != nil && !a.o.runs && !a.o.uberdog && a.field != nil && !a.field.OwnerAnswers()
}

// errorReply makes the reply of a handler that failed. It does not contain the text of a panic.
func errorReply(in *incoming, err error) wire.CallReply {
	r := wire.CallReply{Context: in.context, DO: in.id, Field: in.field, Code: wire.CodeHandler, Text: err.Error()}
	var coded *wire.Error
	switch {
	case errors.Is(err, ErrPanic):
		r.Text = "handler panicked"
	case errors.As(err, &coded):
		r.Code, r.Text = coded.Code, coded.Text
	case errors.Is(err, ErrClosed):
		r.Code, r.Text = wire.CodeClosed, ""
	case errors.Is(err, wire.CodeUnknown):
		r.Code, r.Text = wire.CodeUnknown, ""
	}
	return r
}

// take returns the ops and removes them.
func (a *activity) take() []op {
	ops := a.ops
	a.ops = nil
	return ops
}

// savePoint sends what the handler did so far, and waits until that is applied, since what follows may depend on it.
func (a *activity) savePoint() error {
	if err := a.s.onlyFields(); err != nil {
		return fmt.Errorf("repository: wait: %w", err)
	}
	if err := a.gatherAll(); err != nil {
		return err
	}
	if o := a.undecidedObject(); o != nil && len(a.ops) > 0 {
		return fmt.Errorf("repository: it used %s: %w: %w", o, errStale, &wire.Error{Code: wire.CodeConflict})
	}
	ops := a.take()
	switch {
	case len(ops) == 0:
		return nil
	case !a.s.port.bundles(): // a client does not wait for the answers to its sets
		a.s.writes.emit(ops, nil)
		return nil
	}
	return a.sendAndWait(ops, &write{}, &waiter{what: a.name(), ctx: handlerContext{a}})
}

// sendAndWait sends ops as the write w and waits until it is applied. If it is refused because of old values, the handler
// may still run again.
func (a *activity) sendAndWait(ops []op, w *write, wait *waiter) error {
	before := a.sent
	a.sent = true
	whenSettled(a.s.writes.emit(ops, w), func(err error) { a.s.sched.wake(wait, nil, err) })
	wait.delivery = w.delivery
	_, err := a.s.sched.await(wait, a.s.deadline(wait.ctx))
	if err = staleness(err); errors.Is(err, errStale) {
		a.sent = before
	}
	return err
}

// undo reverts everything that was not sent.
func (a *activity) undo() {
	for i := len(a.ops) - 1; i >= 0; i-- {
		a.ops[i].undo()
	}
	for o := range a.involved() {
		if o.inst != nil {
			o.inst.Undo()
		}
	}
	if a.view != nil {
		a.view.inst.Undo()
	}
	a.take()
}

// involved returns the objects that the handler used.
func (a *activity) involved() iter.Seq[*object] {
	return func(yield func(*object) bool) {
		if a.o != nil && !yield(a.o) {
			return
		}
		for _, o := range a.used {
			if !yield(o) {
				return
			}
		}
	}
}

// Change names objects that the handler has kept from earlier, so that its changes there leave with the rest. Its own
// object, and those that it finds or makes, need not be named.
func (s *State) Change(objects ...*do.Object) error {
	if _, err := s.sched.handler(); err != nil {
		return fmt.Errorf("repository: change: %w", err)
	}
	for _, x := range objects {
		o, err := s.record(x, "change")
		if err != nil {
			return err
		}
		o.use()
	}
	return nil
}

// record returns the record of a Go object that the game wants to use.
func (s *State) record(x *do.Object, verb string) (*object, error) {
	if err := s.onLoop(verb, x.ID()); err != nil {
		return nil, err
	}
	if s.sched.closed.Load() {
		return nil, fmt.Errorf("repository: %s %s: %w", verb, x.ID(), ErrClosed)
	}
	if err := s.onlyFields(); err != nil {
		return nil, fmt.Errorf("repository: %s %s: %w", verb, x.ID(), err)
	}
	o := s.objects[x.ID()]
	if o == nil || o.inst == nil || o.isDeleting() || o.inst.Object() != do.InstanceOf(x).Object() {
		return nil, fmt.Errorf("repository: %s %s: %w", verb, x.ID(), ErrNoObject)
	}
	o.checkNamed(false)
	return o, nil
}

// equal compares encoded values. An unset value, nil, equals only itself.
func equal(a, b []byte) bool { return (a == nil) == (b == nil) && bytes.Equal(a, b) }
