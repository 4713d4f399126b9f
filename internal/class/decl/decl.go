// Package decl declares classes and fields without Go types. Package do reads declarations from a game's structs or
// from the text of a schema, and checks them. evolve.NewSchema makes a schema of declarations, and evolve.Own returns
// those of a class.
//
// Package do imports this package, so nothing here may name a type of do.
package decl

import (
	"fmt"
	"time"

	"github.com/otpd/otpd/fields"
)

// Class declares a class without a Go type. The text of a schema and a do.Registry are converted to these.
type Class struct {
	Name    string
	Parents []string // declared before it, in the order for C3
	Fields  []Field
	Traits  Traits
	Was     string   // see do.Class.Was
	Rights  []Right  // no part of any fingerprint
	At      Position // for error messages
}

// Field declares a field of a class.
type Field struct {
	Name     string
	Kind     Kind
	Keywords fields.Keyword
	Type     *fields.Type // nil for a molecular
	Reply    *fields.Type // of a call
	Parts    []string     // of a molecular: fields declared before it, here or in an ancestor
	Default  []byte       // encoded
	Rate     float64
	Timeout  time.Duration     // of a call
	Save     time.Duration     // see do.Field.Save
	Secret   bool              // see do.Field.Secret
	Was      map[string]string // see do.Field.Was
	Retired  bool              // see evolve.Retired; not of a molecular
	Indexes  Indexes
	Gone     bool     // the field was removed, only its number is left
	At       Position // for error messages

	// Tightened says that a release with tighter limits for the field has been deployed.
	Tightened bool

	// Words has the keywords that do not fit into Keywords.
	Words fields.Words
}

// Position is a place in a text: line and column (in bytes), both from 1, or zero without a text.
type Position struct {
	File      string // empty for a text without a name
	Line, Col int
}

// String returns "FILE:LINE:COL: ", the prefix of an error message, or "" without a text.
func (p Position) String() string {
	switch {
	case p.Line == 0:
		return ""
	case p.File == "":
		return fmt.Sprintf("%d:%d: ", p.Line, p.Col)
	}
	return fmt.Sprintf("%s:%d:%d: ", p.File, p.Line, p.Col)
}

// Has is do.Field.Has for a declaration.
func (f *Field) Has(keyword interface{ In(fields.Words) bool }) bool {
	return keyword.In(f.AllWords())
}

// AllWords returns Keywords and Words as one set.
func (f *Field) AllWords() fields.Words { return fields.Words(f.Keywords) | f.Words }

// Initial returns the value of a state field before it is set.
func (f *Field) Initial() []byte {
	if f.Default != nil {
		return f.Default
	}
	return f.Type.Zero()
}

// SavesWithoutLatest reports whether the field has save= and is not latest.
func (f *Field) SavesWithoutLatest() bool { return f.Save != 0 && !f.Keywords.Has(fields.Latest) }

// DelaysWhatRowsDecide reports whether save= is on a field that only works by its value in the database.
func (f *Field) DelaysWhatRowsDecide() bool {
	return f.SavesWithoutLatest() && f.Keywords.Any(fields.Unique|fields.Awake)
}

// Kind says what sort of field a field is.
type Kind uint8

// The kinds of fields.
const (
	State     Kind = iota // a value that objects have
	Event                 // sent, never stored
	Call                  // sent to one process, which answers
	Molecular             // several fields set together
)

func (k Kind) String() string {
	switch k {
	case State:
		return "state"
	case Event:
		return "event"
	case Call:
		return "call"
	case Molecular:
		return "molecular"
	}
	return fmt.Sprintf("kind(%d)", uint8(k))
}

// Indexes is what a schema says about the indexes of a field, besides the keywords index and unique. Schemas that
// differ in indexes are compatible. A cluster keeps each index that one of its programs has declared, so that a release
// can be rolled back.
type Indexes struct {
	// ThenBy names the fields that each have an index together with this one (thenby=). The caller must not change it.
	ThenBy []string
	// Added says that the field got the keyword index when it was already in the cluster's schema. Stored schemas and
	// their fingerprints have such an index in a comment, so the text keeps it there.
	Added bool
}

// Traits has the members of do.Traits, which documents them. The two types convert to each other.
type Traits struct {
	AIMove     bool
	Private    bool
	AutoDelete time.Duration
	Subclasses bool
	Persistent bool
	Paged      time.Duration
	OnMap      bool
}
