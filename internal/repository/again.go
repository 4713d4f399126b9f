package repository

import (
	"errors"
	"fmt"

	"github.com/otpd/otpd/wire"
)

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
