package repository

import (
	"maps"
	"slices"

	"github.com/otpd/otpd/do"
)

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
	if o.Visible && o.s.port.Bundles() {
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
