package aicore

import (
	"slices"

	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/wire"
)

// A message outlasts a restart. So a handler that runs at every start can send one for later only if the next start can
// tell that it has, and for that the handler has to store something else.

// checkSentAtStart refuses the gathered ops of such a handler if they send a message for later, and the run has stored
// nothing else.
func (a *Handler) checkSentAtStart() error {
	if !a.AtStart || a.leftRecord || slices.ContainsFunc(a.ops, leavesRecord) {
		return nil
	}

	for i := range a.ops {
		if !a.ops[i].sendsMessage() {
			continue
		}
		if m := messagerow.Read(&wire.DBObject{Fields: a.ops[i].Fields}); m.Due.UnixNano() > a.s.Now() {
			return a.Abort(Mistake("Start or Restore sends the message %s for later, and stores nothing else. The "+
				"message outlasts a restart, so each start would send another one. Make it a do.Alarm, and call "+
				"SetIfUnset", m.Name()))
		}
	}
	return nil
}

// leavesRecord reports whether an op stores something other than a new message or an alarm.
func leavesRecord(p Op) bool {
	if p.isRow() {
		return p.Mode == RowStrict && !p.sendsMessage()
	}
	return changesRow(p)
}

// NoteSuccess is called when a request of the handler has succeeded.
func (a *Handler) NoteSuccess(request wire.Body) {
	switch request.(type) {
	case *wire.DBCreate, *wire.DBSet, *wire.DBTransact:
		a.leftRecord = true
	}
}
