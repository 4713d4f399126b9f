package do

import (
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/fields"
)

// FieldKind says what sort of field a field is.
type FieldKind uint8

// The kinds of fields.
const (
	FieldState     FieldKind = iota // a value that objects have
	FieldEvent                      // sent, never stored
	FieldCall                       // sent to one process, which answers
	FieldMolecular                  // several fields set together
)

func (k FieldKind) String() string {
	switch k {
	case FieldState:
		return "state"
	case FieldEvent:
		return "event"
	case FieldCall:
		return "call"
	case FieldMolecular:
		return "molecular"
	}
	return fmt.Sprintf("kind(%d)", uint8(k))
}

// Field is a field of one class. It is immutable. An inherited field is a separate Field in each class, because its number and
// slot may differ.
type Field struct {
	Number   fields.Number
	Name     string
	Class    *Class // the class that declares it
	Kind     FieldKind
	Keywords fields.Keyword // of a molecular field: the common ones of its parts; latest only if all parts are
	Type     *fields.Type   // type of the value, event argument or call request; nil for a molecular field: see Check
	Reply    *fields.Type   // of a call
	Parts    []*Field       // of a molecular, fields of the same class
	Default  []byte         // the encoded default, nil if none is declared
	Rate     float64        // most updates per second from one client, 0 for no limit; of an input field, inputs per second
	Timeout  time.Duration  // of a call, 0 if none is declared
	Slot     int            // index in Class.Stored of its class, -1 if it is not stored
	// Secret hides values, arguments and results from operators. It is no part of any fingerprint. A molecular field is secret if a part is.
	Secret bool
	// Was has the names before a rename (was=): that of the field under "", and those of its members under their paths, such as
	// "Stats.Level". It is no part of any fingerprint. The caller must not change it.
	Was     map[string]string
	Indexes Indexes

	initial []byte
}

// Initial returns the encoding of the declared default, else of the type's zero value. It is nil for events, calls and
// molecular fields. The caller must not change it.
func (f *Field) Initial() []byte { return f.initial }

// Stored reports whether the field's value is kept in memory: required or ram.
func (f *Field) Stored() bool { return f.Slot >= 0 }

// HasValue reports whether the field has a value: it is a state field, or a molecular field of these.
func (f *Field) HasValue() bool {
	return f.Kind == FieldState || f.Kind == FieldMolecular && f.Parts[0].Kind == FieldState
}

// Settable reports whether clients may set or send the field, either all that know the object or only its owner.
func (f *Field) Settable() bool { return f.Keywords.SettableBy(fields.Views | fields.Owns) }

// OwnerAnswers reports whether the field is a call to the object's owner. Other calls go to its AI.
func (f *Field) OwnerAnswers() bool { return f.Kind == FieldCall && f.Keywords.Has(fields.OwnRecv) }

// Check returns an error unless value is exactly one value of the field and satisfies all constraints. The value of a molecular
// field is an array of its parts' values. It allocates nothing unless it fails, or has to decode a grid or edges.
func (f *Field) Check(value []byte) error {
	return f.check(value, f.Class.schema, func(t *fields.Type) *fields.Type { return t })
}

// CheckForm is Check without the limits of the type, for receivers: the schema of the one who checked the value may be newer and
// have looser limits.
func (f *Field) CheckForm(value []byte) error { return f.check(value, nil, (*fields.Type).Bare) }

func (f *Field) check(value []byte, s *Schema, limits func(*fields.Type) *fields.Type) error {
	if f.Kind != FieldMolecular {
		err := limits(f.Type).Check(value)
		if m := markOf(f.Keywords); m != nil && m.check != nil && err == nil {
			err = m.check(s, value)
		}
		return err
	}
	rest, err := f.partsOf(value)
	for _, p := range f.Parts {
		if err != nil {
			return err
		}
		if rest, err = limits(p.Type).CheckPrefix(rest); err != nil {
			return fmt.Errorf("%s: %w", p.Name, err)
		}
	}
	if err == nil && len(rest) > 0 {
		err = fields.ErrTrailing
	}
	return err
}

// Split calls each for every part of a molecular field with its value, in the order of Parts. It checks only the form, because
// the value has been checked before.
func (f *Field) Split(value []byte, each func(part *Field, value []byte)) error {
	rest, err := f.partsOf(value)
	if err != nil {
		return err
	}
	for _, p := range f.Parts {
		n, err := fields.Skip(rest)
		if err != nil {
			return fmt.Errorf("do: split %s: %s: %w", f.Name, p.Name, err)
		}
		each(p, rest[:n])
		rest = rest[n:]
	}
	return nil
}

// partsOf reads the array header of a molecular's value.
func (f *Field) partsOf(value []byte) ([]byte, error) {
	n, rest, err := fields.ReadArrayHeader(value)
	if err != nil {
		return nil, err
	}
	if n != len(f.Parts) {
		return nil, fmt.Errorf("%d values for %d parts: %w", n, len(f.Parts), fields.ErrLength)
	}
	return rest, nil
}

func (f *Field) String() string { return f.Class.name + "." + f.Name }

// Class describes one class. It is immutable once its schema is made. It needs no Go type.
type Class struct {
	schema  *Schema
	name    string
	was     string
	number  uint32
	parents []*Class
	linear  []*Class // itself and all ancestors, the root first: its C3 linearisation reversed
	own     []FieldDecl

	levels  [][]*Field // by level, then index; nil if a field is removed or hidden
	fields  []*Field
	stored  []*Field
	byName  map[string]*Field
	marks   fields.Keyword // see Marks
	text    string
	summary [32]byte

	traits, ownTraits Traits

	input, predicted *Field
	patchable        bool // one of its fields is
}

// Name is the class's name.
func (c *Class) Name() string { return c.name }

// Number returns the index of the class in its schema.
func (c *Class) Number() uint32 { return c.number }

// Parents returns the declared parents in order. The caller must not change the slice.
func (c *Class) Parents() []*Class { return c.parents }

// Own returns the class's own declarations in the order of their numbers, including removed ones. The caller must not change the
// slice.
func (c *Class) Own() []FieldDecl { return c.own }

// Ancestors returns the class itself and everything that it inherits from, the root first. The index here is the level of the
// class's fields. The caller must not change the slice.
func (c *Class) Ancestors() []*Class { return c.linear }

// Field returns the field with a number, nil if there is none or it was removed.
func (c *Class) Field(n fields.Number) *Field {
	if !c.Declares(n) {
		return nil
	}
	return c.levels[n.Level()][n.Index()]
}

// Declares reports whether there is a field with that number, or was one. If not, the number is from a newer schema.
func (c *Class) Declares(n fields.Number) bool {
	l, i := n.Level(), n.Index()
	return l < len(c.levels) && i < len(c.levels[l]) && n.Valid()
}

// FieldByName returns the field with a name, own or inherited, nil if there is none. If several ancestors have one, the child's
// field hides the parent's, and the first parent's the second's.
func (c *Class) FieldByName(name string) *Field { return c.byName[name] }

// Fields returns all fields, including inherited ones, ascending by number. The caller must not change the slice.
func (c *Class) Fields() []*Field { return c.fields }

// Stored returns the fields whose values are kept in memory (required or ram), ascending by number. Field.Slot is the index here.
// The caller must not change the slice.
func (c *Class) Stored() []*Field { return c.stored }

// Fingerprint returns the SHA-256 of the canonical text of the class and everything that it inherits from, the root first.
func (c *Class) Fingerprint() [32]byte { return c.summary }

// IsA reports whether c is o, or inherits from it.
func (c *Class) IsA(o *Class) bool {
	return slices.Contains(c.linear, o)
}

// Marked returns the field of the class with one of fields.Marks, or nil.
func (c *Class) Marked(k fields.Keyword) *Field {
	if !c.marks.Has(k) {
		return nil
	}
	for _, f := range c.stored {
		if f.Keywords.Has(k) {
			return f
		}
	}
	return nil
}

// Marks returns which of fields.Marks and fields.Watch the fields of the class have.
func (c *Class) Marks() fields.Keyword { return c.marks }

func (c *Class) String() string { return c.name }
