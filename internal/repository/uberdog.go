package repository

import (
	"fmt"

	"github.com/otpd/otpd/do"
)

// UberDOGRecord returns the record of an UberDOG, of the class that the schema binds to the id.
func (s *State) UberDOGRecord(id do.ID, side do.Side) (*Object, error) {
	if o := s.Objects[id]; o != nil && o.UberDOG {
		return o, nil
	}
	if s.ClusterSchema == nil {
		return nil, fmt.Errorf("repository: uberdog %s: %w", id, ErrSchema)
	}
	for _, b := range s.ClusterSchema.UberDOGs() {
		if b.ID != id {
			continue
		}
		o := s.NewObject(id, s.ClusterSchema.Class(b.Class))
		o.UberDOG = true
		if o.createTargetAs(side); o.Instance == nil {
			return nil, fmt.Errorf("repository: uberdog %s: %w: no Go type for class %s", id, ErrSchema, b.Class)
		}
		s.Objects[id] = o
		return o, nil
	}
	return nil, fmt.Errorf("repository: uberdog %s: %w", id, ErrNoObject)
}

// SetClass gives the record of an UberDOG, which has no values, its class in a newer schema. A nil class changes nothing.
func (o *Object) SetClass(c *do.Class) {
	if c != nil && c != o.Class {
		o.Class, o.Values = c, make([][]byte, len(c.Stored()))
		o.Instance.SetClass(c)
	}
}
