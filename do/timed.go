package do

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/tracking"
)

// compileStamp checks a member of class c that has the word timed.
func compileStamp(m *member, c *Class) (s tracking.Stamp, err error) {
	f := fieldOf(m)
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
		inGo, _ := m.GoType.FieldByName(part.Name)
		switch part.Name {
		case "At":
			s.At = m.Offset + inGo.Offset
			s.Timed = inGo.Type == reflect.TypeFor[time.Time]()
		case "Teleports":
			if part.Type.String() != "uint8" {
				return s, errors.New("the member Teleports of a timed position is a uint8 without limits")
			}
			s.Teleports = m.Offset + inGo.Offset
			s.HasTeleports = true
		}
	}
	if !s.Timed {
		return s, errors.New("a timed position needs the member At time.Time")
	}
	return s, nil
}
