package repository

import (
	"context"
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
