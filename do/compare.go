package do

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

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

// addableWords are the keywords that a field of a running game can get.
const addableWords = fields.Words(fields.Index|fields.Awake|fields.Watched) | fields.Ledger | fields.Chat

// joined returns the field that allows everything that a or b allows. Both have the same number. ok is false if they differ in
// more than limits: those of the type, of the reply, the rate and the times.
func joined(a, b *FieldDecl) (f FieldDecl, ok bool) {
	f = *a
	otherWords := (a.allWords()^b.allWords())&^addableWords != 0
	if a.Gone || b.Gone || a.Name != b.Name || a.Kind != b.Kind || otherWords || !slices.Equal(a.Parts, b.Parts) {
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
	f.Timeout, f.Save, f.Secret = max(a.Timeout, b.Timeout), max(a.Save, b.Save), a.Secret || b.Secret
	if f.Rate = max(a.Rate, b.Rate); min(a.Rate, b.Rate) == 0 {
		f.Rate = 0 // no limit
	}
	f.Keywords, f.Indexes = a.Keywords|b.Keywords, joinedIndexes(a, b)
	f.Words = a.Words | b.Words
	if delaysWhatRowsDecide(&f) { // one has save=, and the other is awake
		f.Save = 0
	}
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

// Extend, for otpd's own packages, is Merge for a program that does not run yet: the fields that are in use stay the same, but for new ones.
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
			d.Traits.OnMap = d.Traits.OnMap || b.ownTraits.OnMap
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

// Difference is one difference between two schemas.
type Difference struct {
	Compatible bool // one side has added or removed something, or has other limits
	Text       string
}

const tighterLimit = ": a tighter limit; "

// Tighter, for otpd's own packages, reports whether the new schema refuses values or rates that the old one allows. Text then says who enforces
// that.
func (d Difference) Tighter() bool { return d.Compatible && strings.Contains(d.Text, tighterLimit) }

// Differences returns all differences that Compare looks for, in the order of old, followed by additions in new. The schemas are
// compatible if all of these are, and equal if there are none.
func Differences(old, new *Schema) []Difference {
	var d differences
	last := -1
	for _, a := range old.classes {
		b := new.byName[a.name]
		if b == nil {
			d.lack("class %s is missing in the new schema", a)
			continue
		}
		if int(b.number) < last {
			d.lack("class %s stands before class %s in the new schema, and after it in the old", a, new.classes[last])
		}
		last = max(last, int(b.number))
		d.class(a, b)
	}
	for _, b := range new.classes {
		if old.byName[b.name] == nil {
			d.lack("class %s is missing in the old schema", b)
		}
	}
	d.uberdogs(old, new)
	return d
}

// differences collects.
type differences []Difference

func (d *differences) lack(format string, args ...any) {
	*d = append(*d, Difference{Compatible: true, Text: fmt.Sprintf(format, args...)})
}

func (d *differences) wrong(format string, args ...any) {
	*d = append(*d, Difference{Text: fmt.Sprintf(format, args...)})
}

// class compares what two classes of the same name declare themselves.
func (d *differences) class(a, b *Class) {
	if a.text == b.text {
		return
	}
	if pa, pb := mapped(a.parents, (*Class).Name), mapped(b.parents, (*Class).Name); !slices.Equal(pa, pb) {
		d.wrong("class %s has the parents %q in the old schema and %q in the new", a, pa, pb)
	}
	if a.ownTraits != b.ownTraits {
		add := d.wrong
		if a.ownTraits.enforced() == b.ownTraits.enforced() {
			add = d.lack
		}
		add("class %s has the traits %q in the old schema and %q in the new", a, a.ownTraits, b.ownTraits)
	}
	n := min(len(a.own), len(b.own))
	for i := range n {
		x, y := fieldLine(&a.own[i]), fieldLine(&b.own[i])
		switch {
		case x == y:
		case a.own[i].Gone:
			d.lack("class %s: field %d (%s) is gone in the old schema", a, i, b.own[i].Name)
		case b.own[i].Gone:
			d.lack("class %s: field %d (%s) is gone in the new schema", a, i, a.own[i].Name)
		default:
			d.field(a, i, &a.own[i], &b.own[i])
		}
	}
	for i := n; i < len(a.own); i++ {
		d.lack("class %s: field %d (%s) is missing in the new schema", a, i, ownName(&a.own[i]))
	}
	for i := n; i < len(b.own); i++ {
		d.lack("class %s: field %d (%s) is missing in the old schema", a, i, ownName(&b.own[i]))
	}
}

// field compares two different fields with the same index in class a.
func (d *differences) field(a *Class, i int, old, new *FieldDecl) {
	both, ok := joined(old, new)
	x := Difference{Compatible: ok, Text: fmt.Sprintf("class %s: field %d is %s in the old schema and %s in the new", a, i, fieldLine(old), fieldLine(new))}
	switch {
	case ok && (!new.Type.Includes(old.Type) || !new.Reply.Includes(old.Reply) || new.Rate != both.Rate):
		x.Text += tighterLimit + enforcement(old, new)
	case !ok && old.Kind == FieldState && new.Kind == FieldState && old.Default == nil && new.Default == nil && old.Name == new.Name &&
		old.Type.Union(new.Type) != nil && !bytes.Equal(old.initial(), new.initial()):
		x.Text += fmt.Sprintf(": its limits change the initial value from %s to %s", old.Type.Text(old.initial()), new.Type.Text(new.initial()))
	}
	*d = append(*d, x)
}

// enforcement says who enforces the tighter limit of a field. The cluster keeps the looser one, for stored values and older programs.
func enforcement(old, new *FieldDecl) string {
	const byAI = "the new release's AI refuses what clients send beyond it"
	k := new.Keywords
	switch {
	case new.ownerAnswers() && new.Reply.Includes(old.Reply), !new.ownerAnswers() && new.Type.Includes(old.Type) && new.Rate == old.Rate:
		return "only AIs send this, and they are not checked"
	case new.ownerAnswers():
		return "the new release's AI refuses answers of clients beyond it"
	case !k.Any(clients) && new.Kind == FieldState:
		return "stored values, and those that AIs set, may exceed it"
	case !k.Any(clients):
		return "AIs may exceed it"
	case !new.reachesClients() && (new.Kind != FieldState || k.Any(fields.Review|fields.Input)):
		return byAI
	case k.Any(fields.Required | fields.RAM):
		return "the new release's AI sets back what clients set beyond it, but other clients may see it first"
	case k.Has(fields.AIRecv):
		return byAI + ", but other clients still receive it until otpd migrate up --replace has run"
	}
	return "the field does not pass the AI, so nobody enforces it until otpd migrate up --replace has run"
}

// ownerAnswers reports whether the field is a call to the object's owner.
func (f *FieldDecl) ownerAnswers() bool { return f.Kind == FieldCall && f.Keywords.Has(fields.OwnRecv) }

// ownName returns the name of a declaration for messages.
func ownName(f *FieldDecl) string {
	if f.Gone {
		return "gone"
	}
	return f.Name
}

// uberdogs compares the bindings.
func (d *differences) uberdogs(old, new *Schema) {
	for _, u := range old.uberdogs {
		v, ok := new.uberdog(u.ID)
		switch {
		case !ok:
			d.lack("uberdog %s is missing in the new schema", u.ID)
		case u.Class != v.Class:
			d.wrong("uberdog %s is a %s in the old schema and a %s in the new", u.ID, u.Class, v.Class)
		case u.Anonymous != v.Anonymous:
			d.wrong("uberdog %s is anonymous in only one of the schemas", u.ID)
		}
	}
	for _, v := range new.uberdogs {
		if _, ok := old.uberdog(v.ID); !ok {
			d.lack("uberdog %s is missing in the old schema", v.ID)
		}
	}
}
