package belongings

import (
	"bytes"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/rules/secret"
	"github.com/otpd/otpd/internal/stored/storedvalue"
	"github.com/otpd/otpd/wire"
)

// LoginClass is the class of an account's linked logins. Its rows are credentials, like the password.
const LoginClass = "AccountLogin"

// Row is a stored object.
type Row struct {
	ID      do.ID
	Class   *do.Class
	Version uint64
	Fields  fields.Map // with secrets, and with decl.PlaceField

	live   bool   // set by World.refresh
	ticket uint32 // of a mark to create: the ticket of its zone, which must not have woken since
}

// Location returns where a persistent object is.
func (r *Row) Location() do.Location { return wire.StoredAt(r.Fields) }

// Account returns the account that the row names, zero if there is none.
func (r *Row) Account() do.ID { return r.Link("Account") }

// Link returns the value of a field that holds an id. It is zero if there is no such field.
func (r *Row) Link(name string) (id do.ID) {
	if f := r.Class.FieldByName(name); isLink(f) {
		id = idOf(r.Value(f))
	}
	return id
}

// Value returns what the object has in a field once it is loaded, nil if that is nothing.
func (r *Row) Value(f *do.Field) []byte {
	value, ok := r.Fields.Get(f.Number)
	if !ok && f.Keywords.Has(fields.Required) {
		return f.Initial()
	}
	return value
}

// Text returns the value of a string field. It is empty if there is no such field, or if that is secret.
func (r *Row) Text(name string) string {
	f := r.Class.FieldByName(name)
	if f == nil || secret.Is(f) {
		return ""
	}
	text, _, _ := fields.ReadString(r.Value(f))
	return string(text)
}

// With returns a copy of the row with another value in a field. nil removes the value.
func (r *Row) With(n fields.Number, value []byte) *Row {
	next := *r
	next.Fields = r.Fields.Without(n)
	if value != nil {
		next.Fields = fields.Merge(next.Fields, fields.MapOf(fields.Pair{Number: n, Value: value}))
	}
	return &next
}

// at returns a copy of the row of a persistent object at another location.
func (r *Row) at(to do.Location) *Row {
	return r.With(decl.PlaceField, fields.AppendString(nil, to.String()))
}

// inPlaceOf returns a copy of the row at the location of another. It also has that one's position, if it can.
func (r *Row) inPlaceOf(other *Row) *Row {
	next := r.at(other.Location())

	own, others := r.Class.Marked(fields.Position), other.Class.Marked(fields.Position)
	if own == nil || others == nil || !isStored(own) || !isStored(others) || !own.Type.Equal(others.Type) {
		return next
	}
	return next.With(own.Number, other.Value(others))
}

// mayHaveChildren reports whether there may be rows below the object.
func (r *Row) mayHaveChildren() bool {
	_, hadChildren := r.Fields.Get(decl.ParentField)
	traits := r.Class.Traits()
	return traits.Persistent && (hadChildren || r.ID.IsWellKnown() || traits.Paged != 0)
}

// IDs returns the ids of some rows.
func IDs(rows []*Row) []do.ID {
	ids := make([]do.ID, len(rows))
	for i, r := range rows {
		ids[i] = r.ID
	}
	return ids
}

func byID(rows []*Row) map[do.ID]*Row {
	all := make(map[do.ID]*Row, len(rows))
	for _, r := range rows {
		all[r.ID] = r
	}
	return all
}

func idOf(value []byte) (id do.ID) {
	raw, _, _ := fields.ReadBin(value)
	copy(id[:], raw)
	return id
}

func isStored(f *do.Field) bool { return f.Kind == do.FieldState && f.Keywords.Has(fields.DB) }

// StoredFields returns the fields of a class that have a column.
func StoredFields(c *do.Class) []*do.Field {
	return slices.DeleteFunc(slices.Clone(c.Fields()), func(f *do.Field) bool { return !isStored(f) })
}

// IsIndexed reports whether the database finds rows by a field.
func IsIndexed(f *do.Field) bool { return f.Keywords.Any(fields.Index | fields.Unique) }

func isMark(c *do.Class) bool { return c.Name() == decl.PlaceMark && c.Traits().Persistent }

// Differing returns the fields in which two versions of a row differ.
func Differing(old, next *Row) []*do.Field {
	return slices.DeleteFunc(StoredFields(old.Class), func(f *do.Field) bool {
		a, b := old.Value(f), next.Value(f)
		if a == nil || b == nil {
			return a == nil && b == nil
		}
		return bytes.Equal(a, b) || bytes.Equal(asStored(f, a), asStored(f, b))
	})
}

// asStored returns a value as the database would return it. In memory, a time has more digits.
func asStored(f *do.Field, value []byte) []byte {
	if f.Check(value) == nil {
		if stored, err := storedvalue.Normal(f.Type, value); err == nil {
			value = stored
		}
	}
	return f.Type.AppendCanonical(nil, value)
}
