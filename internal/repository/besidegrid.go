package repository

import (
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// adviseBesideGrid warns in dev mode of an object with a position whose parent has a grid, but whose zone is no cell.
// Games use such zones on purpose, so it takes a sign of a mistake: the object walks, or is in zone 0, which ZoneAt
// returns for a position outside of the grid.
func (o *Object) adviseBesideGrid(walks bool) {
	if !o.s.Config.Dev || !o.Runs || !o.Class.Marks().Has(fields.Position) {
		return
	}
	if !walks && o.At.Zone != 0 {
		return
	}

	g, _ := o.s.GridBelow(o.At.Parent)
	if g == (do.Grid{}) || g.Contains(o.At.Zone) {
		return
	}

	x, y := float64(g.Cols)*g.Cell/2, float64(g.Rows)*g.Cell/2
	o.s.Advise(fmt.Sprintf("a %s is beside its grid: its zone is no cell, so it stays there wherever it walks. "+
		"Check the second result of Grid.ZoneAt: the grid reaches from %g, %g to %g, %g", o.Class, -x, -y, x, y))
}
