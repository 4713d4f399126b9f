// Package messagekind describes the durable messages that a class declares. Package do finds them in Go types, and the
// core of an AI sends and delivers them. Neither has to export these types to games.
package messagekind

import (
	"context"
	"reflect"
	"time"
)

// RowClass is the name of the class whose rows are the messages that have not been delivered. A registry adds it to
// the schema of a game that declares a message. Package messagerow reads and writes its rows.
const RowClass = "DurableMessage"

// MaxArgs is the most bytes that the JSON of an argument may have.
const MaxArgs = 16 << 10

// MaxText is the most bytes of an error or a sender's name that a row keeps.
const MaxText = 500

// Kind is a member of the type do.Message or do.Alarm. It is immutable.
type Kind struct {
	Class    string // that declares it
	Name     string
	ClassWas string // the earlier name of the class, or ""
	Was      string // the earlier name of the member, or ""
	Secret   bool
	Alarm    bool // then Arg is an empty struct
	Hook     bool // no class declares it: see BeforeErase
	Arg      reflect.Type
}

// String returns the name as in "Hero.Receive".
func (k *Kind) String() string { return k.Class + "." + k.Name }

// HasArgument reports whether a message of this kind can carry something.
func (k *Kind) HasArgument() bool { return k.Arg.Kind() != reflect.Struct || k.Arg.NumField() > 0 }

// Names returns the name of the member, followed by its earlier one if it has one.
func (k *Kind) Names() []string { return withEarlier(k.Name, k.Was) }

// Classes returns the name of the class, followed by its earlier one if it has one.
func (k *Kind) Classes() []string { return withEarlier(k.Class, k.ClassWas) }

func withEarlier(name, was string) []string {
	if was == "" {
		return []string{name}
	}
	return []string{name, was}
}

// GoneSuffix ends the name of the method that gets a message if its target is gone, as in OnDepositGone.
const GoneSuffix = "Gone"

// Method is a method for a kind in one behaviour.
type Method struct {
	*Kind

	// Reads says that the method takes a context, with which it can query the database.
	Reads bool

	// Call calls the method of a Go object.
	Call func(ctx context.Context, target any, d Delivery) error
}

// Delivery is what a method can be told of its message.
type Delivery struct {
	Arg    reflect.Value // a pointer to a value of Kind.Arg
	Due    time.Time     // for which it was sent or set, however late it is delivered
	Sender [16]byte
}

// Set is what a behaviour has to do with messages.
type Set struct {
	Kinds   []*Kind  // of its class, including those of base classes
	Methods []Method // its On methods
	Gone    []Method // its methods for a target that is gone. Those of hooks do nothing, and have no Call
}

// AlarmChange is a method of do.Alarm.
type AlarmChange uint8

// The changes of an alarm.
const (
	SetAlarm AlarmChange = iota
	SetAlarmIfUnset
	ClearAlarm
)

// Sender is a binding.Link that adds messages to the running handler. Its ids are those of package do. A zero time is
// now.
type Sender interface {
	// SendMessage sends a value of kind.Arg that is within its limits.
	SendMessage(to [16]byte, kind *Kind, arg any, at time.Time) (id [16]byte, err error)
	// ChangeAlarm sets or clears the alarm of an object.
	ChangeAlarm(of [16]byte, kind *Kind, change AlarmChange, at time.Time) error
	// NoteFailure tells the running handler of the result of a call about an object, and returns that result.
	NoteFailure(of [16]byte, err error) error
}
