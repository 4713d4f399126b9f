package repository

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"runtime/debug"
	"slices"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// Handler is one run of one handler. What it does is kept in ops until it returns nil, together with what it changed on the
// objects that it used; then all of it leaves as one bundle. An error drops the ops and undoes the changes. A wait inside
// the handler is a save point: what it did before is sent, and an error undoes only what came after.
type Handler struct {
	s         *State
	number    uint64
	co        *coroutine
	What      string // names it in errors and logs, if field is nil
	Object    *Object
	OwnerView *ownerView // it is a handler of o's owner view
	used      []*Object  // objects that it found, named or made
	builtOn   []*Object  // further objects whose writes it follows: see BuildOn
	ops       []Op
	rows      map[do.ID]int // where in ops a row is inserted or removed, unless that op was sent or undone
	sent      bool          // something that it did has left: it cannot run again
	wrote     bool          // it has sent changes before a wait
	queried   bool          // it has read the database: see newWrite
	listed    bool          // it has asked for a list of objects, and so may rely on having seen all: see expect.go
	copies    []handlerCopy
	runs      int       // number of runs before, which used values that had changed
	Call      *Incoming // the call that it answers
	From      Caller

	usedSet  objectSet // the same as used, once it has waited: see uses
	waited   bool      // other handlers have run since it started
	failures uint64    // strays.failures when it last started or continued
	skimmed  uint64    // the same of strays.skimmed
	stale    error     // not nil: it has to run again, whatever it returns: see checkNamed
	outdated error     // the same, but only if it can when it returns: see Outdated
	torn     error     // not nil: its present transaction has lost a change: see tear

	saved map[savedField]bool // in dev mode: see NoteSaved

	// One of the two: the On method of a field with its argument, or a function.
	Field *do.Field
	Arg   []byte
	Task  func(ctx context.Context) error

	parent context.Context // of the caller of Do; nil for handlers that the loop runs by itself
	After  func(error)     // called at the end

	observer Observer // of this run; nil: none
	reach    *Reach   // nil: nobody asks for it

	deadline int64 // of a handler that nobody waits for; 0: none
	limit    atomic.Pointer[limit]
	timeouts []timeout

	timer     *timerOfGame // that has started it; nil: none
	busy      bool         // it counts in timer.busy
	tick      *ticker      // the game loop whose tick it is; nil: it is no tick
	atomics   int          // calls of Atomic that have not returned
	takes     int          // how often its ops were taken
	blameless int          // runs that do not count either, because they built on a write that was refused
	spared    int          // runs that do not count towards maxRuns, because an object went

	timers    []*Timer // that its runs have started, while it may run again: see timeragain.go
	tentative bool     // sent becomes false again if what it waits for is refused

	zone        *wire.ZoneState // whose hook it is; nil: none
	wakeUntil   int64           // until when it may wait for zones; 0: it has not yet
	arrival     uint64          // its number in its first run
	queuedAt    int64           // when a write of it was first queued; 0: never
	turn        *turn           // what it waits for before it starts; nil: nothing
	withdrawals int             // how often it has given way to writes that were then accepted

	cause   cause    // zero: it follows from the rest, see origin
	parking *parking // nil: it is not parked

	ranObject bool  // this side was the AI of Object when the run started
	movedAway bool  // the run has put an object in transit: see transit.go
	movedTo   do.ID // the new parent of the last such object

	steps    bool // it handles an input, so its change may take the lane
	replied  bool // its caller has been sent its error
	reusable bool // the game cannot have kept it
	forAI    bool // it handles an event that this side was sent as the object's AI
	missed   bool // the value was set earlier, when this side was not told

	AwaitsTransaction bool            // it waits for its own transaction, which is why its objects are in doubt
	Refused           func(err error) // tells a waiting caller why it failed; nil if call is answered instead, or nobody waits
}

// changeHandler returns the run of the On method of a state field that has changed, or of an event. Such runs come with every
// value and input of every moving object, so those whose method takes no context, and cannot keep one, are reused.
func (o *Object) changeHandler(f *do.Field, before []byte, n news) *Handler {
	if o.Behaviour.TakesContext(f.Number) {
		return &Handler{Object: o, Field: f, Arg: bytes.Clone(before), missed: n == missed}
	}
	var a *Handler
	if n := len(o.s.Spare); n > 0 {
		a, o.s.Spare = o.s.Spare[n-1], o.s.Spare[:n-1]
	} else {
		a = new(Handler)
	}
	a.Object, a.Field, a.Arg, a.reusable = o, f, append(a.Arg, before...), true
	return a
}

// maxSpare is how many runs are kept for reuse.
const maxSpare = 256

// recycle keeps a run for reuse.
func (a *Handler) recycle() {
	s := a.s
	if a.isOnGenerate() {
		a.Object.ungenerated = false
	}
	a.releaseTimers()
	if a.leaveLine(); a.reusable && len(s.Spare) < maxSpare {
		*a = Handler{Arg: a.Arg[:0]}
		s.Spare = append(s.Spare, a)
	}
}

// Caller is the sender of the event or call that a handler handles: the channel of a session or process, and the account
// that the agent has added (rule 91). It is zero for tasks and callbacks.
type Caller struct {
	Channel do.Channel
	Account do.ID
}

// Incoming is a call from somebody else, which is answered once.
type Incoming struct {
	Context  uint32
	Caller   do.Channel
	ID       do.ID
	Field    fields.Number
	Deadline int64
	Session  int  // in a client: how many sessions there were before that of the call
	Acted    bool // its handler may have had an effect, so no other AI must run the call
}

// handlerContext is the context of a handler. Its deadline is that of the call that the handler answers. Only handlers that
// were started by Do can be cancelled. Every wait ends at the deadline, and when the repository closes. Other goroutines
// that were given the context, or one derived from it, learn of the deadline and of the handler's end.
type handlerContext struct{ a *Handler }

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
	if c.a.Call == nil || c.a.Call.Deadline == 0 {
		return time.Time{}, false
	}
	return time.Unix(0, c.a.Call.Deadline), true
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
	if !ok || c.a.s.Config.Now == nil {
		return nil
	}
	if c.a.limit.Load() == nil {
		l := &limit{}
		l.Context, l.stop = context.WithTimeout(context.Background(), time.Duration(at.UnixNano()-c.a.s.Config.Now()))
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
	case c.a.s.Scheduler.Closed.Load():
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
	case handlerKey:
		return c.a
	case missedKey:
		return c.a.missed
	case againKey:
		return c.a.runs > 0
	case stateKey:
		return c.a.s
	case callerKey:
		return c.a.From
	}
	if c.a.parent != nil {
		return c.a.parent.Value(key)
	}
	return nil
}

// perform runs the handler on the current coroutine.
func (a *Handler) perform() {
	a.co = a.s.Scheduler.current
	if a.runs == 0 {
		a.arrival = a.number
	}
	if a.tick != nil && a.Object.inTransit() != nil { // the next one gets a larger dt
		a.setBusy(false)
		return
	}
	waited, err := a.awaitStart()
	if err != nil {
		a.setBusy(false)
		a.ended(err)
		return
	}
	if (a.runs > 0 || waited) && !a.expired() { // it will use the same objects
		_ = a.AwaitDoubts() // if the repository is closed, the next wait fails
		a.s.handlers++
		a.number, a.used, a.usedSet, a.builtOn = a.s.handlers, nil, nil, nil
		a.waited, a.wrote, a.queried, a.copies, a.failures, a.skimmed, a.stale, a.outdated = false, false, false, nil, 0, 0, nil, nil
	}
	if a.leaveLine(); a.expired() {
		a.reject(&wire.Error{Code: wire.CodeTimeout})
		return
	}
	if a.timer.orphaned() || a.passOn() {
		a.setBusy(false)
		a.releaseTimers()
		return
	}
	if err := a.checkSpill(); err != nil {
		a.setBusy(false)
		a.ended(err)
		return
	}
	a.awaitDoomed()
	a.undoSuspects()
	reply, err := a.invoke()
	a.replaceTimers()
	a.setBusy(false)
	if a.tick != nil {
		a.finishTick(err)
		return
	}
	if a.s.inherited > 0 && err != nil && a.repeatable() && !errors.Is(err, ErrPanic) {
		err = cmp.Or(a.checkInherited(), err) // it may have drawn its error from an old value
	}
	if need, ok := errors.AsType[*asleepError](a.stale); ok {
		a.findWalker(need)
	}
	if a.stale != nil {
		err = a.stale
	} else if a.outdated != nil && a.hasRunsLeft() && !errors.Is(err, ErrPanic) {
		err = a.outdated
	}
	if a.s.Scheduler.Closed.Load() && !errors.Is(err, ErrClosed) {
		err = errors.Join(err, ErrClosed)
	}
	a.finish(reply, err)
}

// expired reports whether the handler answers a call that nobody waits for any more. To run it would keep a full process full.
func (a *Handler) expired() bool {
	return a.Call != nil && a.Call.Deadline != 0 && a.Call.Deadline <= a.s.now
}

// invoke calls the game's code. If Config.Recover is set, a panic is the handler's error. Otherwise it ends the process,
// with the stack of the coroutine, which the loop's stack does not show.
func (a *Handler) invoke() (reply []byte, err error) {
	defer func() {
		p := recover()
		if p != nil && !a.s.Config.Recover {
			panic(fmt.Errorf("%w: %v\n%s", ErrPanic, p, debug.Stack()))
		}
		if p != nil {
			reply, err = nil, panicked(p)
			a.s.health.panics++
		}
	}()
	ctx := handlerContext{a}
	if a.Task != nil {
		return nil, a.Task(ctx)
	}
	if a.OwnerView != nil {
		return a.OwnerView.behaviour.Handle(ctx, a.OwnerView.inst, a.Field.Number, a.Arg)
	}
	return a.Object.Behaviour.HandleThrough(ctx, a.Object.Instance, a.Field.Number, a.Arg, a.around())
}

// guarded runs a piece of the game's code that is no handler. Its panic is handled like a handler's.
func (s *State) guarded(fn func() error) (err error) {
	if s.Config.Recover {
		defer func() {
			if p := recover(); p != nil {
				err = panicked(p)
				s.health.panics++
			}
		}()
	}
	return fn()
}

// finish sends what the handler did, or undoes it.
func (a *Handler) finish(reply []byte, err error) {
	if err == nil {
		err = a.gatherToSend()
	}
	if err == nil {
		a.reportChangedCopy()
	}
	if err == nil && a.generates() {
		err = a.finishTerrain()
	}
	if err == nil && a.After != nil {
		err = a.commitLast()
	}
	if err == nil {
		err = a.checkQueue()
	}
	if a.deadline != 0 && a.s.LastWriter != nil {
		a.s.LastWriter.End(a.Object)
	}
	if err != nil {
		a.undo()
		a.undoStrays()
		a.fail(err)
		return
	}
	a.send(reply)
}

// checkQueue refuses changes that would follow queued writes while there are too many of those, or they wait for too long.
func (a *Handler) checkQueue() error {
	full := a.s.Writes.queued >= maxQueued
	switch {
	case len(a.ops) == 0 || !full && !a.shedsWrite():
	case !slices.ContainsFunc(a.s.Writes.predecessorsOf(&Write{Ops: a.ops, order: order{by: a}}), earlier.Queued):
	case full:
		return errTooManyQueued
	case a.s.sheds(shedAfter, false, contended):
		return errShed
	}
	return nil
}

// newWrite returns a write that builds on what the handler has used. One that cannot run again and has nothing left to do builds on
// nothing: an error would only deny what it has done. The same goes for one that has queried: it is repeated only where it would fail.
func (a *Handler) newWrite(does bool) *Write {
	w, repeatable := &Write{}, a.repeatable()
	if w.repeats = repeatable && !a.queried; w.repeats || does {
		w.by, w.restarts = a, repeatable && a.tick == nil
	}
	if w.restarts && a.Call != nil {
		w.expires = a.Call.Deadline
	}
	return w
}

// lastWrite is newWrite for a handler that has returned.
func (a *Handler) lastWrite(does bool) *Write {
	w := a.newWrite(does)
	w.last = true
	return w
}

// answersByState reports whether the handler's reply goes through its object's State.
func (a *Handler) answersByState() bool {
	return a.Call != nil && a.s.port.Bundles() && a.Object != nil && !a.Object.UberDOG
}

// fail ends a handler with an error. If it may have drawn that from a write that is then refused, it runs again instead.
func (a *Handler) fail(err error) {
	w := a.newWrite(false)
	internal := a.parent == nil && (a.After != nil || a.Refused != nil) // the library acts on the error at once
	if !w.repeats || internal || a.Object != nil && a.Object.Creating != nil || errors.Is(err, errStale) || errors.Is(err, ErrPanic) || isShed(err) || errors.Is(err, wire.CodeAsleep) ||
		!slices.ContainsFunc(a.s.Writes.predecessorsOf(w), func(e earlier) bool { return e.depends && len(e.Ops) > 0 }) {
		a.ended(err)
		return
	}
	if a.answersByState() {
		reply, _ := PublicReply(a.Call, err)
		w.Call, w.Reply, w.Owner = a.Call, &reply, a.Object
	}
	whenSettled(a.s.Writes.Emit(nil, w), func(refused error) {
		if !builtOnRefused(refused) || !a.runAgain(staleness(refused)) {
			a.replied = w.Reply != nil && refused == nil
			a.ended(err)
		}
	})
}

// awaitDoomed lets the last handler of an object wait for the writes that changed it together with others. They are likely to be
// refused, and the handler could not run again if it built on them.
func (a *Handler) awaitDoomed() {
	if a.deadline == 0 || a.Object == nil || !a.Object.Gone || !a.s.port.Bundles() {
		return
	}
	var doomed []earlier
	for _, x := range slices.Compact(slices.Clone(a.Object.Unanswered)) {
		if x.by != nil && !x.has(OpDelete) && slices.ContainsFunc(x.Ops, func(p Op) bool { return p.Object != a.Object }) {
			doomed = append(doomed, earlier{Write: x})
		}
	}
	w := &Write{}
	if a.s.Writes.follow(w, doomed); w.Queued() {
		wait := &Waiter{what: a.name(), ctx: handlerContext{a}}
		whenSettled([]*Write{a.s.Writes.post(w)}, func(error) { a.s.Scheduler.wake(wait, nil, nil) })
		_, _ = a.s.Scheduler.await(wait, a.s.now+int64(LastTime)/5) // it runs in any case
	}
}

// ended is called when the changes of the handler were applied or undone. It answers the caller of the handler, or runs the
// handler again if that had used old values.
func (a *Handler) ended(err error) {
	a.endObserver(err)
	if (errors.Is(err, errStale) || errors.Is(err, ErrNoObject)) && a.passOn() {
		a.leaveLine()
		return
	}
	if err != nil && a.runAgain(err) {
		return
	}
	err = a.unlessRefused(err)
	if err != nil && !a.timer.orphaned() {
		if a.spared > 0 && errors.Is(err, ErrNoObject) { // the first run has failed with the State's answer
			err = fmt.Errorf("%w: %w", err, &wire.Error{Code: wire.CodeNoObject})
		}
		if a.refuse(err) {
			err = fmt.Errorf("%w (%w)", err, ErrConcealed)
		}
		if a.Call != nil && !errors.Is(err, ErrPanic) {
			err = fmt.Errorf("%w: %w", ErrAnswered, err)
		}
		if a.After == nil && !errors.Is(err, ErrClosed) && !isTransit(err) && !errors.Is(err, errNotHeld) {
			a.s.Report(a.failed(err))
		}
	}
	if a.After != nil {
		a.After(err)
	}
	if l := a.limit.Load(); l != nil {
		l.stop()
	}
	a.recycle()
}

// gatherAll appends what changed on the objects that the handler used.
func (a *Handler) gatherAll() error {
	if a.stale != nil {
		return a.stale
	}
	if a.torn != nil {
		return a.torn
	}
	a.findStrays()
	if a.OwnerView != nil {
		if err := a.OwnerView.checkUnchanged(); err != nil {
			return err
		}
	}
	if err := a.checkWhole(); err != nil {
		return err
	}
	for o := range a.touched {
		if err := a.gather(o); err != nil {
			return err
		}
	}
	if err := a.checkLatestInTransit(); err != nil {
		return err
	}
	if a.s.inherited > 0 {
		return a.checkInherited()
	}
	return nil
}

// gather appends what changed on o since its last save.
func (a *Handler) gather(o *Object) error {
	if o.Gone {
		return a.gatherLast(o)
	}
	if a.steps && len(a.ops) == 0 {
		var err error
		a.ops, err = a.s.Writes.takeChanges(o)
		return err
	}

	taken := a.s.Writes.taken[:]
	defer clear(taken) // a.ops owns their memory
	ops, err := o.takeChanges(taken[:0])
	if a.ops == nil && len(ops) > 0 {
		a.ops = a.s.Writes.newOps(len(a.used))
	}
	a.ops = append(a.ops, ops...)
	return err
}

// send sends the ops with the reply. The reply of an AI's object goes through the object's State, in one bundle with the
// effects, so that it cannot overtake them. UberDOGs have no State, and clients cannot use it this way: they reply when
// their writes are settled.
func (a *Handler) send(reply []byte) {
	ops := a.take()
	if a.steps {
		if sent := a.s.Writes.sendInLane(a, ops); sent {
			return
		}
	}

	if a.Call == nil && (len(ops) == 0 && a.After == nil || !a.s.port.Bundles()) {
		if len(ops) > 0 {
			a.s.Writes.Emit(ops, nil)
		}
		a.ended(nil)
		return
	}
	switch {
	case a.answersByState():
		w := a.lastWrite(len(ops) > 0)
		w.Run, w.Call, w.Reply, w.Owner = a, a.Call, new(a.Call.reply(reply)), a.Object
		a.s.Writes.Emit(ops, w)
	case len(ops) == 0 && !a.repeatable(): // as after a Commit: it builds on nothing, see newWrite
		a.answer(reply, nil)
	default:
		whenSettled(a.s.Writes.Emit(ops, a.lastWrite(len(ops) > 0)), func(err error) { a.answer(reply, err) })
	}
}

// answer ends a handler whose reply does not go through a State. err is that of its last write.
func (a *Handler) answer(reply []byte, err error) {
	if err == nil && a.Call != nil {
		a.s.port.AnswerCall(a.Call, a.Call.reply(reply))
	}
	a.ended(staleness(err))
}

func (in *Incoming) reply(result []byte) wire.CallReply {
	return wire.CallReply{Context: in.Context, DO: in.ID, Field: in.Field, Result: result}
}

// whenSettled calls done when all writes have their answers, with the first error.
func whenSettled(writes []*Write, done func(err error)) {
	if len(writes) == 1 && !writes[0].Settled { // an AI has one
		writes[0].Waited, writes[0].Done = true, append(writes[0].Done, done)
		return
	}
	open := 1
	var failed error
	settled := func(err error) {
		failed = cmp.Or(failed, err)
		if open--; open == 0 {
			done(failed)
		}
	}
	for _, w := range writes {
		switch {
		case !w.Settled:
			open++
			w.Waited = true
			w.Done = append(w.Done, settled)
		case w.err != nil && failed == nil:
			failed = w.err
		}
	}
	settled(nil)
}

// refuse answers the caller of the handler with an error. It reports whether details were concealed from it.
func (a *Handler) refuse(err error) (concealed bool) {
	switch {
	case a.Call != nil:
		if a.isReplaced() && (errors.Is(err, errStale) || errors.Is(err, ErrNoObject)) {
			err = &wire.Error{Code: wire.CodeNoObject} // the State then asks the object's new AI
		} else if a.lostToAnotherAI(err) {
			err = errHandedOver
		}
		a.Call.Acted = a.HasActed(err)
		reply := errorReply(a.Call, err)
		if a.s.port.Bundles() { // a client answers the game, and has nothing to hide from it
			reply, concealed = PublicReply(a.Call, err)
		}
		owner := a.Object
		if isShed(err) && a.answersByState() {
			owner = a.s.Absent(owner.ID) // or the answer would join the queue
		}
		if !a.replied {
			a.s.Writes.EmitReply(nil, a.Call, reply, owner)
		}
	case a.Refused != nil:
		a.Refused(err)
	}
	return concealed
}

// HasActed reports whether a handler that ends with err may have had an effect that cannot be undone.
func (a *Handler) HasActed(err error) bool { return a.sent || errors.Is(err, wire.CodeUnknown) }

// isReplaced reports whether the handler answers a call to an object's AI, has done nothing yet, and this side is not the AI
// any more.
func (a *Handler) isReplaced() bool {
	return a.Call != nil && !a.sent && a.s.port.Bundles() && a.Object != nil && !a.Object.Runs && !a.Object.UberDOG && a.Field != nil && !a.Field.OwnerAnswers()
}

var errHandedOver = &wire.Error{Code: wire.CodeConflict, Text: "an object of the call went to another AI while the call was waiting"}

// lostToAnotherAI reports whether the handler has failed because another AI runs one of its objects now. If it has done something, it
// must not answer with a code for which the State would have the new AI do that again.
func (a *Handler) lostToAnotherAI(err error) bool {
	if !errors.Is(err, ErrNoObject) && !(a.sent && (went(err) || errors.Is(err, wire.CodeNoAI))) || errors.Is(err, wire.CodeUnknown) {
		return false
	}
	for o := range a.involved() {
		if o.wentToAnotherAI() {
			return true
		}
	}
	return false
}

// errorReply makes the reply of a handler that failed. It does not contain the text of a panic.
func errorReply(in *Incoming, err error) wire.CallReply {
	r := wire.CallReply{Context: in.Context, DO: in.ID, Field: in.Field, Code: wire.CodeHandler, Text: err.Error()}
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

// take returns the ops in the order in which they leave, and removes them.
func (a *Handler) take() []Op {
	if a.zone != nil {
		a.s.zoneClasses.noteSpawned(a.ops)
	}
	ops := deletionsOf(a.ops).setsFirst(a.s.setsBeforeTransit(a.ops))
	a.ops = nil
	a.takes++
	return ops
}

// SavePoint sends what the handler did so far, and waits until that is applied, since what follows may depend on it.
func (a *Handler) SavePoint() error { return a.savePoint(false, do.Channel{}) }

// savePoint is SavePoint. Before a request to a channel it also waits for the writes that the request must not overtake.
func (a *Handler) savePoint(request bool, to do.Channel) error {
	if a.tick != nil {
		return fmt.Errorf("repository: wait: %w", errTickWaits)
	}
	if err := cmp.Or(a.mayWait(), a.s.OnlyFields()); err != nil {
		return fmt.Errorf("repository: wait: %w", err)
	}
	if err := a.gatherBeforeWait(); err != nil {
		return err
	}
	if err := a.checkQueue(); err != nil {
		return err
	}
	ops := a.take()
	switch {
	case len(ops) == 0 && !request:
		return nil
	case !a.s.port.Bundles(): // a client does not wait for the answers to its sets
		a.s.Writes.Emit(ops, nil)
		return nil
	}
	w := a.newWrite(true)
	if to.Kind == do.KindObject {
		w.about = a.s.Objects[to.ID]
	}
	if len(ops) == 0 && len(a.s.Writes.predecessorsOf(w)) == 0 {
		return nil
	}
	return a.sendAndWait(ops, w, &Waiter{what: a.name(), ctx: handlerContext{a}})
}

// sendAndWait sends ops as the write w and waits until it is applied. If it is refused because of old values, the handler
// may still run again.
func (a *Handler) sendAndWait(ops []Op, w *Write, wait *Waiter) error {
	before, saved := a.sent, a.savedBy(ops)
	tentative := a.sendsTentatively()
	a.sent, a.wrote = before || len(ops) > 0 || w.Commit != nil, a.wrote || len(ops) > 0
	whenSettled(a.s.Writes.Emit(ops, w), func(err error) { a.s.Scheduler.wake(wait, nil, err) })
	wait.delivery = w.Delivery
	_, err := a.s.Scheduler.await(wait, a.s.Deadline(wait.ctx))
	a.tentative = tentative
	w.restarts = false // if it is still queued, the handler goes on without it
	a.s.Writes.keepOps(w)
	if err == nil {
		for _, f := range saved {
			a.NoteSaved(f.id, f.number)
		}
	}
	if err = staleness(err); errors.Is(err, errStale) {
		a.sent = before
		if builtOnRefused(err) && a.repeatable() { // the game may take the error for that of its request, and replace it
			a.stale = err
		}
	}
	return err
}

// undo reverts everything that was not sent.
func (a *Handler) undo() { a.undoAfter(0) }

// undoAfter reverts everything that was not sent, except for the first n ops.
func (a *Handler) undoAfter(n int) {
	a.adviseOfRefunds(a.ops[n:])
	for i := len(a.ops) - 1; i >= n; i-- {
		a.ops[i].undo()
	}
	for o := range a.involved() {
		if o.Instance != nil {
			o.Instance.Undo()
		}
	}
	if a.OwnerView != nil {
		a.OwnerView.inst.Undo()
	}
	a.ops = a.ops[:n]
	a.torn = nil
}

// involved returns the objects that the handler used.
func (a *Handler) involved() iter.Seq[*Object] {
	return func(yield func(*Object) bool) {
		if a.Object != nil && !yield(a.Object) {
			return
		}
		for _, o := range a.used {
			if !yield(o) {
				return
			}
		}
	}
}

// Used returns the ids of the objects that the handler has used.
func (a *Handler) Used() (ids []do.ID) {
	for o := range a.involved() {
		if !o.UberDOG {
			ids = append(ids, o.ID)
		}
	}
	return ids
}

// Change names objects that the handler has kept from earlier, so that its changes there leave with the rest. Its own
// object, and those that it finds or makes, need not be named.
func (s *State) Change(objects ...*do.Object) error {
	if _, err := s.Scheduler.Handler(); err != nil {
		return fmt.Errorf("repository: change: %w", err)
	}
	for _, x := range objects {
		o, err := s.Record(x, "change")
		if err != nil {
			return err
		}
		o.use()
	}
	return nil
}

// Record returns the record of a Go object that the game wants to use.
func (s *State) Record(x *do.Object, verb string) (*Object, error) {
	if err := s.CheckLoop(verb, x.ID()); err != nil {
		return nil, err
	}
	if s.Scheduler.Closed.Load() {
		return nil, fmt.Errorf("repository: %s %s: %w", verb, x.ID(), ErrClosed)
	}
	if err := s.OnlyFields(); err != nil {
		return nil, fmt.Errorf("repository: %s %s: %w", verb, x.ID(), err)
	}
	o := s.recordOf(x)
	if o == nil || o.Instance == nil || o.isDeleting() || o.Instance.Object() != do.InstanceOf(x).Object() {
		return nil, fmt.Errorf("repository: %s %s: %w", verb, x.ID(), ErrNoObject)
	}
	o.checkNamed(false)
	return o, nil
}

// recordOf returns the record with the id of a Go object, or nil. Mostly that is the running handler's own.
func (s *State) recordOf(x *do.Object) *Object {
	if a := s.running(); a != nil && a.Object != nil && a.Object.Runs && a.Object.ID == x.ID() {
		return a.Object
	}
	return s.Objects[x.ID()]
}

// Equal compares encoded values. An unset value, nil, equals only itself.
func Equal(a, b []byte) bool { return (a == nil) == (b == nil) && bytes.Equal(a, b) }
