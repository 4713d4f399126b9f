package migration

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// Restore says which values are put back.
type Restore struct {
	Only      string // Class or Class.Field; empty for all
	Overwrite bool   // also where the field has changed since
	Discard   bool   // delete the values instead
}

// What can become of a value. After the first three it is not set aside any more.
const (
	Restored  = "restored"
	InPlace   = "already in place"
	Discarded = "discarded"
	Changed   = "changed since"
	Misfit    = "does not fit the field"
	Taken     = "another object has this unique value"
	NoField   = "no such field"
	NoObject  = "no such object"
)

// Outcome is the values of a field to which the same happens. Its examples go from the present value to the one that was set aside.
type Outcome struct {
	Class string `json:"class"`
	Field string `json:"field"`
	Group
}

// Restoring is a Restore at work. Values have to come newest first, so that each finds its field as its migration has left it.
type Restoring struct {
	Restore
	schema     *do.Schema
	world      worldChange
	converters map[string]*converter
	outcomes   []Outcome
	newer      map[place]*newerValue
}

type place struct {
	id    do.ID
	field *do.Field
}

// newerValue is the oldest value so far that stays set aside in a place. It shows what the field had before that migration.
type newerValue struct {
	Column
	value   []byte
	changed bool // between its migration and a still newer one
}

// NewRestoring begins a restore into the present schema. world may be nil.
func NewRestoring(r Restore, schema *do.Schema, world *World) *Restoring {
	g := &Restoring{Restore: r, schema: schema, converters: map[string]*converter{}, newer: map[place]*newerValue{}}
	g.world.begin(world)
	return g
}

// Wants reports whether the values of a field are chosen.
func (g *Restoring) Wants(class, field string) bool {
	return g.Only == "" || g.Only == class || g.Only == class+"."+field
}

// Field returns the field to which a value belongs, nil if there is none.
func (g *Restoring) Field(a *Aside) *do.Field {
	class := g.schema.Class(a.Class)
	if class == nil {
		return nil
	}
	f := class.FieldByName(a.Name)
	for i, all := 0, class.Fields(); f == nil && i < len(all); i++ { // a forgotten was= finds no column if only the case differs
		if all[i].Was[""] == a.Name && strings.EqualFold(all[i].Name, a.Name) {
			f = all[i]
		}
	}
	if f == nil || f.Kind != do.FieldState || a.Orphan {
		return nil
	}
	return f
}

// Cell is a field of a row.
type Cell struct {
	HasRow     bool // false also if the field has no column
	Value      []byte
	Unreadable bool
	// Taken reports whether another row has a value in a unique field.
	Taken func(value []byte) (bool, error)
}

// Put decides about a value. It returns what the caller has to write into the cell, if anything, and whether the value is not set
// aside any more.
func (g *Restoring) Put(a *Aside, cell Cell) (write []byte, settled bool, err error) {
	f := g.Field(a)
	outcome, present := NoField, cell.Value
	switch img := g.image(a); {
	case g.Discard:
		outcome = Discarded
	case f == nil:
	case cell.HasRow:
		if img != nil && len(img.Row) > 0 && (valueIn(img.Row[0].Fields, f) != nil || slices.Contains(img.Row[0].Delete, f.Number)) {
			present = valueIn(img.Row[0].Fields, f) // it is about to be written
		}
		if write, outcome = g.decide(a, f, present, cell.Unreadable); outcome == Restored && f.Keywords.Has(fields.Unique) {
			taken, err := cell.Taken(write)
			if err != nil {
				return nil, false, err
			}
			if taken {
				write, outcome = nil, Taken
			}
		}
		if outcome == Restored && img != nil && len(img.Row) > 0 {
			row := img.Row[0]
			row.Fields = row.Fields.Filter(func(n fields.Number) bool { return n != f.Number })
			row.Delete = slices.DeleteFunc(slices.Clone(row.Delete), func(n fields.Number) bool { return n == f.Number })
			img.Row = []wire.RowImage{row}
		}
	case img != nil && img.Is != 0 && f.Stored():
		var value []byte
		present = valueIn(img.Entry.Fields, f)
		if value, outcome = g.decide(a, f, present, false); outcome == Restored {
			img.Entry.Fields = fields.Merge(img.Entry.Fields, fields.MapOf(fields.Pair{Number: f.Number, Value: value}))
		}
	default:
		outcome = NoObject
	}
	g.note(a, f, present, outcome)
	switch at := (place{a.ID, f}); outcome {
	case Changed, Misfit, Taken:
		g.newer[at] = &newerValue{a.Column, a.Value, g.changedBetween(a, f)}
	case Restored, InPlace:
		delete(g.newer, at)
	}
	return write, outcome == Restored || outcome == InPlace || outcome == Discarded, nil
}

// changedBetween reports whether a later migration has found something else in the field than that of a has left, and has set it aside.
// The field itself cannot tell then: it has been reset.
func (g *Restoring) changedBetween(a *Aside, f *do.Field) bool {
	n := g.newer[place{a.ID, f}]
	if n == nil {
		return false
	}
	if n.changed || a.LeftValue == nil {
		return true
	}
	left, loss := a.LeftValue, ""
	if !a.Left.Type.Bare().Equal(n.Type.Bare()) {
		left, loss = g.converter(a.Left, n.Column).convert(left)
	}
	return loss != "" || !bytes.Equal(n.Type.AppendCanonical(nil, left), n.Type.AppendCanonical(nil, n.value))
}

func (g *Restoring) image(a *Aside) *wire.Image {
	img, class := g.world.waiting[a.ID], g.schema.Class(a.Class)
	if img == nil || class == nil || classNumber(img) != class.Number() {
		return nil
	}
	return img
}

func valueIn(values fields.Map, f *do.Field) []byte {
	for it := values.Iter(); it.Next(); {
		if it.Number() == f.Number {
			return it.Value()
		}
	}
	return nil
}

// decide returns the value to put back, if that loses neither a part of it nor a later change.
func (g *Restoring) decide(a *Aside, f *do.Field, present []byte, unreadable bool) (value []byte, outcome string) {
	value, loss := g.converter(a.Column, ColumnOf(f)).convert(a.Value)
	if loss != "" || a.Why == lossUnreadable {
		return nil, Misfit
	}
	var left []byte
	if a.LeftValue != nil {
		left, _ = g.converter(a.Left, ColumnOf(f)).convert(a.LeftValue)
	}
	// What was left does not fit the field, so it would have been set aside if it had still been there.
	gone := a.LeftValue != nil && left == nil && g.newer[place{a.ID, f}] == nil
	canonical := func(v []byte) []byte {
		if v == nil {
			v = f.Initial()
		}
		return f.Type.AppendCanonical(nil, v)
	}
	switch {
	case present != nil && bytes.Equal(canonical(present), canonical(value)):
		return nil, InPlace
	case g.Overwrite || !unreadable && !gone && !g.changedBetween(a, f) && bytes.Equal(canonical(present), canonical(left)):
		return value, Restored
	}
	return nil, Changed
}

func (g *Restoring) converter(from, to Column) *converter {
	key := fmt.Sprint(from.Type, from.Was, to.Type, to.Was, to.Default)
	if g.converters[key] == nil {
		from.Default = from.Type.Zero() // it is not known, so no removed member counts as worthless
		g.converters[key] = newConverter(from, to, true)
	}
	return g.converters[key]
}

func (g *Restoring) note(a *Aside, f *do.Field, present []byte, outcome string) {
	i := slices.IndexFunc(g.outcomes, func(o Outcome) bool { return o.Field == a.Name && o.Class == a.Class && o.Why == outcome })
	if i < 0 {
		i, g.outcomes = len(g.outcomes), append(g.outcomes, Outcome{a.Class, a.Name, Group{Why: outcome}})
	}
	o := &g.outcomes[i]
	if o.Count++; len(o.Examples) == maxExamples {
		return
	}
	secret := a.Secret || f != nil && f.Secret
	e := Example{ID: a.ID.String(), Old: noValue, New: shown(a.Type, a.Value, secret)}
	if f != nil {
		e.Old = shown(f.Type, present, secret)
	}
	o.Examples = append(o.Examples, e)
}

// Finish returns the world with its restored values, and what has become of all.
func (g *Restoring) Finish() (*World, []Outcome) {
	slices.SortStableFunc(g.outcomes, func(a, b Outcome) int { return strings.Compare(a.Class+"."+a.Field, b.Class+"."+b.Field) })
	return &World{g.world.images}, g.outcomes
}

// Lines returns the outcome for people.
func (o *Outcome) Lines() []string {
	lines := []string{o.Class + "." + o.Field + ": " + count(o.Count, "value") + ": " + o.Why}
	for _, e := range o.Examples {
		lines = append(lines, "  "+e.ID+": is "+e.Old+", was "+e.New)
	}
	return lines
}
