package migration

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/rules/offgrid"
	"github.com/otpd/otpd/wire"
)

// Regrid is the step of migrate.Regrid. Positions stay, and zones are renumbered.
type Regrid struct {
	Parent   do.ID
	From, To do.Grid
}

// maxSplit is how many times smaller the edge of a cell may become. The number of marks grows with its square.
const maxSplit = 32

func (g *Regrid) check() error {
	if g.Parent.IsZero() {
		return errors.New("it needs the id of the grid's object")
	}
	if err := errors.Join(g.From.Validate(), g.To.Validate()); err != nil {
		return err
	}
	if g.From.Cell > maxSplit*g.To.Cell {
		return fmt.Errorf("cells can become at most %d times smaller", maxSplit)
	}
	return nil
}

// moves reports whether any zone changes its meaning.
func (g *Regrid) moves() bool { return persist.Geometry(g.From) != persist.Geometry(g.To) }

// cellsOver returns the new zones that have a part of an old one.
func (g *Regrid) cellsOver(z do.Zone) (zones []do.Zone) {
	if !g.From.Contains(z) {
		if g.To.Contains(z) {
			return nil
		}
		return []do.Zone{z}
	}

	// span returns the first and the last column or row. Cells that only touch do not count, in spite of rounding.
	span := func(middle float64, count int32) (first, last int64) {
		const slack = 1e-6
		low := (middle-g.From.Cell/2)/g.To.Cell + float64(count)/2
		high := low + g.From.Cell/g.To.Cell
		return max(0, int64(math.Floor(low+slack))), min(int64(count)-1, int64(math.Floor(high-slack)))
	}
	x, y := g.From.Centre(z)
	firstCol, lastCol := span(x, g.To.Cols)
	firstRow, lastRow := span(y, g.To.Rows)

	for row := firstRow; row <= lastRow; row++ {
		for col := firstCol; col <= lastCol; col++ {
			zones = append(zones, g.To.Start+do.Zone(row*int64(g.To.Cols)+col))
		}
	}
	return zones
}

// run is the step for one object.
func (g *Regrid) run(r *StepRow) error {
	if f := r.row.To.Marked(fields.Grid); f != nil && r.row.ID == g.Parent {
		r.row.class.change.noteOldGrid(r.row, f)
		return r.Set(presentPrefix+f.Name, g.To)
	}

	at := r.Location()
	if !r.row.To.Traits().Persistent || at.Parent != g.Parent || r.row.erased || !g.moves() {
		return nil
	}
	if r.row.To.Name() == decl.PlaceMark { // its id depends on its zone, so Marks makes it anew
		r.row.class.change.places.generated[stepZone{at: at}] = struct{}{}
		r.Remove()
		return nil
	}

	var position Value
	if f := r.row.To.Marked(fields.Position); f != nil {
		position, _ = r.row.Get(f.Name)
	}
	if len(g.cellsOver(at.Zone)) == 0 {
		return fmt.Errorf("its zone %d has no place in the new grid: let an earlier step move or remove it", at.Zone)
	}
	if zone := g.cellOf(at.Zone, position); zone != at.Zone {
		return r.SetLocation(do.Location{Parent: at.Parent, Zone: zone})
	}
	return nil
}

// cellOf returns the new zone of an object: that of its position if its cell is divided. An object without a position
// in its cell counts as standing in the middle.
func (g *Regrid) cellOf(z do.Zone, position Value) do.Zone {
	if !g.From.Contains(z) {
		return z
	}
	if over := g.cellsOver(z); len(over) == 1 {
		return over[0]
	}

	x, y, ok := fieldset.Position((&do.Field{Type: position.Type}), position.Data)
	if !ok || !g.From.Fits(z, x, y) {
		x, y = g.From.Centre(z)
	}
	if zone, inside := g.To.ZoneAt(x, y); inside {
		return zone
	}
	return offgrid.Nearest(g.To, g.To.Start, x, y)
}

// regridWorld moves what only the saved world locates: objects that are not persistent, and the zones that are awake.
func (c *Change) regridWorld(g *Regrid) {
	awake := map[do.Zone]wire.Message{}
	for i := range c.world.images {
		img := &c.world.images[i]
		if z := zoneOf(img); z != nil && z.At.Parent == g.Parent {
			for _, zone := range g.cellsOver(z.At.Zone) {
				moved := *z
				moved.At.Zone = zone
				moved.DO = wire.MarkID(g.Parent, moved.At.String())
				awake[zone] = wire.Message{To: img.Open[0].To, Body: &moved}
			}
			img.Open = nil
		}

		e := &img.Entry
		if img.Is == 0 || e.Location.Parent != g.Parent {
			continue
		}
		if class := c.To.ByNumber(e.Class); !class.Traits().Persistent {
			var position Value
			if f := class.Marked(fields.Position); f != nil {
				position.Type = f.Type
				position.Data, _ = e.Fields.Get(f.Number)
			}
			e.Location.Zone = g.cellOf(e.Location.Zone, position)
		}
	}

	for _, zone := range slices.Sorted(maps.Keys(awake)) {
		m := awake[zone]
		img := wire.Image{Entry: wire.Entry{DO: m.Body.Facts().DO}, Open: []wire.Message{m}}
		c.world.images = append(c.world.images, img)
	}
}

// stepZone is a zone as it was numbered when a step ran, or with 0 before the migration.
type stepZone struct {
	at   do.Location
	step int
}

// generated returns the zones that need a mark, with the numbers that they have after the last step.
func (c *Change) generated() (all []do.Location) {
	for marked := range c.places.generated {
		zones := []do.Zone{marked.at.Zone}
		for _, s := range c.regrids {
			if s.Number < marked.step || s.Regrid.Parent != marked.at.Parent {
				continue
			}

			var next []do.Zone
			for _, z := range zones {
				next = append(next, s.Regrid.cellsOver(z)...)
			}
			slices.Sort(next)
			zones = slices.Compact(next)
		}

		for _, z := range zones {
			all = append(all, do.Location{Parent: marked.at.Parent, Zone: z})
		}
	}

	slices.SortFunc(all, do.Location.Compare)
	return slices.Compact(all)
}

// GridRecords is database.GridKeeper, within the transaction of a migration.
type GridRecords interface {
	Geometry(ctx context.Context, parent do.ID) (string, error)
	SetGeometry(ctx context.Context, parent do.ID, geometry string) error
}

// RecordGrids is called after the last row. It records the geometries that Regrid has given, and forgets those that
// other steps have set, which are then recorded when their parents are next loaded. It fails if a Regrid begins with
// another geometry than the cells have.
func (c *Change) RecordGrids(ctx context.Context, records GridRecords) error {
	now := map[do.ID]string{} // a dry run does not read what it has written
	for _, parent := range c.places.freedGrids {
		now[parent] = ""
	}

	for _, s := range c.regrids {
		g := s.Regrid
		recorded, known := now[g.Parent]
		if !known {
			var err error
			if recorded, err = records.Geometry(ctx, g.Parent); err != nil {
				return err
			}
			recorded = cmp.Or(recorded, c.places.oldGrids[g.Parent])
		}
		if g.moves() && recorded != "" && recorded != persist.Geometry(g.From) {
			return fmt.Errorf("step %d: the cells of %s are stored with the grid {%s}, and not with {%s}",
				s.Number, g.Parent, recorded, persist.Geometry(g.From))
		}
		now[g.Parent] = persist.Geometry(g.To)
	}

	for _, parent := range slices.SortedFunc(maps.Keys(now), do.ID.Compare) {
		if err := records.SetGeometry(ctx, parent, now[parent]); err != nil {
			return err
		}
	}
	return nil
}

// noteOldGrid notes the geometry that a parent had before the migration. It counts if none is recorded, as in a world
// of release 0.4.0.
func (c *Change) noteOldGrid(row *Row, f *do.Field) {
	v, has := row.Get(f.Name)
	if !has || v.Step != 0 {
		return
	}

	if old, err := fieldset.ParseGrid(v.Data); err == nil { // the field may have had another type
		c.places.oldGrids[row.ID] = persist.Geometry(old)
	}
}

// noteGrid frees the geometry of a parent whose grid a step of the game has set. That step answers for the cells.
func (c *Change) noteGrid(row *Row) {
	f := row.To.Marked(fields.Grid)
	if f == nil {
		return
	}

	v, _ := row.Get(f.Name)
	if v.Step != 0 && !slices.ContainsFunc(c.regrids, func(s Step) bool { return s.Number == v.Step }) {
		c.places.freedGrids = append(c.places.freedGrids, row.ID)
	}
}
