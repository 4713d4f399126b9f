package sqldb

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/persist"
)

// table is the table of a class. It is immutable.
type table struct {
	class   *do.Class
	name    string // quoted
	columns []column
	byNum   map[fields.Number]*column
	indexes []index
}

// index is an index over one field or two.
type index struct {
	name   string // not quoted
	column *column
	second *column // or nil
	unique bool
}

// columns returns the names of the index's columns as the catalog has them. An index that is not unique also has the id, because
// queries list by that.
func (ix index) columns() (names []string) {
	for _, col := range []*column{ix.column, ix.second} {
		switch {
		case col == nil:
		case col.nocase():
			names = append(names, keyName(col.field.Name))
		default:
			names = append(names, col.field.Name)
		}
	}
	return append(names, "otpd_id")
}

// newTable returns the table of c, nil if it has no db field (rule 140).
func newTable(d dialect, c *do.Class) *table {
	t := &table{class: c, name: quote(c.Name()), byNum: map[fields.Number]*column{}}
	for _, f := range persist.RowFields(c) {
		if f.Kind == do.FieldState && f.Keywords.Has(fields.DB) {
			t.columns = append(t.columns, newColumn(d, f))
		}
	}
	if len(t.columns) == 0 {
		return nil
	}
	for i := range t.columns {
		col := &t.columns[i]
		t.byNum[col.field.Number] = col
		t.addIndexes(col)
	}
	return t
}

// The prefixes of the names of indexes that are not unique.
const (
	plainIndex = "otpd_index_"
	bytesIndex = "otpd_order_" // of a text, on a database that would order it by its locale
	pairIndex  = "otpd_pair_"
)

// addIndexes adds the indexes that begin with a column. The unique index of a text has the collation of its column, under which equal
// texts are still those with equal bytes. So it never has to be replaced, and another one has the order.
func (t *table) addIndexes(col *column) {
	class, f := t.class.Name(), col.field
	unique := f.Keywords.Has(fields.Unique)
	if !unique && !f.Keywords.Has(fields.Index) {
		return
	}
	if unique {
		t.indexes = append(t.indexes, index{name: indexName(class, f.Name, true), column: col, unique: true})
	}
	switch {
	case col.nocase():
		t.indexes = append(t.indexes, index{name: col.keyIndex(class), column: col, unique: true})
	case col.key != col.name:
		t.indexes = append(t.indexes, index{name: nameFor(bytesIndex, class, f.Name), column: col})
	case !unique:
		t.indexes = append(t.indexes, index{name: indexName(class, f.Name, false), column: col})
	}
	for i := range t.columns {
		if second := &t.columns[i]; slices.Contains(persist.Indexes(f).ThenBy, second.field.Name) {
			both := f.Name + "_" + second.field.Name
			name := shortName(pairIndex+class+"_"+both, class+"."+f.Name+"."+second.field.Name, strings.Contains(class+f.Name, "_"))
			t.indexes = append(t.indexes, index{name: name, column: col, second: second})
		}
	}
}

// maxIdentifier is the longest identifier of PostgreSQL, in bytes. It truncates longer ones.
const maxIdentifier = 63

// indexName returns otpd_unique_Class_Field or otpd_index_Class_Field.
func indexName(class, field string, unique bool) string {
	if unique {
		return nameFor("otpd_unique_", class, field)
	}
	return nameFor(plainIndex, class, field)
}

// nameFor returns the name of an index. The names of all indexes share one namespace, and are ambiguous if the class has a _ in its name.
func nameFor(prefix, class, field string) string {
	return shortName(prefix+class+"_"+field, class+"."+field, strings.Contains(class, "_"))
}

// shortName ends a name with a hash of what it stands for, if it is too long or ambiguous.
func shortName(name, of string, ambiguous bool) string {
	if len(name) <= maxIdentifier && !ambiguous {
		return name
	}
	sum := sha256.Sum256([]byte(of))
	return fmt.Sprintf("%s_%x", name[:min(len(name), maxIdentifier-9)], sum[:4])
}

// column returns the db field with the number.
func (t *table) column(n fields.Number) (*column, error) {
	if col := t.byNum[n]; col != nil {
		return col, nil
	}
	if f := t.class.Field(n); f != nil {
		return nil, fmt.Errorf("%w: %s", database.ErrField, f)
	}
	return nil, fmt.Errorf("%w: %s has no field %s", database.ErrField, t.class, n)
}

// wanted returns the columns that an operation wants, ascending by number.
func (t *table) wanted(op *database.Op) []*column {
	var cols []*column
	for i := range t.columns {
		if col := &t.columns[i]; op.All || slices.Contains(op.Want, col.field.Number) {
			cols = append(cols, col)
		}
	}
	return cols
}

// selectList is otpd_id, otpd_version and the columns.
func selectList(cols []*column) string {
	var b strings.Builder
	b.WriteString("otpd_id, otpd_version")
	for _, col := range cols {
		b.WriteString(", ")
		fmt.Fprintf(&b, col.read, col.name)
	}
	return b.String()
}

// sqlRow is a row of selectList.
type sqlRow []any

func (r sqlRow) id() (do.ID, error) {
	id, ok := asUUID(r[0])
	if !ok {
		return do.ID{}, fmt.Errorf("%w: a %T as otpd_id", database.ErrValue, r[0])
	}
	return do.ID(id), nil
}

func (r sqlRow) version() (uint64, error) {
	v, ok := r[1].(int64)
	if !ok || v < 1 {
		return 0, fmt.Errorf("%w: %v as otpd_version", database.ErrValue, r[1])
	}
	return uint64(v), nil
}

// values returns the values that are present in a row, ascending by number. columns are those of the select list.
func (r sqlRow) values(cols []*column) (fields.Map, error) {
	var b fields.MapBuilder
	for i, col := range cols {
		encoded, err := col.encode(r[i+2])
		if err != nil {
			return nil, err
		}
		if encoded == nil {
			continue
		}
		if err := b.Add(col.field.Number, encoded); err != nil {
			return nil, err
		}
	}
	return b.Map(), nil
}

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
	key   string // what rows are found and ordered by: name, with a collation if it needs one, or see complete.go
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
		return jsonOf(t, encoded)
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
