package aicore

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// A run that has used values which turn out to be wrong or incomplete is undone, and its handler runs again. The code
// that notices this fails the run with a retryError, which names the cause. That error comes to Handler.retry,
// which looks the cause up in retryRules. retrylog.go counts and explains it.
//
// A new cause needs these:
//
//   - A constant and a row in retryRules. The metric and the line in dev mode follow from the row, and a test compares
//     the table in docs/games/handlers-in-depth.md with it. A cause that does not count must not recur for ever.
//   - Code that makes its retryError, which matches errStale, and that names the object by blame. If the game could
//     ignore the error, the code also puts it into run.mustRetry.
//   - If the next run has to wait for something new: a gate, a constant of retryWait, and a case in waitBeforeRetry.

// retryCause is why a handler runs again.
type retryCause uint8

const (
	retryConflict retryCause = iota
	retryUntracked
	retryObjectGone
	retryEarlierRefused
	retryGaveWay
	retryPreviousProcess
	retryZoneAsleep
	retryTransit
	retryPreviousAI

	retryCauses // their number
)

// retryWait is what the next run waits for. Any run also waits for its place in its line, and for those objects of
// the last run that are in doubt, as they are during an open transaction.
type retryWait uint8

const (
	waitForNothing retryWait = iota
	waitForStuckWrite
	waitForZones
	waitForTransit
)

// retryRule says what follows from a cause.
type retryRule struct {
	name   string // in metrics and logs
	counts bool   // the undone run counts towards maxRuns
	wait   retryWait
	why    string // for the game's author
}

var retryRules = [retryCauses]retryRule{
	retryConflict: {
		name: "conflict", counts: true,
		why: "somebody else changed a value at the same time",
	},
	retryUntracked: {
		name: "untracked_change", counts: true,
		why: "it used an object with a change that a failed handler may have made",
	},
	retryObjectGone: {
		name: "object_gone",
		why:  "an object that it used was deleted or unloaded",
	},
	retryEarlierRefused: {
		name: "earlier_refused",
		why:  "it built on the change of an earlier handler, which was refused",
	},
	retryGaveWay: {
		name: "gave_way", wait: waitForStuckWrite,
		why: "it waited for a slow write, and let the handlers behind it go first",
	},
	retryPreviousProcess: {
		name: "previous_process", // that object is in doubt, so the next run waits for it
		why:  "it used an object that the previous process of this role may still change",
	},
	retryZoneAsleep: {
		name: "zone_asleep", wait: waitForZones,
		why: "it needed a zone that was asleep",
	},
	retryTransit: {
		name: "transit", wait: waitForTransit,
		why: "it used an object that was on its way to another AI",
	},
	retryPreviousAI: {
		name: "previous_ai",
		why:  "it had a conflict just after its object came from another AI, whose changes may still be arriving",
	},
}

const (
	// maxRuns is how many runs of a handler may fail for causes that count.
	maxRuns = 3
	// maxGoneRetries is how often a handler is retried for retryObjectGone. The next run does not find those objects,
	// so it gets further.
	maxGoneRetries = 16
	// previousAITime is how long the writes of an object's previous AI are expected, in nanoseconds.
	previousAITime = int64(10 * time.Second)
	// maxPreviousAIRetries ends retryPreviousAI for an object that keeps crossing a border.
	maxPreviousAIRetries = 256
)

// retries counts the runs of one handler that were undone and repeated.
type retries struct {
	total   int // of all causes. The present run has this index
	counted int // of causes that count. It is below maxRuns
	gone    int // of retryObjectGone. It is at most maxGoneRetries

	gaveWay   int   // how often the handler has waited for a stuck write that was then applied
	wakeUntil int64 // until when it may wait for the zones that it wakes; 0: it has not waited for any
}

// allows reports whether another run may follow one that has failed for a cause.
func (r *retries) allows(cause retryCause) bool {
	if cause == retryObjectGone {
		return r.gone < maxGoneRetries
	}
	return !retryRules[cause].counts || r.counted+1 < maxRuns
}

func (r *retries) add(cause retryCause) {
	r.total++
	if retryRules[cause].counts {
		r.counted++
	}
	if cause == retryObjectGone {
		r.gone++
	}
}

// retryError is the error of a run that may be repeated. The game and the caller only see err.
type retryError struct {
	cause retryCause
	err   error    // with retryZoneAsleep it contains an asleepError
	until *transit // with retryTransit; nil: the object has gone to another AI, so there is no next run here
}

func (e *retryError) Error() string { return e.err.Error() }
func (e *retryError) Unwrap() error { return e.err }

// Is matches errStale, except for a sleeping zone: the values that such a run has seen were current.
func (e *retryError) Is(target error) bool { return target == errStale && e.cause != retryZoneAsleep }

var (
	// errStale matches the error of a run that has used values which had changed, or may yet change.
	errStale = errors.New("it depends on values that others are changing")
	errWent  = errors.New("an object that it changes was deleted or unloaded")
)

// stale returns the error of a run that has used old values.
func stale(cause retryCause, err error) error {
	return &retryError{cause: cause, err: fmt.Errorf("%w: %w", errStale, err)}
}

// retryable makes a retryError of the refusal of a write, if another run may fare better. err may be nil.
func retryable(err error) error {
	switch {
	case errors.Is(err, wire.CodeConflict) && builtOnRefused(err):
		return stale(retryEarlierRefused, err)
	case errors.Is(err, wire.CodeConflict):
		return stale(retryConflict, err)
	case went(err): // causeOfRetry makes it retryObjectGone if this side knows which object that is
		return &retryError{cause: retryConflict, err: fmt.Errorf("%w: %w", errWent, err)}
	}
	return err
}

// went reports whether a write was refused because one of its objects is gone.
func went(err error) bool { return errors.Is(err, wire.CodeNoObject) || errors.Is(err, wire.CodeGone) }

// retry schedules another run after one that has failed with err and was undone. It reports whether there is one.
func (a *Handler) retry(err error) bool {
	e, ok := errors.AsType[*retryError](err)
	if !ok || !a.repeatable() {
		return false
	}

	cause := a.causeOfRetry(e)
	if !a.retries.allows(cause) || !a.waitBeforeRetry(retryRules[cause].wait, e) {
		return false
	}

	a.retries.add(cause)
	a.noteRetry(cause, e)
	a.endObserver(err)
	a.routine.RenewContext()

	a.usedBefore = a.used
	a.run = run{starts: a.restartStarts()}
	a.setBusy(true)
	a.reschedule()
	return true
}

// causeOfRetry returns the cause of an error, in the light of what has happened since it was made.
func (a *Handler) causeOfRetry(e *retryError) retryCause {
	switch {
	case e.cause == retryEarlierRefused && a.turn != nil: // only giveWay puts a handler in its line during a run
		return retryGaveWay
	case e.cause == retryTransit && e.until != nil && e.until.IsOpen():
		// A transit that the run has begun itself has ended with its rollback, and the next run would begin it again.
		// So that run counts, or the handler would be repeated for ever.
		return retryConflict
	case retryRules[e.cause].counts && a.retries.allows(retryObjectGone) && a.goneObject() != nil:
		return retryObjectGone
	case e.cause == retryConflict && errors.Is(e, wire.CodeConflict) && a.racesPreviousAI():
		return retryPreviousAI
	}
	return e.cause
}

// Claimed is called when this AI has got the object because it takes its zone. Unlike a transit, that does not wait for
// the writes of the previous AI, and each of them can undo one run of a handler here.
func (o *Object) Claimed() { o.residence.contestedUntil = o.s.Now() + previousAITime }

// racesPreviousAI reports whether the handler is that of an event whose object was just claimed. A call is left out,
// since its caller hears of a failure.
func (a *Handler) racesPreviousAI() bool {
	return a.forAI && a.s.Now() < a.Object.residence.contestedUntil && a.retries.total < maxPreviousAIRetries
}

// goneObject returns an object of the run that is gone or about to go, or nil.
func (a *Handler) goneObject() *Object {
	for o := range a.involved() {
		if o.Gone || o.isDeleting() {
			return o
		}
	}
	return nil
}

// waitBeforeRetry makes the next run wait. It reports false if that wait would be in vain.
func (a *Handler) waitBeforeRetry(wait retryWait, e *retryError) bool {
	switch wait {
	case waitForStuckWrite: // giveWay has done so, because later handlers had to line up behind it from then on
	case waitForZones:
		need, _ := errors.AsType[*asleepError](e)
		return a.s.Waking.waitsForZones(a, need)
	case waitForTransit:
		if e.until == nil {
			return false
		}
		a.waitAt(&e.until.Gate)
	}
	return true
}

// reschedule queues the next run, ahead of the handlers that came later.
func (a *Handler) reschedule() {
	behind := a.objectInDoubt()
	if behind != nil && behind != a.Object && behind.Doubt.inherited > 0 && a.received != 0 && a.turn == nil {
		a.waitAt(&behind.Doubt.Gate) // or the later calls and events of its own object would overtake it
	}

	switch {
	case a.parking != nil: // it may wait for hours, so it gets no coroutine
		a.parking.Add(loop.Runnable{Start: &a.routine})
	case behind != nil && a.turn == nil:
		queue := behind.Doubt.Queue
		i := slices.IndexFunc(queue, func(r loop.Runnable) bool {
			b := handlerAt(r.Start)
			return b != nil && b.retries.total == 0 && b.routine.Number > a.routine.Number
		})
		if i < 0 {
			i = len(queue)
		}
		behind.Doubt.Queue = slices.Insert(queue, i, loop.Runnable{Start: &a.routine})
		if a.steps {
			a.Object.inputs.awaits = &behind.Doubt.Gate
		}
	case a.s.running() == a: // later handlers that failed with it may be ready already
		a.s.Scheduler.PerformAgain()
	default:
		if a.line().object != nil { // an earlier handler of its object may be refused, too, before it starts
			a.joinLine()
		}
		a.s.Spawn(a)
	}
}

// repeatable reports whether the handler could be undone and run again now.
func (a *Handler) repeatable() bool { return !a.sent && a.wanted() }

// Repeatable reports whether the handler has sent nothing that would keep it from running again.
func (a *Handler) Repeatable() bool { return a.repeatable() }

// wanted reports whether there is still a reason and a way to run the handler here.
func (a *Handler) wanted() bool {
	if (a.Object != nil && a.Object.Gone) || a.isReplaced() {
		return false
	}
	return !a.s.Scheduler.Closed.Load() && (a.routine.Parent == nil || a.routine.Parent.Err() == nil)
}

// hasRunsLeft reports whether a conflict would make the handler run again.
func (a *Handler) hasRunsLeft() bool { return a.repeatable() && a.retries.allows(retryConflict) }

// Outdated notes that the handler has read values that had been replaced, and returns the conflict. It will run again
// whatever it returns, if it still can by then.
func (a *Handler) Outdated(what string) error {
	conflict := clusterError{&wire.Error{Code: wire.CodeConflict, Text: what + " was changed by another process"}}
	a.mayRetry = fmt.Errorf("repository: %w", stale(retryConflict, conflict))
	return a.mayRetry
}
