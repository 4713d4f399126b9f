package admin

import (
	"errors"
	"fmt"
	"math"
	"net/http"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/rules/offgrid"
	"github.com/otpd/otpd/wire"
)

// An object on a grid is in the cell of its position. So an operator's set moves it in the same step, as a handler's
// does.

// sendWrite makes one attempt at a write. After CodeConflict, the object has to be read again.
func (r *Request) sendWrite(w *write, o *Snapshot, compare bool) error {
	to, err := r.locationAfter(w, o)
	if err != nil {
		return err
	}

	moves := to != o.Location
	if moves && !o.Live && persist.ComesWithZone(o.Class) { // a zone that is awake would not learn of the row
		return Errorf(http.StatusUnprocessableEntity,
			"%s cannot go to another cell while its zone %s sleeps: set it while a player is near", o.DO, o.Location)
	}

	_, err = r.Bus().Ask(r.Context(), do.ObjectChannel(o.DO), func(context uint32) wire.Body {
		if moves {
			return w.move(context, o, to, compare)
		}
		return w.message(context, o, compare)
	})
	if moves && (errors.Is(err, wire.CodeActive) || errors.Is(err, wire.CodeNoObject)) {
		return fmt.Errorf("%s was loaded or unloaded meanwhile: %w", o.DO, wire.CodeConflict)
	}
	return err
}

// locationAfter returns where an object belongs after a write. Outside of the grid, that is the nearest cell.
func (r *Request) locationAfter(w *write, o *Snapshot) (do.Location, error) {
	at := o.Location
	x, y, sets := fieldset.PositionIn(o.Class, w.set)
	if !sets || at.IsZero() {
		return at, nil
	}

	grid, err := r.gridOf(at.Parent)
	if err != nil || !grid.Contains(at.Zone) {
		return at, err
	}
	if math.IsNaN(x+y) || math.IsInf(x+y, 0) {
		return at, Errorf(http.StatusUnprocessableEntity, "a position on a grid must be finite")
	}

	if !grid.Fits(at.Zone, x, y) {
		at.Zone = offgrid.Nearest(grid, at.Zone, x, y)
	}
	return at, nil
}

// gridOf returns the grid of a parent, which need not be in memory. It is zero if there is none.
func (r *Request) gridOf(id do.ID) (do.Grid, error) {
	parent, err := r.Entry(id)
	if err != nil && !IsNotFound(err) {
		return do.Grid{}, err
	}

	if parent != nil {
		f := parent.Class.Marked(fields.Grid)
		if f == nil {
			return do.Grid{}, nil
		}
		if live := parent.Version.Inc != 0; (live || inRow(f)) && parent.Value(f) != nil {
			return fieldset.ParseGrid(parent.Value(f))
		}
	}

	geometry, err := r.Server.Database.Geometry(r.Context(), id)
	switch {
	case err != nil:
		return do.Grid{}, err
	case geometry != "":
		return persist.WithGeometry(do.Grid{}, geometry)
	case parent != nil:
		return do.Grid{}, Errorf(http.StatusUnprocessableEntity,
			"the cell of that position is not known while the parent %s is not in memory", id)
	}
	return do.Grid{}, nil
}

// move is message for a write that takes the object to another cell. The State refuses it if the object has entered or
// left memory since it was read.
func (w *write) move(context uint32, o *Snapshot, to do.Location, compare bool) *wire.Bundle {
	if !o.Live {
		place := fields.MapOf(fields.Pair{Number: decl.PlaceField, Value: fields.AppendString(nil, to.String())})
		return &wire.Bundle{Context: context, DO: o.DO, Rows: []wire.DBWrite{{
			Kind: wire.DBWriteSet, DO: o.DO, Class: o.Class.Number(), Row: uint64(o.Version.N),
			Fields: fields.Merge(w.set, place),
		}}}
	}

	b := &wire.Bundle{Context: context, DO: o.DO}
	switch m := w.message(context, o, compare).(type) {
	case *wire.Bundle:
		b = m
	case *wire.SetFields:
		b.Durable = m.Durable
		b.Ops = []wire.Op{{Kind: wire.OpSet, DO: o.DO, Fields: m.Fields, Had: m.Had}}
	}

	b.Ops = append(b.Ops, wire.Op{Kind: wire.OpMove, DO: o.DO, Location: to, Within: true, Had: uint32(o.Version.Inc)})
	return b
}
