package migration

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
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
