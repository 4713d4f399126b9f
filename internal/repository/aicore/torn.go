package aicore

import (
	"slices"

	"github.com/otpd/otpd/internal/repository"
)

// This side refuses some changes before it sends them: a value beyond its limits, or a field that an undecided
// transaction sets. It then takes back that change alone, and the game may not stop at the error. It may be the error
// of a Send, or look like the failure of an Atomic or a query. The rest of the transaction must not leave without the
// change, or a handler would get its goods without paying.

// tear notes that the present transaction of a handler has lost a change, so that it can only be undone. a may be nil.
func (a *Handler) tear(err error) {
	if a != nil && !a.inTick() && a.torn == nil {
		a.torn = err
	}
}

// Refuse returns err, and makes sure that the handler's present transaction is undone even if the game ignores it.
func (a *Handler) Refuse(err error) error {
	a.tear(err)
	return err
}

// Abort returns err, and makes the handler fail with it even if the game ignores it. Unlike after Refuse, the handler
// cannot go on with another transaction.
func (a *Handler) Abort(err error) error {
	if a.mustRetry == nil {
		a.mustRetry = err
	}
	return err
}

// undoUnless gathers the changes of a handler that goes on after an error. If that fails, it undoes all changes since
// the last wait, as the refusal of a State does.
func (a *Handler) undoUnless(gather func() error) error {
	err := gather()
	if err != nil {
		a.undo()
		a.takes++ // an Atomic around the wait has no earlier ops to keep
	}

	return err
}

// setsRow reports whether the op changes a db field.
func (p *Op) setsRow() bool {
	stored := func(old repository.OldValue) bool { return p.Object.InDatabase(old.Field.Number) }
	return slices.ContainsFunc(p.Old, stored)
}
