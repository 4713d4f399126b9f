// Package messagerow reads and writes the rows of durable messages, without the Go types of a game.
//
// A message is a row of the class [Class] from its sender's transaction until that of its effect. The row is never an
// object. Whoever removes it decides the message's fate, and the database lets only one removal count.
package messagerow

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/messagekind"
	"github.com/otpd/otpd/internal/stored/crashes"
	"github.com/otpd/otpd/wire"
)

// Class is the name of the class. Only the schema of a game that declares a message has it.
const Class = messagekind.RowClass

// State says why a message has not been delivered. It is tried at Row.Next in every state.
type State string

// The states.
const (
	Waiting State = "waiting" // it has not been tried
	Failed  State = "failed"  // its method has failed, or its argument does not fit
	Gone    State = "gone"    // its target has no row, or is of another class
	Unknown State = "unknown" // the process that has tried it has no method for its kind
)

// Row is a message.
type Row struct {
	ID      do.ID // has the time at which it was sent, unless it is an alarm
	Version uint64

	Target      do.ID
	TargetClass string // that declares the message; the target may be of a subclass
	Kind        string // the name of the member
	Args        string // JSON; empty if the message is secret
	SecretArgs  string // the same if it is secret. No operator may see it

	Due   time.Time // for when it was sent
	Next  time.Time // when it is tried: Due, or later after a failure
	State State
	Tries uint32 // attempts that have failed
	Error string // of the last one; without details if the message is secret

	Parked bool // it waits for a root that does not exist: see Park

	Crashes crashes.Record // stored with Error. Every write keeps it

	Sender        do.ID  // the object whose handler has sent it; zero: that had none
	SenderHandler string // as in "Hero.Give"
	SenderAccount do.ID  // of the player who has called that handler; zero: no player has
}

// Name returns the name of the message's kind, as in "Hero.Receive".
func (r *Row) Name() string { return r.TargetClass + "." + r.Kind }

// AlarmID returns the id of the one row that an alarm of an object can have. The class is no part of it, so that it can
// be renamed.
func AlarmID(target do.ID, name string) do.ID {
	sum := sha256.Sum256(append(target[:], name...))
	high, low := binary.BigEndian.Uint64(sum[:]), binary.BigEndian.Uint64(sum[8:])
	return do.NewID(max(target.Partition(), 1), int64(high), low)
}

// IsAlarm reports whether the message is an alarm.
func (r *Row) IsAlarm() bool { return r.ID == AlarmID(r.Target, r.Kind) }

// Secret reports whether the message has the word secret.
func (r *Row) Secret() bool { return r.SecretArgs != "" }

// JSON returns the argument, whether it is secret or not.
func (r *Row) JSON() string { return cmp.Or(r.Args, r.SecretArgs) }

// The numbers of the fields, in the order in which package do declares them.
const (
	FieldTarget      fields.Number = iota // index, and one together with Next
	FieldTargetClass                      // the same
	FieldKind
	FieldArgs
	FieldSecretArgs
	FieldDue
	FieldNext  // index
	FieldState // index
	FieldTries
	FieldError
	FieldSender
	FieldSenderHandler
	FieldSenderAccount // index
)

// ClassIn returns the class of messages in a schema, or nil. A game without messages may use the name for its own.
func ClassIn(s *do.Schema) *do.Class {
	if s == nil || !Is(s.Class(Class)) {
		return nil
	}
	return s.Class(Class)
}

// Is reports whether the rows of a class are messages. The class may be nil.
func Is(c *do.Class) bool {
	if c == nil || c.Name() != Class {
		return false
	}
	last := c.Field(FieldSenderAccount)
	return last != nil && last.Name == "SenderAccount"
}

// Read returns the message in a row of the class.
func Read(o *wire.DBObject) Row {
	r := Row{ID: o.DO, Version: o.Row}
	for it := o.Fields.Iter(); it.Next(); {
		// The database has checked the values against the types of the class.
		switch value := it.Value(); it.Number() {
		case FieldTarget:
			r.Target = readID(value)
		case FieldTargetClass:
			r.TargetClass = readText(value)
		case FieldKind:
			r.Kind = readText(value)
		case FieldArgs:
			r.Args = readText(value)
		case FieldSecretArgs:
			r.SecretArgs = readText(value)
		case FieldDue:
			r.Due = readTime(value)
		case FieldNext:
			r.Next, r.Parked = unpark(readTime(value))
		case FieldState:
			r.State = State(readText(value))
		case FieldTries:
			tries, _, _ := fields.ReadUint(value)
			r.Tries = uint32(tries)
		case FieldError:
			r.Error, r.Crashes = crashes.Split(readText(value))
		case FieldSender:
			r.Sender = readID(value)
		case FieldSenderHandler:
			r.SenderHandler = readText(value)
		case FieldSenderAccount:
			r.SenderAccount = readID(value)
		}
	}
	return r
}

// Fields returns all values of the row.
func (r *Row) Fields() fields.Map {
	return fields.MapOf(
		fields.Pair{Number: FieldTarget, Value: ID(r.Target)},
		fields.Pair{Number: FieldTargetClass, Value: Text(r.TargetClass)},
		fields.Pair{Number: FieldKind, Value: Text(r.Kind)},
		fields.Pair{Number: FieldArgs, Value: Text(r.Args)},
		fields.Pair{Number: FieldSecretArgs, Value: Text(r.SecretArgs)},
		fields.Pair{Number: FieldDue, Value: Time(r.Due)},
		fields.Pair{Number: FieldNext, Value: r.NextValue()},
		fields.Pair{Number: FieldState, Value: Text(string(r.State))},
		fields.Pair{Number: FieldTries, Value: fields.AppendUint(nil, uint64(r.Tries))},
		fields.Pair{Number: FieldError, Value: r.errorValue(r.Error)},
		fields.Pair{Number: FieldSender, Value: ID(r.Sender)},
		fields.Pair{Number: FieldSenderHandler, Value: Text(clip(r.SenderHandler))},
		fields.Pair{Number: FieldSenderAccount, Value: ID(r.SenderAccount)},
	)
}

// Postpone returns the write that records a failed attempt. It fails if the row has changed since it was read.
func (r *Row) Postpone(state State, why string, next time.Time) *wire.DBSet {
	return r.set(state, r.Tries+1, why, next)
}

// Retry returns the write that makes a message wait as it did before its first attempt. It fails if the row has changed
// since it was read.
func (r *Row) Retry() *wire.DBSet { return r.set(Waiting, 0, "", r.Due) }

// errorValue returns what the column Error has for a text.
func (r *Row) errorValue(text string) []byte {
	return Text(crashes.Join(clip(text), r.Crashes, messagekind.MaxText))
}

func (r *Row) set(state State, tries uint32, why string, next time.Time) *wire.DBSet {
	return &wire.DBSet{DO: r.ID, Row: r.Version, Fields: fields.MapOf(
		fields.Pair{Number: FieldNext, Value: Time(next)},
		fields.Pair{Number: FieldState, Value: Text(string(state))},
		fields.Pair{Number: FieldTries, Value: fields.AppendUint(nil, uint64(tries))},
		fields.Pair{Number: FieldError, Value: r.errorValue(why)},
	)}
}
