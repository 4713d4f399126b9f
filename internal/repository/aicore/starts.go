package aicore

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"unsafe"

	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// What a handler starts is part of its transaction: its timers and its functions for Do begin when that is applied, and
// the timers that it stops are only suspended until then. If the transaction is undone, so is all of that, and the
// behaviours that the run has used get back the variables in which they may have noted it.
//
// A wait that cannot be repeated ends the transaction, and so lets them begin. A query does not.

// start is one call of After, Every, Tick, TickEach, Do or Stop.
type start struct {
	timer *Timer // nil: it is a Do
	stops bool   // the timer is to be stopped, and not started
	at    int64  // when the timer is due

	post   func(by *starter) // starts the function of a Do
	cancel func(err error)   // tells the caller of DoThen that it will not run; nil: nobody waits

	used     int      // how many objects the run had used by then
	by       *starter // nil until sealStarts, and for what no handler has started
	ifUndone ifUndone
	undone   bool // its transaction was undone
}

// ifUndone says what becomes of a start whose transaction is undone, unless the handler runs again.
type ifUndone uint8

const (
	// cancelled is the rule.
	cancelledIfUndone ifUndone = iota
	// runsUnpaid follows a wait that has sent changes which are not stored. The function may clean up after them, but
	// not deliver anything stored.
	runsUnpaid
	// runsAnyway follows a stored change or a failed wait, and may be a refund or another attempt. It is also for the
	// timers of hooks, which nobody would start again, and for a timer that starts or stops itself.
	runsAnyway
)

// starts has the starts of one transaction.
type starts struct {
	list      []start
	variables []func() // take back the changes of behaviours' variables, in the order of these changes
	cleared   int      // how often both were emptied
}

// startMark is a position in starts.
type startMark struct{ starts, variables, cleared int }

// errStarterUndone is what the caller of DoThen is told of a function that never runs.
var errStarterUndone = fmt.Errorf("repository: the handler that has started it was undone: %w", context.Canceled)

// starting returns the running handler if what it starts has to wait for its transaction, and otherwise nil.
func (s *State) starting() *Handler {
	a := s.running()
	if a == nil || s.inCallback || a.inTick() || s.Scheduler.Closed.Load() {
		return nil
	}
	return a
}

// addStart adds a start to the present transaction.
func (a *Handler) addStart(x start) {
	x.used = len(a.used)
	x.ifUndone = max(x.ifUndone, a.afterWait)
	if a.sent && a.waitFailed {
		x.ifUndone = runsAnyway
	}
	a.starts.list = append(a.starts.list, x)
}

// beginTimer is called for each timer that the game starts. at is when it is due.
func (s *State) beginTimer(t *Timer, at int64) {
	s.loans.beforeEffect(s.running())
	x := start{timer: t, at: at}

	a := s.starting()
	if running := s.running(); running != nil {
		t.startedBy = running.arrival
		running.tenure.adopt(t)
	}
	if a == nil {
		x.by = s.running().asStarter()
		x.begin(s)
		return
	}

	startsItself := a.What == repository.TaskName && codeOf(a.Task) == t.code
	if a.isOnGenerate() || a.isOnRunHere() || startsItself {
		x.ifUndone = runsAnyway
	}
	t.suspended++
	a.addStart(x)
}

// codeOf identifies a function. All closures of one function literal have the same code.
func codeOf(fn any) uintptr { return reflect.ValueOf(fn).Pointer() }

// Stop cancels a timer of the game, as a part of the running handler's transaction.
func (s *State) Stop(t *Timer) {
	a := s.starting()
	if a == nil || t == nil || t.s == nil || t.stopped || t.startedBy == a.arrival {
		s.StopTimer(t)
		return
	}

	x := start{timer: t, stops: true}
	if a.timer == t {
		x.ifUndone = runsAnyway
	}
	t.suspended++
	a.addStart(x)
}

// StartTask is Do for a caller that may be on any goroutine. post passes a function to the loop, and reports false if
// that is closed. If the caller is the running handler, fn waits for that handler's transaction. It then may wake the
// zones that the handler may, if inherits is set.
func (s *State) StartTask(
	parent context.Context, fn func(context.Context) error, done func(error), inherits bool, post func(func()) bool,
) error {
	var a *Handler
	if s.Scheduler.InHandler() {
		a = s.running()
	}

	var c cause
	if a != nil && inherits {
		c = a.s.Waking.causeOfDo(a)
	}
	send := func(by *starter) bool {
		return post(func() { s.do(parent, &Handler{Task: fn, After: done, cause: c, starter: by}) })
	}

	if a == nil || s.starting() == nil {
		if posted := send(a.asStarter()); !posted {
			return loop.ErrClosed
		}
		return nil
	}

	a.addStart(start{cancel: done, post: func(by *starter) {
		if posted := send(by); !posted && done != nil {
			done(loop.ErrClosed)
		}
	}})
	return nil
}

// begin carries out a start.
func (x *start) begin(s *State) {
	if x.undone && x.ifUndone == runsUnpaid {
		x.by.unpaid = true
	}

	switch t := x.timer; {
	case t == nil:
		x.post(x.by)
	case x.stops:
		s.StopTimer(t)
	case !t.stopped:
		t.starter = x.by
		t.suspended = max(0, t.suspended-1)
		if t.due.Fire != nil { // otherwise it only stands for a loop of TickEach
			s.Timers.Start(max(x.at, s.Now()), &t.due)
		}
	}
}

// drop takes a start back.
func (x *start) drop(s *State) {
	switch {
	case x.stops:
		x.timer.resume()
	case x.timer != nil:
		s.StopTimer(x.timer)
	case x.cancel != nil:
		s.callBack(x.cancel, errStarterUndone)
	}
}

// isDropped reports whether a start is not to be carried out.
func (x start) isDropped() bool { return x.undone && x.ifUndone == cancelledIfUndone }

// awaitsOutcome reports whether a start depends on the outcome of the transaction.
func (st *starts) awaitsOutcome() bool {
	return slices.ContainsFunc(st.list, func(x start) bool { return x.ifUndone != runsAnyway })
}

// watchVariables notes the variables of the behaviours that the running handler has used so far. Those of further
// objects are noted when it uses them.
func (a *Handler) watchVariables() {
	a.s.variables.Reset()
	for o := range a.involved() {
		a.watchVariablesOf(o)
	}
	if a.starter != nil {
		a.starter.eachNear(a.watchVariablesOf)
	}
}

func (a *Handler) watchVariablesOf(o *Object) {
	if o.Instance != nil && !a.inTick() {
		a.s.variables.Add(&o.Instance.Values)
	}
}

// keepVariables keeps what undoes the running handler's changes of variables, before other code may run.
func (a *Handler) keepVariables() {
	a.starts.variables = a.s.variables.AppendUndo(a.starts.variables)
	a.s.variables.Reset()
}

// markStarts returns the present position in the running handler's starts.
func (a *Handler) markStarts() startMark {
	a.keepVariables()
	a.watchVariables()
	return startMark{len(a.starts.list), len(a.starts.variables), a.starts.cleared}
}

// sealStarts tells the starts of the present transaction which objects the run has used.
func (a *Handler) sealStarts() {
	var run *starter
	for i := range a.starts.list {
		if x := &a.starts.list[i]; x.by == nil {
			if run == nil {
				run = a.asStarter()
			}
			x.by = run.around(x.used)
		}
	}
}

// takeStarts removes what the running handler has started since a mark, and returns it.
func (a *Handler) takeStarts(since startMark) (taken starts) {
	st := &a.starts
	if since.cleared != st.cleared {
		since = startMark{}
	}
	if len(st.list) == since.starts {
		return taken
	}

	a.keepVariables()
	a.sealStarts()
	taken.list, st.list = slices.Clone(st.list[since.starts:]), st.list[:since.starts]
	taken.variables, st.variables = slices.Clone(st.variables[since.variables:]), st.variables[:since.variables]
	a.watchVariables()
	return taken
}

// dropStarts takes back all of some starts, without exceptions.
func (a *Handler) dropStarts(st *starts) {
	if len(st.list) == 0 {
		return
	}

	for i := range st.list {
		st.list[i].ifUndone = cancelledIfUndone
	}
	st.end(a.s, errStarterUndone)
	a.forgetVariables()
}

// undoStarts is called when the present transaction is undone, and the handler goes on or ends.
func (a *Handler) undoStarts() {
	if len(a.starts.list) == 0 {
		return
	}

	a.sealStarts()
	a.starts.undo()
	a.forgetVariables()
}

// forgetVariables makes the present values of the variables those to which a later undo returns.
func (a *Handler) forgetVariables() {
	if a.s.running() == a {
		a.watchVariables()
	}
}

// undo marks the starts as undone. If that drops any, it takes back the changes of variables, and removes dropped
// timers from the maps of behaviours.
func (st *starts) undo() {
	for i := range st.list {
		st.list[i].undone = true
	}
	if !slices.ContainsFunc(st.list, start.isDropped) {
		return
	}

	st.undoVariables()

	replaced, seen := st.replacedTimers(), objectSet{}
	for _, x := range st.list {
		x.by.eachNear(func(o *Object) {
			if _, ok := seen[o]; !ok && o.Instance != nil {
				seen[o] = struct{}{}
				putTimersBack(o.Instance.MapsOf(reflect.TypeFor[*Timer]()), replaced)
			}
		})
	}
}

func (st *starts) undoVariables() {
	for _, undo := range slices.Backward(st.variables) {
		undo()
	}
	st.variables = nil
	st.cleared++
}

// replacedTimers returns the timers that are dropped, each with the one that it was to replace, or nil. A timer
// replaces one with the same function that was stopped right before.
func (st *starts) replacedTimers() map[*Timer]*Timer {
	replaced := make(map[*Timer]*Timer)
	for i, x := range st.list {
		if x.timer == nil || x.stops || !x.isDropped() {
			continue
		}

		replaced[x.timer] = nil
		if i > 0 && st.list[i-1].stops && st.list[i-1].timer.code == x.timer.code {
			replaced[x.timer] = st.list[i-1].timer
		}
	}
	return replaced
}

// putTimersBack gives some maps of timers the entries that they had before some timers were started.
func putTimersBack(maps []reflect.Value, replaced map[*Timer]*Timer) {
	for _, m := range maps {
		for key, value := range m.Seq2() {
			before, ok := replaced[value.Interface().(*Timer)]
			switch {
			case ok && before == nil:
				m.SetMapIndex(key, reflect.Value{})
			case ok:
				m.SetMapIndex(key, reflect.ValueOf(before))
			}
		}
	}
}

// noteSettled is told of the outcome of a transaction that the handler has sent at a wait.
func (a *Handler) noteSettled(stores bool, err error) {
	if err != nil && !isUnknown(err) {
		a.undoStarts()
		return
	}

	a.NoteStored(a.last.sending)
	a.afterWait = max(a.afterWait, runsUnpaid)
	if stores {
		a.afterWait = runsAnyway
	}
	a.endStarts(err)
}

// isUnknown reports whether a write that has failed may have been applied all the same.
func isUnknown(err error) bool { return errors.Is(err, wire.CodeUnknown) }

// keptVariables is how many changes of variables outlast a wait. A handler may loop for ever.
const keptVariables = 256

// endStarts carries out or drops the starts of the present transaction, which has ended with err. No other run follows.
func (a *Handler) endStarts(err error) {
	st := &a.starts
	if len(st.list) > 0 {
		a.sealStarts()
		if err == nil && a.last.object != nil {
			a.startAfterLastWrite()
		} else {
			st.end(a.s, err)
		}
		a.forgetVariables()
	} else if len(st.variables) > keptVariables { // a flag may be set before a wait, and its timer be started after it
		*st = starts{cleared: st.cleared + 1}
	}
}

// end is endStarts for starts that are sealed. If the outcome is unknown, they run unpaid.
func (st *starts) end(s *State, err error) {
	switch {
	case isUnknown(err):
		for i := range st.list {
			if x := &st.list[i]; !x.undone {
				x.undone, x.ifUndone = true, max(x.ifUndone, runsUnpaid)
			}
		}
	case err != nil:
		st.undo()
	}

	list := st.list
	*st = starts{cleared: st.cleared + 1}
	for i := range list {
		if x := &list[i]; x.isDropped() {
			x.drop(s)
		} else {
			x.begin(s)
		}
	}
}

// restartStarts drops the starts of a run that is repeated, and returns those with which the next run begins. A timer
// that it has stopped stays suspended, since the game may have forgotten it, unless one of its behaviours still has it.
func (a *Handler) restartStarts() (next starts) {
	for _, x := range a.starts.list {
		if x.stops {
			x.timer.suspended++
			next.list = append(next.list, start{timer: x.timer, stops: true})
		}
	}

	a.sealStarts()
	a.dropStarts(&a.starts)
	if len(next.list) == 0 {
		return next
	}

	known := a.knownTimers()
	next.list = slices.DeleteFunc(next.list, func(x start) bool {
		if known[unsafe.Pointer(x.timer)] {
			x.timer.resume()
		}
		return known[unsafe.Pointer(x.timer)]
	})
	return next
}

// knownTimers returns a set with the timers in the variables and maps of the run's behaviours, among other pointers.
func (a *Handler) knownTimers() map[unsafe.Pointer]bool {
	known := make(map[unsafe.Pointer]bool)
	add := func(o *Object) {
		if o.Instance == nil {
			return
		}

		for p := range o.Instance.Pointers {
			known[p] = true
		}
		for _, m := range o.Instance.MapsOf(reflect.TypeFor[*Timer]()) {
			for _, timer := range m.Seq2() {
				known[timer.UnsafePointer()] = true
			}
		}
	}

	for o := range a.involved() {
		add(o)
	}
	a.starter.eachNear(add)
	return known
}

// mayRunAgain reports whether a refusal or a conflict could still repeat the handler, once its present wait is over.
func (a *Handler) mayRunAgain() bool { return !a.sent || a.tentative }

// sendsTentatively notes that the handler is about to send something that will not count as sent if it is refused. The
// caller puts the result back into tentative afterwards.
func (a *Handler) sendsTentatively() (before bool) {
	before = a.tentative
	a.tentative = a.mayRunAgain()
	return before
}
