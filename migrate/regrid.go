package migrate

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/migration"
)

// regridClass is the Class of a step that Regrid has made, whose Run only hands the grids to Register. A member of Step
// for them would break the literals that have no names.
const regridClass = "(regrid)"

// Regrid returns a step that gives the object parent another grid. Positions stay as they are, so the map grows or
// shrinks around its middle. Objects get the zones of the new cells, and each new cell that overlaps a generated one
// counts as generated. The parent's grid field gets the new value, in its row and in the saved world.
//
// The migration fails if the cells were not stored with from, or if a persistent object is in a cell that the new grid
// does not reach. If both grids are the same, nothing moves, and that grid is recorded whatever the last one was.
func Regrid(number int, parent do.ID, from, to do.Grid) Step {
	return Step{Number: number, Class: regridClass, Run: func(r *Row) error {
		r.regrid = &migration.Regrid{Parent: parent, From: from, To: to}
		return nil
	}}
}
