package aicore

import (
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
)

// Walk is walk on the grid of a parent that this AI runs, owns or watches.
func (a *AI) Walk(x *do.Object) error {
	if at := x.Location(); !at.IsZero() && a.Objects[at.Parent] == nil {
		return fmt.Errorf("repository: walk %s: %w: its parent %s, which has the grid", x.ID(), repository.ErrNoObject, at.Parent)
	}
	return a.WalkOn(x, a.GridBelow)
}

// Near is repository.Near with the grids that this AI knows.
func Near[T any](a *AI, x *do.Object, radius float64) []*T {
	return repository.Near[T](&a.State, x, radius, a.GridBelow)
}
