package do

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/otpd/otpd/fields"
)

// bare reports whether rt only gives another name to the class that it embeds, as in type Wall struct{ Placed }. That is a subclass if it
// is registered by Registry.Class or embedded by a class, and otherwise a behaviour. With a side in its name, or with a handler that the
// class lacks, it is always a behaviour.
func bare(rt reflect.Type) bool {
	if rt.NumField() != 1 || !rt.Field(0).Anonymous || sideOf(rt.Name()) != SideClient || declares(rt) {
		return false
	}
	parent := rt.Field(0).Type
	if !holdsObject(parent) || !declares(parent) && !bare(parent) {
		return false
	}
	for method := range reflect.PointerTo(rt).Methods() {
		_, _, handler := cutVerb(method.Name)
		if _, inherited := reflect.PointerTo(parent).MethodByName(method.Name); handler && !inherited {
			return false
		}
	}
	return true
}

// planOf returns the plan of rt in this registry, where a bare struct in it may have been registered as a class.
func (r *Registry) planOf(rt reflect.Type) (*plan, error) {
	p, err := planOf(rt)
	if err != nil {
		return nil, err
	}
	for _, l := range p.layers[:len(p.layers)-1] {
		if r.types[l.rt.Name()] == l.rt {
			return makePlan(rt, l.rt)
		}
	}
	return p, nil
}

// classPlanOf returns the plan of a type that is meant as a class.
func classPlanOf(rt reflect.Type) (*plan, error) {
	if bare(rt) {
		return makePlan(rt, rt)
	}
	return planOf(rt)
}

// checkNoBehaviour refuses a new class that an earlier registration has taken for a behaviour of its parent, or for a part of one.
func (r *Registry) checkNoBehaviour(class reflect.Type) error {
	var first *Behaviour
	for _, b := range r.byType {
		if slices.ContainsFunc(b.plan.layers, func(l layer) bool { return l.rt == class }) && (first == nil || b.plan.rt.Name() < first.plan.rt.Name()) {
			first = b
		}
	}
	if first == nil {
		return nil
	}
	return fmt.Errorf("do: class %s: %w: it declares nothing, so %s was registered as a behaviour of %s: if %[1]s is a class, call Class before Behave",
		class.Name(), ErrSchema, first.plan.rt.Name(), first.plan.class)
}

// findBases notes the ancestors as which As returns an object. An ancestor is left out if one of its members is hidden, or is the second
// copy of a shared one: a value that is assigned to such a member is never saved.
func (w *walker) findBases() error {
	p := w.plan
	for _, a := range p.class.linear[:len(p.class.linear)-1] {
		base := layer{p.types[a.name], w.offsets[a.name]}
		dead := w.deadMember(base)
		switch {
		case dead == "":
			p.bases = append(p.bases, base)
		case a.traits.Subclasses:
			return fmt.Errorf("do: class %s: %w: %s has the word subclasses, but a %[1]s cannot be used as a %[3]s: another member hides its %s",
				p.class, ErrSchema, a, dead)
		}
	}
	return nil
}

// deadMember returns the name of a field that Go code reaches through an embedded class in another place than where the plan has it.
func (w *walker) deadMember(base layer) string {
	for _, f := range w.plan.class.schema.byName[base.rt.Name()].fields {
		live := w.plan.class.byName[f.Name]
		offset, _ := offsetOf(base.rt, w.plan.types[f.Class.name])
		if live.Class != f.Class || base.offset+offset != w.offsets[f.Class.name] {
			return f.Name
		}
	}
	return ""
}

// offsetOf returns where rt has the first occurrence of a class that it is or embeds.
func offsetOf(rt, class reflect.Type) (offset uintptr, ok bool) {
	if rt == class {
		return 0, true
	}
	for f := range rt.Fields() {
		if !f.Anonymous || !holdsObject(f.Type) || f.Tag.Get("do") == "-" {
			continue
		}
		if offset, ok := offsetOf(f.Type, class); ok {
			return f.Offset + offset, true
		}
	}
	return 0, false
}

// numberedAs returns the plan with the numbers that its fields have in c, which is its class or a subclass. They differ in a subclass with
// several parents. The order of the members stays, because C3 keeps the order of a parent's ancestors.
func (p *plan) numberedAs(c *Class) *plan {
	if c.name == p.class.name && !p.renumbered {
		return p
	}
	q := p
	for i := range p.members {
		f := p.members[i].field
		level := slices.IndexFunc(c.linear, func(a *Class) bool { return a.name == f.Class.name })
		n, err := fields.NewNumber(level, f.Number.Index())
		if level < 0 || err != nil {
			return p // c is no subclass
		}
		if n == f.Number {
			continue
		}
		if q == p {
			q = new(*p)
			q.members, q.renumbered = slices.Clone(p.members), true
		}
		q.members[i].field = new(*f)
		q.members[i].field.Number = n
	}
	return q
}
