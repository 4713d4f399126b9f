package player

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/clientcore"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// view is what the game has been told about objects. Updates are the differences between it and the core's records,
// so the game's copy is right whatever has caused a change.
type view struct {
	objects map[*clientcore.Object]*object
	touched []*object     // may differ from their records
	owning  loop.Waitlist // the commands own
}

// object is a record as the game knows it.
type object struct {
	record *clientcore.Object
	class  *do.Class // in the game's schema

	unseen bool // it is only declared
	at     do.Location
	owned  bool
	values [][]byte // by the slots of the record's class

	touched  bool
	changed  []*do.Field // by the server, since the last update
	steering *steering   // nil: the game does not predict it
}

// classOf returns nil for an object that the game does not know, and therefore never hears of.
func (p *player) classOf(record *clientcore.Object) *do.Class {
	if p.schema == nil {
		return record.Class
	}
	return p.schema.Class(record.Class.Name())
}

// Touch implements clientcore.Mirror.
func (p *player) Touch(record *clientcore.Object) {
	switch o := p.objects[record]; {
	case o == nil && record.Declared && !record.Related():
		p.afterFrame(func() { p.introduce(record, "declare") })
	case o != nil && !o.touched:
		o.touched = true
		p.touched = append(p.touched, o)
		p.afterFrame(p.sendUpdates)
	}
}

// Hear implements clientcore.Mirror.
func (p *player) Hear(record *clientcore.Object, turn repository.Turn, f *do.Field, value []byte) {
	switch turn {
	case repository.Entered:
		p.introduce(record, "enter")
	case repository.Left:
		p.afterFrame(func() { p.forget(record, "leave") })
	case repository.Deleted:
		p.afterFrame(func() { p.forget(record, "delete") })
	case repository.Changed:
		if o := p.objects[record]; o != nil {
			o.changed = append(o.changed, f)
		}
	case repository.Happened:
		if event, ok := p.fieldOf(record, f); ok {
			report := message{"saw": "event", "id": p.nameOf(record), "field": f.Name, "value": event.format(value)}
			p.afterFrame(func() { p.say(report) })
		}
	default: // Touch and Answer hear of moves and calls
	}
}

// nameOf returns how messages name an object: an UberDOG by its class, if no other UberDOG has that.
func (p *player) nameOf(record *clientcore.Object) string {
	if record.UberDOG && len(p.uberDOGsOf(record.Class.Name())) == 1 {
		return record.Class.Name()
	}
	return record.ID.String()
}

func (p *player) uberDOGsOf(class string) (ids []do.ID) {
	for _, binding := range p.gameSchema().UberDOGs() {
		if binding.Class == class {
			ids = append(ids, binding.ID)
		}
	}
	return ids
}

// find returns the object that a command names.
func (p *player) find(name string) (*object, error) {
	id, err := do.ParseID(name)
	if ids := p.uberDOGsOf(name); len(ids) == 1 {
		id = ids[0]
	} else if err != nil {
		return nil, refuse(wire.CodeMalformed, "id is %.40q: want an object's id, or the class of one UberDOG", name)
	}

	if o := p.objects[p.core.Objects[id]]; o != nil {
		return o, nil
	}
	record, err := p.core.ReachUberDOG(id)
	if err != nil || p.classOf(record) == nil {
		return nil, refuse(wire.CodeNoObject, "%s is neither in view nor owned", name)
	}
	return &object{record: record, class: p.classOf(record)}, nil
}

// introduce reports an object with all its values.
func (p *player) introduce(record *clientcore.Object, saw string) {
	class := p.classOf(record)
	if class == nil || record.Gone {
		return
	}

	o := &object{record: record, class: class, unseen: !record.Related(), at: record.At, owned: record.Owned}
	for _, value := range record.Values {
		o.values = append(o.values, bytes.Clone(value))
	}
	values := message{}
	for _, declared := range class.Stored() {
		if !declared.Keywords.Has(fields.Input) {
			values[declared.Name] = formatValue(declared.Type, o.value(declared))
		}
	}

	p.say(message{
		"saw": saw, "id": record.ID, "class": class.Name(), "is": lineage(class),
		"parent": o.at.Parent, "zone": o.at.Zone, "owned": o.owned, "values": values,
	})
	p.objects[record] = o
	p.noteOwner(o)
}

// lineage returns the names of a class and its ancestors.
func lineage(class *do.Class) []string {
	names := []string{class.Name()}
	for _, ancestor := range class.Ancestors() {
		if ancestor != class {
			names = append(names, ancestor.Name())
		}
	}
	return names
}

// value returns the present value of a stored field, in the game's type.
func (o *object) value(declared *do.Field) []byte {
	served := o.record.Class.Field(declared.Number)
	if served == nil || served.Slot < 0 {
		return declared.Initial()
	}
	return field{declared, served}.narrow(o.record.Values[served.Slot])
}

func (p *player) forget(record *clientcore.Object, saw string) {
	if p.objects[record] != nil {
		delete(p.objects, record)
		p.say(message{"saw": saw, "id": record.ID})
	}
}

func (p *player) sendUpdates() {
	for _, o := range p.touched {
		if entering := o.unseen && o.record.Related(); !entering && !o.record.Gone {
			p.sendUpdate(o)
		}
		o.touched = false
		o.changed = o.changed[:0]
	}

	clear(p.touched)
	p.touched = p.touched[:0]
}

func (p *player) sendUpdate(o *object) {
	update := p.takeValues(o)
	if o.at != o.record.At {
		o.at = o.record.At
		update["parent"] = o.at.Parent
		update["zone"] = o.at.Zone
	}
	if o.owned != o.record.Owned {
		o.owned = o.record.Owned
		update["owned"] = o.owned
		p.noteOwner(o)
	}

	if len(update) > 0 {
		update["saw"] = "update"
		update["id"] = o.record.ID
		p.put(update)
	}
}

// takeValues returns the members of an update that are about values, and notes that the game has these.
func (p *player) takeValues(o *object) message {
	var (
		values  = message{}
		changed []string
		entries []entry
	)
	for _, served := range o.record.Class.Stored() {
		old, value := o.values[served.Slot], o.record.Values[served.Slot]
		if bytes.Equal(old, value) || served.Keywords.Has(fields.Input) {
			continue
		}
		o.values[served.Slot] = bytes.Clone(value)

		f, known := p.fieldOf(o.record, served)
		if !known {
			continue
		}
		values[f.declared.Name] = f.format(value)
		if slices.Contains(o.changed, served) {
			changed = append(changed, f.declared.Name)
			entries = appendEntries(entries, f.declared, f.narrow(old), f.narrow(value))
		}
	}

	update := message{}
	if len(values) > 0 {
		update["values"] = values
	}
	if len(changed) > 0 {
		update["changed"] = changed
	}
	if len(entries) > 0 {
		update["entries"] = entries
	}
	return update
}

// entry is a change within a map or list.
type entry struct {
	Field string          `json:"field"`
	Key   any             `json:"key"`
	Old   json.RawMessage `json:"old,omitempty"`
	Value json.RawMessage `json:"value,omitempty"`
}

func appendEntries(entries []entry, f *do.Field, old, value []byte) []entry {
	if !f.Type.HasEntries() {
		return entries
	}

	for change := range f.Type.EntryChanges(old, value) {
		e := entry{Field: f.Name, Key: change.Index}
		if change.Key != nil {
			e.Key = formatValue(f.Type.Key(), change.Key)
		}
		if change.Old != nil {
			e.Old = formatValue(f.Type.Elem(), change.Old)
		}
		if change.New != nil {
			e.Value = formatValue(f.Type.Elem(), change.New)
		}
		entries = append(entries, e)
	}
	return entries
}

// noteOwner is called when the game learns whether it owns an object.
func (p *player) noteOwner(o *object) {
	if o.owned {
		p.owning.Wake(&p.core.Scheduler)
	} else if o.steering != nil {
		o.steering.queue.Abandon()
	}
}

// own waits for an owned object of a class. As in client.AwaitOwn, one of a subclass comes second.
func (p *player) own(ctx context.Context, c *command) (any, error) {
	class, err := p.class(c.Class)
	if err != nil {
		return nil, err
	}

	var found do.ID
	err = p.owning.Until(&p.core.Scheduler, ctx, "wait for an own "+class.Name(), func() bool {
		for _, record := range p.core.EverOwned() {
			switch o := p.objects[record]; {
			case o == nil || !record.Owned:
			case o.class.Name() == class.Name():
				found = record.ID
				return true
			case found.IsZero() && slices.Contains(lineage(o.class), class.Name()):
				found = record.ID
			}
		}
		return !found.IsZero()
	})
	return found, err
}

func (p *player) class(name string) (*do.Class, error) {
	class := p.gameSchema().Class(name)
	if class == nil {
		return nil, refuse(wire.CodeMalformed, "there is no class %.40q", name)
	}
	return class, nil
}
