// Package bridge lets the packages binding, evolve and persist reach what package do hides from games. It has the data
// that both sides share, and [Do], through which they call package do. No other package may import it.
//
// Package do imports this package, so nothing here may name a type of do.
package bridge

import (
	"context"
	"reflect"
	"sync/atomic"

	"github.com/otpd/otpd/internal/class/tracking"
	"github.com/otpd/otpd/internal/messagekind"
)

// Do is set by package do while that is initialized, and never changes. Its methods are listed in do/bridge.go.
// A package that needs some of them declares an interface with those, and asserts it once, in a package variable.
var Do any

// Instance is all that is behind a do.Object. Its type parameters are the types of package do with the same names.
// It is owned by the repository's loop.
type Instance[Object, ID, Class, Field, Location, Channel, Version any] struct {
	tracking.Values

	Self     *Object // the first Object in the Go value, which is passed to the link
	ID       ID
	Class    *Class // the cluster's, once the object is in a repository
	Location Location
	Owner    Channel
	Version  Version
	Link     Link[Object, Field, Location, Channel] // nil unless the object is in a repository

	// Sender is the last link that could send messages. It outlasts the repository, and is nil if there was none.
	Sender messagekind.Sender
}

// Link is the repository behind an Object.
type Link[Object, Field, Location, Channel any] interface {
	Save(o *Object) error
	Commit(ctx context.Context, o *Object) error
	Delete(o *Object) error
	Move(o *Object, to Location) error
	// SendEvent sends an event, or an update of a molecular field, with its encoded argument; to the normal audience if
	// to is zero. After an update, MarkSavedField marks the parts as saved.
	SendEvent(o *Object, f *Field, arg []byte, to Channel) error
	// Call sends a call and waits for the answer.
	Call(ctx context.Context, o *Object, f *Field, req []byte) (reply []byte, err error)
}

// Registry is what a do.Registry has besides its classes.
type Registry struct {
	Behaviours map[BehaviourKey]*Behaviour
	ByType     map[reflect.Type]*Behaviour
	Clients    atomic.Bool // clients use the registry, too

	Steps    any   // the game's migration.Steps; nil if it has none
	Services []any // see binding.AddService
}

// BehaviourKey names the behaviour of a class on one do.Side.
type BehaviourKey struct {
	Class string
	Side  uint8
}

// Suffix returns how the names of the behaviours of a do.Side end.
func Suffix(side uint8) string { return [...]string{"", "", "AI", "UD", "OV"}[min(side, 4)] }
