package do

import (
	"errors"
	"fmt"
	"math"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
)

// Grid divides a rectangle below one parent into zones: cell (col, row) is zone Start + row*Cols + col. The origin of the
// coordinates is the rectangle's centre. Lengths are in the game's unit.
type Grid struct {
	Start      Zone    // of cell (0, 0), where X and Y are smallest
	Cols, Rows int32   // at least 1 each
	Cell       float64 // edge of a cell, above 0
	Radius     int32   // how many cells are watched around one's own, in each direction; at most MaxRadius
	Hysteresis float64 // how far an object may leave its cell before the cell changes; below Cell/2
}

// MaxRadius is the largest Radius of a Grid: 3,969 cells in view.
const MaxRadius = 31

// ErrGrid is wrapped by errors about an invalid Grid.
var ErrGrid = errors.New("wrong grid")

// Validate checks the grid's numbers. Errors wrap ErrGrid.
func (g Grid) Validate() error {
	switch {
	case g.Cols < 1 || g.Rows < 1:
		return fmt.Errorf("do: grid of %d x %d cells: %w", g.Cols, g.Rows, ErrGrid)
	case !(g.Cell > 0) || math.IsInf(g.Cell, 0):
		return fmt.Errorf("do: grid with cells of %v: %w", g.Cell, ErrGrid)
	case g.Radius < 0 || g.Radius > MaxRadius:
		return fmt.Errorf("do: grid with a radius of %d: %w: 0 to %d are allowed", g.Radius, ErrGrid, MaxRadius)
	case !(g.Hysteresis >= 0 && g.Hysteresis < g.Cell/2):
		return fmt.Errorf("do: grid with a hysteresis of %v in cells of %v: %w", g.Hysteresis, g.Cell, ErrGrid)
	case uint64(g.Start)+uint64(g.Cols)*uint64(g.Rows)-1 > math.MaxUint32:
		return fmt.Errorf("do: grid of %d x %d cells from zone %d passes the last zone: %w", g.Cols, g.Rows, g.Start, ErrGrid)
	}
	return nil
}

// Contains reports whether z is a cell of the grid.
func (g Grid) Contains(z Zone) bool {
	return z >= g.Start && uint64(z-g.Start) < uint64(g.Cols)*uint64(g.Rows)
}

// ZoneAt returns the cell at (x, y). ok is false outside of the rectangle.
func (g Grid) ZoneAt(x, y float64) (z Zone, ok bool) {
	col := math.Floor(x/g.Cell + float64(g.Cols)/2)
	row := math.Floor(y/g.Cell + float64(g.Rows)/2)
	if !(col >= 0 && col < float64(g.Cols) && row >= 0 && row < float64(g.Rows)) {
		return 0, false
	}
	return g.zone(int32(col), int32(row)), true
}

// Next returns the cell for an object at (x, y) that was in cell now. That is still now within the hysteresis. ok is false
// outside of the grid.
func (g Grid) Next(now Zone, x, y float64) (z Zone, ok bool) {
	if g.Fits(now, x, y) {
		return now, true
	}
	return g.ZoneAt(x, y)
}

// Fits reports whether (x, y) is in cell z or within the hysteresis around it.
func (g Grid) Fits(z Zone, x, y float64) bool {
	if !g.Contains(z) {
		return false
	}
	minX, minY := g.corner(z)
	h := g.Hysteresis
	return x >= minX-h && x <= minX+g.Cell+h && y >= minY-h && y <= minY+g.Cell+h
}

// Centre is the middle of cell z.
func (g Grid) Centre(z Zone) (x, y float64) {
	x, y = g.corner(z)
	return x + g.Cell/2, y + g.Cell/2
}

// Around appends the cells within the radius of z to dst, ascending. There are none if z is not a cell of the grid.
func (g Grid) Around(dst []Zone, z Zone) []Zone {
	if !g.Contains(z) {
		return dst
	}
	col, row := g.cell(z)
	for r := max(row-g.Radius, 0); r <= min(row+g.Radius, g.Rows-1); r++ {
		for c := max(col-g.Radius, 0); c <= min(col+g.Radius, g.Cols-1); c++ {
			dst = append(dst, g.zone(c, r))
		}
	}
	return dst
}

func (g Grid) zone(col, row int32) Zone { return g.Start + Zone(row)*Zone(g.Cols) + Zone(col) }

func (g Grid) cell(z Zone) (col, row int32) {
	i := z - g.Start
	return int32(i % Zone(g.Cols)), int32(i / Zone(g.Cols))
}

// corner is the smallest X and Y of cell z.
func (g Grid) corner(z Zone) (x, y float64) {
	col, row := g.cell(z)
	return (float64(col) - float64(g.Cols)/2) * g.Cell, (float64(row) - float64(g.Rows)/2) * g.Cell
}

// The zone graph is the tree of objects and their zones, with what objects declare about the zones below them. They do so in
// fields with one of these keywords, which are required and broadcast because agents and clients read them:
//
//	Ground do.Grid   `do:"required,broadcast,grid"`    cells; clients that follow an object see the cells around it
//	Doors  []do.Edge `do:"required,broadcast,edges"`   ways between zones: a zone with edges is entered and left by them alone
//	Inside []do.Zone `do:"required,broadcast,auto"`    zones that open for clients that see the object (rule 163)
//	Rooms  []do.Zone `do:"required,broadcast,open"`    zones that clients may open, where the agent asks for permission
//
// Objects on a grid have a field with the keyword position: a struct with the numbers X and Y.

// Edge connects a zone below the object that declares it with another location, in both directions.
type Edge struct {
	Name string `do:"max=63"`
	From Zone   // below the object that declares it
	To   Location
	See  bool // a client that follows an object at From also sees To
}

// ErrEdge is wrapped by errors about invalid edges.
var ErrEdge = errors.New("wrong edge")

// CheckEdges returns an error unless all edges have different names and lead somewhere. Errors wrap ErrEdge.
func CheckEdges(edges []Edge) error {
	for i, e := range edges {
		if e.Name == "" || len(e.Name) > maxName {
			return fmt.Errorf("do: edge %d: %w: its name has 1 to %d bytes", i, ErrEdge, maxName)
		}
		if e.To.IsZero() {
			return fmt.Errorf("do: edge %s: %w: it leads nowhere", e.Name, ErrEdge)
		}
		for _, o := range edges[:i] {
			if o.Name == e.Name {
				return fmt.Errorf("do: edge %s: %w: it is there twice", e.Name, ErrEdge)
			}
		}
	}
	return nil
}

var (
	gridShape  = decl.ShapeOf[Grid]()
	edgesShape = decl.ShapeOf[[]Edge]()
	zonesShape = decl.ShapeOf[[]Zone]()
)

func checkGrid(_ *Schema, value []byte) error {
	g, err := decl.Decode[Grid](gridShape(), value)
	if err == nil && g != (Grid{}) {
		err = g.Validate()
	}
	return outOfRange(err)
}

func checkEdges(_ *Schema, value []byte) error {
	edges, err := decl.Decode[[]Edge](edgesShape(), value)
	if err == nil {
		err = CheckEdges(edges)
	}
	return outOfRange(err)
}

// outOfRange has invalid grids and edges count as values out of range.
func outOfRange(err error) error {
	if errors.Is(err, ErrGrid) || errors.Is(err, ErrEdge) {
		return fmt.Errorf("%w: %w", fields.ErrRange, err)
	}
	return err
}

func isPosition(t *fields.Type) bool {
	_, _, ok := decl.PositionOf(t)
	return ok
}
