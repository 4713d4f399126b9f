package repository

import (
	"context"
	"errors"
	"fmt"

	"github.com/otpd/otpd/wire"
)

type stateKey struct{}

// Atomic runs fn in the running handler of the repository that ctx is from. If fn fails, what it did is undone. In a tick, what it did
// leaves at once, as one write. In another handler that leaves with the rest.
func Atomic(ctx context.Context, fn func(ctx context.Context) error) error {
	s, _ := ctx.Value(stateKey{}).(*State)
	if s == nil {
		return fmt.Errorf("repository: atomic: %w", ErrNoHandler)
	}
	a, err := s.Scheduler.Handler()
	if err == nil {
		err = s.OnlyFields()
	}
	if err != nil {
		return fmt.Errorf("repository: atomic: %w", err)
	}
	if !a.inTick() {
		if err := a.gatherAll(); err != nil {
			return err
		}
		return a.allOrNothing(func() error { return fn(ctx) }, func() error { return nil })
	}
	a.findStrays()
	a.sendTick()
	run := func() error {
		for o := range a.involved() {
			if s.strays.skimmed == 0 { // no tick is spread
				break
			}
			o.undoSkimmed()
		}
		return fn(ctx)
	}
	if err := a.allOrNothing(run, a.checkInTick); err != nil {
		return err
	}
	s.Writes.Emit(a.take(), &Write{tick: a.tick, order: order{by: a}})
	return nil
}

// allOrNothing runs fn, gathers its changes and checks them. After an error or a panic it undoes what fn did since it began, or since
// it last waited. The objects must have no unsaved changes before.
func (a *Activity) allOrNothing(fn, check func() error) error {
	before, takes, done := len(a.ops), a.takes, false
	a.atomics++
	defer func() {
		a.atomics--
		if done {
			return
		}
		if a.takes != takes {
			before = 0
		}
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
func (a *Activity) checkInTick() error {
	if err := a.followPositions(); err != nil {
		return err
	}
	return a.checkDecided()
}

// checkDecided refuses changes of objects in doubt, for which a handler would have waited.
func (a *Activity) checkDecided() error {
	for i := range a.ops {
		if o := a.ops[i].Object; o != nil && o.Doubt != nil {
			return fmt.Errorf("repository: atomic: %s: %w", o, clusterError{&wire.Error{
				Code: wire.CodeConflict, Text: "an earlier change of it has no outcome yet; try again in the next tick",
			}})
		}
	}
	return nil
}

// A request other than a query keeps its handler from running again, because it may have changed something. Transact knows better.

// Query runs fn, whose requests change nothing, so that the handler can still run again.
func (a *Activity) Query(fn func()) {
	sent := a.sent
	fn()
	a.sent, a.queried = sent || a.wrote, true
}

// Attempt runs fn, whose requests change nothing if it fails with CodeConflict. A handler that returns that error can run again.
func (a *Activity) Attempt(fn func() error) error {
	sent := a.sent
	err := fn()
	if errors.Is(err, wire.CodeConflict) && !errors.Is(err, wire.CodeUnknown) && !errors.Is(err, errStale) {
		a.sent, a.queried = sent || a.wrote, true
		return staleness(err)
	}
	return err
}

// Repeatable reports whether the handler has sent nothing that would keep it from running again.
func (a *Activity) Repeatable() bool { return a.repeatable() }

// Outdated notes that the handler has read values that had been replaced, and returns the conflict. It will run again whatever it
// returns, if it still can by then.
func (a *Activity) Outdated(what string) error {
	a.outdated = fmt.Errorf("repository: %w", staleness(clusterError{&wire.Error{Code: wire.CodeConflict, Text: what + " was changed by another process"}}))
	return a.outdated
}

// hasRunsLeft reports whether a conflict would make the handler run again.
func (a *Activity) hasRunsLeft() bool {
	return a.repeatable() && a.runs-a.spared-a.blameless+1 < maxRuns
}

// HasChanges reports whether one of the handler's objects has changes that a wait would send.
func (a *Activity) HasChanges() bool {
	for o := range a.involved() {
		if o.changedField() != nil {
			return true
		}
	}
	return false
}
