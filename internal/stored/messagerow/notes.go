package messagerow

import (
	"time"

	"github.com/otpd/otpd/do"
)

// A note is a row of the class that is no message. The deletion of an account keeps its progress in notes, because a
// table of its own would need a migration of every game's database. No release delivers a note, since it is never due.
// Lists of messages do not show it, since they go by a real target or by the state of a message.

// The states of notes. Sender is always the account.
const (
	// Deleting says that the deletion of an account has sent hooks. Due is when it looks at the time next.
	Deleting State = "deleting"
	// Told says that one object has been sent its hook.
	Told State = "told"
	// Skipped says that a deletion has given up on some messages, until the audit log has that. Args describes them,
	// and SenderHandler has the name of the account.
	Skipped State = "skipped"
)

// NoteTarget returns the Target of an account's notes in one state. No object has that id.
func NoteTarget(account do.ID, state State) do.ID { return AlarmID(account, "("+string(state)+")") }

// Note returns a note about an account. subject tells it from the account's other notes in that state.
func Note(account do.ID, state State, subject string, due time.Time) Row {
	target := NoteTarget(account, state)
	return Row{
		ID: AlarmID(target, subject), Target: target, TargetClass: "Account", Kind: "Note", Args: "{}",
		Due: due.Truncate(time.Microsecond), Next: Latest.Truncate(time.Second), State: state, Sender: account,
	}
}

// IsNote reports whether the row is a note, and no message.
func (r *Row) IsNote() bool { return r.State == Deleting || r.State == Told || r.State == Skipped }
