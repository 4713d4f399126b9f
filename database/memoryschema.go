package database

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/stored/migration"
)

// Schema implements Backend.
func (b *Memory) Schema(ctx context.Context) (SchemaRecord, error) {
	if err := b.begin(ctx); err != nil {
		return SchemaRecord{}, err
	}
	defer b.mu.Unlock()
	return b.record, nil
}

// Plan implements Backend. Its statements read like SQL, but are never run.
func (b *Memory) Plan(ctx context.Context, s *do.Schema) (Plan, error) {
	if err := b.begin(ctx); err != nil {
		return Plan{}, err
	}
	defer b.mu.Unlock()
	return b.plan(s)
}

// SetSchema implements Backend.
func (b *Memory) SetSchema(ctx context.Context, expect uint64, s *do.Schema) (uint64, error) {
	if err := b.beginWrite(ctx); err != nil {
		return 0, err
	}
	defer b.mu.Unlock()
	if b.record.Version != expect {
		return 0, fmt.Errorf("database: set schema: %w: %d, expected %d", ErrSchemaVersion, b.record.Version, expect)
	}
	if err := b.setSchema(s); err != nil {
		return 0, fmt.Errorf("database: set schema: %w", err)
	}
	return expect + 1, nil
}

func (b *Memory) setSchema(s *do.Schema) error {
	plan, err := b.plan(s)
	if err == nil {
		err = b.checkSpellings(s)
	}
	if err != nil {
		return err
	}
	if len(plan.Destructive) > 0 {
		return fmt.Errorf("%w:\n\t%s", ErrDestructive, strings.Join(plan.Destructive, ";\n\t"))
	}
	for _, class := range s.Classes() {
		if stores(class) {
			b.migrate(class)
		}
	}
	b.record, b.schemas = SchemaRecord{Version: b.record.Version + 1, Text: s.Text()}, append(slices.Clip(b.schemas), s)
	return nil
}

// columnOf returns the column that a field needs.
func columnOf(f *do.Field) memoryColumn {
	decl := "json"
	if !nests(f.Type) {
		decl = f.Type.Kind().String()
		if e := f.Type.Elem(); e != nil {
			decl = "[]" + e.Kind().String()
		}
	}
	unique := f.Keywords.Has(fields.Unique)
	return memoryColumn{
		decl: decl, unique: unique, index: f.Keywords.Has(fields.Index) && !unique,
		nocase: f.Keywords.Has(fields.NoCase), byLooks: f.Keywords.Has(fields.NoLookalike),
	}
}

// plan returns the changes that a schema needs.
func (b *Memory) plan(s *do.Schema) (Plan, error) {
	var plan Plan
	if err := CheckNames(s); err != nil {
		return plan, err
	}
	for _, class := range s.Classes() {
		if stores(class) {
			b.planTable(class, &plan)
		}
	}
	return plan, nil
}

func (b *Memory) planTable(class *do.Class, plan *Plan) {
	add := func(list *[]string, format string, args ...any) { *list = append(*list, fmt.Sprintf(format, args...)) }
	table, exists := b.tables[class.Name()]
	if !exists {
		add(&plan.Additive, "CREATE TABLE %q", class.Name())
	}
	for _, f := range persist.RowFields(class) {
		if !isStored(f) {
			continue
		}
		want := columnOf(f)
		have, there := table[f.Name]
		switch {
		case !there && exists:
			add(&plan.Additive, "ALTER TABLE %q ADD COLUMN %q %s", class.Name(), f.Name, want.decl)
		case there && have.decl != want.decl:
			add(&plan.Destructive, "ALTER TABLE %q ALTER COLUMN %q TYPE %s", class.Name(), f.Name, want.decl)
		}
		switch {
		case have.unique && !want.unique, have.nocase && !want.nocase, have.byLooks && !want.byLooks:
			add(&plan.Destructive, "DROP INDEX %q", class.Name()+"_"+f.Name)
		case !have.unique && want.unique && b.repeated(class, f):
			add(&plan.Destructive, "UPDATE %q SET %q = NULL", class.Name(), f.Name)
		case want.unique && !have.unique, want.index && !have.index, want.nocase && !have.nocase, want.byLooks && !have.byLooks:
			add(&plan.Additive, "CREATE INDEX %q", class.Name()+"_"+f.Name)
		}
	}
}

// repeated reports whether two objects of a class have the same value in a field.
func (b *Memory) repeated(class *do.Class, f *do.Field) bool {
	seen := make(map[string]bool)
	for _, row := range b.objects {
		value, present := row.values[f.Name]
		if row.class != class.Name() || !present {
			continue
		}
		if seen[string(value)] {
			return true
		}
		seen[string(value)] = true
	}
	return false
}

// migrate adds what is missing for a class. Columns of removed fields stay.
func (b *Memory) migrate(class *do.Class) {
	table := b.tables[class.Name()]
	if table == nil {
		table = make(memoryTable)
		b.tables[class.Name()] = table
	}
	for _, row := range b.objects {
		if row.class == class.Name() {
			row.fill(class)
		}
	}
	for _, f := range persist.RowFields(class) {
		if !isStored(f) {
			continue
		}
		want, had := columnOf(f), table[f.Name]
		want.index = want.index || had.index
		table[f.Name] = want
		if !want.unique || had.unique && had.nocase == want.nocase && had.byLooks == want.byLooks {
			continue
		}
		maps.DeleteFunc(b.unique, func(k memoryKey, _ do.ID) bool { return k.class == class.Name() && k.field == f.Name })
		for id, row := range b.objects {
			if value, present := row.values[f.Name]; present && row.class == class.Name() {
				b.unique[memoryKey{row.class, f.Name, string(want.key(value))}] = id
			}
		}
	}
}

// migrated returns an error if a class does not fit its table.
func (b *Memory) migrated(class *do.Class) error {
	table, exists := b.tables[class.Name()]
	if !exists {
		return fmt.Errorf("%w: there is no table %s", ErrSchema, class)
	}
	for _, f := range persist.RowFields(class) {
		if isStored(f) && table[f.Name].decl != columnOf(f).decl {
			return fmt.Errorf("%w: %s has no such column", ErrSchema, f)
		}
	}
	return nil
}

// Migrate converts the rows as package sqldb does, but only reports the values that it sets aside, so that they cannot be restored.
func (b *Memory) Migrate(ctx context.Context, job *migration.Job) (*migration.Result, error) {
	if err := b.beginWrite(ctx); err != nil {
		return nil, err
	}
	defer b.mu.Unlock()
	if job.Restore != nil || job.DryRun || job.Keeper == nil || len(b.schemas) == 0 {
		return nil, fmt.Errorf("database: memory: migrate: %w", errors.ErrUnsupported)
	}
	before := b.clone()
	result, err := b.convert(ctx, job)
	if err != nil {
		b.memoryData = before
		return nil, fmt.Errorf("database: replace schema: %w", err)
	}
	return result, nil
}

func (b *Memory) convert(ctx context.Context, job *migration.Job) (*migration.Result, error) {
	from, options := b.schemas[len(b.schemas)-1], job.Options
	world, err := job.Keeper.Load(migration.Stopped{
		Cluster: b.cluster.ID, Epoch: b.epoch, Served: b.epoch, Schema: from,
	})
	if err != nil {
		return nil, err
	}
	options.World, options.Earlier = world, b.earlier(job.Schema)
	options.Retired = func(class string) []migration.Column { return b.retired(from, class) }
	change, err := migration.New(from, job.Schema, options)
	if err != nil {
		return nil, err
	}
	if err := b.convertTables(change); err != nil {
		return nil, err
	}
	s := change.To
	if world, _, err = change.Finish(); err == nil && job.Unbind {
		s, err = evolve.Unbind(s, job.Schema)
	}
	if err == nil {
		err = b.setSchema(s)
	}
	if err == nil {
		err = b.settlePlaces(change)
	}
	if err == nil {
		err = change.RecordGrids(ctx, b.grids)
	}
	if err == nil {
		_, err = job.Keeper.Save(b.epoch, s, world)
	}
	if err != nil {
		return nil, err
	}
	return &migration.Result{Version: b.record.Version, Report: change.Report(), InMemory: len(world.Images)}, nil
}

// earlier returns the last schema before the present one that had all classes of s, or nil.
func (b *Memory) earlier(s *do.Schema) *do.Schema {
	for _, earlier := range slices.Backward(b.schemas[:len(b.schemas)-1]) {
		if !slices.ContainsFunc(s.Classes(), func(c *do.Class) bool {
			e := earlier.Class(c.Name())
			return e == nil || e.Fingerprint() != c.Fingerprint()
		}) {
			return earlier
		}
	}
	return nil
}

// retired returns the columns of a table that belong to no field of the present schema.
func (b *Memory) retired(present *do.Schema, class string) (list []migration.Column) {
	stored := func(s *do.Schema, class, field string) *do.Field {
		if c := s.Class(class); c != nil && c.FieldByName(field) != nil && isStored(c.FieldByName(field)) {
			return c.FieldByName(field)
		}
		return nil
	}
	was := ""
	if c := present.Class(class); c != nil {
		was = c.Was()
	}
	for _, name := range slices.Sorted(maps.Keys(b.tables[class])) {
		for i := len(b.schemas) - 1; i >= 0 && stored(present, class, name) == nil; i-- {
			if f := cmp.Or(stored(b.schemas[i], class, name), stored(b.schemas[i], was, name)); f != nil {
				list = append(list, migration.ColumnOf(f))
				break
			}
		}
	}
	return list
}

// convertTables converts the rows. It leaves the tables without indexes, which setSchema makes anew.
func (b *Memory) convertTables(change *migration.Change) error {
	rows, tables := map[string][]do.ID{}, map[string]memoryTable{}
	for _, id := range slices.SortedFunc(maps.Keys(b.objects), do.ID.Compare) {
		rows[b.objects[id].class] = append(rows[b.objects[id].class], id)
	}
	for _, k := range change.Classes {
		old, exists := b.tables[k.OldName()]
		if !exists {
			continue
		}
		table := memoryTable{}
		for _, s := range k.Sources {
			if s.Stays() {
				table[s.Name] = memoryColumn{decl: old[s.Name].decl}
			}
		}
		for _, t := range k.Targets {
			if t.InRow() {
				table[t.Field.Name] = memoryColumn{decl: columnOf(t.Field).decl}
			}
		}
		for _, f := range placeFields(k.To) {
			table[f.Name] = memoryColumn{decl: columnOf(f).decl}
		}
		for _, id := range rows[k.OldName()] {
			err := b.objects[id].convert(k, id)
			if errors.Is(err, migration.ErrRemoved) {
				k.Removed(id, b.objects[id].values[parentColumn] != nil)
				delete(b.objects, id)
			} else if err != nil {
				return err
			}
		}
		tables[k.To.Name()] = table
		delete(b.tables, k.OldName())
		maps.DeleteFunc(b.unique, func(key memoryKey, _ do.ID) bool { return key.class == k.OldName() })
	}
	for name, table := range tables {
		if _, taken := b.tables[name]; taken && len(rows[name]) > 0 {
			return fmt.Errorf("%w: a class is renamed to %s, whose table has rows", ErrSchema, name)
		}
		b.tables[name] = table
	}
	return nil
}

// The columns of decl.PlaceField and decl.ParentField. They stay if their class is not persistent any more.
const placeColumn, parentColumn = "otpd_place", "otpd_parent"

// settlePlaces marks the parents of new locations, and the zones that count as generated.
func (b *Memory) settlePlaces(change *migration.Change) error {
	for _, mark := range change.Marks() {
		values := map[string][]byte{placeColumn: fields.AppendString(nil, mark.Place)}
		b.objects[mark.ID] = &memoryRow{decl.PlaceMark, 1, values}
	}
	return change.MarkParents(func(ids []do.ID) (found []do.ID, _ error) {
		for _, id := range ids {
			if row := b.objects[id]; row != nil && change.To.Class(row.class) != nil && change.To.Class(row.class).Traits().Persistent {
				row.values[parentColumn], found = fields.AppendBool(nil, true), append(found, id)
			}
		}
		return found, nil
	})
}

// placeFields returns the fields that only the rows of a persistent class have.
func placeFields(c *do.Class) []*do.Field { return persist.RowFields(c)[len(c.Fields()):] }

func (row *memoryRow) convert(k *migration.Class, id do.ID) error {
	old, values := make([][]byte, len(k.Sources)), map[string][]byte{}
	for i, s := range k.Sources {
		if s.InRow() {
			old[i] = row.values[s.Name]
		}
		if s.Stays() && old[i] != nil {
			values[s.Name] = old[i]
		}
	}
	if v := row.values[parentColumn]; v != nil {
		values[parentColumn] = v
	}
	text, _, _ := fields.ReadString(row.values[placeColumn]) // empty without a value
	place := string(text)
	next, _, err := k.Row(id, row.version, old, &place)
	if place != "" {
		values[placeColumn] = fields.AppendString(nil, place)
	}
	for i, t := range k.Targets {
		if err == nil && t.InRow() && next[i] != nil {
			if values[t.Field.Name], err = Normal(t.Field, next[i]); err != nil {
				err = fmt.Errorf("%s %s: %w", k.To, id, err)
			}
		}
	}
	row.class, row.values = k.To.Name(), values
	return err
}
