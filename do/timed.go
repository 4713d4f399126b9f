package do

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"
	"unsafe"

	"github.com/otpd/otpd/fields"
)

// stampOffsets says where At and Teleports of a timed position are in a Go object.
type stampOffsets struct {
	at, teleports       uintptr
	timed, hasTeleports bool
}

// compileStamp checks a member of class c that has the word timed.
func (m *member) compileStamp(c *Class) (s stampOffsets, err error) {
	f := m.field
	if !f.Keywords.Has(fields.Position | fields.Required) {
		return s, errors.New("timed is for a field with the keywords position and required")
	}
	if f.Keywords.Any(fields.OwnSend | fields.ClSend) {
		return s, errors.New("a client that sets a timed position could choose its time: give the class a do.Input")
	}
	for _, whole := range c.fields {
		if slices.ContainsFunc(whole.Parts, func(part *Field) bool { return part.Name == f.Name }) {
			return s, fmt.Errorf("a timed position is sent by itself: take it out of %s", whole.Name)
		}
	}

	for _, part := range f.Type.Members() {
		inGo, _ := m.rt.FieldByName(part.Name)
		switch part.Name {
		case "At":
			s.at = m.offset + inGo.Offset
			s.timed = inGo.Type == reflect.TypeFor[time.Time]()
		case "Teleports":
			if part.Type.String() != "uint8" {
				return s, errors.New("the member Teleports of a timed position is a uint8 without limits")
			}
			s.teleports = m.offset + inGo.Offset
			s.hasTeleports = true
		}
	}
	if !s.timed {
		return s, errors.New("a timed position needs the member At time.Time")
	}
	return s, nil
}

// Stamp returns the members At and Teleports of the position, or nil if it is not timed or lacks the member.
func (in *Instance) Stamp() (at *time.Time, teleports *uint8) {
	s := &in.plan.stamp
	if s.timed {
		at = (*time.Time)(unsafe.Add(in.base, s.at))
	}
	if s.hasTeleports {
		teleports = (*uint8)(unsafe.Add(in.base, s.teleports))
	}
	return at, teleports
}
