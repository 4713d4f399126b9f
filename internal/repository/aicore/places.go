package aicore

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/repository"
)

// places has an AI's objects by where the game sees them, which includes its own moves without an answer: by parent,
// then by the type of their Go object (nil: they have none), then by zone.
type places map[do.ID]map[reflect.Type]index[do.Zone]

// placeEntry is the key of an object in places. It is zero for an object that is not listed.
type placeEntry struct {
	at     do.Location
	goType reflect.Type
}

// reindexPlace is called when the object may have another location, or is gone.
func (o *Object) reindexPlace() {
	o.s.transits.check(o)

	now := placeEntry{}
	if !o.Gone && !o.At.IsZero() {
		if now.at = o.At; o.Instance != nil {
			now.goType = o.Instance.GoType()
		}
	}
	if now == o.place {
		return
	}
	if now.at.Parent != o.place.at.Parent {
		o.setDoomed(false)
	}
	if !o.place.at.IsZero() && !now.at.IsZero() && now.at != o.place.at {
		o.hasCrossed = true
	}
	if o.trail != nil && !o.Gone {
		o.noteCrossing()
	}
	o.s.places.remove(o)
	o.place = now
	o.s.places.add(o)
	o.s.near.changed(o)
	o.s.parked.recheck(o)
}

func (p places) add(o *Object) {
	at, t := o.place.at, o.place.goType
	if at.IsZero() {
		return
	}
	if p[at.Parent] == nil {
		p[at.Parent] = make(map[reflect.Type]index[do.Zone])
	}
	if p[at.Parent][t] == nil {
		p[at.Parent][t] = make(index[do.Zone])
	}
	p[at.Parent][t].add(at.Zone, o)
}

func (p places) remove(o *Object) {
	at, t := o.place.at, o.place.goType
	types := p[at.Parent]
	if types[t].remove(at.Zone, o); len(types[t]) == 0 {
		delete(types, t)
	}
	if len(types) == 0 {
		delete(p, at.Parent)
	}
}

// In returns the Go objects in some zones below a parent, or in all if none is given, that are listed as a *T, in the
// order of their ids. Objects in other places and of other types cost nothing.
func In[T any](s *State, parent do.ID, zones []do.Zone) []*T {
	checkList[T](s)
	s.transits.lookAbroad(parent)
	stored := len(zones) > 0 && comesWithZones[T](&s.Zones)
	s.Waking.lookForOthers(parent, func(zone do.Zone) bool { return len(zones) == 0 || slices.Contains(zones, zone) },
		nil)
	if stored {
		s.Waking.look(parent, zones, nil)
	}
	s.noteListing()
	var list []*Object
	add := func(set objectSet) {
		for o := range set {
			if !stored || s.Zones.sees(o.At) {
				list = append(list, o)
			}
		}
	}
	for t, byZone := range s.places[parent] {
		if !listed[T](s, s.byType[t]) {
			continue
		}
		for _, z := range zones {
			add(byZone[z])
		}
		if len(zones) == 0 {
			for _, set := range byZone {
				add(set)
			}
		}
	}
	return useAs[T](slices.Compact(sortByID(list)))
}

// doomedFor is how long the children of a deleted object are hidden. Their own State deletes them much sooner, unless
// it does not know that they were there.
const doomedFor = time.Second

// HideBelow hides what is below a deleted object from the game, until the States have said what became of it. It does
// not end these objects: somebody else may have moved one away in time.
func (s *State) HideBelow(parent do.ID) {
	var list []*Object
	for _, byZone := range s.places[parent] {
		for _, set := range byZone {
			for o := range set {
				if !o.doomed && o.Creating == nil && o.moving.count == 0 { // otherwise it may arrive after the deletion
					o.setDoomed(true)
					list = append(list, o)
				}
			}
		}
	}
	if len(list) == 0 {
		return
	}
	s.Timers.After(doomedFor, func() {
		for _, o := range list {
			o.setDoomed(false)
		}
	})
}

// setDoomed notes whether the object's parent was deleted.
func (o *Object) setDoomed(doomed bool) { o.s.countDeletion(&o.doomed, doomed) }

// isDoomed reports whether HideBelow hides the object. If its parent is persistent and here again, that was only
// unloaded.
func (o *Object) isDoomed() bool {
	return o.doomed && (o.s.Objects[o.At.Parent] == nil || !o.s.Objects[o.At.Parent].Class.Traits().Persistent)
}

// objectSet is a set of objects.
type objectSet map[*Object]struct{}

// Sorted returns the objects in the order of their ids.
func (set objectSet) Sorted() []*Object { return sortByID(slices.Collect(maps.Keys(set))) }

func sortByID(list []*Object) []*Object {
	slices.SortFunc(list, func(a, b *Object) int { return a.ID.Compare(b.ID) })
	return list
}

// index groups objects by a key, so that finding a few of them does not look at all. It has no empty sets.
type index[K comparable] map[K]objectSet

func (x index[K]) add(key K, o *Object) {
	if x[key] == nil {
		x[key] = make(objectSet)
	}
	x[key][o] = struct{}{}
}

func (x index[K]) remove(key K, o *Object) {
	if delete(x[key], o); len(x[key]) == 0 {
		delete(x, key)
	}
}

// ofType returns the objects that are listed as a *T, in the order of their ids.
func ofType[T any](s *State) []*Object {
	checkList[T](s)

	var list []*Object
	for _, set := range s.byType {
		if listed[T](s, set) {
			list = slices.AppendSeq(list, maps.Keys(set))
		}
	}
	return sortByID(list)
}

// zoneEntry is the key of an object in State.byZone.
type zoneEntry struct {
	at     do.Location
	listed bool
}

// ReindexZone is called when an AI's object may have become visible, or may have another location. An object that
// has left the view may stay listed.
func (o *Object) ReindexZone() {
	o.reindexPlace()
	now := zoneEntry{}
	if o.Visible {
		now = zoneEntry{o.ConfirmedLocation(), true}
	}
	if now == o.zone {
		return
	}
	if o.zone.listed {
		o.s.byZone.remove(o.zone.at, o)
	}
	if o.zone = now; now.listed {
		o.s.byZone.add(now.at, o)
	}
}

// VisibleIn returns the objects that an AI sees in some zones, in the order of their ids.
func (s *State) VisibleIn(zones map[do.Location]bool) []*Object {
	var list []*Object
	for at := range zones {
		for o := range s.byZone[at] {
			if o.Visible {
				list = append(list, o)
			}
		}
	}
	return sortByID(list)
}

// listed reports whether a list of T has the objects of a set, which all have the same Go type. That is so if do.As
// returns them as a *T, unless they are of a subclass of T and T lacks the word subclasses.
func listed[T any](s *State, set objectSet) bool {
	for o := range set {
		return repository.Listed[T](&s.listings, &o.Record)
	}
	return false
}

// Declared returns the class that a Go object's type declares. Only the registry can tell a subclass without fields
// from a behaviour.
func (s *State) Declared(in *binding.Instance) *do.Class {
	if s.Config.Registry != nil {
		if b, err := binding.BehaviourOf(s.Config.Registry, in.Target()); err == nil {
			return b.Class()
		}
	}
	return in.Object().Class()
}

// CheckQuery refuses a query of a class that does not say whether it means its subclasses.
func (s *State) CheckQuery(class *do.Class) error {
	if len(s.listings.Ambiguous) == 0 {
		return nil
	}

	b := binding.BehaviourFor(s.Config.Registry, class.Name(), do.SideAny)
	if b == nil || s.listings.Ambiguous[b.GoType()] == nil {
		return nil
	}
	return s.Refuse(s.listings.Ambiguous[b.GoType()])
}

// checkList is CheckQuery for a list of T. A list has no error, so its handler fails. Where there is no transaction
// to undo, the error is reported.
func checkList[T any](s *State) {
	if len(s.listings.Ambiguous) == 0 || s.listings.Ambiguous[reflect.TypeFor[T]()] == nil {
		return
	}

	err := fmt.Errorf("repository: list: %w", s.listings.Ambiguous[reflect.TypeFor[T]()])
	switch a := s.running(); {
	case a == nil:
		s.Report(err)
	case a.inTick():
		a.tick.report(nil, nil, err)
	default:
		a.tear(err)
	}
}
