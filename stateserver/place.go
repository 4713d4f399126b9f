package stateserver

import (
	"cmp"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// place is a location that has objects in this State, or children elsewhere of a parent in this State. To join, leave and find
// objects takes constant time. The sorted order is computed when it is needed, and kept until it changes.
type place struct {
	loc     do.Location
	to      []do.Channel // the location channel, which is the only recipient of most updates; shared by messages, so never changed
	family  *family
	members []*object // of this State
	away    []*child  // children in other States, if the parent is here
	index   int       // in family.places
	ticked  bool      // in the TickEnd that is being made
	sorted  bool      // members are in the order of rule 109
	aligned bool      // away is sorted, too
}

// family has the children of one parent. The parent may be in another State.
type family struct {
	id      do.ID
	parent  *object // nil if it is in another State or does not exist
	foreign bool    // the parent belongs to another State
	places  []*place
	members int // of this State, in all places
	away    int // children elsewhere

	classes map[uint32]int // children by class, if anybody ever wanted to know: see counted
}

// child is a child of a parent in this State that lives in another State. It is as the parent last heard of it.
type child struct {
	id      do.ID
	version do.Version
	place   *place
	at      uint32 // its index in place.away
	class   uint32
}

// world has all objects and their locations. The only messages that it sends are subscriptions to the parents in other States
// that have children here.
type world struct {
	*env

	objects  map[do.ID]*object
	places   map[do.Location]*place
	families map[do.ID]*family // by parent
	away     map[do.ID]*child  // children of objects here that live in other States
}

func newWorld(e *env) world {
	return world{
		env:     e,
		objects: make(map[do.ID]*object), places: make(map[do.Location]*place),
		families: make(map[do.ID]*family), away: make(map[do.ID]*child),
	}
}

// mine reports whether the object belongs to this State.
func (w *world) mine(id do.ID) bool { return slices.Contains(w.cfg.Partitions, id.Partition()) }

// placeAt returns the place of a location, and creates it if necessary. The location must not be zero.
func (w *world) placeAt(l do.Location) *place {
	if p := w.places[l]; p != nil {
		return p
	}
	f := w.families[l.Parent]
	if f == nil {
		f = &family{id: l.Parent, parent: w.objects[l.Parent], foreign: !w.mine(l.Parent)}
		w.families[l.Parent] = f
	}
	p := &place{loc: l, to: []do.Channel{do.At(l)}, family: f, index: len(f.places)}
	f.places = append(f.places, p)
	w.places[l] = p
	return p
}

// join puts an object without a location into a place. The first child of a parent in another State also subscribes to its
// messages for children.
func (w *world) join(o *object, p *place, out *wire.Outbox) {
	o.place, o.at = p, uint32(len(p.members))
	p.sorted = p.sorted && (o.at == 0 || compareObjects(p.members[o.at-1], o) < 0)
	if o.at == 0 {
		p.sorted = true
	}
	p.members = append(p.members, o)
	p.family.members++
	p.family.count(o.class.number, 1)
	if p.family.foreign && p.family.members == 1 {
		out.SendTo(director, w.self, &wire.AddChannels{Channels: []do.Channel{do.Children(p.loc.Parent)}})
	}
	o.entered = false
}

// leave removes an object from p, its former place. The caller changes the object itself.
func (w *world) leave(o *object, p *place, at uint32, out *wire.Outbox) {
	last := uint32(len(p.members) - 1)
	if at != last {
		p.members[at] = p.members[last]
		p.members[at].at = at
		p.sorted = false
	}
	p.members[last] = nil
	p.members = p.members[:last]
	p.family.members--
	p.family.count(o.class.number, -1)
	if p.family.foreign && p.family.members == 0 {
		out.SendTo(director, w.self, &wire.RemoveChannels{Channels: []do.Channel{do.Children(p.loc.Parent)}})
	}
	w.forget(p)
}

// forget removes an empty place, and an empty family (rule 37).
func (w *world) forget(p *place) {
	if len(p.members) > 0 || len(p.away) > 0 {
		return
	}
	f := p.family
	last := f.places[len(f.places)-1]
	f.places[p.index] = last
	last.index = p.index
	f.places[len(f.places)-1] = nil
	f.places = f.places[:len(f.places)-1]
	delete(w.places, p.loc)
	if len(f.places) == 0 {
		delete(w.families, f.id)
	}
}

// compareObjects orders objects by class, then by DoID (rule 109).
func compareObjects(a, b *object) int {
	if c := cmp.Compare(a.class.number, b.class.number); c != 0 {
		return c
	}
	return a.id.Compare(b.id)
}

// ordered returns the members in the order of rule 109. The slice is valid until the end of the Step.
func (p *place) ordered() []*object {
	if !p.sorted {
		slices.SortFunc(p.members, compareObjects)
		for i, o := range p.members {
			o.at = uint32(i)
		}
		p.sorted = true
	}
	return p.members
}

// orderedAway returns the children in other States in the same order.
func (p *place) orderedAway() []*child {
	if !p.aligned {
		slices.SortFunc(p.away, compareChildren)
		for i, c := range p.away {
			c.at = uint32(i)
		}
		p.aligned = true
	}
	return p.away
}

// byZone returns the places of a family in the order of their zones.
func (f *family) byZone() []*place {
	places := slices.Clone(f.places)
	slices.SortFunc(places, func(a, b *place) int { return cmp.Compare(a.loc.Zone, b.loc.Zone) })
	return places
}

// children returns the children in this State by zone, then by DoID. This is the order for everything that concerns all children.
func (f *family) children() []*object {
	all := make([]*object, 0, f.members)
	for _, p := range f.byZone() {
		from := len(all)
		all = append(all, p.members...)
		slices.SortFunc(all[from:], func(a, b *object) int { return a.id.Compare(b.id) })
	}
	return all
}

// counted returns how many children of each class there are. It is counted once, and kept from then on.
func (f *family) counted() map[uint32]int {
	if f.classes == nil {
		f.classes = make(map[uint32]int)
		for _, p := range f.places {
			for _, o := range p.members {
				f.classes[o.class.number]++
			}
			for _, c := range p.away {
				f.classes[c.class]++
			}
		}
	}
	return f.classes
}

// count notes that children of a class have come or left, if that is kept.
func (f *family) count(class uint32, n int) {
	if f.classes != nil {
		f.classes[class] += n
	}
}

// childOf returns the class of an object if the parent has it as its child. The object may live in another State.
func (w *world) childOf(id, parent do.ID) (class uint32, below bool) {
	if o := w.objects[id]; o != nil {
		return o.class.number, o.location().Parent == parent
	}
	if c := w.away[id]; c != nil {
		return c.class, c.place.family.id == parent
	}
	return 0, false
}

// isBelow reports whether the parent has the object as its child.
func (w *world) isBelow(id, parent do.ID) bool {
	_, below := w.childOf(id, parent)
	return below
}

// list adds a child in another State to the list of its parent, or moves it there.
func (w *world) list(id do.ID, class uint32, v do.Version, l do.Location) {
	w.note(id)
	c := w.away[id]
	p := w.placeAt(l)
	if c == nil {
		c = &child{id: id}
		w.away[id] = c
	} else if c.place != p {
		w.unplace(c)
	} else {
		p.family.count(c.class, -1)
	}
	p.family.count(class, 1)
	p.aligned = p.aligned && c.class == class
	c.class, c.version = class, v
	if c.place != p {
		c.place, c.at = p, uint32(len(p.away))
		p.aligned = c.at == 0 || p.aligned && compareChildren(p.away[c.at-1], c) < 0
		p.away = append(p.away, c)
		p.family.away++
	}
}

// unlist removes a child in another State from the list.
func (w *world) unlist(c *child) {
	w.note(c.id)
	w.unplace(c)
	delete(w.away, c.id)
}

func (w *world) unplace(c *child) {
	p := c.place
	last := uint32(len(p.away) - 1)
	if c.at != last {
		p.away[c.at] = p.away[last]
		p.away[c.at].at = c.at
		p.aligned = false
	}
	p.away[last] = nil
	p.away = p.away[:last]
	p.family.away--
	p.family.count(c.class, -1)
	c.place = nil
	w.forget(p)
}

// placesIn returns the places in some zones below a parent, in ascending order and without duplicates.
func (w *world) placesIn(parent do.ID, zones []do.Zone) []*place {
	sorted := slices.Clone(zones)
	slices.Sort(sorted)
	var list []*place
	for _, z := range slices.Compact(sorted) {
		if p := w.places[do.Location{Parent: parent, Zone: z}]; p != nil {
			list = append(list, p)
		}
	}
	return list
}
