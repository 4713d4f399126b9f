package migration

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/persist"
)

// Class converts the objects of one class.
type Class struct {
	From    *do.Class // nil if there is only a table from an earlier schema
	To      *do.Class
	Sources []*Source // the state fields of From, and retired columns
	Targets []*Target // the state fields of To

	change        *Change
	hooked        bool
	rows, objects int64 // in the database, and only in memory
	moved         int64 // objects that a step has given a location
	removed       int64 // objects that a step has removed
}

// Source is where old values are.
type Source struct {
	Column
	Index  int       // in Class.Sources
	Field  *do.Field // nil for a retired column
	Target *Target   // nil if no field continues it

	displaced bool // another field has its name now
	tally     tally
}

// Target is a field of the new class.
type Target struct {
	Index  int // in Class.Targets
	Field  *do.Field
	Source *Source // nil for a new field

	converter *converter
	// late is a retired column that fills in where the field has no value: the one that a was= names which was added after the rename, or
	// the field's own from before a time without db.
	late          *Source
	lateConverter *converter
	oldDefault    []byte // what the game has seen in rows without a value, if it would see something else now
	was           map[string]string
	seen          map[[16]byte]struct{} // hashes of the values of a unique field, if they may be duplicates
	edited        map[string]*converter // by the text of a type that a hook has set
	tally         tally
}

// InRow reports whether the values are in a column.
func (s *Source) InRow() bool { return s.Field == nil || s.Field.Keywords.Has(fields.DB) }

// Stays reports whether the column is left as it is, unused. Its values are back when its field is.
func (s *Source) Stays() bool {
	return s.InRow() && !s.displaced && (s.Target == nil || !s.Target.InRow())
}

// InRow reports whether the field has a column.
func (t *Target) InRow() bool { return t.Field.Keywords.Has(fields.DB) }

// Keeps reports whether each value of the source is valid as it is.
func (t *Target) Keeps() bool {
	return t.Source != nil && t.converter.keeps && t.seen == nil && t.late == nil
}

// Moves reports whether the field's column takes over the values of another.
func (t *Target) Moves() bool { return t.InRow() && t.Source != nil && t.Source.InRow() }

// changedDefault returns the value for oldDefault, or nil. Rows cannot share a value in a unique field, so there they stay without one.
func (t *Target) changedDefault() []byte {
	s := t.Source
	if !t.Moves() || s.Field == nil || !s.Field.Keywords.Has(fields.Required) || t.Field.Keywords.Has(fields.Unique) {
		return nil
	}
	old := s.Field.Initial()
	value, _ := t.converter.convert(old)
	if value == nil && s.Default == nil || t.Field.Keywords.Has(fields.Required) && bytes.Equal(value, t.Field.Initial()) {
		return nil
	}
	return old
}

// formerColumn returns the index of the retired column that a field had before it lost db, or -1. It may have been renamed since.
func (k *Class) formerColumn(s *Source) int {
	find := func(name string) int {
		return slices.IndexFunc(k.Sources, func(o *Source) bool { return o.Field == nil && o.Name == name })
	}
	if i := find(s.Was[""]); i >= 0 || slices.ContainsFunc(k.Sources, func(o *Source) bool { return o.Was[""] == s.Name }) {
		return i
	}
	return find(s.Name)
}

// newClass plans a conversion. declared is the class as it was offered, and to the same one in the schema to store.
func (c *Change) newClass(from, declared, to *do.Class) *Class {
	k := &Class{From: from, To: to, change: c}
	k.hooked = c.options.Hook != nil && c.options.Hook.Sees(from, to)
	k.findSources()
	var old, next []named
	for _, s := range k.Sources {
		name := s.Name
		if s.Field == nil && k.From != nil && k.From.FieldByName(name) != nil && k.From.FieldByName(name).Kind == do.FieldState {
			name = "column " + name // its field is only in memory now, and comes first
		}
		old = append(old, named{name, s.Was[""], s.Field == nil})
	}
	for _, f := range declared.Fields() {
		if f.Kind == do.FieldState {
			next = append(next, named{name: f.Name, was: f.Was[""]})
		}
	}
	m := match(old, next, c.options.Earlier != nil)
	for i, n := range next {
		t, column := &Target{Index: i, Field: to.FieldByName(n.name), was: map[string]string{}}, ColumnOf(declared.FieldByName(n.name))
		if j := m.source[i]; j >= 0 {
			t.Source, k.Sources[j].Target = k.Sources[j], t
			t.converter = newConverter(t.Source.Column, column, c.options.Earlier != nil)
			maps.Copy(t.was, t.converter.was)
			t.oldDefault = t.changedDefault()
		}
		j, late := m.oldAt[n.was]
		if late = late && old[j].retired && !m.taken[j] && !m.has(n); !late && t.InRow() && t.Source != nil && !t.Source.InRow() {
			j = k.formerColumn(t.Source)
			late = j >= 0 && !m.taken[j]
		}
		if late {
			t.late, t.lateConverter = k.Sources[j], newConverter(k.Sources[j].Column, column, false)
		}
		if maps.Copy(t.was, column.Was); m.was[i] != "" {
			t.was[""] = m.was[i]
		}
		// Duplicates of a nocase field are not set aside: these are names, and the database lists them for a person.
		if words := t.Field.Keywords; words.Has(fields.Unique) && !words.Has(fields.NoCase) &&
			(k.hooked || t.Source != nil && !(t.Keeps() && t.Source.Field != nil && t.Source.Field.Keywords.Has(fields.Unique))) {
			t.seen = map[[16]byte]struct{}{}
		}
		k.Targets = append(k.Targets, t)
	}
	for _, s := range k.Sources { // SQLite does not tell names by their case
		s.displaced = slices.ContainsFunc(k.Targets, func(t *Target) bool {
			return t.InRow() && t.Source != s && strings.EqualFold(t.Field.Name, s.Name)
		})
	}
	return k
}

func (k *Class) findSources() {
	add := func(c Column, f *do.Field) {
		k.Sources = append(k.Sources, &Source{Column: c, Index: len(k.Sources), Field: f})
	}
	for i := 0; k.From != nil && i < len(k.From.Fields()); i++ {
		if f := k.From.Fields()[i]; f.Kind == do.FieldState {
			add(ColumnOf(f), f)
		}
	}
	if retired := k.change.options.Retired; retired != nil && (k.From != nil || k.change.renamed[k.To.Name()] == "") {
		for _, c := range retired(k.OldName()) {
			add(c, nil)
		}
	}
}

// OldName returns the name under which the objects are stored.
func (k *Class) OldName() string { return cmp.Or(k.From, k.To).Name() }

// nameOf returns the name of a source for a hook.
func (k *Class) nameOf(s *Source) string {
	switch {
	case s.Target != nil:
		return s.Target.Field.Name
	case k.To.FieldByName(s.Name) != nil:
		return ""
	}
	return s.Name
}

// ReadsRows reports whether each row has to go through Row. Otherwise it is enough to rename columns, and to call Count.
func (k *Class) ReadsRows() bool {
	return k.hooked || k.needsLocations() ||
		slices.ContainsFunc(k.Sources, func(s *Source) bool { return s.InRow() && s.displaced && s.Target == nil }) ||
		slices.ContainsFunc(k.Targets, func(t *Target) bool {
			return t.late != nil || t.oldDefault != nil || t.Source != nil && (t.InRow() != t.Source.InRow() || t.InRow() && (!t.Keeps() || k.namesClasses(t)))
		})
}

func (k *Class) namesClasses(t *Target) bool {
	return t.Field.Keywords.Has(fields.Limit) && k.change.renamesClasses()
}

// Count notes rows that need no conversion. values has the number of values of each source.
func (k *Class) Count(rows int64, values []int64) {
	k.rows += rows
	for i, s := range k.Sources {
		if s.Target != nil {
			s.Target.tally.kept += values[i]
		} else {
			s.tally.stay += values[i]
		}
	}
}

// Row converts a row, together with what the world has of its object. old has a value or nil for each source; next has one for each
// target with a column. version is that of the row. place has the text of its decl.PlaceField, empty for none, and gets
// the new one.
func (k *Class) Row(id do.ID, version uint64, old [][]byte, place *string) (next [][]byte, aside []Aside, err error) {
	k.rows++
	o := object{id: id, old: old, stored: old, hasRow: true, place: *place}
	img := k.change.world.take(k, id)
	if img != nil {
		o.join(k, img, version)
	}
	if err := k.convert(&o); err != nil {
		if img != nil && errors.Is(err, ErrRemoved) {
			k.removeImage(img)
		}
		return nil, nil, err
	}
	if o.place == "" && k.needsLocations() {
		return nil, nil, fmt.Errorf("%s %s: %w", k.To, id, errNoLocation)
	}
	if *place = o.place; img != nil {
		o.split(k, img, true)
	}
	return o.next, o.aside, nil
}

// spread puts values in the places of their sources.
func (k *Class) spread(values fields.Map, old [][]byte) {
	for it := values.Iter(); it.Next(); {
		if i := k.sourceOf(it.Number()); i >= 0 && k.Sources[i].Type.Bare().Check(it.Value()) == nil {
			old[i] = it.Value()
		}
	}
}

func (k *Class) sourceOf(n fields.Number) int {
	return slices.IndexFunc(k.Sources, func(s *Source) bool { return s.Field != nil && s.Field.Number == n })
}

// gather returns the values of some targets by their field numbers.
func (k *Class) gather(next [][]byte, wanted func(*Target) bool) fields.Map {
	var pairs []fields.Pair
	for i, t := range k.Targets {
		if next[i] != nil && wanted(t) {
			pairs = append(pairs, fields.Pair{Number: t.Field.Number, Value: next[i]})
		}
	}
	return fields.MapOf(pairs...)
}

// object is an object during its conversion.
type object struct {
	id       do.ID
	hasRow   bool
	inMemory bool
	stored   [][]byte // by source: what its columns have; nil if they were not read
	old      [][]byte // by source
	next     [][]byte // by target
	aside    []Aside
	place    string // as for Class.Row
	moved    bool   // a step has set place
	erased   bool   // as in Row
}

// holds reports whether the object has a place for a value of the field.
func (o *object) holds(t *Target) bool {
	return o.hasRow && t.InRow() || o.inMemory && t.Field.Stored()
}

func (k *Class) convert(o *object) error {
	for _, t := range k.Targets {
		if o.hasRow && t.oldDefault != nil && o.old[t.Source.Index] == nil {
			o.old = slices.Clone(o.old) // the caller compares with its own
			o.old[t.Source.Index] = t.oldDefault
			t.tally.oldDefault++
		}
	}
	row, err := k.edit(o)
	if err != nil {
		return fmt.Errorf("%s %s: %w", k.To, o.id, err)
	}
	if row != nil && row.removed {
		k.removed++
		return ErrRemoved
	}
	if row != nil && row.moved {
		o.place, o.moved = row.place, true
		k.moved++
	}
	location, invalid := do.ParseLocation(o.place)
	if invalid == nil && o.hasRow && (k.needsLocations() || (o.moved && persist.ComesWithZone(k.To))) {
		k.change.places.needParent(location.Parent, k, o.id)
	}
	o.next = make([][]byte, len(k.Targets))
	for _, t := range k.Targets {
		if o.holds(t) {
			if err := k.fit(o, t, row); err != nil {
				return fmt.Errorf("%s %s: %w", k.To, o.id, err)
			}
		}
	}
	for i, s := range k.Sources {
		switch v := o.old[i]; {
		case v == nil, s.Target != nil && o.holds(s.Target):
		case s.Stays() && bytes.Equal(v, at(o.stored, i)):
			s.tally.stay++
		default:
			k.setAside(o, &s.tally, s, nil, v, lossRemoved)
		}
	}
	return nil
}

// edit returns the object as the hook leaves it, nil without a hook.
func (k *Class) edit(o *object) (*Row, error) {
	if !k.hooked {
		return nil, nil
	}
	row := &Row{ID: o.id, From: k.From, To: k.To, class: k, place: o.place, Values: make([]Value, 0, len(k.Sources))}
	row.erased = o.erased
	for i, s := range k.Sources {
		if o.old[i] != nil {
			row.Values = append(row.Values, Value{Name: k.nameOf(s), Was: s.Name, Type: s.Type, Data: o.old[i]})
		}
	}
	return row, k.change.options.Hook.Edit(row)
}

// fit makes the value of one field.
func (k *Class) fit(o *object, t *Target, row *Row) error {
	s, c := t.Source, t.converter
	var old, value []byte
	var loss string
	if s != nil {
		old = o.old[s.Index]
	}
	before := old
	if t.late != nil && o.old[t.late.Index] != nil && (old == nil || bytes.Equal(old, s.initial())) {
		s, c, old = t.late, t.lateConverter, o.old[t.late.Index]
		o.old[s.Index] = nil
	}
	if value = old; old != nil && !c.keeps { // a value that somebody has written beyond its limits is no business of this migration
		value, loss = c.convert(old)
	}
	if value != nil && k.namesClasses(t) {
		value = k.change.renameKeys(t.Field.Type, value)
	}
	if row != nil {
		switch i := row.index(t.Field.Name); {
		case i < 0 && before != nil:
			value, loss = nil, lossStep
		case i >= 0 && (before == nil || row.Values[i].Type != t.Source.Type || !bytes.Equal(row.Values[i].Data, before)):
			var err error
			if value, err = t.fitEdited(row.Values[i]); err != nil {
				return err
			}
			if loss != "" {
				loss = lossStep
			}
		}
	}
	if value != nil && o.hasRow && t.isDuplicate(value) {
		if row != nil && !bytes.Equal(value, old) {
			return fmt.Errorf("%s is unique, and another object has its new value, too", t.Field)
		}
		value, loss = nil, lossDuplicate
	}
	if words := t.Field.Keywords; value == nil && loss != "" && words.Has(fields.Required) && !words.Has(fields.Unique) {
		value = t.Field.Initial() // so that queries find it
	}
	switch o.next[t.Index] = value; {
	case loss != "":
		k.setAside(o, &t.tally, s, t, old, loss)
	case value == nil:
	case old != nil && c.root.same && bytes.Equal(value, old):
		t.tally.kept++
	default:
		t.tally.note("", o.id, s, old, t, value)
	}
	return nil
}

// fitEdited converts a value that a hook has set. It is the game's own work, so a loss other than rounding is an error.
func (t *Target) fitEdited(v Value) ([]byte, error) {
	c := t.edited[v.Type.String()]
	if c == nil {
		from := Column{Type: v.Type, Was: t.Field.Was}
		if t.Source != nil && v.Type == t.Source.Type {
			from = t.Source.Column
		}
		if c = newConverter(from, ColumnOf(t.Field), false); t.edited == nil {
			t.edited = map[string]*converter{}
		}
		t.edited[v.Type.String()] = c
	}
	value, loss := []byte(nil), lossUnreadable
	if v.Type.Bare().Check(v.Data) == nil {
		value, loss = c.convert(v.Data)
	}
	if loss != "" && !strings.HasSuffix(loss, lossRounded) {
		return nil, fmt.Errorf("step %d has set %s, which is %s, to %s: %s", v.Step, t.Field, t.Field.Type, shown(v.Type, v.Data, t.Field.Secret), loss)
	}
	return value, nil
}

// isDuplicate reports whether an earlier row has the value in a unique field.
func (t *Target) isDuplicate(value []byte) bool {
	if t.seen == nil {
		return false
	}
	if isNumber(t.Field.Type.Kind()) && float(t.Field.Type, value) == 0 {
		value = nil // -0 is 0
	} else {
		value = t.Field.Type.AppendCanonical(nil, value)
	}
	sum := sha256.Sum256(value)
	_, seen := t.seen[[16]byte(sum[:])]
	t.seen[[16]byte(sum[:])] = struct{}{}
	return seen
}

// setAside keeps an old value. t is the field that has what is left of it, nil if there is none.
func (k *Class) setAside(o *object, tally *tally, s *Source, t *Target, old []byte, why string) {
	a := Aside{Class: k.To.Name(), ID: o.id, Column: s.Column, Value: old, Why: why, Orphan: s.Target == nil && k.nameOf(s) == ""}
	if s.Target != nil {
		a.Name = s.Target.Field.Name
	}
	if t != nil {
		a.Left, a.LeftValue, a.Secret = ColumnOf(t.Field), o.next[t.Index], s.Secret || t.Field.Secret
		a.Name, a.Orphan = t.Field.Name, false
	}
	tally.note(why, o.id, s, old, t, a.LeftValue)
	o.aside = append(o.aside, a)
}

// Unreadable sets aside what a column has instead of a value of its type.
func (k *Class) Unreadable(id do.ID, s *Source, text string) Aside {
	t, _ := fields.ParseType("string")
	raw := &Source{Column: Column{Name: s.Name, Type: t, Secret: s.Secret}, Target: s.Target}
	o, tally := object{id: id}, &s.tally
	if s.Target != nil {
		tally = &s.Target.tally
	}
	k.setAside(&o, tally, raw, nil, fields.AppendString(nil, strings.ToValidUTF8(text, "?")), lossUnreadable)
	return o.aside[0]
}

// hints names the new fields and members that have the type of a removed one.
func (k *Class) hints() (hints []string) {
	hinted := map[*Source]bool{}
	for _, t := range k.Targets {
		if t.Source != nil {
			for _, h := range t.converter.hints {
				hints = append(hints, strings.Replace(h, "the member ", "the member "+t.Field.String()+".", 1))
			}
			continue
		}
		for _, s := range k.Sources {
			if s.Target == nil && s.Field != nil && !hinted[s] && s.Type.Bare().Equal(t.Field.Type.Bare()) {
				hints, hinted[s] = append(hints, hint(t.Field.String(), s.Name)), true
				break
			}
		}
	}
	return hints
}
