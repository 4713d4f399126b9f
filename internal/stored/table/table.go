package table

import (
	"context"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/stored/idscan"
	"github.com/otpd/otpd/wire"
)

// keyField is the number of the first field of a class.
const keyField fields.Number = 0

// Table has the rows of the class that T declares.
type Table[T any] struct {
	class *do.Class
	bus   Bus
}

// Of returns the table of a class that [ClassIn] has found for T.
func Of[T any](class *do.Class, bus Bus) Table[T] { return Table[T]{class, bus} }

// Row is a row as it was read.
type Row[T any] struct {
	ID      do.ID
	Version uint64
	Value   T
}

func (r *Row[T]) read(o *wire.DBObject) {
	r.ID, r.Version = o.DO, o.Row
	decode(o.Fields, &r.Value)
}

func newRow[T any](o *wire.DBObject) *Row[T] {
	row := new(Row[T])
	row.read(o)
	return row
}

// Get returns the row with an id, or nil if there is none.
func (t Table[T]) Get(ctx context.Context, id do.ID) (*Row[T], error) {
	o, err := t.bus.get(ctx, id)
	if o == nil {
		return nil, err
	}
	return newRow[T](o), nil
}

// Find returns a row with a key, or nil if there is none.
func (t Table[T]) Find(ctx context.Context, key string) (*Row[T], error) {
	value := fields.AppendString(nil, key)
	found, err := query[*wire.DBFound](ctx, t.bus, func(c uint32) wire.Body {
		return &wire.DBFind{Context: c, Class: t.class.Number(), Field: keyField, Value: value, Limit: 1}
	})
	if err != nil || len(found.Objects) == 0 {
		return nil, err
	}
	return newRow[T](&found.Objects[0]), nil
}

// Scan visits the rows that have one of some ids in the indexed field with a name, as [idscan.Scan] does.
func (t Table[T]) Scan(ctx context.Context, field string, ids []do.ID, visit func(*Row[T])) error {
	ask := func(q wire.DBSelect) (*wire.DBFound, error) { return query[*wire.DBFound](ctx, t.bus, t.request(q)) }
	return idscan.Scan(t.class.FieldByName(field).Number, ids, ask, func(o *wire.DBObject) bool {
		visit(newRow[T](o))
		return true
	})
}

// request returns the function that completes a query for the bus.
func (t Table[T]) request(q wire.DBSelect) func(context uint32) wire.Body {
	return func(context uint32) wire.Body {
		complete := q
		complete.Context, complete.Class = context, t.class.Number()
		return &complete
	}
}

// Put returns the write that replaces one version of a row, or that creates the row if version is 0. Its transaction
// fails if another write has come first.
func (t Table[T]) Put(id do.ID, version uint64, value *T) wire.DBWrite {
	write := wire.DBWrite{Kind: wire.DBWriteSet, DO: id, Class: t.class.Number(), Row: version, Fields: encode(value)}
	if version == 0 {
		write.Kind = wire.DBWriteCreate
	}
	return write
}

// Delete returns the write that removes a row, whatever its version. Its transaction fails if the row is gone.
func (t Table[T]) Delete(id do.ID) wire.DBWrite {
	return wire.DBWrite{Kind: wire.DBWriteDelete, DO: id, Class: t.class.Number()}
}
