package aicore

import (
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
)

// Walk is walk on the grid of a parent that this AI runs, owns or watches.
func (a *AI) Walk(x *do.Object) error {
	if at := x.Location(); !at.IsZero() && a.Objects[at.Parent] == nil {
		return fmt.Errorf("repository: walk %s: %w: its parent %s, which has the grid", x.ID(), repository.ErrNoObject, at.Parent)
	}
	return a.WalkOn(x, a.gridOf)
}

// gridOf returns the grid of an object that is here.
func (a *AI) gridOf(parent do.ID) (g do.Grid, ok bool) {
	o := a.Objects[parent]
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
