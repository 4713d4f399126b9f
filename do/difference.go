package do

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/otpd/otpd/fields"
)

// Difference is one difference between two schemas.
type Difference struct {
	Compatible bool // one side has added or removed something, or has other limits
	Text       string
}

const tighterLimit = ": a tighter limit; "

// Tighter reports whether the new schema refuses values or rates that the old one allows. Text then says who enforces that.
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
