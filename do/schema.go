package do

import (
	"errors"
	"strconv"

	"github.com/otpd/otpd/fields"
)

// Schema is an ordered set of classes with the bindings of UberDOGs. It is immutable.
type Schema struct {
	classes  []*Class
	byName   map[string]*Class
	uberdogs []Binding
	fields   int // over all classes, inherited ones included
	marks    fields.Keyword
	traits   Traits
	step     int
	text     []byte
	summary  [32]byte

	hasLedger bool
}

// MaxUberDOG is the highest number of an UberDOG. On the client link, UberDOGs and the aliases of objects share 32 bits.
const MaxUberDOG = 1<<31 - 1

// Binding says which class an UberDOG has, and whether clients can reach it before login.
type Binding struct {
	ID        ID
	Class     string
	Anonymous bool
}

// ErrSchema is wrapped by errors about contradictory declarations.
var ErrSchema = errors.New("wrong schema")

// ErrIncompatible is wrapped by errors about two schemas that contradict each other.
var ErrIncompatible = errors.New("incompatible schema")

// Classes returns the classes in order. A class's number is its index here. The caller must not change the slice.
func (s *Schema) Classes() []*Class { return s.classes }

// Class returns the class with a name, nil if there is none.
func (s *Schema) Class(name string) *Class { return s.byName[name] }

// ByNumber returns the class with a number, nil if there is none.
func (s *Schema) ByNumber(n uint32) *Class {
	if uint64(n) >= uint64(len(s.classes)) {
		return nil
	}
	return s.classes[n]
}

// UberDOGs returns the bindings, ascending by id. The caller must not change the slice.
func (s *Schema) UberDOGs() []Binding { return s.uberdogs }

// Marks returns which of fields.Marks, Watch, Awake, Hidden and Watched any of the classes has.
func (s *Schema) Marks() fields.Keyword { return s.marks }

// Text returns the canonical text of the schema, which ParseSchema parses. The caller must not change it.
// A line at its end names the keywords that daemons enforce, so that a daemon which lacks one refuses the text.
func (s *Schema) Text() []byte { return s.text }

// Fingerprint returns the SHA-256 of Text, without the marks of secret fields, earlier names and operator=.
func (s *Schema) Fingerprint() [32]byte { return s.summary }

// Step returns the number of the last step that converts the game's data, 0 if there is none: see package migrate. In the schema of a
// cluster it is the last one that has run. It is part of Text, but not of the fingerprint, and schemas with different
// steps are compatible.
func (s *Schema) Step() int { return s.step }

// stepText is the last line of a schema's text.
func stepText(n int) []byte {
	if n == 0 {
		return nil
	}
	return []byte(fourthOpen + " step " + strconv.Itoa(n) + "; " + laterClose + "\n")
}

// Reshape converts a value of the same field in another schema, whose types are longer or shorter, into a value of f. See
// fields.Type.Reshape; before is not used for a molecular field.
func (f *Field) Reshape(from *Field, value, before []byte) ([]byte, error) {
	if f.Kind != FieldMolecular {
		return f.Type.Reshape(from.Type, value, before)
	}
	if err := from.CheckForm(value); err != nil {
		return nil, err
	}
	out, parts := fields.AppendArrayHeader(nil, len(f.Parts)), f.Parts
	var failed error
	_ = from.Split(value, func(part *Field, v []byte) {
		if failed == nil {
			v, failed = parts[0].Reshape(part, v, nil)
			out, parts = append(out, v...), parts[1:]
		}
	})
	return out, failed
}
