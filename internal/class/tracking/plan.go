// Package tracking connects the members of a game's Go structs with encoded values. A [Plan] says where the fields are
// in a Go type. [Values] apply the cluster's values to one object, find what a handler has changed, and undo it.
//
// Package do imports this package, so nothing here may name a type of do. Package binding adds the object's identity
// and its handlers.
package tracking

import (
	"cmp"
	"fmt"
	"reflect"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/shadow"
	"github.com/otpd/otpd/internal/messagekind"
)

// Plan says where the fields of a class are in the Go type of a class or behaviour. Package do fills it in and calls
// Finish. After that it is immutable.
type Plan struct {
	Type     reflect.Type // a struct
	Class    any          // the *do.Class that Type declares, of a schema with only that class and its ancestors
	Objects  []uintptr    // offsets of the do.Objects in Type
	Layers   []Layer      // Type, the behaviours that it embeds, and the class, in this order
	Members  []Member     // in the order of their numbers
	Messages []*Message
	Stamp    Stamp

	// Words of the class that only its Go type has.
	ManualRow    bool
	NoSubclasses bool

	HasDB bool     // the class has a db field
	Loads []string // the names of the fields with the word load

	unloaded any // the first *do.Field that is db without required, ram or rowonly; nil: there is none

	Renumbered bool // it is a copy, whose members have the numbers of a subclass

	groups []group      // of the state fields
	copies reflect.Type // see values.go

	containers          []container // of the state fields
	StepsHaveContainers bool        // a field of the scope Steps has a map or a slice

	variables *variables // nil: the type has none

	input, predicted int           // the indexes in Members of the fields with these keywords; -1 if there are none
	position         [2]coordinate // X and Y
}

// Layer is a struct within the type of a Plan, or that type itself.
type Layer struct {
	GoType reflect.Type
	Offset uintptr
}

// Member is a field of the class and its place in the Go type.
type Member struct {
	Field    any // the *do.Field, from which the next members are copied
	Number   fields.Number
	Kind     decl.Kind
	Keywords fields.Keyword
	Name     string
	Type     *fields.Type
	Initial  []byte

	Offset uintptr
	GoType reflect.Type
	Codec  *fields.Codec // of the value, argument or request
	Reply  *fields.Codec
	Arg    reflect.Type // the type for Codec
	Res    reflect.Type // the type for Reply
	Parts  []int        // of a molecular field: indexes in Plan.Members
	Timed  bool         // of a position: its tag has that word, which only AIs need to know, so it is in no schema

	// Words in the tag of a db field, which are in no schema either.
	PerClass, RowOnly bool

	Load bool // of a watch field: its tag has that word, which only AIs need to know

	// Of a do.Input.
	Input     *fields.Codec // for one input
	InputType reflect.Type  // of one input
	Fill      FillInputs    // may be nil
	Idle      bool          // its tag has that word, which is in no schema either

	// Of a state field. Finish sets those that are zero.
	Zero     []byte      // encoding of the Go zero value
	Shadow   shadow.Type // copies and compares the Go values
	group    int
	copyAt   uintptr
	reencode fields.Reencoder // nil unless it is a Go map
	Content  reflect.Type     // of a do.Map: the slice that is all of its memory. Otherwise nil

	// Of a predicted field.
	used  uintptr // the offset of its UsedMember in the plan's type
	exact bool    // decoding gives the Go value that was encoded
}

func (m *Member) required() bool { return m.Keywords.Has(fields.Required) }

// Message is a do.Message or a do.Alarm, and its place in the Go type. It is no field of the class.
type Message struct {
	Kind   *messagekind.Kind
	Offset uintptr
	Limits *fields.Type
	Codec  *fields.Codec
}

// Stamp says where At and Teleports of a timed position are in a Go object.
type Stamp struct {
	At, Teleports       uintptr
	Timed, HasTeleports bool
}

// Finish derives from the members what Values need.
func (p *Plan) Finish() {
	p.input, p.predicted = -1, -1
	for i := range p.Members {
		m := &p.Members[i]
		if m.Kind != decl.State {
			continue
		}

		m.Zero = m.Codec.Append(nil, reflect.New(m.GoType).UnsafePointer())
		if m.Shadow.Copy == nil {
			m.Shadow = shadow.Of(m.GoType)
		}

		if fields.IsSorted(m.GoType) {
			m.Content = m.GoType.Field(0).Type
		}
		if m.Input == nil {
			p.addContainers(i, m.Offset, cmp.Or(m.Content, m.GoType))
		}
		p.HasDB = p.HasDB || m.Keywords.Has(fields.DB)
		if p.unloaded == nil && !m.Keywords.Any(fields.Required|fields.RAM) && !m.RowOnly {
			p.unloaded = m.Field
		}

		if m.Load {
			p.Loads = append(p.Loads, m.Name)
		}
		if m.Keywords.Has(fields.Input) {
			p.input = i
		}
		if m.Keywords.Has(fields.Predicted) {
			used, _ := m.GoType.FieldByName(UsedMember)
			m.used = m.Offset + used.Offset
			m.exact = isExact(m.Type)
			p.predicted = i
		}
		if m.Keywords.Has(fields.Position) {
			p.position = m.coordinates()
		}
	}
	p.groupMembers()
	p.findVariables()
}

// CheckActive returns why an AI cannot have objects of the class, or nil. A State does not load a field that is only
// db, so the AI would take it for zero.
func (p *Plan) CheckActive() error {
	if p.unloaded == nil {
		return nil
	}
	return fmt.Errorf("%s is db without required or ram, so an active object would not have its stored value: "+
		"add ram or required to the field's tag, or rowonly if no handler uses it on an active object", p.unloaded)
}

// Find returns the index of the member with a number, -1 if there is none.
func (p *Plan) Find(n fields.Number) int {
	lo, hi := 0, len(p.Members)
	for lo < hi {
		mid := (lo + hi) / 2
		if p.Members[mid].Number < n {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	if lo < len(p.Members) && p.Members[lo].Number == n {
		return lo
	}
	return -1
}
