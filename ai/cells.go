package ai

import (
	"context"
	"fmt"
	"image"

	"github.com/otpd/otpd/do"
)

// TakeCells makes this process run a part of a map's grid, so that several processes can share the map. part is in
// columns and rows: image.Rect(0, 0, 4, 8) is the columns 0 to 3 of the rows 0 to 7. It may have 16,384 cells.
//
// The process becomes the AI of all objects in those cells, as by [Repository.TakeZones]. It also watches the cells
// within the grid's Radius of the part's border, so [Near] sees across it. The map itself may be in another process.
//
// TakeCells waits until the objects have entered. Another call for the same map replaces the part, and reads the grid
// again. The error is [CodeNoObject] if the map does not exist. It wraps [do.ErrGrid] if the map has no grid or is
// paged, or if the part does not fit. See https://github.com/otpd/otpd/blob/main/docs/games/grids.md.
func (r *Repository) TakeCells(ctx context.Context, parent do.ID, part image.Rectangle) error {
	if err := r.core.TakeCells(ctx, parent, part); err != nil {
		return fmt.Errorf("ai: take cells of %s: %w", parent, err)
	}
	return nil
}
