package repository

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/otpd/otpd/do"
)

// listing is a Go type that the game has asked for, with the Go type of some objects.
type listing struct{ asked, has reflect.Type }

// listed reports whether a list of T has the objects of a set, which all have the same Go type. That is so if do.As returns them as a *T,
// unless they are of a subclass of T and T lacks the word subclasses.
func listed[T any](s *State, set objectSet) bool {
	for o := range set {
		key := listing{reflect.TypeFor[T](), o.Instance.GoType()}
		is, known := s.listings[key]
		if !known {
			_, is = do.As[T](o.Instance.Target())
			if base := s.baseOf(new(T), o); base != nil {
				is = is && base.Traits().Subclasses
				if !is {
					s.AdviseSubclasses(base, o.Class)
				}
			}
			s.listings[key] = is
		}
		return is
	}
	return false
}

// baseOf returns the class that target's type declares, if o is of a subclass of it. It returns nil for a behaviour.
func (s *State) baseOf(target any, o *Object) *do.Class {
	b, err := s.Config.Registry.BehaviourOf(target)
	if err != nil || b.Class().Name() == o.Class.Name() || !IsA(o.Class, b.Class().Name()) {
		return nil
	}
	if s.Config.Registry.Behaviour(b.Class().Name(), do.SideAny).GoType() != b.GoType() {
		return nil
	}
	return b.Class()
}

// Declared returns the class that a Go object's type declares. Only the registry can tell a subclass without fields from a behaviour.
func (s *State) Declared(in *do.Instance) *do.Class {
	if s.Config.Registry != nil {
		if b, err := s.Config.Registry.BehaviourOf(in.Target()); err == nil {
			return b.Class()
		}
	}
	return in.Object().Class()
}

// IsA is do.Class.IsA for classes of different schemas.
func IsA(c *do.Class, name string) bool {
	return slices.ContainsFunc(c.Ancestors(), func(a *do.Class) bool { return a.Name() == name })
}

// OfSubclass reports whether target is an object of a subclass of T.
func OfSubclass[T any](s *State, target any) bool {
	in, err := do.Bind(target)
	if err != nil {
		return false
	}
	o := s.Objects[in.Object().ID()]
	return o != nil && s.baseOf(new(T), o) != nil
}

// AdviseSubclasses says that a list or query has left out the objects of a subclass.
func (s *State) AdviseSubclasses(base, sub *do.Class) { s.Advise(leftOut(base, sub)) }

// AdvisedSubclasses reports whether AdviseSubclasses has said so.
func (s *State) AdvisedSubclasses(base, sub *do.Class) bool { return s.advised[leftOut(base, sub)] }

func leftOut(base, sub *do.Class) string {
	return fmt.Sprintf("lists and queries of %s leave out its subclass %s: to include subclasses, give the do.Object of %[1]s the tag `do:\"subclasses\"`", base, sub)
}
