package aicore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/tracking"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/sys/throttle"
	"github.com/otpd/otpd/wire"
)

// A tick is one run of a game loop. It is a Handler that never waits and is never repeated. Its changes leave as one
// write for each object, so that a refusal concerns that object alone. It may therefore not change what the database
// keeps, except inside Atomic. If it does, it loses all that it has not sent but its steps.
//
// The visits of TickEach are transactions instead: see visit.go.

var (
	// ErrTick is wrapped by errors about what a tick cannot do.
	ErrTick = errors.New("not possible in a tick")
	// ErrLate is reported when the ticks of a game loop keep being late.
	ErrLate = errors.New("ticks are late")
)

var errTickWaits = fmt.Errorf("%w: a tick cannot wait; start work that waits with repo.Do(func(ctx context.Context) "+
	"error { ... })", ErrTick)

const (
	maxYield    = 2                       // for so many periods at most, a tick waits for the output of the one before
	lateFor     = int64(3 * time.Second)  // lateness is reported when it has lasted so long
	lateEnds    = int64(time.Second)      // it has ended when ticks were on time for so long
	lateAgain   = time.Minute             // the least time between two reports of it
	reportAgain = int64(10 * time.Second) // the least time between two reports of refusals in one class
)

// TickCounts counts the ticks of all game loops of a process. It can be read on any goroutine.
type TickCounts struct {
	Ticks atomic.Uint64
	Late  atomic.Uint64 // ticks that began a whole period or more after they were due
}

// ticker is a game loop.
type ticker struct {
	s      *State
	name   string
	period int64
	last   int64 // when the last tick was due, or the periods that it has made up for
	due    int64 // when the running tick was due, or the running part of one that is spread
	skims  bool  // its visits do not look at large fields: see skimmed.go
	takes  bool  // it has asked for inputs
	kinds  visitKinds

	lateSince, lateLast int64 // 0: never
	lateReported        throttle.Limiter

	reported map[refusalKind]*Repeats
}

// refusalKind groups errors, which a game loop tends to repeat in each tick and for each object.
type refusalKind struct {
	class *do.Class // nil: the error of the tick itself
	field *do.Field // nil: not known
	panic bool      // it must not hide behind an ordinary error
}

// Repeats limits the reports of one kind of error.
type Repeats struct {
	next   int64 // when the next one is reported
	unsaid int
}

// Admit returns the error to report, with the number of those that were left out, or nil if it is too early.
func (r *Repeats) Admit(err error, now int64) error {
	if now < r.next {
		r.unsaid++
		return nil
	}

	if r.unsaid > 0 {
		err = fmt.Errorf("%w (and %d like it since the last report)", err, r.unsaid)
	}
	r.next, r.unsaid = now+reportAgain, 0
	return err
}

// StartTicks runs fn as a tick each period. dt is the game time since the tick before, a multiple of period.
func (s *State) StartTicks(period time.Duration, fn func(ctx context.Context, dt time.Duration) error) *Timer {
	t := s.newTicker(repository.FuncName(fn), period)
	task := func(ctx context.Context) error {
		if dt := t.begin(); dt > 0 {
			if t.takes {
				s.announceDue(t.last, t.period)
			}
			return fn(ctx, dt)
		}
		return nil
	}
	x := s.gameTimer(t.period, t.period, fn, func() *Handler { return t.newHandler(task) })
	x.due.KeepsPhase, x.due.Yields, x.due.Patience = true, s.Config.Writing, maxYield*t.period
	return x
}

// newHandler returns one tick of the game loop. Its run counts as sent from the start, since it is never repeated.
func (t *ticker) newHandler(task func(context.Context) error) *Handler {
	return &Handler{What: t.name, Task: task, tick: t, run: run{sent: true}}
}

// announceDue adds the timetable of the running tick to its sets, so that agents can read inputs just before the next
// part. That of a slow tick is of no use to them.
func (s *State) announceDue(due, step int64) {
	if step <= int64(time.Second) {
		s.Phase.Due = due
		s.Phase.Step = uint32(step)
	}
}

func (s *State) newTicker(name string, period time.Duration) *ticker {
	return &ticker{
		s: s, name: name, period: int64(max(period, time.Millisecond)), last: s.Now(),
		reported: make(map[refusalKind]*Repeats), kinds: visitKinds{other: make(map[visitKind]int)},
	}
}

// begin counts a tick and returns its dt. That is 0 if the tick before began so late that it has covered this period,
// too.
func (t *ticker) begin() time.Duration {
	now := t.s.Now()
	periods := (now - t.last) / t.period
	skipped := t.s.Config.SkippedTo != nil && t.s.Config.SkippedTo() > t.last
	t.last += periods * t.period
	if skipped {
		periods = min(periods, 1)
	}
	t.due = t.last
	dt := time.Duration(periods * t.period)
	switch {
	case periods == 0:
		return 0
	case periods > 1:
		t.late(dt)
	case now-t.lateLast >= lateEnds:
		t.lateSince = 0
	}
	t.s.TickCounts.Ticks.Add(1)
	return dt
}

func (t *ticker) late(dt time.Duration) {
	now := t.s.Now()
	t.s.TickCounts.Late.Add(1)
	if t.lateLast = now; t.lateSince == 0 {
		t.lateSince = now
	}
	if now-t.lateSince < lateFor || !t.lateReported.Allow(time.Unix(0, now), lateAgain) {
		return
	}
	t.s.Report(&repository.HandlerError{Handler: t.name, Tick: true, Err: fmt.Errorf(
		"%w since %s: the last one took the place of %d with a period of %s; do less in ticks and handlers, or choose "+
			"a longer period",
		ErrLate, time.Duration(now-t.lateSince).Round(time.Second), int64(dt)/t.period, time.Duration(t.period))})
}

// report reports an error about an object and a field, either of which may be nil, unless one of its kind was reported
// a moment ago.
func (t *ticker) report(o *Object, f *do.Field, err error) {
	e := &repository.HandlerError{Handler: t.name, Tick: true, Err: err}
	kind := refusalKind{field: f, panic: errors.Is(err, repository.ErrPanic)}
	if o != nil {
		e.Class, e.DO, kind.class = o.Class.Name(), o.ID, o.Class
	}
	r := t.reported[kind]
	if r == nil {
		r = new(Repeats)
		t.reported[kind] = r
	}
	e.Err = r.Admit(err, t.s.Now())
	if e.Err != nil {
		t.s.Report(e)
	}
}

// refused reports that a State has refused a write of a tick. An object that went is no error, and a lost link is
// reported elsewhere.
func (t *ticker) refused(w *Write, r Refusal) {
	o := w.Lead()
	var names []string
	for i := range w.Ops {
		if w.Ops[i].Object.ID == r.ID {
			o = w.Ops[i].Object
		}
	}
	if o.Gone || went(r.Err) || errors.Is(r.Err, wire.CodeLinkLost) {
		return
	}
	for i := range w.Ops {
		if p := &w.Ops[i]; p.Object == o {
			for _, x := range repository.OncePerField(p.Old) {
				names = append(names, x.Field.Name)
			}
		}
	}
	t.report(o, nil, fmt.Errorf("repository: %s {%s}: %w", w.describe(), strings.Join(names, ", "), r.Err))
}

// inPlainTick reports whether the handler is a tick or a visit, and outside of Atomic. a may be nil.
func (a *Handler) inPlainTick() bool { return a != nil && a.tick != nil && a.atomics == 0 }

// inTick reports whether the handler is a tick, and in no transaction. a may be nil.
func (a *Handler) inTick() bool { return a.inPlainTick() && !a.visit }

// NotInTick refuses a tick for something that it may only do inside Atomic, such as "insert a row".
func (s *State) NotInTick(what string) error {
	a := s.running()
	if !a.inTick() {
		return nil
	}

	return a.Abort(fmt.Errorf("%w: repo.Tick is not a transaction; %s inside ai.Atomic(ctx, func(ctx context.Context) "+
		"error { ... }), or in ai.TickEach", ErrTick, what))
}

// MayWait returns why the caller cannot wait: it is no handler, or a tick.
func (s *State) MayWait() error {
	a, err := s.CurrentHandler()
	if err == nil && a.tick != nil {
		return errTickWaits
	}
	return err
}

// needsAtomic reports whether the database keeps a field, and not only its latest value counts.
func needsAtomic(f *do.Field) bool { return tracking.ScopeOf(f.Keywords) == tracking.Stored }

// checkTickSets refuses a tick's change of a field that needs Atomic.
func (o *Object) checkTickSets(m fields.Map, removed []fields.Number) (bad *do.Field, err error) {
	check := func(f *do.Field, _ []byte) {
		if f != nil && needsAtomic(f) {
			bad = f
		}
	}
	for it := m.Iter(); it.Next(); {
		if f := o.Class.Field(it.Number()); f != nil && f.Kind == do.FieldMolecular {
			_ = f.Split(it.Value(), check) // the Go object has encoded it
		} else {
			check(f, nil)
		}
	}
	for _, n := range removed {
		check(o.Class.Field(n), nil)
	}
	if bad == nil {
		return nil, nil
	}
	return bad, fmt.Errorf("repository: save %s of %s: %w", bad, o.ID, o.s.NotInTick("change db fields"))
}

// reportedError is an error that a tick need not report again if it returns it.
type reportedError struct{ error }

func (e reportedError) Unwrap() error { return e.error }

// refuseChanges undoes the unsaved changes of an object, of which a tick may not send one. It is reported here, since
// the game may ignore the error that Save or Walk returns.
func (a *Handler) refuseChanges(o *Object, f *do.Field, err error) error {
	if errors.Is(err, ErrTick) { // the end of the tick undoes it with the rest
		a.involve(o)
		a.mustRetry = reportedError{err}
	} else {
		o.Instance.Undo()
	}

	a.tick.report(o, f, err)
	return reportedError{err}
}

// finishTick sends what a tick did, even if it has failed.
func (a *Handler) finishTick(err error) {
	if a.s.Scheduler.Closed.Load() {
		return
	}

	refused := a.mustRetry
	a.findStrays()
	a.sendTick()
	a.unshare()
	a.s.Phase = wire.Phase{}
	if refused == nil || !errors.Is(err, refused) {
		a.tick.failed(nil, err)
	}
}

// failed reports what the game's function has returned for an object, which may be nil.
func (t *ticker) failed(o *Object, err error) {
	if err == nil {
		return
	}
	if _, reported := errors.AsType[reportedError](err); !reported {
		t.report(o, nil, err)
	}
}

// sendTick sends what the tick has done so far, in one write for each object. Of a visit, that is only what needs no
// transaction.
func (a *Handler) sendTick() {
	s := a.s
	s.ticked = s.ticked[:0]
	for o := range a.touched {
		s.ticked = append(s.ticked, o)
	}
	if !a.visit && a.dropsChanges(s.ticked) {
		s.ticked = slices.AppendSeq(s.ticked[:0], a.involved())
	}
	a.sendUnstored(s.ticked, unstoredScopes)
}

// unstored has the fields that a tick can change without a transaction.
const unstoredScopes = tracking.Steps | tracking.Memory

// sendUnstored sends the ops of a tick, and the changes of some objects. They have no changes outside of a scope.
func (a *Handler) sendUnstored(objects []*Object, scope tracking.Scope) {
	visit := a.visit
	a.visit, a.sending = false, scope
	if scope&tracking.Steps != 0 {
		a.followSteps(objects)
	}
	a.sendByObject(objects)
	a.visit, a.sending = visit, 0

	// A visit ends here, while a tick may go on.
	if visit && (scope != tracking.Steps || a.Object.Instance.Plan.StepsHaveContainers) {
		a.unshare()
	}
}

// scopeToTake returns which fields of an object may have changes that the handler takes now. a may be nil.
func (a *Handler) scopeToTake(o *Object) tracking.Scope {
	if a != nil && a.sending != 0 {
		return a.sending
	}
	return a.scopeFor(o)
}

// dropsChanges undoes all but the steps of a tick that has done something outside of Atomic which needs a transaction,
// and reports whether it has. The rest may be the other half of that. objects are those that it may have changed.
func (a *Handler) dropsChanges(objects []*Object) bool {
	for _, o := range objects {
		if o.Instance == nil || o.Gone || a.mustRetry != nil || a.dropped {
			continue
		}

		o.Instance.EachChangedIn(tracking.Stored|tracking.Large, func(f *do.Field, _ []byte, _ error) {
			err := fmt.Errorf("repository: save %s of %s: %w", f, o.ID, a.s.NotInTick("change db fields"))
			_ = a.refuseChanges(o, f, err)
		})
	}

	_ = a.checkCopies() // it sets mustRetry
	if a.mustRetry == nil && !a.dropped {
		return false
	}

	if !isTransit(a.mustRetry) {
		a.tick.failed(nil, a.mustRetry)
	}
	a.undoExceptSteps()
	a.dropped, a.copies = true, copies{}
	return true
}

// sendByObject sends the ops of a tick, and the changes of some objects.
func (a *Handler) sendByObject(objects []*Object) {
	if slices.ContainsFunc(a.ops, Op.ejects) {
		a.sendTickAsOne(objects)
		return
	}

	ws := &a.s.Writes
	var messages []Op
	send := func(ops []Op) {
		if ops[0].Object.UberDOG {
			messages = append(messages, ops...)
			return
		}
		a.s.Waking.noteSending(a, ops)
		ops = mergeSets(ops)
		if !onlyMoves(ops) {
			ws.s.loans.beforeEffect(a)
		}
		if slices.ContainsFunc(ops[1:], func(p Op) bool { return p.Object != ops[0].Object }) {
			ws.send(&Write{Ops: ops, tick: a.tick})
		} else if sent := ws.s.lane.send(a, ops); !sent {
			ws.sendOrHold(&Write{Ops: ops, tick: a.tick})
		}
	}
	var last map[*Object]*Write
	a.gatherWithdrawals(objects)
	if len(a.ops) > 0 {
		a.gatherDeleted()
		a.gatherForEvents()
		var writes []*Write
		writes, last, messages = splitByObject(a.take())
		for o := range a.involved() {
			if w := last[o]; w != nil {
				ops, _ := o.TakeChanges() // a refusal is reported
				w.Ops = append(w.Ops, ops...)
			}
		}
		for _, w := range joinWithdrawals(writes) {
			send(w.Ops)
		}
	}
	for _, o := range objects {
		if last[o] != nil {
			continue
		}
		ops, _ := ws.s.lane.takeChanges(o) // a refusal is reported
		if len(ops) > 0 {
			send(ops)
		}
	}
	if len(messages) > 0 {
		ws.s.loans.beforeEffect(a)
		ws.Emit(messages, &Write{})
	}
}

// splitByObject makes writes that concern one object each, and returns what goes to no State separately. Creations,
// moves, deletions and events stay in their order. A set joins the last write of its object.
func splitByObject(ops []Op) (writes []*Write, last map[*Object]*Write, messages []Op) {
	last = make(map[*Object]*Write, len(ops))
	for i, p := range ops {
		if p.Kind == OpSend || p.Object.UberDOG {
			messages = append(messages, p)
			continue
		}
		if w := last[p.Object]; w != nil && (p.joinsLastWrite() || w == writes[len(writes)-1]) {
			w.Ops = append(w.Ops, p)
			continue
		}
		w := &Write{Ops: ops[i : i+1 : i+1]}
		writes, last[p.Object] = append(writes, w), w
	}
	return writes, last, messages
}

// joinsLastWrite reports whether an op of a tick may pass those of other objects. The step of an object that can hide
// does, because its State has to get the step together with the hiding.
func (p *Op) joinsLastWrite() bool {
	step := p.walked && p.Object.Class.Marks().Has(fields.Hidden)
	return !p.behindEvent && (p.Kind == OpSet || p.Kind == OpUnset || step)
}

// Atomic runs fn in the running handler of the repository that ctx is from. If fn fails, what it did is undone. In a
// tick, what it did leaves at once, as one write. In another handler that leaves with the rest.
func Atomic(ctx context.Context, fn func(ctx context.Context) error) error {
	of := handlerOf(ctx)
	if of == nil {
		return fmt.Errorf("repository: atomic: %w", loop.ErrNoHandler)
	}
	a, err := of.s.CurrentHandler()
	if err != nil {
		return fmt.Errorf("repository: atomic: %w", err)
	}
	if err := a.mayBeAtomic(); err != nil {
		return err
	}
	return a.atomic(a.inPlainTick(), func() error { return fn(ctx) })
}

func (a *Handler) mayBeAtomic() error {
	if err := cmp.Or(a.s.OnlyFields(), a.message.checkAtomic()); err != nil {
		return fmt.Errorf("repository: atomic: %w", err)
	}
	return nil
}

// atomic is Atomic. sends says that the handler is a tick, and sends its transaction when fn has succeeded.
func (a *Handler) atomic(sends bool, fn func() error) error {
	if sends {
		a.s.loans.beforeEffect(a)
		a.findStrays()
	}
	if sends && (!a.visit || a.onlyWalks(false)) {
		a.sendTick()
	}
	if !a.inTick() {
		if err := a.gatherAll(); err != nil {
			a.tear(err) // it is about earlier changes, but the game takes it for the failure of fn
			return err
		}
	}

	if !sends {
		return a.allOrNothing(fn, func() error { return nil })
	}

	a.s.Waking.halfSeen.inside = nil // an earlier Atomic may have panicked
	err := a.allOrNothing(func() error {
		if err := fn(); err != nil {
			return cmp.Or(a.s.Waking.checkSeen(a), err) // it may have failed for what it did not see
		}
		return nil
	}, a.checkInTick)
	if err == nil {
		a.sendAtomic()
	} else if !a.visit { // only fn was refused
		a.mustRetry = nil
	}
	return err
}

// sendAtomic sends the present transaction of a tick as one write.
func (a *Handler) sendAtomic() {
	s := a.s
	s.loans.beforeEffect(a)
	a.keepVariables()
	a.sealStarts()

	st, isVisit := a.starts, a.visit
	a.starts = starts{cleared: st.cleared + 1}
	a.watchVariables()

	writes := s.Writes.Emit(a.take(), &Write{tick: a.tick, order: order{by: a, sends: len(st.list) > 0}})
	if len(st.list) == 0 && (!isVisit || len(st.variables) == 0) {
		return
	}

	whenSettled(writes, func(err error) {
		if err != nil && !isUnknown(err) {
			st.undoVariables()
		}
		st.end(s, err)
	})
}

// allOrNothing runs fn, gathers its changes and checks them. After an error or a panic it undoes what fn did since it
// began, or since it last waited. The objects must have no unsaved changes before.
func (a *Handler) allOrNothing(fn, check func() error) error {
	if a.visit && a.atomics == 0 { // a failure of fn must not undo what came before
		if err := a.gatherUnseen(); err != nil {
			a.tear(err)
			return err
		}
	}

	before, failed, takes, done := len(a.ops), len(a.failedCalls), a.takes, false
	a.atomics++
	mark, hadStarts := a.markStarts(), len(a.starts.list) > 0
	defer func() {
		defer func() { a.atomics-- }()
		if done {
			return
		}

		a.forgetLost(takes, before > 0 || hadStarts)
		if a.takes != takes {
			before, failed = 0, 0
		}
		a.failedCalls = a.failedCalls[:min(failed, len(a.failedCalls))]
		started := a.takeStarts(mark)
		a.dropStarts(&started)
		a.undoAfter(before)
		a.undoStrays()
	}()
	err := fn()
	if err == nil {
		err = a.gatherAll()
	}
	if err == nil {
		err = check()
	}
	done = err == nil
	return err
}

// checkInTick completes and checks what Atomic has done in a tick.
func (a *Handler) checkInTick() error {
	if err := a.s.Waking.checkSeen(a); err != nil {
		return err
	}
	if err := a.checkCopies(); err != nil {
		return err
	}
	if err := a.checkOps(); err != nil {
		return err
	}
	if err := a.followPositions(); err != nil {
		return err
	}
	return a.checkDecided()
}

// checkDecided refuses changes of objects in doubt, for which a handler would have waited.
func (a *Handler) checkDecided() error {
	for i := range a.ops {
		if o := a.ops[i].Object; o != nil && o.Doubt != nil {
			return fmt.Errorf("repository: atomic: %s: %w", o, clusterError{&wire.Error{
				Code: wire.CodeConflict, Text: "an earlier change of it has no outcome yet; try again in the next tick",
			}})
		}
	}
	return nil
}
