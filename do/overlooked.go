package do

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"unsafe"
)

// ErrOverlooked is wrapped by errors about code that compiles but has no effect. They say what to write instead.
var ErrOverlooked = errors.New("overlooked")

// As returns an object of a class or behaviour as a *T: its own type, or a behaviour, class or base class that it embeds, at any
// depth. ok is false if it is none of these, and for a base class with a field that the object's class hides, by redefines or shared: what
// is assigned to that member would never be saved.
func As[T any](target any) (t *T, ok bool) {
	if t, ok = target.(*T); ok {
		return t, t != nil
	}
	at, rt, ok := pointerOf(target)
	if !ok {
		return nil, false
	}
	p, err := planOf(rt)
	if err != nil {
		return nil, false
	}
	for _, layers := range [...][]layer{p.layers, p.bases} {
		for _, l := range layers {
			if l.rt == reflect.TypeFor[T]() {
				return (*T)(unsafe.Add(at, l.offset)), true
			}
		}
	}
	return nil, false
}

// added returns the members that a behaviour, and the behaviours that it embeds, add to the class.
func (p *plan) added() (all []layer) {
	for i, l := range p.layers[:len(p.layers)-1] {
		for j := range l.rt.NumField() {
			if f := l.rt.Field(j); l.offset+f.Offset != p.layers[i+1].offset || f.Type != p.layers[i+1].rt {
				all = append(all, layer{f.Type, l.offset + f.Offset})
			}
		}
	}
	return all
}

// Complete sets the members that a behaviour adds to its class, if they have Go's zero value, as the behaviour's function would
// have. It is for objects that were not made by that function.
func (b *Behaviour) Complete(in *Instance) error {
	if b.make == nil || in.plan.rt != b.plan.rt {
		return nil
	}
	made := unsafe.Pointer(nil)
	for _, l := range b.added {
		member := reflect.NewAt(l.rt, unsafe.Add(in.base, l.offset)).Elem()
		if !member.IsZero() {
			continue
		}
		if made == nil {
			ptr, err := b.made()
			if err != nil {
				return err
			}
			made = ptr.UnsafePointer()
		}
		member.Set(reflect.NewAt(l.rt, unsafe.Add(made, l.offset)).Elem())
	}
	return nil
}

// MissedDefaults returns the fields that have Go's zero value instead of their default, because the object was not made by New.
func (in *Instance) MissedDefaults() (missed []*Field) {
	for i := range in.plan.members {
		m := &in.plan.members[i]
		if !in.defaulted && m.field.Default != nil && !bytes.Equal(m.zero, m.field.initial) && bytes.Equal(in.narrowed(m, in.encode(i)), m.zero) {
			missed = append(missed, m.field)
		}
	}
	return missed
}

// Overlooked returns what a process of a side would not do with the objects of a behaviour although the game seems to want it:
// use another behaviour, or answer a call. It returns nil if there is nothing. Errors wrap ErrOverlooked.
func (r *Registry) Overlooked(b *Behaviour, side Side) error {
	class, name := b.plan.class, b.plan.rt.Name()
	used, clients := r.behaviours[behaviourKey{class.name, side}], r.behaviours[behaviourKey{class.name, SideClient}]
	switch {
	case used == nil && clients != nil && clients.guessed && !r.clients.Load():
		return fmt.Errorf("do: %w: %s is for clients, because its name does not end in %s: call it %[2]s%[3]s, or register it by BehaveAs",
			ErrOverlooked, clients.plan.rt.Name(), side.suffix())
	case used != nil && b.side == SideAny:
		return fmt.Errorf("do: %w: a %s has none of the methods of %s: make it by do.New[%[3]s]", ErrOverlooked, name, used.plan.rt.Name())
	}
	var unanswered []string
	for i, m := range b.plan.members {
		if m.field.Kind != FieldCall || m.field.OwnerAnswers() || b.on[i] != nil {
			continue
		}
		if _, hidden := reflect.PointerTo(b.plan.rt).MethodByName(m.field.Name); hidden {
			return fmt.Errorf("do: %w: nothing answers the call %s: %s has a method %s: call it On%[4]s", ErrOverlooked, m.field, name, m.field.Name)
		}
		unanswered = append(unanswered, fmt.Sprintf("On%s %s", m.field.Name, wanted(m.arg, m.res, true)))
	}
	if len(unanswered) == 0 {
		return nil
	}
	if b.side == SideAny {
		name = fmt.Sprintf("a type %s%s that embeds %[1]s, and is registered by Behave,", name, side.suffix())
	}
	return fmt.Errorf("do: %w: nothing answers calls of %s: give %s the method %s", ErrOverlooked, class, name, strings.Join(unanswered, ", "))
}
