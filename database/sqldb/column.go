package sqldb

import (
	"fmt"
	"strings"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// shape is how a column stores the values of a type.
type shape uint8

const (
	shapeScalar shape = iota // a column of a plain type
	shapeList                // arrays and slices of scalars: an SQL array if the database has them, else JSON
	shapeJSON                // everything else
)

func shapeOf(t *fields.Type) shape {
	switch t.Kind() {
	case fields.KindArray, fields.KindSlice:
		if shapeOf(t.Elem()) == shapeScalar {
			return shapeList
		}
		return shapeJSON
	case fields.KindMap, fields.KindStruct:
		return shapeJSON
	}
	return shapeScalar
}

// column is a db field in the table of a class.
type column struct {
	field *do.Field
	name  string // quoted
	key   string // what rows are found and ordered by: name, with a collation if it needs one, or see nocase.go
	equal string // what rows with one value are found by: key, or what the unique index is on
	shape shape
	// What surrounds the column in a select list, and its parameter in a statement. %s is the column or the placeholder.
	read, write string
	// decl is the type in CREATE TABLE. In SQLite it may be empty.
	decl string
	json bool // kept as JSON text
}

// quote makes a name an SQL identifier. Both databases accept the double quotes of the standard.
func quote(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

func newColumn(d dialect, f *do.Field) column {
	c := column{field: f, name: quote(f.Name), shape: shapeOf(f.Type), read: "%s", write: "%s"}
	if c.key = c.name; c.nocase() {
		c.key = quote(keyName(f.Name))
	}
	if c.equal = c.key; !c.nocase() && f.Type.Kind() == fields.KindString {
		c.key += d.byBytes()
	}
	if !f.Keywords.Has(fields.Unique) {
		c.equal = c.key
	}
	d.shapeColumn(&c)
	return c
}

// check returns an error if an encoded value does not fit the field (rule 71).
func (c *column) check(encoded []byte) error {
	if err := c.field.Type.Check(encoded); err != nil {
		return fmt.Errorf("%w: %s: %w", database.ErrValue, c.field, err)
	}
	return nil
}

// param returns a checked, encoded value as the parameter of a statement.
func (c *column) param(d dialect, encoded []byte) (any, error) {
	v, err := c.paramOf(d, encoded)
	if err != nil {
		return nil, fmt.Errorf("%w: %s: %w", database.ErrValue, c.field, err)
	}
	return v, nil
}

func (c *column) paramOf(d dialect, encoded []byte) (any, error) {
	t := c.field.Type
	if c.json {
		text, err := jsonOf(t, encoded)
		return text, err
	}
	if c.shape == shapeScalar {
		v, _, err := scalar(t, encoded)
		if err != nil {
			return nil, err
		}
		return d.scalarParam(wholeMicros(v)), nil
	}
	n, rest, err := fields.ReadArrayHeader(encoded)
	if err != nil {
		return nil, err
	}
	list := make([]any, n)
	for i := range list {
		var v any
		if v, rest, err = scalar(t.Elem(), rest); err != nil {
			return nil, err
		}
		list[i] = d.scalarParam(wholeMicros(v))
	}
	return list, nil
}

// wholeMicros rounds a time down to the microsecond, the precision of PostgreSQL, or up where the result could not be read.
func wholeMicros(v any) any {
	at, ok := v.(time.Time)
	if !ok {
		return v
	}
	over := at.Nanosecond() % int(time.Microsecond)
	down := at.Add(-time.Duration(over))
	if over > 0 && !inNanoRange(down) {
		return down.Add(time.Microsecond)
	}
	return down
}

// encode returns the canonical, checked encoding of a value from the database (rule 150), nil for an absent value.
func (c *column) encode(v any) ([]byte, error) {
	if v == nil {
		return nil, nil
	}
	encoded, err := c.encodeAny(v)
	if err == nil {
		err = c.field.Type.Check(encoded)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: stored %s: %w", database.ErrValue, c.field, err)
	}
	return encoded, nil
}

func (c *column) encodeAny(v any) ([]byte, error) {
	t := c.field.Type
	if c.json {
		text, ok := v.(string)
		if !ok {
			return nil, fmt.Errorf("%w: a %T instead of JSON", database.ErrValue, v)
		}
		return parseJSON(t, text)
	}
	if c.shape == shapeScalar {
		return appendScalar(nil, t, v)
	}
	list, ok := v.([]any)
	if !ok {
		return nil, fmt.Errorf("%w: a %T instead of an array", database.ErrValue, v)
	}
	dst := fields.AppendArrayHeader(nil, len(list))
	for _, v := range list {
		var err error
		if dst, err = appendScalar(dst, t.Elem(), v); err != nil {
			return nil, err
		}
	}
	return dst, nil
}
