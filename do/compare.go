package do

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/otpd/otpd/fields"
)

// Compat says how compatible two schemas are.
type Compat uint8

// The outcomes of Compare.
const (
	Incompatible Compat = iota // a name or number has two meanings
	Compatible                 // one side has added or removed something, or has looser limits
	Same                       // equal fingerprints
)

func (c Compat) String() string {
	return [...]string{"incompatible", "compatible", "same"}[min(c, Same)]
}

// Compare compares two schemas, as in a handshake. Classes are matched by name. The own fields of one side must start with those
// of the other. A removed field counts as equal to the one that it replaces, and a field as equal to one with looser limits.
// Everything else is incompatible, and firstDifference describes the first such difference in the order of old. For compatible
// schemas it is the first of Differences.
func Compare(old, new *Schema) (c Compat, firstDifference string) {
	if old.summary == new.summary {
		return Same, ""
	}
	all := Differences(old, new)
	for _, d := range all {
		if !d.Compatible {
			return Incompatible, d.Text
		}
	}
	return Compatible, all[0].Text
}

// joined returns the field that allows everything that a or b allows. Both have the same number. ok is false if they differ in
// more than limits: those of the type, of the reply, the rate and the timeout.
func joined(a, b *FieldDecl) (f FieldDecl, ok bool) {
	f = *a
	if a.Gone || b.Gone || a.Name != b.Name || a.Kind != b.Kind || a.Keywords != b.Keywords || !slices.Equal(a.Parts, b.Parts) {
		return f, false
	}
	if f.Type, ok = looser(a.Type, b.Type); !ok {
		return f, false
	}
	if f.Reply, ok = looser(a.Reply, b.Reply); !ok {
		return f, false
	}
	if a.Keywords.Has(fields.Input) && a.Rate != b.Rate { // it is the length of a step
		return f, false
	}
	f.Timeout, f.Secret = max(a.Timeout, b.Timeout), a.Secret || b.Secret
	if f.Rate = max(a.Rate, b.Rate); min(a.Rate, b.Rate) == 0 {
		f.Rate = 0 // no limit
	}
	if f.Default == nil {
		f.Default = b.Default
	}
	// The initial value must be the same for both.
	return f, f.Kind != FieldState || bytes.Equal(a.initial(), b.initial()) && bytes.Equal(a.initial(), f.initial())
}

// looser returns the type that includes the other. Both may be nil.
func looser(a, b *fields.Type) (t *fields.Type, ok bool) {
	switch {
	case a.Includes(b):
		return a, true
	case b.Includes(a):
		return b, true
	}
	return nil, false
}

// initial returns the value of a state field before it is set.
func (f *FieldDecl) initial() []byte {
	if f.Default != nil {
		return f.Default
	}
	return f.Type.Zero()
}

// uberdog finds a binding by id.
func (s *Schema) uberdog(id ID) (Binding, bool) {
	i, ok := slices.BinarySearchFunc(s.uberdogs, id, func(b Binding, id ID) int { return b.ID.Compare(id) })
	if !ok {
		return Binding{}, false
	}
	return s.uberdogs[i], true
}

// Merge returns the schema of a cluster after another schema was added to it. The cluster's classes and fields keep their order
// and numbers, and new ones are appended. Fields that are removed in either are removed. The looser limits count, and a field that is
// secret in either is secret. An error wraps ErrIncompatible and names the first difference, with the cluster's schema as the old
// one. If there is nothing to add, the result is cluster itself.
func Merge(cluster, offered *Schema) (*Schema, error) {
	if bytes.Equal(cluster.text, offered.text) {
		return cluster, nil
	}
	if c, why := Compare(cluster, offered); c == Incompatible {
		return nil, fmt.Errorf("do: merge: %w: %s", ErrIncompatible, why)
	}
	var decls []ClassDecl
	for _, a := range cluster.classes {
		d := a.decl()
		if b := offered.byName[a.name]; b != nil {
			d.Fields = mergeFields(a.own, b.own)
			d.Traits.Subclasses = d.Traits.Subclasses || b.ownTraits.Subclasses
		}
		decls = append(decls, d)
	}
	for _, b := range offered.classes {
		if cluster.byName[b.name] == nil {
			decls = append(decls, b.decl())
		}
	}
	s, err := NewSchema(decls, mergeUberDOGs(cluster, offered))
	if err != nil {
		return nil, fmt.Errorf("do: merge: %w: %w", ErrIncompatible, err)
	}
	if bytes.Equal(s.text, cluster.text) {
		return cluster, nil
	}
	return s, nil
}

// decl returns the declaration of a class.
func (c *Class) decl() ClassDecl {
	return ClassDecl{Name: c.name, Parents: mapped(c.parents, (*Class).Name), Fields: slices.Clone(c.own), Traits: c.ownTraits, Was: c.was}
}

// mergeUberDOGs returns the bindings of the first schema, and those that only the second has.
func mergeUberDOGs(first, second *Schema) []Binding {
	bindings := slices.Clone(first.uberdogs)
	for _, u := range second.uberdogs {
		if _, ok := first.uberdog(u.ID); !ok {
			bindings = append(bindings, u)
		}
	}
	return bindings
}

// mergeFields returns the longer of two compatible lists, with the fields that are removed in either removed, and the looser
// limits.
func mergeFields(a, b []FieldDecl) []FieldDecl {
	long, short := slices.Clone(a), b
	if len(b) > len(a) {
		long, short = slices.Clone(b), a
	}
	for i := range short {
		if f, ok := joined(&a[i], &b[i]); ok {
			long[i] = f
		} else if short[i].Gone {
			long[i] = short[i]
		}
	}
	return long
}

// mapped is f of each.
func mapped[A, B any](in []A, f func(A) B) []B {
	var out []B
	for _, a := range in {
		out = append(out, f(a))
	}
	return out
}
