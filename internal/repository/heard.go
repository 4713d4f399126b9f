package repository

import "github.com/otpd/otpd/do"

// Turn is a kind of event in an object's life here.
type Turn uint8

// The turns.
const (
	Made     Turn = iota // by this side itself
	Entered              // with Fields
	Left                 // it may come back
	Deleted              // it is gone from the world
	Changed              // Field, from Old to Value
	Happened             // an event: Field with Value
	Called               // a call: Field with Value
	Moved                // to At
)

// Heard is an event that a repository has learned about an object.
type Heard struct {
	Turn   Turn
	ID     do.ID
	Class  *do.Class
	At     do.Location
	Field  *do.Field // nil where it is about the object
	Old    []byte    // nil: unset
	Value  []byte
	Fields []FieldValue // Entered: ascending by number
}

// FieldValue is a field and its encoded value.
type FieldValue struct {
	Field *do.Field
	Value []byte
}

// Tell reports an event to hear, which may be nil.
func (r *Record) Tell(hear func(Heard), t Turn, f *do.Field, old, value []byte) {
	if hear == nil || (t == Left || t == Deleted) && r.Version.IsZero() { // it has never entered
		return
	}
	if r.UberDOG && f == nil || f != nil && value != nil && f.Check(value) != nil {
		return
	}
	h := Heard{Turn: t, ID: r.ID, Class: r.Class, At: r.At, Field: f, Old: old, Value: value}
	if t == Entered {
		for _, f := range r.Class.Stored() {
			if v := r.Values[f.Slot]; v != nil {
				h.Fields = append(h.Fields, FieldValue{f, v})
			}
		}
	}
	hear(h)
}
