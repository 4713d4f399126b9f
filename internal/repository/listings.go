package repository

import (
	"reflect"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
)

// Listings decides which Go objects belong in a list of a Go type, such as the result of FindAll.
type Listings struct {
	registry *do.Registry
	known    map[listing]bool

	Ambiguous map[reflect.Type]error // why the lists of some types are refused
}

// listing is a Go type that the game has asked for, with the Go type of some objects.
type listing struct{ asked, has reflect.Type }

// NewListings returns the listings of a game. Its registry may be nil.
func NewListings(registry *do.Registry) Listings {
	return Listings{registry: registry, known: make(map[listing]bool), Ambiguous: binding.AmbiguousLists(registry)}
}

// Listed reports whether a list of T has the Go object of a record, and so all others of the same Go type. That is so
// if do.As returns them as a *T, unless they are of a subclass of T and T lacks the word subclasses.
func Listed[T any](l *Listings, r *Record) bool {
	key := listing{reflect.TypeFor[T](), r.Instance.GoType()}
	is, known := l.known[key]
	if !known {
		_, is = do.As[T](r.Instance.Target())
		if base := l.BaseOf(new(T), r); base != nil {
			is = is && base.Traits().Subclasses
		}
		l.known[key] = is
	}
	return is
}

// Known returns the result of Listed for the Go type of some objects, if that has been asked before.
func (l *Listings) Known(asked, has reflect.Type) (listed, known bool) {
	listed, known = l.known[listing{asked, has}]
	return listed, known
}

// BaseOf returns the class that target's type declares, if r is of a subclass of it. It returns nil for a behaviour.
func (l *Listings) BaseOf(target any, r *Record) *do.Class {
	b, err := binding.BehaviourOf(l.registry, target)
	if err != nil || b.Class().Name() == r.Class.Name() || !IsA(r.Class, b.Class().Name()) ||
		binding.BehaviourFor(l.registry, b.Class().Name(), do.SideAny).GoType() != b.GoType() {
		return nil
	}
	return b.Class()
}

// IsA is do.Class.IsA for classes of different schemas.
func IsA(c *do.Class, name string) bool {
	return slices.ContainsFunc(c.Ancestors(), func(a *do.Class) bool { return a.Name() == name })
}
