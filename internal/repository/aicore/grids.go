package aicore

import (
	"bytes"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
)

// grids knows the grids of parents.
type grids struct {
	*env
	lastGrid    parsedGrid
	SharedGrids map[do.ID]do.Grid // of the maps of which this AI has taken cells
}

// parsedGrid has the last results of parent and GridBelow, for which each step of each walker asks.
type parsedGrid struct {
	parent *Object
	value  []byte
	grid   do.Grid
	err    error
}

// KnowsParent reports whether GridBelow can tell if an object has a grid.
func (g *grids) KnowsParent(id do.ID) bool {
	return g.parent(id) != nil || g.SharedGrids[id] != do.Grid{}
}

// parent returns an object of the table, or nil.
func (g *grids) parent(id do.ID) *Object {
	if last := g.lastGrid.parent; last == nil || last.ID != id || last.Gone {
		g.lastGrid.parent = g.Objects[id]
	}
	return g.lastGrid.parent
}

// GridBelow returns the grid of an object that is here, or of which this AI has taken cells.
func (g *grids) GridBelow(parent do.ID) (grid do.Grid, ok bool) {
	o := g.parent(parent)
	if o == nil {
		grid, ok = g.SharedGrids[parent]
		return grid, ok
	}
	f := o.Class.Marked(fields.Grid)
	if f == nil || o.Values[f.Slot] == nil {
		return grid, false
	}
	if last := &g.lastGrid; !bytes.Equal(last.value, o.Values[f.Slot]) {
		last.value = bytes.Clone(o.Values[f.Slot])
		last.grid, last.err = fieldset.ParseGrid(last.value)
	}
	return g.lastGrid.grid, g.lastGrid.err == nil // a grid may have no size
}
