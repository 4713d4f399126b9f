package evolve

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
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

// Compare compares two schemas, as in a handshake. Classes are matched by name. The own fields of one side must start
// with those of the other. A removed field counts as equal to the one that it replaces, and a field as equal to one
// with other limits. Everything else is incompatible, and firstDifference describes the first such difference in the
// order of old. For compatible schemas it is the first of Differences.
func Compare(old, new *do.Schema) (c Compat, firstDifference string) {
	if old.Fingerprint() == new.Fingerprint() {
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

// clients are the keywords that let clients set or send a field.
const clients = fields.ClSend | fields.OwnSend

// addableWords are the keywords that a field of a running game can get.
const addableWords = fields.Words(fields.Index|fields.Awake|fields.Watched) | fields.Ledger | fields.Chat

// joined returns the field that allows everything that a or b allows. Both have the same number. ok is false if they
// differ in more than limits: those of the type, of the reply, the rate and the times.
func joined(a, b *decl.Field) (f decl.Field, ok bool) {
	f = *a
	otherWords := (a.AllWords()^b.AllWords())&^addableWords != 0
	if a.Gone || b.Gone || a.Name != b.Name || a.Kind != b.Kind || otherWords || !slices.Equal(a.Parts, b.Parts) {
		return f, false
	}
	if f.Type, ok = looser(a.Type, b.Type); !ok || reachesClients(a) && dropsPattern(f.Type, a.Type, b.Type) {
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
	if f.DelaysWhatRowsDecide() { // one has save=, and the other is awake
		f.Save = 0
	}
	if f.Default == nil {
		f.Default = b.Default
	}
	// The initial value must be the same for both.
	return f, f.Kind != do.FieldState || bytes.Equal(a.Initial(), b.Initial()) && bytes.Equal(a.Initial(), f.Initial())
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
func reachesClients(f *decl.Field) bool {
	return f.Kind != do.FieldCall && f.Keywords.Any(clients) &&
		f.Keywords.Any(fields.Broadcast|fields.OwnRecv|fields.Party|fields.Watch) &&
		!f.Keywords.Has(fields.Review)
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
	dropped := j.Pattern() == "" && a.Pattern() != "" && b.Pattern() != ""
	return dropped || dropsPattern(j.Elem(), a.Elem(), b.Elem()) || dropsPattern(j.Key(), a.Key(), b.Key())
}

// uberdog finds a binding by id.
func uberdog(s *do.Schema, id do.ID) (do.Binding, bool) {
	i, ok := slices.BinarySearchFunc(s.UberDOGs(), id, func(b do.Binding, id do.ID) int { return b.ID.Compare(id) })
	if !ok {
		return do.Binding{}, false
	}
	return s.UberDOGs()[i], true
}

// Merge returns the schema of a cluster after another schema was added to it. The cluster's classes and fields keep
// their order and numbers, and new ones are appended. The looser limits count, and a field that is secret in either is
// secret. The rights of operators to a class are those of the offer, so that a release can take one back.
//
// The offered schema says which fields are in use. One that it has replaced by Gone stays, as a retired one (see
// Retired), unless another field needs its name or keyword. One that it declares is in use again. An error wraps
// ErrIncompatible and names the first difference, with the cluster's schema as the old one. If nothing changes, the
// result is cluster itself.
func Merge(cluster, offered *do.Schema) (*do.Schema, error) { return merge(cluster, offered, true) }

// Extend is Merge for a program that does not run yet: the fields that are in use stay the same, but for new ones.
// So do the rights of operators.
func Extend(cluster, offered *do.Schema) (*do.Schema, error) { return merge(cluster, offered, false) }

func merge(cluster, offered *do.Schema, runs bool) (s *do.Schema, err error) {
	if bytes.Equal(cluster.Text(), offered.Text()) {
		return cluster, nil
	}
	if c, why := Compare(cluster, offered); c == Incompatible {
		return nil, fmt.Errorf("do: merge: %w: %s", do.ErrIncompatible, why)
	}
	for _, keep := range keepers {
		if s, err = NewSchema(mergeClasses(cluster, offered, runs, keep), mergeUberDOGs(cluster, offered)); err == nil {
			err = checkStored(s, offered)
			break
		}
	}
	if err != nil {
		return nil, fmt.Errorf("do: merge: %w: %w", do.ErrIncompatible, err)
	}
	if s = WithStep(s, cluster.Step()); bytes.Equal(s.Text(), cluster.Text()) {
		return cluster, nil
	}
	return s, nil
}

// mergeClasses returns the classes of the first schema with what the second adds, and those that only the second has.
func mergeClasses(cluster, offered *do.Schema, runs bool, keep keeper) (decls []decl.Class) {
	for _, a := range cluster.Classes() {
		d := Declaration(a)
		if b := offered.Class(a.Name()); b != nil {
			d.Fields = mergeFields(cluster, offered, a, b, runs, keep)
			d.Traits.Subclasses = d.Traits.Subclasses || b.OwnTraits().Subclasses
			d.Traits.OnMap = d.Traits.OnMap || b.OwnTraits().OnMap
			if runs {
				d.Rights = private.Rights(b)
			}
		}
		decls = append(decls, d)
	}
	for _, b := range offered.Classes() {
		if cluster.Class(b.Name()) == nil {
			decls = append(decls, Declaration(b))
		}
	}
	return decls
}

// mergeUberDOGs returns the bindings of the first schema, and those that only the second has.
func mergeUberDOGs(first, second *do.Schema) []do.Binding {
	bindings := slices.Clone(first.UberDOGs())
	for _, u := range second.UberDOGs() {
		if _, ok := uberdog(first, u.ID); !ok {
			bindings = append(bindings, u)
		}
	}
	return bindings
}

// mergeFields returns the fields of a cluster's class a after those of the compatible class b were added.
func mergeFields(cluster, offeredIn *do.Schema, a, b *do.Class, runs bool, keep keeper) []decl.Field {
	all := append(slices.Clone(Own(a)), Own(b)[min(len(Own(a)), len(Own(b))):]...)
	for i := range min(len(Own(a)), len(Own(b))) {
		f, have, offered := &all[i], &Own(a)[i], &Own(b)[i]
		switch {
		case !have.Gone && !offered.Gone:
			*f, _ = joined(have, offered)
		case !have.Gone && keep(have) && !hasName(offeredIn, b, have.Name):
		case !unused(offered) && keep(offered) && !hasName(cluster, a, offered.Name):
			*f = *offered
		default:
			*f = decl.Field{Gone: true}
			continue
		}
		// A molecular field has no value, and is retired with its parts.
		f.Retired = f.Kind != do.FieldMolecular && (runs && unused(offered) || !runs && unused(have))
	}
	return all
}

// Difference is one difference between two schemas.
type Difference struct {
	Compatible bool // one side has added or removed something, or has other limits
	Text       string
}

const tighterLimit = ": a tighter limit; "

// Tighter reports whether the new schema refuses values or rates that the old one allows. Text then says who enforces
// that.
func (d Difference) Tighter() bool { return d.Compatible && strings.Contains(d.Text, tighterLimit) }

// Differences returns all differences that Compare looks for, in the order of old, followed by additions in new. The
// schemas are compatible if all of these are, and equal if there are none.
func Differences(old, new *do.Schema) []Difference {
	var d differences
	last := -1
	for _, a := range old.Classes() {
		b := new.Class(a.Name())
		if b == nil {
			d.lack("class %s is missing in the new schema", a)
			continue
		}
		if int(b.Number()) < last {
			d.lack("class %s stands before class %s in the new schema, and after it in the old", a, new.Classes()[last])
		}
		last = max(last, int(b.Number()))
		d.class(a, b)
	}
	for _, b := range new.Classes() {
		if old.Class(b.Name()) == nil {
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
func (d *differences) class(a, b *do.Class) {
	if a.Fingerprint() == b.Fingerprint() {
		return
	}
	if pa, pb := mapped(a.Parents(), (*do.Class).Name), mapped(b.Parents(), (*do.Class).Name); !slices.Equal(pa, pb) {
		d.wrong("class %s has the parents %q in the old schema and %q in the new", a, pa, pb)
	}
	if a.OwnTraits() != b.OwnTraits() {
		add := d.wrong
		if enforcedTraits(a.OwnTraits()) == enforcedTraits(b.OwnTraits()) {
			add = d.lack
		}
		add("class %s has the traits %q in the old schema and %q in the new", a, a.OwnTraits(), b.OwnTraits())
	}
	n := min(len(Own(a)), len(Own(b)))
	for i := range n {
		x, y := private.FieldLine(&Own(a)[i]), private.FieldLine(&Own(b)[i])
		switch {
		case x == y:
		case Own(a)[i].Gone:
			d.lack("class %s: field %d (%s) is gone in the old schema", a, i, Own(b)[i].Name)
		case Own(b)[i].Gone:
			d.lack("class %s: field %d (%s) is gone in the new schema", a, i, Own(a)[i].Name)
		default:
			d.field(a, i, &Own(a)[i], &Own(b)[i])
		}
	}
	for i := n; i < len(Own(a)); i++ {
		d.lack("class %s: field %d (%s) is missing in the new schema", a, i, ownName(&Own(a)[i]))
	}
	for i := n; i < len(Own(b)); i++ {
		d.lack("class %s: field %d (%s) is missing in the old schema", a, i, ownName(&Own(b)[i]))
	}
}

// field compares two different fields with the same index in class a.
func (d *differences) field(a *do.Class, i int, old, new *decl.Field) {
	both, ok := joined(old, new)
	text := fmt.Sprintf("class %s: field %d is %s in the old schema and %s in the new",
		a, i, private.FieldLine(old), private.FieldLine(new))
	x := Difference{Compatible: ok, Text: text}
	switch {
	case ok && (!new.Type.Includes(old.Type) || !new.Reply.Includes(old.Reply) || new.Rate != both.Rate):
		x.Text += tighterLimit + enforcement(old, new)
	case !ok && old.Kind == do.FieldState && new.Kind == do.FieldState &&
		old.Default == nil && new.Default == nil && old.Name == new.Name &&
		old.Type.Union(new.Type) != nil && !bytes.Equal(old.Initial(), new.Initial()):
		x.Text += fmt.Sprintf(": its limits change the initial value from %s to %s", old.Type.Text(old.Initial()),
			new.Type.Text(new.Initial()))
	}
	*d = append(*d, x)
}

// enforcement says who enforces the tighter limit of a field. The cluster keeps the looser one, for stored values and
// older programs.
func enforcement(old, new *decl.Field) string {
	const byAI = "the new release's AI refuses what clients send beyond it"
	k := new.Keywords
	switch {
	case ownerAnswers(new) && new.Reply.Includes(old.Reply),
		!ownerAnswers(new) && new.Type.Includes(old.Type) && new.Rate == old.Rate:
		return "only AIs send this, and they are not checked"
	case ownerAnswers(new):
		return "the new release's AI refuses answers of clients beyond it"
	case !k.Any(clients) && new.Kind == do.FieldState:
		return "stored values, and those that AIs set, may exceed it"
	case !k.Any(clients):
		return "AIs may exceed it"
	case !reachesClients(new) && (new.Kind != do.FieldState || k.Any(fields.Review|fields.Input)):
		return byAI
	case k.Any(fields.Required | fields.RAM):
		return "the new release's AI sets back what clients set beyond it, but other clients may see it first"
	case k.Has(fields.AIRecv):
		return byAI + ", but other clients still receive it until otpd migrate up --replace has run"
	}
	return "the field does not pass the AI, so nobody enforces it until otpd migrate up --replace has run"
}

// ownerAnswers reports whether the field is a call to the object's owner.
func ownerAnswers(f *decl.Field) bool {
	return f.Kind == do.FieldCall && f.Keywords.Has(fields.OwnRecv)
}

// ownName returns the name of a declaration for messages.
func ownName(f *decl.Field) string {
	if f.Gone {
		return "gone"
	}
	return f.Name
}

// uberdogs compares the bindings.
func (d *differences) uberdogs(old, new *do.Schema) {
	for _, u := range old.UberDOGs() {
		v, ok := uberdog(new, u.ID)
		switch {
		case !ok:
			d.lack("uberdog %s is missing in the new schema", u.ID)
		case u.Class != v.Class:
			d.wrong("uberdog %s is a %s in the old schema and a %s in the new", u.ID, u.Class, v.Class)
		case u.Anonymous != v.Anonymous:
			d.wrong("uberdog %s is anonymous in only one of the schemas", u.ID)
		}
	}
	for _, v := range new.UberDOGs() {
		if _, ok := uberdog(old, v.ID); !ok {
			d.lack("uberdog %s is missing in the old schema", v.ID)
		}
	}
}

// mapped is f of each.
func mapped[A, B any](in []A, f func(A) B) []B {
	var out []B
	for _, a := range in {
		out = append(out, f(a))
	}
	return out
}

// joinedIndexes returns the indexes of a cluster's field a after those of b were added.
func joinedIndexes(a, b *decl.Field) decl.Indexes {
	x := a.Indexes
	x.Added = x.Added || !a.Keywords.Has(fields.Index) && b.Keywords.Has(fields.Index)
	for _, name := range b.Indexes.ThenBy {
		if !slices.Contains(x.ThenBy, name) {
			x.ThenBy = append(slices.Clip(x.ThenBy), name)
		}
	}
	return x
}

// unused reports whether the declaration is only there to keep its number.
func unused(f *decl.Field) bool { return f.Gone || f.Retired }

// keeper decides whether a field that is gone in one of two schemas stays declared when they are merged.
type keeper func(f *decl.Field) bool

// keepers are tried in turn until the merged schema is valid: a class may have only one field with each mark, for
// example.
var keepers = []keeper{
	func(*decl.Field) bool { return true },
	func(f *decl.Field) bool {
		return f.Kind != do.FieldMolecular && !f.Keywords.Any(fields.Marks|fields.Hidden|fields.Input|fields.Predicted)
	},
	func(*decl.Field) bool { return false },
}

// hasName reports whether a class or one of its subclasses has a field with that name, which some databases compare
// without case.
func hasName(s *do.Schema, c *do.Class, name string) bool {
	return slices.ContainsFunc(s.Classes(), func(k *do.Class) bool {
		return k.IsA(c) &&
			slices.ContainsFunc(k.Fields(), func(f *do.Field) bool { return strings.EqualFold(f.Name, name) })
	})
}

// checkStored refuses an offer with a db field that the merged schema lacks: the program would run with zeros in place
// of its values.
func checkStored(merged, offered *do.Schema) error {
	for _, c := range offered.Classes() {
		for i, f := range Own(c) {
			if !unused(&f) && f.Keywords.Has(fields.DB) && Own(merged.Class(c.Name()))[i].Gone {
				return fmt.Errorf("class %s: field %d (%s) is gone in the old schema, "+
					"where another field has taken its name or its keyword: "+
					"put a do.Gone in its place, "+
					"or stop the daemon and run otpd migrate up --replace with the new schema", c, i, f.Name)
			}
		}
	}
	return nil
}

// enforcedTraits returns the traits on which all programs of a cluster must agree.
func enforcedTraits(t do.Traits) do.Traits {
	t.Subclasses = false
	t.OnMap = false // it needs a migration only where it changes persist.ComesWithZone
	return t
}
