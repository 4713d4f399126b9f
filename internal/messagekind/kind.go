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

// Kind is a member of the type do.Message. It is immutable.
type Kind struct {
	Class    string // that declares it
	Name     string
	ClassWas string // the earlier name of the class, or ""
	Was      string // the earlier name of the member, or ""
	Secret   bool
	Arg      reflect.Type
}

// String returns the name as in "Hero.Receive".
func (k *Kind) String() string { return k.Class + "." + k.Name }

// Method is the On method of a kind in one behaviour.
type Method struct {
	*Kind

	// Reads says that the method takes a context, with which it can query the database.
	Reads bool

	// Call calls the method of a Go object. arg is a pointer to a value of Kind.Arg.
	Call func(ctx context.Context, target any, arg reflect.Value) error
}

// MethodsOf returns the methods of a do.Behaviour. The caller must not change the list.
func MethodsOf(behaviour interface{ Messages() any }) []Method {
	return behaviour.Messages().([]Method)
}

// Sender is a do.Link that adds messages to the running handler. Its ids are those of package do.
type Sender interface {
	// SendMessage sends a value of kind.Arg that is within its limits. A time in the past means now.
	SendMessage(to [16]byte, kind *Kind, arg any, at time.Time) (id [16]byte, err error)
}
