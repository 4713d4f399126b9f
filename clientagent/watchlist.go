package clientagent

import (
	"maps"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// watchList has the objects that a session watches, which the watch fields of its owned objects name.
type watchList struct {
	named   map[do.ID]map[fields.Number][]do.ID // by owned object and field
	ids     map[do.ID]bool                      // all of them when they were last settled; true: its entry is awaited
	missing int                                 // number of awaited entries
	changed bool                                // in objects.relisted

	unread []do.ID    // owned objects whose values are awaited, after the session came from another agent
	until  int64      // when the session stops waiting for these and for entries
	op     *operation // shows the session its whole view, and waits for the entries; may be nil
}

// loading reports whether the session waits for a watched object. It may be called on nil.
func (l *watchList) loading() bool { return l != nil && (l.changed || l.missing+len(l.unread) > 0) }

// wanted returns the named objects, ascending.
func (l *watchList) wanted() (ids []do.ID) {
	for _, byField := range l.named {
		for _, named := range byField {
			ids = append(ids, named...)
		}
	}
	slices.SortFunc(ids, do.ID.Compare)
	return slices.DeleteFunc(slices.Compact(ids), do.ID.IsZero)
}

func (l *watchList) sorted() []do.ID { return slices.SortedFunc(maps.Keys(l.ids), do.ID.Compare) }

// watchesOthers reports whether the object has watch fields.
func (o *object) watchesOthers() bool { return o.class != nil && o.class.Marks().Has(fields.Watch) }

// relist returns the watch list of a session, and has it settled at the end of the Step.
func (ob *objects) relist(t *session) *watchList {
	if t.watchList == nil {
		t.watchList = &watchList{named: map[do.ID]map[fields.Number][]do.ID{}, ids: map[do.ID]bool{}}
	}
	if !t.watchList.changed {
		t.watchList.changed = true
		ob.relisted = append(ob.relisted, t)
	}
	return t.watchList
}

// setWatched notes the watch fields in a set or an owner's entry.
func (ob *objects) setWatched(o *object, m fields.Map) {
	if o.owner == nil || !o.watchesOthers() {
		return
	}
	set := func(f *do.Field, value []byte) {
		if !f.Keywords.Has(fields.Watch) {
			return
		}
		l := ob.relist(o.owner.t)
		if l.named[o.id] == nil {
			l.named[o.id] = map[fields.Number][]do.ID{}
		}
		l.named[o.id][f.Number] = readIDs(f.Type, value)
	}
	for it := m.Iter(); it.Next(); {
		switch f := o.class.Field(it.Number()); {
		case f == nil:
		case f.Kind == do.FieldMolecular:
			_ = f.Split(it.Value(), set) // checked by the object's State
		default:
			set(f, it.Value())
		}
	}
}

// clearWatched forgets the watch fields of an object, because the session has lost it or gets all its values.
func (ob *objects) clearWatched(t *session, o *object) {
	if t.watchList != nil {
		l := ob.relist(t)
		delete(l.named, o.id)
		l.unread = slices.DeleteFunc(l.unread, func(id do.ID) bool { return id == o.id })
	}
}

// readIDs decodes the value of a watch field. An unset one names nothing.
func readIDs(t *fields.Type, value []byte) (ids []do.ID) {
	n := 1
	if t.Kind() == fields.KindSlice {
		n, value, _ = fields.ReadArrayHeader(value)
	}
	for range n {
		id, rest, err := fields.ReadBin(value)
		if err != nil || len(id) != len(do.ID{}) {
			break
		}
		ids, value = append(ids, do.ID(id)), rest
	}
	return ids
}
