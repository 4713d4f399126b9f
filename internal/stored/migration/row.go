package migration

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/wire"
)

// Hook edits objects before they are fitted to their new classes.
type Hook struct {
	// Sees reports whether Edit gets the objects of a class. from is nil if only an earlier schema had it.
	Sees func(from, to *do.Class) bool
	// Edit is called once for each object. An error undoes the whole migration.
	Edit func(*Row) error
}

// Row is an object in migration. Its values have their new names already, and still their old types.
type Row struct {
	ID       do.ID
	From, To *do.Class // as for Hook.Sees
	Values   []Value   // those that the object has, also of removed fields

	class *Class
	place string // the text of its location; empty if it has none
	moved bool   // a step has set that

	removed bool // by a step
	erased  bool // the game has deleted it, which the daemon had yet to write
}

// Value is a value with its own type.
type Value struct {
	Name string // in the new class; of a removed field the old name, or empty if another field has that now
	Was  string // the name under which it is stored; empty if a hook has added it
	Type *fields.Type
	Data []byte // never changed in place
	Step int    // the last one that has set it, or 0
}

// Get finds a value by its new name, or else by its old one. A required field that was never set has its old default.
func (r *Row) Get(name string) (Value, bool) {
	if i := r.index(name); i >= 0 {
		return r.Values[i], true
	}
	for _, s := range r.class.Sources {
		if s.Field != nil && s.Field.Keywords.Has(fields.Required) && r.class.nameOf(s) == r.resolve(name) {
			return Value{Name: r.resolve(name), Was: s.Name, Type: s.Type, Data: s.Field.Initial()}, true
		}
	}
	return Value{}, false
}

// resolve returns the new name of a renamed field, unless its old one is in use.
func (r *Row) resolve(name string) string {
	if r.To.FieldByName(name) == nil {
		for _, t := range r.class.Targets {
			if t.Source != nil && t.Source.Name == name {
				return t.Field.Name
			}
		}
	}
	return name
}

func (r *Row) index(name string) int {
	name = r.resolve(name)
	return slices.IndexFunc(r.Values, func(v Value) bool { return v.Name == name })
}

// Set gives a field a value of any type, which is converted afterwards. One that the new class has no field for is dropped.
func (r *Row) Set(name string, t *fields.Type, data []byte) {
	if i := r.index(name); i >= 0 {
		r.Values[i].Type, r.Values[i].Data = t, data
		return
	}
	r.Values = append(r.Values, Value{Name: r.resolve(name), Type: t, Data: data})
}

// Delete takes the value from a field, which then has its default. The old value is set aside.
func (r *Row) Delete(name string) {
	if i := r.index(name); i >= 0 {
		r.Values = slices.Delete(r.Values, i, i+1)
	}
}

// World has the objects that a daemon had in memory, as stateserver.Remains.Asleep returns them. It is never changed.
type World struct {
	Images []wire.Image
}

// worldChange has the images of a Change. They are converted in place.
type worldChange struct {
	images  []wire.Image
	waiting map[do.ID]*wire.Image // not converted yet
	dropped int64
	removed []do.ID // by steps
}

func (w *worldChange) begin(world *World) {
	if world == nil {
		return
	}
	w.images, w.waiting = slices.Clone(world.Images), make(map[do.ID]*wire.Image, len(world.Images))
	for i := range w.images {
		w.waiting[w.images[i].Entry.DO] = &w.images[i]
	}
}

func classNumber(img *wire.Image) uint32 {
	if len(img.Row) > 0 {
		return img.Row[0].Class
	}
	return img.Entry.Class
}

// take returns the image that belongs to a row, or nil.
func (w *worldChange) take(k *Class, id do.ID) *wire.Image {
	img := w.waiting[id]
	if img == nil || len(img.Row) == 0 || k.From == nil || classNumber(img) != k.From.Number() {
		return nil
	}
	delete(w.waiting, id)
	return img
}

// join adds the values in memory, and the unwritten changes unless the row has another version than they were made for.
func (o *object) join(k *Class, img *wire.Image, version uint64) {
	o.old, o.inMemory = slices.Clone(o.old), img.Is != 0
	if k.spread(img.Entry.Fields, o.old); o.inMemory && k.From.Traits().Persistent {
		o.place = img.Entry.Location.String()
	}
	if len(img.Row) == 0 {
		return
	}
	o.erased = erases(img.Row[0].Fields)
	if row := img.Row[0]; row.Row == 0 || version == 0 || row.Row == version {
		k.spread(row.Fields, o.old)
		if value, ok := row.Fields.Get(decl.PlaceField); ok && !o.inMemory {
			text, _, _ := fields.ReadString(value)
			o.place = string(text)
		}
		for _, n := range row.Delete {
			if i := k.sourceOf(n); i >= 0 {
				o.old[i] = nil
			}
		}
	}
}

// split gives the image its new values. written says that the caller writes those with a column.
func (o *object) split(k *Class, img *wire.Image, written bool) {
	hasRow := len(img.Row) > 0 && (k.To.Traits().Persistent || slices.ContainsFunc(k.Targets, (*Target).InRow))
	if o.inMemory && o.moved { // or it would take its row back to where it was
		img.Entry.Location, _ = do.ParseLocation(o.place)
	}
	if o.inMemory {
		img.Entry.Class = k.To.Number()
		img.Entry.Fields = k.gather(o.next, func(t *Target) bool { return t.Field.Stored() && !(hasRow && t.InRow()) })
	}
	if !hasRow {
		img.Row = nil
		return
	}
	row := wire.RowImage{Class: k.To.Number(), Row: img.Row[0].Row, Fields: fields.EmptyMap()}
	if !written {
		row.Fields = k.gather(o.next, (*Target).InRow)
		for _, t := range k.Targets {
			if t.Moves() && t.Source.Field != nil && slices.Contains(img.Row[0].Delete, t.Source.Field.Number) {
				row.Delete = append(row.Delete, t.Field.Number)
			}
		}
	}
	if k.To.Traits().Persistent {
		row.Fields = fields.Merge(row.Fields, unwrittenPlace(img.Row[0].Fields, written))
	}
	if o.moved {
		row.Fields = fields.Merge(row.Fields,
			fields.MapOf(fields.Pair{Number: decl.PlaceField, Value: fields.AppendString(nil, o.place)}))
	}
	img.Row = []wire.RowImage{row}
}

// unwrittenPlace returns what a State has yet to write about a persistent object besides its values: its location, and under the number
// before decl.PlaceField, that its row is new or has to go. If the row has been written, it is not new.
func unwrittenPlace(unwritten fields.Map, written bool) fields.Map {
	return unwritten.Filter(func(f fields.Number) bool {
		return f >= decl.PlaceField || f == decl.PlaceField-1 && (!written || erases(unwritten))
	})
}

// Finish converts the objects in memory that had no turn with their rows. It returns the new world, and what is set aside.
func (c *Change) Finish() (*World, []Aside, error) {
	var aside []Aside
	for i := range c.world.images {
		img := &c.world.images[i]
		if c.world.waiting[img.Entry.DO] == nil || img.Is == 0 && len(img.Row) == 0 { // the second is a zone that is awake
			continue
		}
		from := c.From.ByNumber(classNumber(img))
		k := c.byOld[from]
		if from == nil || k == nil {
			aside = append(aside, c.drop(from, img)...)
			continue
		}
		o := object{id: img.Entry.DO, hasRow: len(img.Row) > 0, old: make([][]byte, len(k.Sources))}
		if !o.hasRow {
			k.objects++
		}
		o.join(k, img, 0)
		err := k.convert(&o)
		if errors.Is(err, ErrRemoved) {
			k.removeImage(img)
			continue
		}
		if err != nil {
			return nil, nil, err
		}
		o.split(k, img, false)
		aside = append(aside, o.aside...)
	}
	c.world.unloadBelowRemoved()
	for _, s := range c.regrids {
		if s.Regrid.moves() {
			c.regridWorld(s.Regrid)
		}
	}
	images := slices.DeleteFunc(c.world.images, func(img wire.Image) bool { return img.Is == 0 && len(img.Row)+len(img.Open) == 0 })
	return &World{images}, aside, nil
}

// drop ends an object whose class is gone, and sets its values aside.
func (c *Change) drop(class *do.Class, img *wire.Image) (aside []Aside) {
	values := img.Entry.Fields
	if len(img.Row) > 0 {
		values = fields.Merge(values, img.Row[0].Fields)
	}
	for it := values.Iter(); class != nil && it.Next(); {
		if f := class.Field(it.Number()); f != nil && f.Kind == do.FieldState {
			aside = append(aside, Aside{Class: class.Name(), ID: img.Entry.DO, Column: ColumnOf(f), Value: it.Value(), Why: "the class is removed"})
		}
	}
	img.Is, img.Row = 0, nil
	c.world.dropped++
	return aside
}

// errNoLocation refuses a row that no zone would ever load.
var errNoLocation = errors.New("its class becomes persistent, but its row has no location: add a step that calls Row.SetLocation (see package migrate), " +
	"and run the game's own program, as in: mygame migrate up --replace. Or delete the rows that the game does not need any more")

// places is what the locations of a Change ask of other rows.
type places struct {
	parents   map[do.ID]string // that are not well-known, each with an object below it
	generated map[stepZone]struct{}

	tombs      map[do.ID]struct{} // removed objects that may have rows below them
	freedGrids []do.ID            // parents whose recorded geometry no longer counts
	oldGrids   map[do.ID]string   // see noteOldGrid
}

// needParent notes that a parent must have a persistent row.
func (p *places) needParent(parent do.ID, k *Class, child do.ID) {
	if !parent.IsZero() && !parent.IsWellKnown() && p.parents[parent] == "" {
		p.parents[parent] = k.To.Name() + " " + child.String()
	}
}

// MarkParents is called after the last row. mark gives decl.ParentField to those of some rows that are persistent, and
// returns their ids. Any other parent is an error.
func (c *Change) MarkParents(mark func(ids []do.ID) (found []do.ID, err error)) error {
	const page = 500
	for removed := range c.places.tombs { // the rows below it follow it
		delete(c.places.parents, removed)
	}
	for ids := range slices.Chunk(slices.SortedFunc(maps.Keys(c.places.parents), do.ID.Compare), page) {
		found, err := mark(ids)
		if err != nil {
			return err
		}
		if i := slices.IndexFunc(ids, func(id do.ID) bool { return !slices.Contains(found, id) }); i >= 0 {
			return fmt.Errorf("%s: its parent %s is not well-known, and has no row of a persistent class: "+
				"if the parent was deleted, remove the rows below it first; else make its class persistent too, or let a step choose another location", c.places.parents[ids[i]], ids[i])
		}
	}
	return nil
}

// Mark is a row of decl.PlaceMark.
type Mark struct {
	ID    do.ID
	Place string
}

// Marks returns the rows to write after the last step: those of generated zones, and tombstones.
func (c *Change) Marks() (marks []Mark) {
	for _, at := range c.generated() {
		marks = append(marks, Mark{wire.MarkID(at.Parent, at.String()), at.String()})
	}
	for _, parent := range slices.SortedFunc(maps.Keys(c.places.tombs), do.ID.Compare) {
		place := wire.TombstonePrefix + parent.String()
		marks = append(marks, Mark{wire.MarkID(parent, place), place})
	}
	return marks
}

// needsLocations reports whether the rows are loaded with their zones from now on.
func (k *Class) needsLocations() bool {
	return persist.ComesWithZone(k.To) && (k.From == nil || !persist.ComesWithZone(k.From))
}

// Location is migrate.Row.Location.
func (r *StepRow) Location() do.Location {
	at, _ := do.ParseLocation(r.row.place) // zero without one
	return at
}

// SetLocation is migrate.Row.SetLocation.
func (r *StepRow) SetLocation(at do.Location) error {
	switch {
	case !r.row.To.Traits().Persistent:
		return r.fail("set the location: the class is not persistent")
	case at.Parent == r.row.ID:
		return r.fail("set the location: an object cannot be its own parent")
	}
	r.row.place, r.row.moved = at.String(), true
	return nil
}

// MarkGenerated is migrate.Row.MarkGenerated.
func (r *StepRow) MarkGenerated(at do.Location) error {
	c := r.row.class.change
	if at.Parent.IsZero() || c.To.Traits().Paged == 0 {
		return r.fail("mark a zone as generated: it needs a parent whose class has paged=")
	}
	c.places.generated[stepZone{at, r.step}] = struct{}{}
	c.places.needParent(at.Parent, r.row.class, r.row.ID)
	return nil
}

// fail returns an error that counts even if the step ignores it.
func (r *StepRow) fail(text string) error {
	err := errors.New(text)
	r.failed = cmp.Or(r.failed, err)
	return err
}
