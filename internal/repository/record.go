package repository

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/class/fieldset"
)

// Record is what an AI and a client both know of an object. Each of them embeds it in its own Object, whose methods
// also run handlers and send messages.
type Record struct {
	// A tick reads these of each object, so they lie together.
	Instance *binding.Instance // the Go object; nil: the game has no type for the class
	Gone     bool              // not in the table any more
	Visible  bool              // in an interest
	Owned    bool              // this side owns it
	UberDOG  bool              // it has no State
	At       do.Location
	ID       do.ID
	Class    *do.Class // of the cluster's schema
	Owner    do.Channel
	Version  do.Version

	Behaviour *binding.Behaviour // the handlers of Instance
	Filled    do.Version         // of the last entry with all values that this side may see

	Values  [][]byte      // values by slot of the class, as this side has saved them; nil: unset
	Pending PendingFields // fields with open writes
	Serials LatestSerials // of latest values
}

// NewRecord makes a record without values.
func NewRecord(id do.ID, class *do.Class) Record {
	return Record{ID: id, Class: class, Values: make([][]byte, len(class.Stored()))}
}

// ClassOf returns the class with a number of the cluster's schema, which may be nil.
func ClassOf(schema *do.Schema, n uint32) (*do.Class, error) {
	if schema == nil || schema.ByNumber(n) == nil {
		return nil, fmt.Errorf("repository: class %d: %w", n, ErrSchema)
	}
	return schema.ByNumber(n), nil
}

// UberDOGClass returns the class that the cluster's schema, which may be nil, binds to the id of an UberDOG.
func UberDOGClass(schema *do.Schema, id do.ID) (*do.Class, error) {
	if schema == nil {
		return nil, fmt.Errorf("repository: uberdog %s: %w", id, ErrSchema)
	}
	for _, b := range schema.UberDOGs() {
		if b.ID == id {
			return schema.Class(b.Class), nil
		}
	}
	return nil, fmt.Errorf("repository: uberdog %s: %w", id, ErrNoObject)
}

// ErrNoGoType returns the error for an UberDOG that the game cannot use, since it has no type for its class.
func (r *Record) ErrNoGoType() error {
	return fmt.Errorf("repository: uberdog %s: %w: no Go type for class %s", r.ID, ErrSchema, r.Class.Name())
}

// SetClass gives the record of an UberDOG, which has no values, its class in a newer schema. A nil class changes
// nothing.
func (r *Record) SetClass(c *do.Class) {
	if c == nil || c == r.Class {
		return
	}

	r.Class, r.Values = c, make([][]byte, len(c.Stored()))
	if r.Instance != nil {
		r.Instance.SetClass(c)
	}
}

func (r *Record) String() string { return r.Class.Name() + " " + r.ID.String() }

// Relation returns whether this side sees and owns the object. Keywords use it to say what this side is told and may
// set.
func (r *Record) Relation() (relation fields.Relation) {
	if r.Visible {
		relation = fields.Views
	}
	if r.Owned {
		relation |= fields.Owns
	}
	return relation
}

// IsBefore reports whether v is of a later life of the same id, so that the life here has ended unnoticed (rule 78).
func (r *Record) IsBefore(v do.Version) bool { return r.Version.Inc != 0 && v.Inc > r.Version.Inc }

// Holds reports whether x is the record's Go object.
func (r *Record) Holds(x *do.Object) bool {
	return r.Instance != nil && r.Instance.Object() == binding.InstanceOf(x).Object()
}

// CopyTo gives a Go object the location, owner and version of the record. in may be nil.
func (r *Record) CopyTo(in *binding.Instance) {
	if in != nil {
		in.SetLocation(r.At)
		in.SetOwner(r.Owner)
		in.SetVersion(r.Version)
	}
}

// Renew raises the version by a message that the location was not sent.
func (r *Record) Renew(v do.Version) {
	if v.Compare(r.Version) <= 0 {
		return
	}

	r.Version = v
	if r.Instance != nil {
		r.Instance.SetVersion(v)
	}
}

// Put sets a stored field, or unsets it if value is nil, in the record and in the Go object.
func (r *Record) Put(f *do.Field, value []byte) error {
	if value == nil {
		r.Values[f.Slot] = nil
		if r.Instance != nil {
			r.Instance.Forget(f.Number)
		}
		return nil
	}

	r.Values[f.Slot] = append(r.Values[f.Slot][:0], value...)
	if r.Instance == nil {
		return nil
	}
	if _, _, err := r.Instance.Apply(f.Number, r.Values[f.Slot]); err != nil {
		return fmt.Errorf("repository: apply %s of %s: %w", f.Name, r.ID, err)
	}
	return nil
}

// SaveField makes a value that the Go object already has the saved one of the record. It appends the value before to
// old, whose spare memory is used again.
func (r *Record) SaveField(old []OldValue, f *do.Field, value []byte) []OldValue {
	old = slices.Grow(old, 1)[:len(old)+1]
	x := &old[len(old)-1]
	x.Field, x.Value, r.Values[f.Slot] = f, r.Values[f.Slot], append(x.Value[:0], value...)
	return old
}

// EachValueOf calls fn for each stored field of m that the class has, and for the parts of moleculars. It goes on after
// a molecular that is malformed, and returns the first such error.
func (r *Record) EachValueOf(m fields.Map, fn func(f *do.Field, value []byte)) (malformed error) {
	for f, value := range fieldset.Entries(r.Class, m) {
		switch {
		case f == nil:
			// The field belongs to a newer schema.
		case f.Kind == do.FieldMolecular:
			if err := f.Split(value, fn); err != nil && malformed == nil {
				malformed = fmt.Errorf("repository: update %s of %s: %w", f, r.ID, err)
			}
		case f.Slot >= 0:
			fn(f, value)
		}
	}
	return malformed
}

// EncodeChanges resets b, and adds the fields that the game has set on the Go object since the last save. Fields with a
// value that is refused get their saved value again, and bad is the first of them.
func (r *Record) EncodeChanges(b *fields.MapBuilder) (bad *do.Field, err error) {
	b.Reset()
	if err = r.Instance.Changed(b); err == nil {
		return nil, nil
	}

	r.Instance.EachChanged(func(f *do.Field, _ []byte, refused error) {
		if refused != nil {
			bad = cmp.Or(bad, f)
			r.Instance.UndoField(f.Number)
		}
	})
	return bad, fmt.Errorf("repository: save: %w", err)
}

// CheckKnown refuses the change of a field that only this process has, because its schema is newer than the cluster's.
// The field gets its saved value again.
func (r *Record) CheckKnown(n fields.Number) error {
	if r.Class.Field(n) != nil {
		return nil
	}

	r.Instance.UndoField(n)
	return fmt.Errorf("repository: save field %s of %s: %w in the cluster's class", n, r.ID, do.ErrNoField)
}

// HasMolecular reports whether a set of the object contains a molecular.
func (r *Record) HasMolecular(set fields.Map) bool {
	for f := range fieldset.Entries(r.Class, set) {
		if f != nil && f.Kind == do.FieldMolecular {
			return true
		}
	}
	return false
}

// ObjectView is a copy of what a repository has of an object, for tests and tools.
type ObjectView struct {
	ID       do.ID
	Class    *do.Class
	Location do.Location
	Version  do.Version
	Visible  bool // in an interest
	Owned    bool
	AI       bool          // this side is its AI
	Declared bool          // known without being seen
	Pending  bool          // own writes are not settled
	Fields   []fields.Pair // every value that is set, ascending by number
}

// View returns a copy of the record.
func (r *Record) View() ObjectView {
	v := ObjectView{
		ID: r.ID, Class: r.Class, Location: r.At, Version: r.Version,
		Visible: r.Visible, Owned: r.Owned, Pending: len(r.Pending) > 0,
	}
	for _, f := range r.Class.Stored() {
		if val := r.Values[f.Slot]; val != nil {
			v.Fields = append(v.Fields, fields.Pair{Number: f.Number, Value: bytes.Clone(val)})
		}
	}
	return v
}
