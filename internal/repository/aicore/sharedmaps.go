package aicore

import (
	"context"
	"fmt"
	"image"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/wire"
)

// maxCells is the size of the largest part of a grid. Each cell is a subscription.
const maxCells = 1 << 14

// TakeCells takes the zones of a part of a grid and watches those along its border, in place of an earlier part.
func (s *State) TakeCells(ctx context.Context, parent do.ID, part image.Rectangle) error {
	grid, err := s.gridToShare(ctx, parent)
	if err != nil {
		return err
	}
	own, border, err := cellsOf(grid, part)
	if err != nil {
		return err
	}

	s.SharedGrids[parent] = grid
	if err := s.coverCells(ctx, parent, border, false); err != nil { // first, so that no object misses its neighbours
		return err
	}
	return s.coverCells(ctx, parent, own, true)
}

// coverCells opens or alters one of the two interests of TakeCells, and waits for it.
func (s *State) coverCells(ctx context.Context, parent do.ID, zones []do.Zone, takes bool) error {
	for w := range s.view.watchesBelow[parent].All {
		if w.ofCells && w.takes == takes {
			w.cover(parent, zones)
			return w.Wait(ctx)
		}
	}

	w, err := s.watch(parent, zones, takes)
	if err != nil {
		return err
	}
	w.ofCells = true
	return w.Wait(ctx)
}

// loseCells is called when an interest closes. Those of TakeCells close with their map, and Restore then has to take
// the cells again, even if they were empty.
func (s *State) loseCells(w *Watch) {
	if w.ofCells {
		delete(s.SharedGrids, w.Parent)
		s.restorer.need = true
	}
}

// gridToShare asks for the grid of a map.
func (s *State) gridToShare(ctx context.Context, parent do.ID) (do.Grid, error) {
	b, err := s.Request(ctx, "read the grid", do.ObjectChannel(parent), func(c uint32) wire.Body {
		return &wire.GetAll{Context: c, DO: parent}
	})
	if err != nil {
		return do.Grid{}, err
	}
	all, ok := b.(*wire.GetAllResp)
	if !ok {
		return do.Grid{}, fmt.Errorf("unexpected %s", b.Type())
	}

	class := s.ClusterSchema.ByNumber(all.Entry.Class)
	if class == nil || class.Marked(fields.Grid) == nil {
		return do.Grid{}, fmt.Errorf("%w: its class has no field with the keyword grid", do.ErrGrid)
	}
	if class.Traits().Paged != 0 {
		return do.Grid{}, fmt.Errorf("%w: a paged map runs in one process: use several maps", do.ErrGrid)
	}

	value, _ := all.Entry.Fields.Get(class.Marked(fields.Grid).Number)
	return fieldset.ParseGrid(value)
}

// cellsOf returns the cells of a part of a grid, and those on both sides of its border with the rest. Watching the
// inner side keeps an object in the process between its step across the border and its change of AI.
func cellsOf(g do.Grid, part image.Rectangle) (own, border []do.Zone, _ error) {
	whole := image.Rect(0, 0, int(g.Cols), int(g.Rows))
	if part.Empty() || !part.In(whole) {
		return nil, nil, fmt.Errorf("%w: %v is not a part of %d x %d cells", do.ErrGrid, part, g.Cols, g.Rows)
	}
	if part.Dx() > maxCells/part.Dy() {
		return nil, nil, fmt.Errorf("%w: %v has more than %d cells", do.ErrGrid, part, maxCells)
	}

	reach := part.Inset(-max(1, int(g.Radius))).Intersect(whole)
	for row := reach.Min.Y; row < reach.Max.Y; row++ {
		for col := reach.Min.X; col < reach.Max.X; col++ {
			cell := image.Rect(col, row, col+1, row+1)
			zone := g.Start + do.Zone(row)*do.Zone(g.Cols) + do.Zone(col)
			if cell.In(part) {
				own = append(own, zone)
			}
			if !cell.Inset(-1).Intersect(whole).In(part) {
				border = append(border, zone)
			}
		}
	}
	return own, border, nil
}
