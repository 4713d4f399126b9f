package repl

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// view has the objects that a session knows, and prints their changes for the command watch. The session's peer
// keeps the view up to date. Commands use the view only within [peer.run].
type view struct {
	print    func(line string) // for any goroutine
	objects  map[do.ID]*object
	uberdogs map[do.ID]*object
	arrivals int              // how many objects have entered
	names    map[string]do.ID // assigned by own and find

	watchAll bool
	watched  do.ID // the only object that watch shows; zero: none

	changed chan struct{} // closed and set to nil by any change; nil: no command waits
}

// object is an object in view, or an UberDOG. Its values stay encoded until a command reads them.
type object struct {
	*repository.Record
	arrived  int      // orders the objects
	known    relation // as watch has last been told
	complete bool     // the values of its entry have arrived, so further values are changes
}

// relation has the reasons why a session knows an object.
type relation struct{ seen, owned, declared bool }

func newView(print func(line string)) *view {
	return &view{print: print, objects: map[do.ID]*object{}, uberdogs: map[do.ID]*object{}, names: map[string]do.ID{}}
}

// find returns an object in view or an UberDOG, or nil.
func (v *view) find(id do.ID) *object {
	if o := v.objects[id]; o != nil {
		return o
	}
	return v.uberdogs[id]
}

// add takes a record into the view. The caller then sets the object's relation.
func (v *view) add(record *repository.Record) *object {
	v.arrivals++
	o := &object{Record: record, arrived: v.arrivals}
	v.objects[o.ID] = o
	return o
}

// setRelation records why the session knows an object. An object without any reason leaves the view.
func (v *view) setRelation(o *object, now relation) {
	before := o.known
	if now == before {
		return
	}
	o.known = now
	if now == (relation{}) {
		delete(v.objects, o.ID)
	}
	v.wake()
	if !v.watches(o) {
		return
	}

	show := func(was, is bool, gained, lost string) {
		switch {
		case is && !was:
			v.showPlace(o, gained, o.At)
		case was && !is:
			v.showPlace(o, lost, do.Location{})
		}
	}
	show(before.owned, now.owned, "enterowner", "leaveowner")
	show(before.seen, now.seen, "enter", "leave")
	show(before.declared, now.declared, "declare", "undeclare")
}

// wake makes the command that waits check its condition again.
func (v *view) wake() {
	if v.changed != nil {
		close(v.changed)
		v.changed = nil
	}
}

// nextChange returns a channel that is closed when the view changes.
func (v *view) nextChange() <-chan struct{} {
	if v.changed == nil {
		v.changed = make(chan struct{})
	}
	return v.changed
}

func (v *view) watches(o *object) bool { return v.watchAll || v.watched == o.ID }

// watchesAny reports whether the command watch is on.
func (v *view) watchesAny() bool { return v.watchAll || !v.watched.IsZero() }

// showPlace prints that a watched object has entered, moved or left. A zero location is left out.
func (v *view) showPlace(o *object, what string, at do.Location) {
	if !v.watches(o) {
		return
	}

	words := []string{what, o.Class.Name(), v.nameOf(o)}
	if !at.IsZero() {
		words = append(words, at.String())
	}
	v.print(strings.Join(words, " "))
}

// showValue prints a new value or an event of a watched object.
func (v *view) showValue(o *object, f *do.Field, value []byte) {
	if v.watches(o) && !f.Keywords.Has(fields.Input) {
		v.print(fmt.Sprintf("%s.%s %s", v.nameOf(o), f.Name, wire.AppendFieldJSON(nil, f, value)))
	}
}

// nameOf returns the class of an UberDOG, the script's name of an object, or its id.
func (v *view) nameOf(o *object) string {
	if o.UberDOG {
		return o.Class.Name()
	}
	for _, name := range slices.Sorted(maps.Keys(v.names)) {
		if v.names[name] == o.ID {
			return name
		}
	}
	return o.ID.String()
}

// inView returns the objects of a class, the oldest first. A nil class stands for all classes.
func (v *view) inView(class *do.Class) (all []*object) {
	for _, o := range v.objects {
		if class == nil || o.Class.IsA(class) {
			all = append(all, o)
		}
	}
	slices.SortFunc(all, func(a, b *object) int { return a.arrived - b.arrived })
	return all
}

// value returns the encoded value of a field, or nil if there is none. A molecular field has the values of its parts.
func (o *object) value(f *do.Field) []byte {
	switch {
	case f.Stored() && !f.Keywords.Has(fields.Input):
		return o.Values[f.Slot]
	case f.Kind != do.FieldMolecular:
		return nil
	}

	value := fields.AppendArrayHeader(nil, len(f.Parts))
	for _, part := range f.Parts {
		encoded := o.value(part)
		if encoded == nil {
			return nil
		}
		value = append(value, encoded...)
	}
	return value
}
