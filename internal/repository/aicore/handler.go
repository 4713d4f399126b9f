package aicore

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/tracking"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// Handler is a piece of the game's code, from the moment when it is due until its outcome is known. It may take several
// runs: run.go has what belongs to one of them, and retry.go says when there is another.
//
// Its life is Spawn, Perform, finish and ended. The last of these either retries it, or tells its caller. The parts of
// the engine have their say in that life through the methods in stations.go.
type Handler struct {
	s *State

	// What it runs: the On method of Field with Arg, or else Task. These are set before Spawn.
	Field  *do.Field
	Arg    []byte
	Task   func(ctx context.Context) error
	What   string  // names a Task in errors and logs
	Object *Object // whose handler it is; nil: none

	// What has started it. Call, timer and handlerZones.zone exclude each other.
	Call      *Incoming // the call that it answers
	timer     *Timer    // the timer that has fired
	tick      *ticker   // the game loop whose tick it is. A tick never waits, and has one run
	tenure    *tenure   // with which its timers end; nil: it is neither OnRunHere nor one of its timers
	starter   *starter  // the run that has started it by a timer or by Do; nil: none has
	From      Caller
	visit     bool // it is a visit of TickEach, which is a transaction
	steps     bool // it handles an input, so its change may take the lane
	forAI     bool // it handles an event that this side was sent as the object's AI
	missed    bool // it handles a value that was set earlier, when this side was not told
	AtStart   bool // it runs at every start of the game: it is Restore, or Start has asked for it
	Unhurried bool // HangTimeout does not apply to it
	Durable   bool // its work is stored, so another process does it if this one is cut off
	overtakes bool // its requests do not wait for the writes of their object: see SaveAfter
	reusable  bool // its method takes no context, so the game cannot have kept a reference to it

	// Who is told of its end.
	After   func(error)     // is called once, when no other run follows
	Refused func(err error) // tells a waiting caller why it failed; nil if Call is answered instead, or nobody waits
	replied bool            // the caller of Call has been sent the error

	job *JobRun // that it performs; nil: none

	waitedFor bool // After is that of DoWait: see confirm.go

	routine loop.Routine // its Number is new whenever it is spawned, and when it starts after a wait

	// Only in the last handler of an object.
	deadline int64     // unix nanoseconds; 0 for all other handlers
	lastSets *lastSets // of its object, until it begins; nil: none
	last     lastChanges

	// What the parts keep.
	handlerZones
	handlerHandBack
	work *sessionWork // in which it counts; nil: it runs for no session

	// Its place among the other handlers.
	arrival  uint64 // its number when it was first about to start, by which its line is sorted
	queuedAt int64  // when a write of it was first queued; 0: never
	busy     bool   // it counts in timer.busy
	fired    bool   // its first run has passed claimTimer
	turn     *turn  // not nil: it is in its line, and has not started its next run

	run // the present run. Between two runs it is the next one, and still empty

	// What outlasts a run.
	leftRecord bool // it has stored something that the game's next start could find: see atstart.go
	retries    retries
	usedBefore []*Object // the objects of the last run, until the next one starts
}

// changeHandler returns the handler for a state field that has changed, or for an event. These come with every value of
// every moving object, so those whose method takes no context, and cannot keep one, are reused.
func (o *Object) changeHandler(f *do.Field, before []byte, n repository.News) *Handler {
	if o.Behaviour.TakesContext(f.Number) {
		return &Handler{Object: o, Field: f, Arg: bytes.Clone(before), missed: n == repository.Earlier}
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

// maxSpare is how many handlers are kept for reuse.
const maxSpare = 256

// Caller is the sender of the event or call that a handler handles: the channel of a session or process, and the
// account that the agent has added (rule 91). It is zero for tasks and callbacks.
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
	Acted    bool // its handler may have had an effect, so no other AI must run the call
}

// Perform makes one run of the handler, on the current coroutine.
func (a *Handler) Perform() {
	if !a.start() {
		return
	}

	a.begun = true
	a.watchVariables()
	reply, err := a.invoke()
	if len(a.starts.list) > 0 {
		a.keepVariables()
	}
	a.setBusy(false)

	if a.tick != nil {
		a.finishTick(err)
		return
	}
	a.finish(reply, a.outcome(err))
}

// start waits until the run can begin. It reports false if the game's code is not to be called, in one of these ways:
// a tick is left out, drop ends the handler silently, reject answers a call that has expired, and abort ends the run
// with an error, after which there may be another run.
func (a *Handler) start() bool {
	if a.retries.total == 0 {
		a.arrival = a.routine.Number
	}
	if a.tick != nil && a.wouldWait() { // the next tick gets a larger dt
		a.setBusy(false)
		return false
	}

	waited, err := a.awaitStart()
	if err != nil {
		a.abort(err)
		return false
	}
	if (a.retries.total > 0 || waited) && !a.expired() {
		a.startAfresh()
	}
	a.leaveLine()

	if a.expired() { // perhaps during startAfresh, which can wait
		a.reject(&wire.Error{Code: wire.CodeTimeout})
		return false
	}
	if claimed := a.claim(); !claimed {
		a.setBusy(false)
		a.drop()
		return false
	}
	if err := a.refusal(); err != nil {
		a.abort(err)
		return false
	}

	a.awaitDoomed()  // only OnDisable and OnDelete wait here, and nothing refuses those
	a.undoSuspects() // the run must not take the leftovers of a failed handler for its own changes
	return true
}

// abort ends a run whose code has not been called. The error may lead to another run.
func (a *Handler) abort(err error) {
	a.setBusy(false)
	a.ended(err)
}

// startAfresh prepares a run before which other handlers have had their turn.
func (a *Handler) startAfresh() {
	_ = a.AwaitDoubts() // if the repository is closed, the next wait fails
	a.routine.Number = a.s.Scheduler.NewNumber()
	a.usedBefore = nil
	a.waited = false // the game's code has seen nothing yet
}

// outcome returns the error of a run whose code has returned err. That does not count if the run has to be repeated.
func (a *Handler) outcome(err error) error {
	if a.s.inheritedDoubts > 0 && err != nil && a.repeatable() && !errors.Is(err, repository.ErrPanic) {
		err = cmp.Or(a.checkInherited(), err) // it may have drawn its error from an old value
	}
	if need, ok := errors.AsType[*asleepError](a.mustRetry); ok {
		a.s.Waking.findWalker(a, need)
	}

	if a.mustRetry != nil {
		err = a.mustRetry
	} else if a.mayRetry != nil && a.hasRunsLeft() && !errors.Is(err, repository.ErrPanic) {
		err = a.mayRetry
	}

	if a.s.Scheduler.Closed.Load() && !errors.Is(err, loop.ErrClosed) {
		err = errors.Join(err, loop.ErrClosed)
	}
	return err
}

// expired reports whether the handler answers a call that nobody waits for any more. To run it would keep a full
// process full.
func (a *Handler) expired() bool {
	return a.Call != nil && a.Call.Deadline != 0 && a.Call.Deadline <= a.s.Now()
}

// invoke calls the game's code. If Config.Recover is set, a panic is the handler's error. Otherwise it ends the
// process, with the stack of the coroutine, which the loop's stack does not show.
func (a *Handler) invoke() (reply []byte, err error) {
	defer func() {
		p := recover()
		if p != nil && !a.s.Config.Recover {
			panic(fmt.Errorf("%w: %v\n%s", repository.ErrPanic, p, debug.Stack()))
		}
		if p != nil {
			reply, err = nil, panicked(p)
			a.s.health.panics++
		}
	}()
	ctx := a.routine.Context()
	if a.Task != nil {
		return nil, a.Task(ctx)
	}
	return a.Object.Behaviour.HandleThrough(ctx, a.Object.Instance, a.Field.Number, a.Arg, a.around())
}

// finish sends what the handler did, or undoes it.
func (a *Handler) finish(reply []byte, err error) {
	if err == nil {
		err = a.checkCopies()
	}
	if err == nil {
		err = a.gatherToSend()
	}
	if err == nil && a.generates() {
		err = a.s.Waking.finishTerrain(a)
	}
	if err == nil && a.After != nil {
		err = a.CommitLast()
	}
	if err == nil {
		err = a.checkQueue()
	}
	a.unshare()
	if a.deadline != 0 {
		a.s.lastWrites.End(a.Object)
	}
	if err != nil {
		a.undo()
		a.undoStrays()
		a.fail(err)
		return
	}
	a.send(reply)
}

// checkQueue refuses changes that would follow queued writes while there are too many of those, or they wait for too
// long.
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

// newWrite returns a write that builds on what the handler has used. One that cannot run again and has nothing left to
// do builds on nothing: an error would only deny what it has done. The same goes for one that has queried: it is
// repeated only where it would fail.
func (a *Handler) newWrite(does bool) *Write {
	w, repeatable := &Write{}, a.repeatable()
	w.sends = a.starts.awaitsOutcome()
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
	return a.Call != nil && a.Object != nil && !a.Object.UberDOG
}

// fail ends a run with an error. If the handler may have drawn that from a write that has no answer yet, its caller is
// told only after that answer. If it is a refusal, the handler runs again instead.
func (a *Handler) fail(err error) {
	w := a.newWrite(false)
	if !w.repeats || a.failsAtOnce(err) || !a.s.Writes.dependsOnChanges(w) {
		a.ended(err)
		return
	}

	if a.answersByState() {
		reply, _ := PublicReply(a.Call, err)
		w.Call, w.Reply, w.Owner = a.Call, &reply, a.Object
	}
	whenSettled(a.s.Writes.Emit(nil, w), func(refused error) {
		if builtOnRefused(refused) && a.retry(retryable(refused)) {
			return
		}
		a.replied = w.Reply != nil && refused == nil
		a.ended(err)
	})
}

// failsAtOnce reports whether an error holds whatever becomes of earlier writes, or cannot wait for their answers.
func (a *Handler) failsAtOnce(err error) bool {
	internal := a.routine.Parent == nil && (a.After != nil || a.Refused != nil) // the library acts on the error at once
	creating := a.Object != nil && a.Object.Creating != nil
	return internal || creating || errors.Is(err, errStale) || errors.Is(err, repository.ErrPanic) || isShed(err) ||
		errors.Is(err, wire.CodeAsleep)
}

// dependsOnChanges reports whether a new write would be refused with an unanswered one that changes something.
func (ws *writes) dependsOnChanges(w *Write) bool {
	return slices.ContainsFunc(ws.predecessorsOf(w), func(e earlier) bool { return e.depends && len(e.Ops) > 0 })
}

// awaitDoomed lets the last handler of an object wait for the writes that changed it together with others. They are
// likely to be refused, and the handler could not run again if it built on them.
func (a *Handler) awaitDoomed() {
	if a.deadline == 0 || a.Object == nil || !a.Object.Gone {
		return
	}
	var doomed []earlier
	for _, x := range slices.Compact(slices.Clone(a.Object.Unanswered)) {
		withOthers := slices.ContainsFunc(x.Ops, func(p Op) bool { return p.Object != a.Object })
		if (x.by != nil && !x.has(OpDelete) && withOthers) || a.lastSets.mayBeRefused(x) {
			doomed = append(doomed, earlier{Write: x})
		}
	}
	w := &Write{}
	if a.s.Writes.follow(w, doomed); w.Queued() {
		wait := &loop.Waiter{What: a.name(), Context: a.routine.Context()}
		whenSettled([]*Write{a.s.Writes.post(w)}, func(error) { a.s.Scheduler.Wake(wait, nil, nil) })
		_, _ = a.s.Scheduler.Await(wait, a.s.Now()+int64(repository.LastTime)/5) // it runs in any case
	}

	a.lastSets.dropRefusedValues()
	a.lastSets = nil
}

// ended is called when the changes of a run were applied or undone. If the run has used old values, the handler runs
// again, here or in its object's next AI. Otherwise whoever waits for the handler is told.
func (a *Handler) ended(err error) {
	a.endObserver(err)
	if passed := a.passOn(err); passed {
		return
	}
	if err != nil && a.retry(err) {
		return
	}

	a.endStarts(err)
	err = a.finalError(err)
	if err != nil && !a.isOrphaned() {
		err = a.tellFailure(err)
	}
	a.callAfter(err)

	a.routine.EndContext()
	a.recycle()
}

// tellFailure answers the caller of a handler that has failed, and reports the error unless After will get it. It
// returns the error with what the caller was told.
func (a *Handler) tellFailure(err error) error {
	if a.retries.gone > 0 && errors.Is(err, repository.ErrNoObject) {
		// the first run has failed with the State's answer
		err = fmt.Errorf("%w: %w", err, &wire.Error{Code: wire.CodeNoObject})
	}
	if concealed := a.refuse(err); concealed {
		err = fmt.Errorf("%w (%w)", err, repository.ErrConcealed)
	}
	if a.Call != nil && !errors.Is(err, repository.ErrPanic) {
		err = fmt.Errorf("%w: %w", repository.ErrAnswered, err)
	}

	if a.After == nil && !isExpected(err) {
		a.s.Report(a.failed(err))
	}
	return err
}

// callAfter tells After of the handler's end. For DoWait, a success has to be stored first.
func (a *Handler) callAfter(err error) {
	if err == nil && a.waitedFor {
		a.confirm(func(err error) { a.s.callBack(a.After, err) })
	} else if a.After != nil {
		a.s.callBack(a.After, err)
	}
}

// recycle releases what a handler that has ended still has, and keeps it for reuse if it can.
func (a *Handler) recycle() {
	s := a.s
	a.leaveParts()
	a.leaveLine()

	if a.reusable && len(s.Spare) < maxSpare {
		*a = Handler{Arg: a.Arg[:0]}
		s.Spare = append(s.Spare, a)
	}
}

// Abandon implements loop.Handler.
func (a *Handler) Abandon(err error) { a.ended(err) }

// gatherAll appends what changed on the objects that the handler used.
func (a *Handler) gatherAll() error {
	if a.mustRetry != nil {
		return a.mustRetry
	}
	if err := a.lost.check(); err != nil {
		return err
	}
	a.useInherited()
	if a.torn != nil {
		return a.torn
	}
	a.findStrays()
	if err := a.checkWhole(); err != nil {
		return err
	}
	for o := range a.touched {
		if err := a.gather(o); err != nil {
			return err
		}
	}
	if err := a.s.transits.checkLatest(a); err != nil {
		return err
	}
	if err := a.checkLatestAbroad(); err != nil {
		return err
	}
	if err := a.checkPaidOps(); err != nil {
		return err
	}
	if a.s.inheritedDoubts > 0 {
		return a.checkInherited()
	}
	return nil
}

// gather appends what changed on o since its last save.
func (a *Handler) gather(o *Object) error {
	if o.Gone {
		if a.s.Zones.hasPaged.Load() && o.ChangedAfterEnd(o.InDatabase) {
			a.notePaid()
		}
		return a.gatherLast(o)
	}
	if a.steps && len(a.ops) == 0 {
		var err error
		a.ops, err = a.s.lane.takeChanges(o)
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

// send sends the ops with the reply. The reply of an AI's object goes through the object's State, in one bundle with
// the effects, so that it cannot overtake them. UberDOGs have no State, so they reply
// when their writes are settled. So does a handler for whose rows that State cannot wait.
func (a *Handler) send(reply []byte) {
	ops := a.take()
	if a.steps {
		if sent := a.s.lane.send(a, ops); sent {
			return
		}
	}

	idle := len(ops) == 0 && a.After == nil && !a.starts.awaitsOutcome()
	if a.Call == nil && idle {
		if len(ops) > 0 {
			a.s.Writes.Emit(ops, nil)
		}
		a.ended(nil)
		return
	}
	switch {
	case a.answersByState() && a.stateConfirms(ops):
		a.Call.Acted = a.acted
		w := a.lastWrite(len(ops) > 0)
		w.Run, w.Call, w.Reply, w.Owner = a, a.Call, new(a.Call.reply(reply)), a.Object
		a.s.Writes.Emit(ops, w)
	case len(ops) == 0 && !a.repeatable(): // as after a Commit: it builds on nothing, see newWrite
		a.answer(reply, nil)
	default:
		w := a.lastWrite(len(ops) > 0)
		a.noteUnconfirmed(ops, w)
		whenSettled(a.s.Writes.Emit(ops, w), func(err error) { a.answer(reply, err) })
	}
}

// answer ends a handler whose reply is not part of its last write. err is that of this write.
func (a *Handler) answer(reply []byte, err error) {
	if err == nil && a.Call != nil {
		a.confirmCall(reply)
	}
	a.ended(retryable(err))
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
		if a.isReplaced() && (errors.Is(err, errStale) || errors.Is(err, repository.ErrNoObject)) {
			err = &wire.Error{Code: wire.CodeNoObject} // the State then asks the object's new AI
		} else if a.lostToAnotherAI(err) {
			err = errHandedOver
		}
		a.Call.Acted = a.HasActed(err)
		var reply wire.CallReply
		reply, concealed = PublicReply(a.Call, err)
		owner := a.Object
		if isShed(err) && a.answersByState() {
			owner = a.s.Writes.absent(owner.ID) // or the answer would join the queue
		}
		switch {
		case a.replied:
		case a.s.handBacks.includes(a) && !a.Call.Acted:
			a.s.handBacks.returnCall(a, reply)
		default:
			a.s.Writes.EmitReply(nil, a.Call, reply, owner)
		}
	case a.Refused != nil:
		a.s.handBacks.inOrder(a, func() { a.s.callBack(a.Refused, err) })
	}
	return concealed
}

// HasActed reports whether a handler that ends with err may have had an effect that cannot be undone.
func (a *Handler) HasActed(err error) bool { return a.sent || errors.Is(err, wire.CodeUnknown) }

// isReplaced reports whether the handler answers a call to an object's AI, has done nothing yet, and this side is not
// the AI any more.
func (a *Handler) isReplaced() bool {
	return a.Call != nil && !a.sent && a.followsObject() && a.s.handBacks.lostObject(a)
}

var errHandedOver = &wire.Error{
	Code: wire.CodeConflict, Text: "an object of the call went to another AI while the call was waiting",
}

// lostToAnotherAI reports whether the handler has failed because another AI runs one of its objects now. If it has done
// something, it must not answer with a code for which the State would have the new AI do that again.
func (a *Handler) lostToAnotherAI(err error) bool {
	missing := errors.Is(err, repository.ErrNoObject) || errors.Is(err, do.ErrDetached)
	refused := a.sent && (went(err) || errors.Is(err, wire.CodeNoAI))
	if (!missing && !refused) || errors.Is(err, wire.CodeUnknown) {
		return false
	}
	for o := range a.involved() {
		if o.wentToAnotherAI() {
			return true
		}
	}
	return false
}

// take returns the ops in the order in which they leave, and removes them.
func (a *Handler) take() []Op {
	a.ops = a.foldRows(a.ops)
	a.rows = rowIndex{}
	if a.zone != nil {
		a.s.Zones.classes.noteSpawned(a.ops)
	}
	a.s.Waking.noteSending(a, a.ops)
	a.ops = delayEvents(a.ops)
	a.s.orderEvents(a.ops)
	ops := deletionsOf(a.ops).setsFirst(a.s.transits.setsFirst(a.ops))
	a.ops, a.failedCalls = nil, nil
	a.takes++
	return ops
}

// SavePoint sends what the handler did so far, and waits until that is applied, since what follows may depend on it. It
// fails the handler if that has changed something stored: see storedwait.go.
func (a *Handler) SavePoint() error { return a.savePoint(a.gatherForWait, false, do.Channel{}) }

// savePoint is SavePoint with a function that gathers and checks the changes. Before a request to a channel it also
// waits for the writes that the request must not overtake.
func (a *Handler) savePoint(gather func() error, request bool, to do.Channel) error {
	if a.tick != nil {
		return fmt.Errorf("repository: wait: %w", errTickWaits)
	}
	if err := cmp.Or(a.mayWait(), a.s.OnlyFields()); err != nil {
		return fmt.Errorf("repository: wait: %w", err)
	}
	a.noteSavePoint()
	if err := a.undoUnless(gather); err != nil {
		return err
	}
	if err := a.checkQueue(); err != nil {
		return err
	}
	ops := a.take()
	if len(ops) == 0 && !request {
		return nil
	}
	w := a.newWrite(true)
	if to.Kind == do.KindObject && !a.overtakes {
		w.about = a.s.Objects[to.ID]
	}
	if a.beforeWrite != nil {
		a.beforeWrite(w)
	}
	if len(ops) == 0 && len(a.s.Writes.predecessorsOf(w)) == 0 {
		return nil
	}
	return a.sendAndWait(ops, w, &loop.Waiter{What: a.name(), Context: a.routine.Context()})
}

// sendAndWait sends ops as the write w and waits until it is applied. If it is refused because of old values, the
// handler may still run again.
func (a *Handler) sendAndWait(ops []Op, w *Write, wait *loop.Waiter) error {
	before, saved := a.sent, a.savedBy(ops)
	changes, stores := len(ops) > 0 || w.Commit != nil, slices.ContainsFunc(ops, Op.stores)
	records := a.AtStart && slices.ContainsFunc(ops, leavesRecord)
	tentative := a.sendsTentatively()
	a.sent, a.wrote = before || changes, a.wrote || len(ops) > 0
	a.noteUnconfirmed(ops, w)
	whenSettled(a.s.Writes.Emit(ops, w), func(err error) { a.s.Scheduler.Wake(wait, nil, err) })
	wait.Delivery, a.awaitsOwnWrite = w.Delivery, changes
	_, err := a.s.Scheduler.Await(wait, a.s.Scheduler.Deadline(wait.Context))
	a.tentative, a.awaitsOwnWrite = tentative, false
	w.restarts = false // if it is still queued, the handler goes on without it
	if changes {
		a.noteSettled(stores || w.Commit != nil, err)
	}
	a.s.Writes.keepOps(w)
	if err == nil {
		a.leftRecord = a.leftRecord || records
		for _, f := range saved {
			a.NoteSaved(f.id, f.number)
		}
	}
	err = retryable(err)
	a.acted = a.acted || (len(ops) > 0 && !errors.Is(err, errStale))
	if errors.Is(err, errStale) {
		a.sent = before
		if builtOnRefused(err) && a.repeatable() { // the game may take the error for its request's, and replace it
			a.mustRetry = err
		}
	}
	return err
}

// undo reverts everything that was not sent.
func (a *Handler) undo() {
	a.undoAfter(0)
	a.failedCalls = nil
	if len(a.starts.list) > 0 {
		a.keepVariables()
		a.undoStarts()
	}
}

// undoAfter reverts everything that was not sent, except for the first n ops.
func (a *Handler) undoAfter(n int) {
	a.useInherited()
	a.adviseOfRefunds(a.ops[n:])

	var held tracking.Held // the game may have these in variables
	for i := len(a.ops) - 1; i >= n; i-- {
		if p := &a.ops[i]; len(p.Old) > 0 && p.Object.Instance != nil && p.Object.Instance.Active {
			held.AddOwn(&p.Object.Instance.Values, 0)
		}
		a.ops[i].undo()
	}
	for o := range a.involved() {
		if o.Instance != nil {
			held.AddSaved(&o.Instance.Values)
		}
	}
	a.undoUnsaved()
	if held.Restore() {
		a.undoUnsaved()
	}

	a.ops = a.ops[:n]
	a.torn = nil
}

// undoUnsaved gives the handler's objects their saved values.
func (a *Handler) undoUnsaved() {
	for o := range a.involved() {
		if o.Instance != nil {
			o.Instance.Undo()
		}
	}
}

// Change names objects that the handler has kept from earlier, so that its changes there leave with the rest. Its own
// object, and those that it finds or makes, need not be named.
func (s *State) Change(objects ...*do.Object) error {
	if _, err := s.CurrentHandler(); err != nil {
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
		return nil, fmt.Errorf("repository: %s %s: %w", verb, x.ID(), loop.ErrClosed)
	}
	if err := s.OnlyFields(); err != nil {
		return nil, fmt.Errorf("repository: %s %s: %w", verb, x.ID(), err)
	}
	o := s.recordOf(x)
	if o == nil || !o.Holds(x) || o.isDeleting() {
		return nil, fmt.Errorf("repository: %s %s: %w", verb, x.ID(), repository.ErrNoObject)
	}
	o.checkNamed(false)
	return o, nil
}

// CheckLoop fails, in dev mode, when the caller is not on the loop.
func (s *State) CheckLoop(verb string, id do.ID) error {
	if err := s.Scheduler.CheckLoop(); err != nil {
		return fmt.Errorf("repository: %s %s: %w", verb, id, err)
	}
	return nil
}

// recordOf returns the record with the id of a Go object, or nil. Mostly that is the running handler's own.
func (s *State) recordOf(x *do.Object) *Object {
	if a := s.running(); a != nil && a.Object != nil && a.Object.Runs && a.Object.ID == x.ID() {
		return a.Object
	}
	return s.Objects[x.ID()]
}
