// Package evolve makes schemas of declarations, compares two schemas, and computes the schema that a cluster has after
// a game has changed. A schema is immutable, so each change returns a new one.
package evolve

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/bridge"
	"github.com/otpd/otpd/internal/class/decl"
)

// private is what this package needs of the unexported parts of package do. See package bridge.
var private = bridge.Do.(interface {
	NewSchema(classes []decl.Class, uberdogs []do.Binding, step int) (*do.Schema, error)
	Own(c *do.Class) []decl.Field
	Rights(c *do.Class) []decl.Right
	Enforced(s *do.Schema) *do.Schema
	Guarded(s *do.Schema) fields.Words
	FingerprintedText(s *do.Schema) []byte
	Registered(r *do.Registry) *bridge.Registry
	SetSteps(r *do.Registry, last int, steps any)
	FieldLine(f *decl.Field) string
})

// NewSchema makes a schema of declarations: it checks them, linearises the classes and numbers the fields. Errors wrap
// do.ErrSchema and name class and field.
func NewSchema(classes []decl.Class, uberdogs []do.Binding) (*do.Schema, error) {
	return private.NewSchema(classes, uberdogs, 0)
}

// Own returns a class's own declarations in the order of their numbers, including removed ones. The caller must not
// change the slice.
func Own(c *do.Class) []decl.Field { return private.Own(c) }

// Declaration returns a copy of the declaration of a class.
func Declaration(c *do.Class) decl.Class {
	return decl.Class{
		Name: c.Name(), Parents: mapped(c.Parents(), (*do.Class).Name), Fields: slices.Clone(Own(c)),
		Traits: decl.Traits(c.OwnTraits()), Was: c.Was(), Rights: private.Rights(c),
	}
}

// WithStep returns the same classes with another Step. [Merge], [Grow], [Replace] and [Unbind] keep the step of their
// first argument, so that only a migration that has run the steps changes a cluster's.
func WithStep(s *do.Schema, step int) *do.Schema {
	step = max(step, 0)
	if step == s.Step() {
		return s
	}

	stepped, err := private.NewSchema(mapped(s.Classes(), Declaration), s.UberDOGs(), step)
	if err != nil {
		panic(err) // s was made of the same declarations
	}
	return stepped
}

// Enforced returns s as servers apply it: its retired fields keep their values, but clients can neither see nor set
// them, and they mark nothing. Text and Fingerprint are those of s.
func Enforced(s *do.Schema) *do.Schema { return private.Enforced(s) }

// Retired reports whether the game has replaced a field by do.Gone, and the cluster only keeps it for a rollback. A
// molecular field is retired if a part is.
func Retired(f *do.Field) bool {
	return Own(f.Class)[f.Number.Index()].Retired || slices.ContainsFunc(f.Parts, Retired)
}

// SetSteps keeps a game's migration steps with its classes. last becomes the Step of the registry's schema.
func SetSteps(r *do.Registry, last int, steps any) { private.SetSteps(r, last, steps) }

// Steps returns what SetSteps was given, or nil.
func Steps(r *do.Registry) any { return private.Registered(r).Steps }
