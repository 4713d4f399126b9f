package database

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/wire"
)

// GridKeeper, for otpd's own packages, is a Backend that records the geometry with which the cells of each parent were
// stored. It is optional. Without it, any grid is accepted.
type GridKeeper interface {
	// Geometry returns the record of a parent, or "" if it has none.
	Geometry(ctx context.Context, parent do.ID) (string, error)
	// SetGeometry replaces the record. An empty geometry removes it.
	SetGeometry(ctx context.Context, parent do.ID, geometry string) error
}

// gridQueue has the unanswered requests about grids. They run one at a time, since each reads a record before it
// writes. A state server has only one open, so the queue is short.
type gridQueue struct {
	waiting []gridRequest
	work    uint32 // the number of the first one's work, or 0
}

type gridRequest struct {
	request
	body wire.DBGrid
}

// grid handles a DBGrid.
func (s *State) grid(m *wire.Message, b *wire.DBGrid, out *wire.Outbox) error {
	s.counters.Requests++
	r := request{Asker: wire.AskerOf(m)}
	if s.schema == nil || s.away {
		return s.fail(&r, s.unready(), "", out)
	}

	s.grids.waiting = append(s.grids.waiting, gridRequest{r, *b})
	return nil
}

// startGrid makes the work for the next request about a grid.
func (s *State) startGrid() {
	if s.grids.work != 0 || len(s.grids.waiting) == 0 {
		return
	}

	s.grids.work = s.number()
	body := s.grids.waiting[0].body
	s.work = append(s.work, Work{Number: s.grids.work, Kind: workGrid, Schema: s.schema, grid: &body})
}

// gridWorked answers the request whose work has ended.
func (s *State) gridWorked(b *wire.DBWorked, out *wire.Outbox) {
	r := s.grids.waiting[0].request
	s.grids = gridQueue{waiting: s.grids.waiting[1:]}

	if b.Code != wire.CodeOK {
		_ = s.fail(&r, b.Code, b.Text, out)
		return
	}
	s.done(&r, 0, out)
}

// runGrid does the work of a DBGrid.
func (w *Work) runGrid(ctx context.Context, b Backend) *wire.DBWorked {
	kept, err := w.recordGrid(ctx, b)
	switch {
	case err != nil:
		return &wire.DBWorked{Work: w.Number, Code: codeOf(OpSet, err), Text: detail(err)}
	case kept != "":
		return &wire.DBWorked{Work: w.Number, Code: wire.CodeDenied, Text: kept}
	}
	return &wire.DBWorked{Work: w.Number}
}

// recordGrid updates the record of a parent. If stored cells forbid that, it returns their geometry.
func (w *Work) recordGrid(ctx context.Context, b Backend) (kept string, err error) {
	keeper, ok := b.(GridKeeper)
	if !ok {
		return "", nil
	}

	asked := w.grid
	recorded, err := keeper.Geometry(ctx, asked.Parent)
	if err != nil || recorded == asked.Geometry {
		return "", err
	}

	if old := cmp.Or(recorded, asked.Old); old != "" && asked.Geometry != "" {
		stored, err := w.storesCells(ctx, b, old)
		if err != nil || stored {
			return old, err
		}
	}

	switch {
	case !asked.Trial:
		return "", keeper.SetGeometry(ctx, asked.Parent, asked.Geometry)
	case recorded != "":
		return "", keeper.SetGeometry(ctx, asked.Parent, "")
	}
	return "", nil
}

// storesCells reports whether the parent has a row or a mark in a cell of the old geometry, or of the new one. It reads
// one page for each class, and takes a full page to mean yes.
func (w *Work) storesCells(ctx context.Context, b Backend, old string) (bool, error) {
	if w.grid.InUse {
		return true, nil
	}

	before, err := persist.WithGeometry(do.Grid{}, old)
	if err != nil {
		return false, err
	}
	after, err := persist.WithGeometry(do.Grid{}, w.grid.Geometry)
	if err != nil {
		return false, err
	}
	inCell := func(row Row) bool {
		zone := wire.StoredAt(row.Fields).Zone
		return before.Contains(zone) || after.Contains(zone)
	}

	prefix := fields.AppendString(nil, w.grid.Parent.String()+"/")
	below := Condition{Field: decl.PlaceField, Is: wire.Prefix, Value: prefix}
	for _, class := range w.Schema.Classes() {
		if !class.Traits().Persistent {
			continue
		}

		found := w.only(ctx, b, Op{
			Kind: OpSelect, Class: class, Where: []Condition{below},
			Order: &Order{Field: decl.PlaceField}, Want: []fields.Number{decl.PlaceField},
		})
		if found.Err != nil {
			return false, fmt.Errorf("look for rows of %s: %w", class, found.Err)
		}
		if len(found.Rows) == MaxPage || slices.ContainsFunc(found.Rows, inCell) {
			return true, nil
		}
	}
	return false, nil
}
