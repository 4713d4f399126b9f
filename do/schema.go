package do

import (
	"errors"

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

// Marks returns which of fields.Marks and fields.Watch any of the classes has.
func (s *Schema) Marks() fields.Keyword { return s.marks }

// Text returns the canonical text of the schema, which ParseSchema parses. The caller must not change it.
func (s *Schema) Text() []byte { return s.text }

// Fingerprint returns the SHA-256 of Text, without the marks of secret fields and earlier names.
func (s *Schema) Fingerprint() [32]byte { return s.summary }
