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

// ends are the turns at the end of a life.
var ends = [...]Turn{Disable: Left, Delete: Deleted}

// Tell reports an event to Config.Mirror and Config.Heard.
func (o *Object) Tell(t Turn, f *do.Field, old, value []byte) {
	if m := o.s.Config.Mirror; m != nil {
		m.Hear(o, t, f, value)
	}
	if o.s.Config.Heard == nil || (t == Left || t == Deleted) && o.Version.IsZero() { // it has never entered
		return
	}
	if o.UberDOG && f == nil || f != nil && value != nil && f.Check(value) != nil {
		return
	}
	h := Heard{Turn: t, ID: o.ID, Class: o.Class, At: o.At, Field: f, Old: old, Value: value}
	if t == Entered {
		for _, f := range o.Class.Stored() {
			if v := o.Values[f.Slot]; v != nil {
				h.Fields = append(h.Fields, FieldValue{f, v})
			}
		}
	}
	o.s.Config.Heard(h)
}
