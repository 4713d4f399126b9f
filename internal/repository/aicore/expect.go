package aicore

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// A deletion overwrites all values of its object, and of the persistent objects below it. If the handler has changed
// something else as well, it may have paid these values out. Its write then says what this side has seen of these
// objects, and the States refuse it if that is out of date, as they refuse a set (stateserver/expect.go).
//
// While a conflict only makes the handler run again, everything that it could have seen is expected. In its last run,
// only what it has used is, and the set of children only if it has asked for a list. So a handler never fails because
// of objects that it has not looked at.
//
// A handler that pays out an empty chest changes nothing else, and yet must not delete what has just been put in. So
// one that deletes a persistent object, and has used another that stays, expects what it has used. It does so only
// while it can run again, so that a mere deletion never fails.

// noteListing notes that the running handler, if there is one, has asked for a list of objects.
func (s *State) noteListing() {
	if a := s.running(); a != nil {
		a.listed = true
	}
}

// expectations collects what a write expects.
type expectations struct {
	run      *Handler
	onlyUsed bool // the objects that the handler has not used may differ
	children bool // the write names all children that this side has

	before map[*Object]*beforeWrite // of the objects that the write changes
	list   []wire.Expected
	ops    []Op // of the write, with the deletions of descendants in other shards
}

// beforeWrite is what an object was like before a write changed it.
type beforeWrite struct {
	created bool
	moved   bool
	parent  do.ID                 // with moved
	values  []repository.OldValue // the first of a field counts
}

// expectDeleted completes a write with deletions, if its handler may have paid out what it deletes.
func (ws *writes) expectDeleted(w *Write) {
	if w.by == nil {
		return
	}

	lastRun := w.by.tick != nil || !w.by.hasRunsLeft() // a conflict would make the handler fail
	paid := w.changesBesidesDeleting()
	mayHavePaidNothing := w.last && !lastRun && w.erases() && w.by.usesWhatStays()
	if !paid && !mayHavePaidNothing {
		return
	}

	onlyUsed := lastRun || !paid
	x := collectExpectations(w, onlyUsed, !onlyUsed || w.by.listed)
	if len(x.list) > wire.MaxExpected { // as for a whole map. The write then names only what was used
		x = collectExpectations(w, true, false)
	}

	if !paid && len(x.ops) > len(w.Ops) { // rows of several shards: it would fail while the database is away
		return
	}
	w.Ops = x.ops
	w.Expect = x.list
}

// collectExpectations returns what a write expects of the objects that it deletes.
func collectExpectations(w *Write, onlyUsed, children bool) *expectations {
	x := &expectations{run: w.by, before: stateBefore(w.Ops), onlyUsed: onlyUsed, children: children}
	x.ops = make([]Op, 0, len(w.Ops))
	for _, p := range w.Ops {
		if p.Kind == OpDelete {
			x.addBelow(p.Object)
			x.add(p.Object, wire.ExpectSame, true)
		}
		x.ops = append(x.ops, p)
	}
	return x
}

// erases reports whether the write deletes a persistent object.
func (w *Write) erases() bool {
	return slices.ContainsFunc(w.Ops, func(p Op) bool { return p.Kind == OpDelete && p.CreatesOrErases() })
}

// usesWhatStays reports whether the handler has used an object that it does not delete, and may have paid to.
func (a *Handler) usesWhatStays() bool {
	for o := range a.involved() {
		if !o.Gone && !o.isDeleting() {
			return true
		}
	}
	return false
}

// changesBesidesDeleting reports whether the write deletes one object and changes another, or sends a message.
func (w *Write) changesBesidesDeleting() bool {
	var deleted, changed *Object
	several := false
	for i := range w.Ops {
		switch p := &w.Ops[i]; p.Kind {
		case OpRemove, OpZone: // these keep nothing of a deleted object
		case OpDelete:
			several = several || (deleted != nil && deleted != p.Object)
			deleted = p.Object
		default:
			several = several || (changed != nil && changed != p.Object)
			changed = p.Object
		}
	}
	return w.sends || (changed != nil && (several || changed != deleted))
}

// stateBefore returns what the objects of some ops were like before these.
func stateBefore(ops []Op) map[*Object]*beforeWrite {
	all := make(map[*Object]*beforeWrite, len(ops))
	for i := range ops {
		p := &ops[i]
		b := all[p.Object]
		if b == nil {
			b = &beforeWrite{created: p.Kind == OpCreate}
			all[p.Object] = b
		}

		b.values = append(b.values, p.Old...)
		if p.Kind == OpMove && !b.moved {
			b.moved = true
			b.parent = p.from.Parent
		}
	}
	return all
}

// addBelow adds the objects that lose their rows with a parent. It reports whether one of them has to be the same.
func (x *expectations) addBelow(parent *Object) (anySame bool) {
	shards := &parent.s.Shards
	for _, o := range parent.erasedWith() {
		sameBelow := x.addBelow(o)
		if x.onlyUsed && !sameBelow && !x.run.uses(o) {
			x.add(o, wire.ExpectAny, false)
			continue
		}

		anySame = true
		x.add(o, wire.ExpectSame, false)
		if shards.Of(o.ID) != shards.Of(parent.ID) {
			// Its State would hear of the parent's deletion later, and accept changes of it and of its row until then.
			x.ops = append(x.ops, Op{Kind: OpDelete, Object: o})
		}
	}
	return anySame
}

// erasedWith returns the children that lose their rows if the object is deleted, in the order of their ids. Those that
// have a deletion of their own are left out. So no cycle of unconfirmed moves leads back to a deleted object.
func (o *Object) erasedWith() (children []*Object) {
	if !o.Class.Traits().Persistent {
		return nil
	}

	for _, byZone := range o.s.places[o.ID] {
		for _, set := range byZone {
			for c := range set {
				if persist.ComesWithZone(c.Class) && !c.deleting {
					children = append(children, c)
				}
			}
		}
	}
	return sortByID(children)
}

// add adds one object. named says that the handler has deleted this very object.
func (x *expectations) add(o *Object, kind wire.ExpectKind, named bool) {
	before := x.before[o]
	if before == nil {
		before = new(beforeWrite)
	}
	if before.created || (kind == wire.ExpectAny && !x.children) {
		return
	}

	e := wire.Expected{Kind: kind, DO: o.ID, Children: x.children && o.Class.Traits().Persistent}
	if kind == wire.ExpectSame {
		e.Parent = o.At.Parent
		if before.moved {
			e.Parent = before.parent
		}
		e.Fields = o.expectedFields(named)
		e.Had = fieldset.Had(o.Class, e.Fields, func(slot int) []byte { return before.value(o, slot) })
	}
	x.list = append(x.list, e)
}

// value returns the value that a slot of the object had. b may be nil.
func (b *beforeWrite) value(o *Object, slot int) []byte {
	if b == nil {
		return o.Values[slot]
	}

	for _, old := range b.values {
		if old.Field.Slot == slot {
			return old.Value
		}
	}
	return o.Values[slot]
}

// expectedFields returns the fields of a deleted object that have to be the same, with nil as their values. Positions
// and latest values are left out, because they never stop changing. Of a descendant only the db fields count.
func (o *Object) expectedFields(named bool) fields.Map {
	hasAll := o.Runs || o.RanBefore || o.Creating != nil
	none := fields.AppendNil(nil)

	var pairs []fields.Pair
	for _, f := range o.Class.Stored() {
		k := f.Keywords
		known := hasAll || k.Audience().Any(o.Relation())
		if known && !k.Any(fields.Latest|fields.Position) && (named || k.Has(fields.DB)) {
			pairs = append(pairs, fields.Pair{Number: f.Number, Value: none})
		}
	}
	return fields.MapOf(pairs...)
}

// mayHaveChildrenElsewhere reports whether a State may find children of an object that the write deletes in another
// shard. The write then takes a two-phase commit, even if all objects that it names share a State.
func (ws *writes) mayHaveChildrenElsewhere(w *Write) bool {
	return slices.ContainsFunc(w.Expect, func(e wire.Expected) bool { return e.Children }) && ws.s.Shards.several()
}

// several reports whether the world may have more than one shard.
func (s *Shards) several() bool {
	return slices.ContainsFunc(s.partitions, func(p partitionInfo) bool {
		return !p.known || p.shard != s.partitions[0].shard
	})
}

// DeleteZones and DeleteChildren are requests, which follow the handler's changes as transactions of their own. What
// the handler may have paid out must not wait for them, so it is deleted together with these changes.

// DeleteUsedIn is called before DeleteZones. If the running handler has changed something, it deletes the persistent
// children in these zones that it has used, or below which it has used a persistent object.
func (s *State) DeleteUsedIn(parent do.ID, zones []do.Zone) {
	s.deleteUsed(parent, func(z do.Zone) bool { return slices.Contains(zones, z) })
}

// DeleteUsedChildren is DeleteUsedIn for DeleteChildren. It deletes nothing if that request may be refused.
func (s *State) DeleteUsedChildren(parent do.ID) {
	if o := s.Objects[parent]; o != nil && o.Class.Traits().Paged == 0 {
		s.deleteUsed(parent, func(do.Zone) bool { return true })
	}
}

func (s *State) deleteUsed(parent do.ID, inZone func(do.Zone) bool) {
	a, err := s.CurrentHandler()
	if err != nil || a.tick != nil || a.mayWait() != nil || s.InTransaction { // the request is refused
		return
	}
	if len(a.ops) == 0 && !a.HasChanges() {
		return
	}

	for o := range a.involved() {
		child := o.erasedAncestorBelow(parent)
		if child != nil && inZone(child.At.Zone) && !child.isDeleting() {
			child.setDeleting(true)
			a.ops = append(a.ops, Op{Kind: OpDelete, Object: child})
		}
	}
}

// erasedAncestorBelow returns the child of a parent whose deletion takes the object's row along, or nil. That may be
// the object itself.
func (o *Object) erasedAncestorBelow(parent do.ID) *Object {
	objects := o.s.Objects
	for range len(objects) { // own moves may have made a cycle, which the State will refuse
		if o == nil || o.Gone || !persist.ComesWithZone(o.Class) {
			break
		}
		if o.At.Parent == parent {
			return o
		}
		o = objects[o.At.Parent]
	}
	return nil
}

// withZones adds to the expectations of a write in which zones this AI sees all children of their objects.
func (v *zoneView) withZones(expected []wire.Expected) []wire.Expected {
	for i := range expected {
		e := &expected[i]
		if !e.Children || v.watchedBelow[e.DO] == 0 {
			continue
		}

		for w := range v.watchesBelow[e.DO].All {
			if !w.takes && w.Completed && w.Err == nil {
				e.Zones = append(e.Zones, w.Zones...)
			}
		}
		slices.Sort(e.Zones)
		e.Zones = slices.Compact(e.Zones)
	}
	return expected
}

// takePresentValues applies the values with which a State has refused an expectation, so that the handler's next run
// has them. No update brings those of an object that this AI ran earlier and now only sees.
func (s *State) takePresentValues(b *wire.Failed) {
	o := s.Objects[b.DO]
	if o == nil || b.Version.Inc != o.Version.Inc || b.Version.Compare(o.Version) < 0 {
		return
	}
	o.EachValue(b.Fields, func(f *do.Field, value []byte) { o.ApplyRemote(f, value, repository.Snapshot) })
}
