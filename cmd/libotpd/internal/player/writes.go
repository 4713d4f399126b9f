package player

import (
	"maps"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/rules/offgrid"
	"github.com/otpd/otpd/wire"
)

// set is client.Repository.Walk: a position on a grid takes its object to its cell.
func (p *player) set(c *command) (any, error) {
	o, err := p.find(c.ID)
	if err != nil {
		return nil, err
	}
	set, err := p.parseValues(o, c.Values)
	if err != nil {
		return nil, err
	}

	to, err := p.cellAfter(o, set)
	if err != nil {
		return nil, err
	}
	return nil, o.record.SendEncoded(set, to)
}

// cellAfter returns where an object is after a set.
func (p *player) cellAfter(o *object, set fields.Map) (do.Location, error) {
	at := o.record.At
	x, y, walks := fieldset.PositionIn(o.record.Class, set)
	grid, _ := p.core.GridOf(at.Parent)
	if !walks || !grid.Contains(at.Zone) {
		return at, nil
	}
	if zone, inside := grid.Next(at.Zone, x, y); inside {
		return do.Location{Parent: at.Parent, Zone: zone}, nil
	}

	position := o.record.Class.Marked(fields.Position)
	fromX, fromY, had := fieldset.Position(position, o.record.Values[position.Slot])
	if !had || !offgrid.Returns(grid, at.Zone, fromX, fromY, x, y) {
		return at, refuse(wire.CodePlace, "%g, %g is outside of the grid", x, y)
	}
	return at, nil
}

func (p *player) move(c *command) (any, error) {
	o, err := p.find(c.ID)
	if err != nil {
		return nil, err
	}
	parent, err := c.parent()
	if err != nil {
		return nil, err
	}
	if parent == o.record.ID {
		return nil, refuse(wire.CodeMalformed, "an object cannot be its own parent")
	}
	set, err := p.parseValues(o, c.Values)
	if err != nil {
		return nil, err
	}

	// The agent checks a move by the position, even if that has not changed.
	if f := o.record.Class.Marked(fields.Position); f != nil && o.record.MaySet(f) {
		set = fields.Merge(fields.MapOf(fields.Pair{Number: f.Number, Value: o.served(f)}), set)
	}
	return nil, o.record.SendEncoded(set, do.Location{Parent: parent, Zone: c.Zone})
}

func (c *command) parent() (do.ID, error) {
	id, err := do.ParseID(c.Parent)
	if err != nil || id.IsZero() {
		return id, refuse(wire.CodeMalformed, "parent is %.40q: want an object's id", c.Parent)
	}
	return id, nil
}

// served returns the present value of a state field, in the server's type.
func (o *object) served(f *do.Field) []byte {
	if f.Slot < 0 || o.record.Values[f.Slot] == nil {
		return f.Initial()
	}
	return o.record.Values[f.Slot]
}

func (p *player) parseValues(o *object, values map[string]any) (fields.Map, error) {
	var pairs []fields.Pair
	for _, name := range slices.Sorted(maps.Keys(values)) {
		f, err := o.field(name)
		if err != nil {
			return nil, err
		}
		value, err := p.parseValue(o, f, values[name])
		if err != nil {
			return nil, err
		}
		pairs = append(pairs, fields.Pair{Number: f.served.Number, Value: value})
	}
	return fields.MapOf(pairs...), nil
}

func (p *player) parseValue(o *object, f field, v any) ([]byte, error) {
	if f.served.Kind != do.FieldState {
		return nil, f.misused()
	}
	if v == nil {
		return nil, refuse(wire.CodeValue, "%s: a client cannot unset a field", f.declared.Name)
	}

	before := o.served(f.served)
	if f.served.Keywords.Has(fields.Position) {
		stamp(f.declared.Type, v, "At", p.serverTime())
	}
	if f.declared.Type.Kind() == fields.KindStruct {
		var present any
		if err := fields.ParseJSON(f.format(before), &present); err != nil {
			return nil, err
		}
		keepMembers(f.declared.Type, v, present)
	}
	return f.parse(v, before)
}

func (p *player) send(c *command) (any, error) {
	o, f, err := p.findField(c)
	if err != nil {
		return nil, err
	}
	if f.served.Kind == do.FieldState || f.served.Kind == do.FieldCall {
		return nil, f.misused()
	}

	value, err := p.parseEvent(o, f, c.Value)
	if err != nil {
		return nil, err
	}
	return nil, p.sendOne(o, f.served, value)
}

// parseEvent encodes the argument of an event, or the parts of a molecular field.
func (p *player) parseEvent(o *object, f field, v any) ([]byte, error) {
	if !f.served.HasValue() {
		return f.parse(v, nil)
	}

	given, _ := v.(map[string]any)
	value := fields.AppendArrayHeader(nil, len(f.served.Parts))
	for i, served := range f.served.Parts {
		part := field{f.declared.Parts[i], served}
		if given[part.declared.Name] == nil {
			return nil, refuse(wire.CodeValue, "%s: part %s is missing", f.declared.Name, part.declared.Name)
		}

		encoded, err := p.parseValue(o, part, given[part.declared.Name])
		if err != nil {
			return nil, err
		}
		value = append(value, encoded...)
	}
	return value, nil
}

// sendOne sends the value or argument of one field.
func (p *player) sendOne(o *object, f *do.Field, value []byte) error {
	set := fields.MapOf(fields.Pair{Number: f.Number, Value: value})
	to, err := p.cellAfter(o, set)
	if err != nil {
		return err
	}
	return o.record.SendEncoded(set, to)
}

func (p *player) allow(c *command) (any, error) {
	o, f, err := p.findField(c)
	if err != nil {
		return nil, err
	}

	o.record.Allow(f.served.Number)
	return nil, nil
}
