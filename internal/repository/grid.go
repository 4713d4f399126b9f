package repository

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/rules/offgrid"
)

// ErrOffGrid is wrapped by errors about a position outside of the object's grid.
var ErrOffGrid = errors.New("outside of the grid")

// ErrNotFinite is the ErrOffGrid that is always a mistake of the game.
var ErrNotFinite = fmt.Errorf("%w: a position must be finite; look for a division by zero", ErrOffGrid)

// Finite reports whether both coordinates are finite.
func Finite(x, y float64) bool { return x-x == 0 && y-y == 0 }

// CheckStepOutside refuses a step to x, y outside of the grid, unless the object was outside before and has not gone
// further out. f is its position, and before the value that f had before the step.
func (r *Record) CheckStepOutside(g do.Grid, f *do.Field, before []byte, x, y float64) error {
	if !Finite(x, y) {
		return fmt.Errorf("repository: walk %s: %s is %g, %g: %w", r.ID, f, x, y, ErrNotFinite)
	}

	value, _ := r.Instance.Value(f.Number)
	bx, by, had := fieldset.Position(f, before)
	if !had || bytes.Equal(before, value) || !offgrid.Returns(g, r.At.Zone, bx, by, x, y) {
		return fmt.Errorf("repository: walk %s: %w: %g, %g", r.ID, ErrOffGrid, x, y)
	}
	return nil
}
