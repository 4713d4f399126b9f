package repository

import (
	"reflect"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
)

// places has an AI's objects by where the game sees them, which includes its own moves without an answer: by parent, then by the type of
// their Go object (nil: they have none), then by zone.
type places map[do.ID]map[reflect.Type]index[do.Zone]

// placeEntry is the key of an object in places. It is zero for an object that is not listed.
type placeEntry struct {
	at     do.Location
	goType reflect.Type
}

// reindexPlace is called when the object may have another location, or is gone.
func (o *Object) reindexPlace() {
	now := placeEntry{}
	if !o.Gone && !o.At.IsZero() && o.s.port.Bundles() {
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
	o.s.places.remove(o)
	o.place = now
	o.s.places.add(o)
	o.s.near.changed(o)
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

// In returns the Go objects in some zones below a parent, or in all if none is given, that are listed as a *T, in the order of their
// ids. Objects in other places and of other types cost nothing.
func In[T any](s *State, parent do.ID, zones []do.Zone) []*T {
	var list []*Object
	add := func(set objectSet) {
		for o := range set {
			list = append(list, o)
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

// doomedFor is how long the children of a deleted object are hidden. Their own State deletes them much sooner, unless it does not
// know that they were there.
const doomedFor = time.Second

// HideBelow hides what is below a deleted object from the game, until the States have said what became of it. It does not end these
// objects: somebody else may have moved one away in time.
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
