package belongings

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/wire"
)

// A deletion that runs hooks keeps its progress in notes (package messagerow), so that any process can go on with it.
//
//   - The note Deleting is stored with the first hook, and removed last.
//   - Each hook is stored with a note Told, which keeps its object from getting a second one.
//   - The notes count only while the account has the lock of a deletion. Each transaction over them also writes the
//     account's row, so it fails if the lock has come or gone since that was read.

const (
	// hookTime is how long a deletion waits for its hooks.
	hookTime = time.Hour
	// lastChance is the end of that time. It begins only when a process has seen that the rest is over, so hooks are
	// not skipped because the whole game was down.
	lastChance = time.Minute

	// hooksAtOnce is how many hooks one transaction stores or removes.
	hooksAtOnce = 250
)

// ErrCalledOff says that an account has lost the lock of its deletion.
var ErrCalledOff = &wire.Error{Code: wire.CodeDenied, Text: "its deletion was called off by an unban or a restore"}

// ErrDeleted says that another process has finished the deletion.
var ErrDeleted = &wire.Error{Code: wire.CodeNoObject}

// Deletion is the state of a deletion that has sent hooks.
type Deletion struct {
	// Awaited has the hooks that have not run, and the due messages that hooks have sent.
	Awaited []messagerow.Row

	note messagerow.Row // Tries is 1 once the last chance has begun
}

// Account returns the account that is being deleted.
func (d *Deletion) Account() do.ID { return d.note.Sender }

// Deadline returns when the deletion stops waiting, if the game runs until then.
func (d *Deletion) Deadline() time.Time {
	if d.note.Tries == 0 {
		return d.note.Due.Add(lastChance)
	}
	return d.note.Due
}

// IsStuck reports whether there is no need to list the account's belongings: the deletion has time left, and waits only
// for hooks that would notice a sale of their objects themselves.
func (d *Deletion) IsStuck(now time.Time) bool {
	isOpen := func(m messagerow.Row) bool { return messagerow.BeforeErase.Is(&m) }
	isUnguarded := func(m messagerow.Row) bool { return isOpen(m) && m.Sender.IsZero() }
	return now.Before(d.note.Due) && slices.ContainsFunc(d.Awaited, isOpen) &&
		!slices.ContainsFunc(d.Awaited, isUnguarded)
}

// WaitsFor begins the result of Describe.
const WaitsFor = "its deletion waits for "

// Describe says what a deletion with Awaited messages waits for. The game's error is left out unless withError is set.
func (d *Deletion) Describe(withError bool) string {
	m := slices.MaxFunc(d.Awaited, func(a, b messagerow.Row) int { return cmp.Compare(a.Tries, b.Tries) })
	text := fmt.Sprintf(WaitsFor+"%s of %s", methodName(&m), m.Target)
	if more := len(d.Awaited) - 1; more > 0 {
		text += fmt.Sprintf(", and for %d more", more)
	}

	text += ". " + delayOf(&m)
	if withError && m.Error != "" {
		text += ": " + m.Error
	}
	return text + ". The deletion goes on by itself, and stops waiting at " +
		d.Deadline().UTC().Format("2006-01-02 15:04:05 MST")
}

func methodName(m *messagerow.Row) string { return m.TargetClass + ".On" + m.Kind }

func delayOf(m *messagerow.Row) string {
	switch {
	case m.State == messagerow.Failed:
		return "That method has failed"
	case m.Parked:
		return "The map of that object is closed"
	}
	return "No process has run that method yet"
}

// HasEraseHooks reports whether an object of a set has OnBeforeErase.
func (w *World) HasEraseHooks(set *Set) bool {
	return len(w.withHook(messagerow.BeforeErase, set.Rows)) > 0
}

// Told has the ids of the notes that say which objects a deletion has sent their hooks.
type Told map[do.ID]bool

// ToldOf returns which objects of an account have been sent their hooks.
func (w *World) ToldOf(account do.ID) (Told, error) {
	notes, err := w.MessagesTo([]do.ID{messagerow.NoteTarget(account, messagerow.Told)})
	told := make(Told, len(notes))
	for _, note := range notes {
		told[note.ID] = true
	}
	return told, err
}

func toldNote(account do.ID, r *Row, now time.Time) messagerow.Row {
	return messagerow.Note(account, messagerow.Told, string(r.ID[:]), now)
}

// Untold returns the objects of a set that have OnBeforeErase, and have not been sent it.
func (w *World) Untold(account do.ID, set *Set, told Told) []*Row {
	return slices.DeleteFunc(w.withHook(messagerow.BeforeErase, set.Rows), func(r *Row) bool {
		return told[toldNote(account, r, time.Time{}).ID]
	})
}

// SendEraseHooks sends their hooks to the Untold objects of a locked account. The error is stale if another process was
// faster.
func (w *World) SendEraseHooks(account do.ID, untold []*Row) error {
	now := w.Now()
	begun := messagerow.Note(account, messagerow.Deleting, "", now.Add(hookTime-lastChance))
	for rows := range slices.Chunk(untold, hooksAtOnce) {
		b, err := w.whileLocked(account)
		if err != nil {
			return err
		}

		var hooks []messagerow.Row
		b.Rows = append(b.Rows, w.writeOf(wire.DBWriteEnsure, &begun))
		for _, r := range rows {
			b.Rows = append(b.Rows, w.writeOf(wire.DBWriteCreate, new(toldNote(account, r, now))))
			hooks = append(hooks, messagerow.EraseHook(hookTarget(r), account, now))
		}
		if err := w.sendWithHooks(b, hooks); err != nil {
			return fmt.Errorf("send the hooks: %w", err)
		}
	}
	return nil
}

// DeletionOf returns the state of an account's deletion, or nil if that has sent no hooks.
func (w *World) DeletionOf(account do.ID) (*Deletion, error) {
	class := messagerow.ClassIn(w.Schema)
	if class == nil {
		return nil, nil
	}
	note, err := w.Get(messagerow.Note(account, messagerow.Deleting, "", time.Time{}).ID)
	if note == nil {
		return nil, err
	}

	caused, err := w.PointingTo(class, class.Field(messagerow.FieldSenderAccount), account)
	if err != nil {
		return nil, fmt.Errorf("look for hooks: %w", err)
	}

	d := &Deletion{note: note.Message()}
	for _, row := range caused {
		m := row.Message()
		isOfHook := strings.HasSuffix(m.SenderHandler, "."+string(messagerow.BeforeErase)) && !m.Due.After(w.Now())
		if messagerow.BeforeErase.Is(&m) || isOfHook {
			d.Awaited = append(d.Awaited, m)
		}
	}
	return d, nil
}

// Narrow leaves in Awaited only the messages to the objects of a set. It returns the hooks that it has left out.
func (d *Deletion) Narrow(set *Set) (spared []messagerow.Row) {
	doomed := set.ByID()
	d.Awaited = slices.DeleteFunc(d.Awaited, func(m messagerow.Row) bool {
		if doomed[m.Target] == nil && messagerow.BeforeErase.Is(&m) {
			spared = append(spared, m)
		}
		return doomed[m.Target] == nil
	})
	return spared
}

// TakeBack removes the hooks of objects that have been sold since these were sent.
func (w *World) TakeBack(hooks []messagerow.Row) error {
	for some := range slices.Chunk(hooks, hooksAtOnce) {
		if err := w.DropMessages(some...); err != nil {
			return err
		}
	}
	return nil
}

// IsOverdue reports whether a deletion has waited for long enough. It may begin the last chance.
func (w *World) IsOverdue(d *Deletion) (bool, error) {
	now := w.Now()
	if now.Before(d.note.Due) || d.note.Tries > 0 {
		return !now.Before(d.note.Due), nil
	}

	b, err := w.whileLocked(d.Account())
	if err != nil {
		return false, err
	}
	d.note.Tries = 1
	d.note.Due = now.Add(lastChance).Truncate(time.Microsecond)

	write := w.writeOf(wire.DBWriteSet, &d.note)
	write.Row = d.note.Version
	b.Rows = append(b.Rows, write)
	return false, w.send(b)
}

// EndDeletion removes the notes of a deletion, and its hooks that have not run, if the account is gone or has lost its
// lock.
func (w *World) EndDeletion(account do.ID) error {
	for {
		err := w.removeNotes(account)
		if !IsStale(err) {
			return err
		}
		if err := w.Sleep(10 * time.Millisecond); err != nil {
			return err
		}
	}
}

func (w *World) removeNotes(account do.ID) error {
	d, err := w.DeletionOf(account)
	if d == nil {
		return err
	}
	told, err := w.MessagesTo([]do.ID{messagerow.NoteTarget(account, messagerow.Told)})
	if err != nil {
		return err
	}

	hooks := slices.DeleteFunc(d.Awaited, func(m messagerow.Row) bool { return !messagerow.BeforeErase.Is(&m) })
	for some := range slices.Chunk(slices.Concat(hooks, told, []messagerow.Row{d.note}), hooksAtOnce) {
		b, locked, err := w.lockOf(account)
		if err != nil || locked {
			return err
		}

		b.Rows = append(b.Rows, w.removalsOf(some)...)
		if err := w.send(b); err != nil {
			return fmt.Errorf("remove the notes of a deletion: %w", err)
		}
	}
	return nil
}

// lockOf reports whether an account has the lock of a deletion. The bundle fails if its row has changed since.
func (w *World) lockOf(account do.ID) (b *wire.Bundle, locked bool, err error) {
	b = &wire.Bundle{DO: account}
	row, err := w.Get(account)
	if row == nil {
		return b, false, err
	}

	name := row.Class.FieldByName("Name")
	b.Rows = []wire.DBWrite{{
		Kind: wire.DBWriteSet, DO: account, Class: row.Class.Number(), Row: row.Version,
		Fields: fields.MapOf(fields.Pair{Number: name.Number, Value: row.Value(name)}),
	}}
	_, ban := accountrow.ReadRoles(decoded[[]string](row, "Roles"), w.Now())
	return b, ban.Reason == accountrow.BeingDeleted, nil
}

// whileLocked returns a bundle that fails unless an account still has the lock of a deletion.
func (w *World) whileLocked(account do.ID) (*wire.Bundle, error) {
	b, locked, err := w.lockOf(account)
	switch {
	case err != nil || locked:
		return b, err
	case len(b.Rows) == 0:
		return nil, ErrDeleted
	}
	return nil, ErrCalledOff
}

// CheckLock returns ErrCalledOff if an account has lost the lock of its deletion, and ErrDeleted if it is gone.
func (w *World) CheckLock(account do.ID) error {
	_, err := w.whileLocked(account)
	return err
}

// NotesIn returns all notes in one state.
func (w *World) NotesIn(state messagerow.State) (notes []messagerow.Row, err error) {
	class := messagerow.ClassIn(w.Schema)
	if class == nil {
		return nil, nil
	}

	rows, err := w.Find(class, class.Field(messagerow.FieldState), messagerow.Text(string(state)))
	for _, row := range rows {
		notes = append(notes, row.Message())
	}
	return notes, err
}
