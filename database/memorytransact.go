package database

import (
	"fmt"
	"maps"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/stored/storedvalue"
)

// transact does all parts of a transaction or of a group, or none. A group has no outcome that could be asked for.
func (b *Memory) transact(s *do.Schema, op *Op, r *Result) error {
	if err := CheckParts(op); err != nil {
		return err
	}
	if committed, known := b.outcomes[op.ID]; known && op.Kind == OpTransact {
		r.Committed = committed
		if !committed {
			return ErrAborted
		}
		return nil
	}
	before := make(map[do.ID]*memoryRow, len(op.Parts))
	rows := make([]Row, len(op.Parts))
	entries := b.entries
	for i := range op.Parts {
		part := &op.Parts[i]
		before[part.ID] = b.objects[part.ID].clone()
		var pr Result
		if err := b.run(s, part, &pr); err != nil {
			b.restore(before)
			b.entries = entries
			*r = Result{Class: pr.Class, Version: pr.Version, Field: pr.Field, Fields: pr.Fields}
			r.Rows = []Row{{ID: part.ID, Version: pr.Version, Fields: pr.Fields}}
			return fmt.Errorf("%s %s: %w", part.Kind, part.ID, err)
		}
		rows[i] = Row{ID: part.ID, Version: pr.Version}
	}
	if op.Kind == OpTransact {
		b.outcomes[op.ID] = true
	}
	r.Committed, r.Rows = true, rows
	return nil
}

// outcome returns the outcome of a transaction, and aborts it if it is unknown.
func (b *Memory) outcome(op *Op, r *Result) error {
	committed, known := b.outcomes[op.ID]
	if !known {
		b.outcomes[op.ID] = false
	}
	r.Committed = committed
	return nil
}

func (row *memoryRow) clone() *memoryRow {
	if row == nil {
		return nil
	}
	c := *row
	c.values = maps.Clone(row.values)
	return &c
}

// restore restores objects; nil means that there was none. All are removed first, because they may have exchanged unique values.
func (b *Memory) restore(before map[do.ID]*memoryRow) {
	for id := range before {
		if now := b.objects[id]; now != nil {
			for name := range maps.Clone(now.values) {
				b.put(now, id, name, nil)
			}
			delete(b.objects, id)
		}
	}
	for id, row := range before {
		if row == nil {
			continue
		}
		b.objects[id] = row
		for name, value := range maps.Clone(row.values) {
			b.put(row, id, name, value)
		}
	}
}

var _ Numberer = (*Memory)(nil)

// CanGoBack implements Numberer: see Restore.
func (*Memory) CanGoBack() bool { return true }

// Snapshot returns a copy of all that is stored, like a replica that stops following now.
func (b *Memory) Snapshot() *Memory {
	b.mu.Lock()
	defer b.mu.Unlock()
	return &Memory{memoryData: b.clone()}
}

// Restore replaces all that is stored by a snapshot, like a failover to a replica that is behind. Epochs stay.
func (b *Memory) Restore(snapshot *Memory) {
	data := snapshot.Snapshot().memoryData
	b.mu.Lock()
	defer b.mu.Unlock()
	data.epochs, data.epoch = b.epochs, b.epoch
	b.memoryData = data
}

func (d memoryData) clone() memoryData {
	d.epochs, d.tables, d.objects = maps.Clone(d.epochs), maps.Clone(d.tables), maps.Clone(d.objects)
	d.unique, d.outcomes = maps.Clone(d.unique), maps.Clone(d.outcomes)
	d.grids = maps.Clone(d.grids)
	d.entries = slices.Clip(d.entries)
	for name, table := range d.tables {
		d.tables[name] = maps.Clone(table)
	}
	for id, row := range d.objects {
		d.objects[id] = row.clone()
	}
	return d
}

// storedField returns the db field of a class with the number.
func storedField(class *do.Class, n fields.Number) (*do.Field, error) {
	f := class.Field(n)
	switch {
	case f == nil:
		return nil, fmt.Errorf("%w: %s has no field %s", ErrField, class, n)
	case !isStored(f):
		return nil, fmt.Errorf("%w: %s", ErrField, f)
	}
	return f, nil
}

// normalAll returns m with every value in normal form. The result shares no memory with m.
func normalAll(class *do.Class, m fields.Map) (fields.Map, error) {
	var out fields.MapBuilder
	it := m.Iter()
	for it.Next() {
		f, err := storedField(class, it.Number())
		if err != nil {
			return nil, err
		}
		value, err := Normal(f, it.Value())
		if err != nil {
			return nil, err
		}
		if err := out.Add(it.Number(), value); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrValue, err)
		}
	}
	if err := it.Err(); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrValue, err)
	}
	return out.Map(), nil
}

// Normal returns the form that a value has after it was stored and read again: see the package documentation. Conditions are compared in
// this form.
func Normal(f *do.Field, value []byte) ([]byte, error) { return normal(f, f.Check, value) }

// normal is Normal with another check of the value.
func normal(f *do.Field, check func([]byte) error, value []byte) ([]byte, error) {
	err := check(value)
	if err == nil {
		var out []byte
		if out, err = storedvalue.Normal(f.Type, value); err == nil {
			return out, nil
		}
	}
	return nil, fmt.Errorf("%w: %s: %w", ErrValue, f, err)
}

// nests reports whether values of a type are kept as a whole: everything except scalars and lists of scalars.
func nests(t *fields.Type) bool {
	switch t.Kind() {
	case fields.KindMap, fields.KindStruct:
		return true
	case fields.KindArray, fields.KindSlice:
		k := t.Elem().Kind()
		return k == fields.KindMap || k == fields.KindStruct || k == fields.KindArray || k == fields.KindSlice
	}
	return false
}
