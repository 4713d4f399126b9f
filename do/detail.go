package do

import (
	"fmt"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
)

// Detail has the latest values of far cells sent less often. It is a field beside the grid, and can change at any time:
//
//	Detail do.Detail `do:"required,broadcast,detail"`
//
// Distances are counted in cells from the object that an interest follows: the eight cells around its own have 1.
// With the zero Detail, all cells have the full rate.
type Detail struct {
	Rate    int32 // the game's ticks or inputs per second, 1 to 1,000
	Half    int32 // cells from this distance on are sent every second tick; 0: none
	Quarter int32 // cells from this distance on are sent every fourth tick; 0: none
}

const maxDetailRate = 1000

// Validate checks the numbers. Errors wrap ErrGrid.
func (d Detail) Validate() error {
	switch {
	case d == Detail{}:
	case d.Rate < 1 || d.Rate > maxDetailRate:
		return fmt.Errorf("do: detail with a Rate of %d: %w: set it to the game's ticks per second, 1 to %d",
			d.Rate, ErrGrid, maxDetailRate)
	case d.Half < 0 || d.Quarter < 0 || (d.Quarter > 0 && d.Quarter < d.Half):
		return fmt.Errorf("do: detail with Half %d and Quarter %d: %w: they are distances, and Quarter is the larger",
			d.Half, d.Quarter, ErrGrid)
	}
	return nil
}

// Distance returns how many cells two zones are apart, a diagonal step being one. ok is false unless both are cells.
func (g Grid) Distance(a, b Zone) (cells int32, ok bool) {
	if !g.Contains(a) || !g.Contains(b) {
		return 0, false
	}

	colA, rowA := g.cell(a)
	colB, rowB := g.cell(b)
	return max(colA-colB, colB-colA, rowA-rowB, rowB-rowA), true
}

var detailShape = decl.ShapeOf[Detail]()

// checkDetailValue refuses an invalid value of a detail field.
func checkDetailValue(value []byte) error {
	d, err := decl.Decode[Detail](detailShape(), value)
	if err == nil {
		err = d.Validate()
	}
	return outOfRange(err)
}

// checkDetail refuses a class whose detail agents could not read.
func (c *Class) checkDetail() error {
	found := false
	for _, f := range c.fields {
		var why string
		switch {
		case !f.words.Has(fields.Detail):
			continue
		case f.Kind != FieldState || !detailShape().Type.Equal(f.Type):
			why = "detail needs a field of its own with the type do.Detail"
		case !f.Keywords.Has(seen) || f.Keywords.Any(fields.Latest|fields.Watched):
			why = "detail needs required and broadcast, and cannot be latest or watched: agents read it"
		case f.retired():
			continue
		case !c.marks.Has(fields.Grid):
			why = "detail needs another field of " + c.name + " with grid"
		case found:
			why = c.name + " has another detail field: one is allowed"
		default:
			found = true
			continue
		}
		return &fieldError{c.ownAt(f.Name), f.Name, fmt.Errorf("%w: %s", ErrSchema, why)}
	}
	return nil
}
