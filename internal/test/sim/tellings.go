package sim

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// This file checks the order of changes. A State sends the values and locations of an object in one order, and every program
// that sees the object must see them in that order, however they arrive: by updates, entries, refusals, datagrams or repairs. A
// program may miss some, but must never see an older one after a newer one, or one that no State has sent. Values that the
// program has written itself are not checked.

// tellings has all values that States have sent.
type tellings struct {
	w     *world
	class map[do.ID]*do.Class
	list  map[slot][]string             // in the order of telling; not again what was told last
	owned map[do.Channel]map[do.ID]bool // what somebody was ever told to own
	plans map[planIn]bool               // see notePlan

	bySerial map[slot][]numberedValue // of the fields that can be lent, ascending
	drifted  map[uint32]bool          // the paths that ticks have given to bodies
}

// slot is a field of an object, or its place.
type slot struct {
	id    do.ID
	field int
}

// placeSlot is the slot of an object's location.
const placeSlot = -1

// sight has the values that a repository saw last, and those that it wrote.
type sight struct {
	at    map[slot]int             // the first telling that what it saw last can be
	wrote map[slot]map[string]bool // only looked up
}

func newSight() sight { return sight{at: map[slot]int{}, wrote: map[slot]map[string]bool{}} }

func (s *sight) writes(id do.ID, field int, value string) {
	x := slot{id, field}
	if s.wrote[x] == nil {
		s.wrote[x] = map[string]bool{}
	}
	s.wrote[x][value] = true
}

func (s *sight) writesAll(id do.ID, m fields.Map) {
	for it := m.Iter(); it.Next(); {
		s.writes(id, int(it.Number()), string(it.Value()))
	}
}

func placeText(at do.Location) string { return fmt.Sprint(at.Parent, at.Zone) }

// entriesOf are the entries that a message has.
func entriesOf(b wire.Body) []wire.Entry {
	switch b := b.(type) {
	case *wire.EnterLocation:
		return []wire.Entry{b.Entry}
	case *wire.EnterOwner:
		return []wire.Entry{b.Entry}
	case *wire.EnterAI:
		return []wire.Entry{b.Entry}
	case *wire.GetAllResp:
		return []wire.Entry{b.Entry}
	case *wire.ZonesObjects:
		return b.Entries
	case *wire.ZoneEntries:
		return b.Entries
	}
	return nil
}

// observe records the values in a message that was sent.
func (t *tellings) observe(from *participant, m wire.Message) {
	for _, e := range entriesOf(m.Body) {
		t.class[e.DO] = t.w.schema.ByNumber(e.Class)
		t.numbered(e.DO, e.Version, e.Serial, e.Fields)
		t.one(slot{e.DO, placeSlot}, placeText(e.Location))
		if t.owned[e.Owner] == nil {
			t.owned[e.Owner] = map[do.ID]bool{}
		}
		t.owned[e.Owner][e.DO] = true
	}
	switch b := m.Body.(type) {
	case *wire.Update:
		t.w.observeInputs(m.From, b)
		t.numbered(b.DO, b.Version, b.Serial, b.Fields)
		t.notePlan(b.DO)
	case *wire.SendFields:
		t.all(b.DO, b.Fields)
	case *wire.GetFieldsResp:
		t.all(b.DO, b.Fields)
	case *wire.Failed:
		t.all(b.DO, b.Fields)
	case *wire.ChangingLocation:
		t.one(slot{b.DO, placeSlot}, placeText(b.New))
	case *wire.SetFields:
		if b.Latest && b.Context == 0 {
			t.w.count.InputsUnanswered++
		}
		if a := t.w.actorOf(from); a != nil {
			a.sight.writesAll(b.DO, t.whole(&a.sight, b.DO, b.Fields))
		}
	case *wire.SetLocation:
		if a := t.w.actorOf(from); a != nil {
			a.sight.writes(b.DO, placeSlot, placeText(b.Location))
		}
	case *wire.Bundle:
		if a := t.w.actorOf(from); a != nil {
			t.writesOps(&a.sight, b.Ops)
		}
	}
}

func (t *tellings) writesOps(s *sight, ops []wire.Op) {
	for i := range ops {
		switch p := &ops[i]; p.Kind {
		case wire.OpSet:
			s.writesAll(p.DO, t.whole(s, p.DO, p.Fields))
		case wire.OpMove:
			s.writes(p.DO, placeSlot, placeText(p.Location))
		}
	}
}

// actorOf returns the AI of a participant, or nil.
func (w *world) actorOf(p *participant) *process {
	for _, a := range w.processes() {
		if a != nil && a.part == p {
			return a
		}
	}
	return nil
}

func (t *tellings) all(id do.ID, m fields.Map) {
	class := cmp.Or(t.class[id], t.w.schema.Class(cmp.Or(t.w.tool.wildClass[id], "Avatar")))
	for it := m.Iter(); it.Next(); {
		if f := class.Field(it.Number()); f != nil && f.Kind == do.FieldMolecular {
			if err := f.Split(it.Value(), func(part *do.Field, value []byte) { t.one(slot{id, int(part.Number)}, string(value)) }); err != nil {
				t.w.problem("%s of %s: %v", f.Name, t.w.nameOf(id), err)
			}
			continue
		}
		if !fields.IsNil(it.Value()) {
			t.one(slot{id, int(it.Number())}, string(it.Value()))
		}
	}
}

func (t *tellings) one(x slot, value string) {
	if list := t.list[x]; len(list) == 0 || list[len(list)-1] != value {
		t.list[x] = append(list, value)
	}
}

// restarts forgets what latest values were seen of an object that leaves. What was told by datagrams since it entered again
// overtakes both on the stream.
func (a *actor) restarts(id do.ID) {
	for _, class := range a.w.schema.Classes() {
		for _, f := range class.Stored() {
			if f.Keywords.Has(fields.Latest) {
				delete(a.sight.at, slot{id, int(f.Number)})
			}
		}
	}
}

// sees checks one object as a repository has it now.
func (a *actor) sees(id do.ID) {
	v, ok := a.state().ViewOf(id)
	if !ok || v.Pending || v.AI || isUberDOG(id) {
		return
	}
	if v.Visible || v.Owned {
		a.sawValue(&v, nil, placeSlot, placeText(v.Location))
	}
	for _, p := range v.Fields {
		f := v.Class.Field(p.Number)
		if bytes.Equal(p.Value, f.Initial()) {
			continue
		}
		if hears(f, &v) {
			a.sawValue(&v, f, int(p.Number), string(p.Value))
		}
		if f.Keywords.Has(fields.Party) && a.player != nil {
			a.sawValue(&v, f, int(p.Number), string(p.Value))
			if f.Name == "Plan" {
				a.sawPlan(&v, f, p.Value)
			}
		}
	}
}

func (a *actor) sawValue(v *repository.ObjectView, f *do.Field, field int, value string) {
	w, x := a.w, slot{v.ID, field}
	if a.sight.wrote[x][value] {
		return
	}
	list, from := w.tellings.list[x], a.sight.at[x]
	if i := slices.Index(list[from:], value); i >= 0 {
		a.sight.at[x] = from + i
		if i > 0 {
			w.count.Tellings++
		}
		return
	}
	name, is, was := "the place", value, ""
	if from < len(list) {
		was = list[from]
	}
	if f != nil {
		name, is = f.Name, text(f, []byte(value))
		if was != "" {
			was = text(f, []byte(was))
		}
	}
	if slices.Contains(list, value) {
		w.problem("%s sees %s of %s as %s again, and saw it as %s, which is newer", a.name, name, w.nameOf(v.ID), is, was)
		return
	}
	w.problem("%s sees %s of %s as %s, which nobody told", a.name, name, w.nameOf(v.ID), is)
}
