package repository

import (
	"errors"
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// WalkOn saves an object, and moves it in the same bundle if its position has left its grid cell by more than the hysteresis
// (rule 169). Outside the grid nothing is sent.
func (s *State) WalkOn(x *do.Object, gridOf func(parent do.ID) (do.Grid, bool)) error {
	o, err := s.Record(x, "walk")
	if err != nil {
		return err
	}
	g, ok := gridOf(o.At.Parent)
	f := o.Class.Marked(fields.Position)
	if !ok || f == nil || !g.Contains(o.At.Zone) {
		return s.Save(x)
	}
	value, ok := o.Instance.Value(f.Number)
	if !ok {
		return s.Save(x)
	}
	px, py, _ := f.Position(value)
	zone, ok := g.Next(o.At.Zone, px, py)
	switch {
	case !ok:
		return fmt.Errorf("repository: walk %s: %w: %g, %g", o.ID, ErrOffGrid, px, py)
	case zone == o.At.Zone:
		return s.Save(x)
	}
	// The move is checked by the position, so that has to be sent even if it has not changed.
	o.Instance.Touch(f.Number)
	return s.Move(x, do.Location{Parent: o.At.Parent, Zone: zone})
}

// ErrOffGrid is wrapped by errors about a position outside of the object's grid.
var ErrOffGrid = errors.New("outside of the grid")

// GridBelow returns the grid of an object that is here.
func (s *State) GridBelow(parent do.ID) (g do.Grid, ok bool) {
	o := s.Objects[parent]
	if o == nil {
		return g, false
	}
	f := o.Class.Marked(fields.Grid)
	if f == nil || o.Values[f.Slot] == nil {
		return g, false
	}
	g, err := do.ParseGrid(o.Values[f.Slot])
	return g, err == nil // a grid may have no size
}
