package database

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/migration"
)

// Migrate is for otpdtest, and may change with any release. It converts the rows as package sqldb does, but only reports the values
// that it sets aside, so that they cannot be restored.
func (b *Memory) Migrate(ctx context.Context, job *migration.Job) (*migration.Result, error) {
	if err := b.beginWrite(ctx); err != nil {
		return nil, err
	}
	defer b.mu.Unlock()
	if job.Restore != nil || job.DryRun || job.Keeper == nil || len(b.schemas) == 0 {
		return nil, fmt.Errorf("database: memory: migrate: %w", errors.ErrUnsupported)
	}
	before := b.clone()
	result, err := b.convert(job)
	if err != nil {
		b.memoryData = before
		return nil, fmt.Errorf("database: replace schema: %w", err)
	}
	return result, nil
}

func (b *Memory) convert(job *migration.Job) (*migration.Result, error) {
	from, options := b.schemas[len(b.schemas)-1], job.Options
	world, err := job.Keeper.Load(migration.Stopped{Cluster: b.cluster.ID, Epoch: b.epoch, Schema: from})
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
		s, err = do.Unbind(s, job.Schema)
	}
	if err == nil {
		err = b.setSchema(s)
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
		for _, id := range rows[k.OldName()] {
			if err := b.objects[id].convert(k, id); err != nil {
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
	next, _, err := k.Row(id, row.version, old)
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
