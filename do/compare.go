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
	Compatible                 // one side has added or removed something, or has other limits
	Same                       // equal fingerprints
)

func (c Compat) String() string {
	return [...]string{"incompatible", "compatible", "same"}[min(c, Same)]
}

// Compare compares two schemas, as in a handshake. Classes are matched by name. The own fields of one side must start with those
// of the other. A removed field counts as equal to the one that it replaces, and a field as equal to one with other limits.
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
	if a.Gone || b.Gone || a.Name != b.Name || a.Kind != b.Kind || (a.Keywords^b.Keywords)&^fields.Index != 0 || !slices.Equal(a.Parts, b.Parts) {
		return f, false
	}
	if f.Type, ok = looser(a.Type, b.Type); !ok || a.reachesClients() && dropsPattern(f.Type, a.Type, b.Type) {
		return f, false // without the pattern, clients could send each other anything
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
	f.Keywords, f.Indexes = a.Keywords|b.Keywords, joinedIndexes(a, b)
	if f.Default == nil {
		f.Default = b.Default
	}
	// The initial value must be the same for both.
	return f, f.Kind != FieldState || bytes.Equal(a.initial(), b.initial()) && bytes.Equal(a.initial(), f.initial())
}

// looser returns a type that includes both. Both may be nil.
func looser(a, b *fields.Type) (t *fields.Type, ok bool) {
	if a == nil || b == nil {
		return nil, a == b
	}
	t = a.Union(b)
	return t, t != nil
}

// reachesClients reports whether other clients get what a client sends before an AI can refuse it.
func (f *FieldDecl) reachesClients() bool {
	return f.Kind != FieldCall && f.Keywords.Any(clients) && f.Keywords.Any(fields.Broadcast|fields.OwnRecv|fields.Party|fields.Watch) && !f.Keywords.Has(fields.Review)
}

// dropsPattern reports whether the type j, which includes a and b, lacks a pattern where each of them has one.
func dropsPattern(j, a, b *fields.Type) bool {
	if j == nil {
		return false
	}
	for i, m := range j.Members() {
		if dropsPattern(m.Type, a.Members()[i].Type, b.Members()[i].Type) {
			return true
		}
	}
	return j.Pattern() == "" && a.Pattern() != "" && b.Pattern() != "" || dropsPattern(j.Elem(), a.Elem(), b.Elem()) || dropsPattern(j.Key(), a.Key(), b.Key())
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
// and numbers, and new ones are appended. The looser limits count, and a field that is secret in either is secret.
//
// The offered schema says which fields are in use. One that it has replaced by Gone stays, as a retired one (see Field.Retired), unless
// another field needs its name or keyword. One that it declares is in use again. An error wraps ErrIncompatible and names the first
// difference, with the cluster's schema as the old one. If nothing changes, the result is cluster itself.
func Merge(cluster, offered *Schema) (*Schema, error) { return merge(cluster, offered, true) }

// Extend is Merge for a program that does not run yet: the fields that are in use stay the same, but for new ones.
func Extend(cluster, offered *Schema) (*Schema, error) { return merge(cluster, offered, false) }

func merge(cluster, offered *Schema, runs bool) (s *Schema, err error) {
	if bytes.Equal(cluster.text, offered.text) {
		return cluster, nil
	}
	if c, why := Compare(cluster, offered); c == Incompatible {
		return nil, fmt.Errorf("do: merge: %w: %s", ErrIncompatible, why)
	}
	for _, keep := range keepers {
		if s, err = NewSchema(mergeClasses(cluster, offered, runs, keep), mergeUberDOGs(cluster, offered)); err == nil {
			err = checkStored(s, offered)
			break
		}
	}
	if err != nil {
		return nil, fmt.Errorf("do: merge: %w: %w", ErrIncompatible, err)
	}
	if s = s.WithStep(cluster.step); bytes.Equal(s.text, cluster.text) {
		return cluster, nil
	}
	return s, nil
}

// mergeClasses returns the classes of the first schema with what the second adds, and those that only the second has.
func mergeClasses(cluster, offered *Schema, runs bool, keep keeper) (decls []ClassDecl) {
	for _, a := range cluster.classes {
		d := a.decl()
		if b := offered.byName[a.name]; b != nil {
			d.Fields = mergeFields(a, b, runs, keep)
			d.Traits.Subclasses = d.Traits.Subclasses || b.ownTraits.Subclasses
		}
		decls = append(decls, d)
	}
	for _, b := range offered.classes {
		if cluster.byName[b.name] == nil {
			decls = append(decls, b.decl())
		}
	}
	return decls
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

// mergeFields returns the fields of a cluster's class a after those of the compatible class b were added.
func mergeFields(a, b *Class, runs bool, keep keeper) []FieldDecl {
	all := append(slices.Clone(a.own), b.own[min(len(a.own), len(b.own)):]...)
	for i := range min(len(a.own), len(b.own)) {
		f, have, offered := &all[i], &a.own[i], &b.own[i]
		switch {
		case !have.Gone && !offered.Gone:
			*f, _ = joined(have, offered)
		case !have.Gone && keep(have) && !b.hasName(have.Name):
		case !offered.unused() && keep(offered) && !a.hasName(offered.Name):
			*f = *offered
		default:
			*f = FieldDecl{Gone: true}
			continue
		}
		// A molecular field has no value, and is retired with its parts.
		f.Retired = f.Kind != FieldMolecular && (runs && offered.unused() || !runs && have.unused())
	}
	return all
}

// mapped is f of each.
func mapped[A, B any](in []A, f func(A) B) []B {
	var out []B
	for _, a := range in {
		out = append(out, f(a))
	}
	return out
}
