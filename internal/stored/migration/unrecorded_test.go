package migration

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/wire"
)

type Moor struct {
	do.Object
	Cells do.Grid `do:"required,broadcast,grid"`
}

type geometries map[do.ID]string

func (g geometries) Geometry(_ context.Context, parent do.ID) (string, error) { return g[parent], nil }

func (g geometries) SetGeometry(_ context.Context, parent do.ID, geometry string) error {
	g[parent] = geometry
	return nil
}

// Release 0.4.0 has recorded no geometries.
func TestRegridWithoutARecordGoesByTheParentsGrid(t *testing.T) {
	moor := do.WellKnown(1)
	square := func(n int32) do.Grid { return do.Grid{Cols: n, Rows: n, Cell: 10} }

	regrid := func(from do.Grid, records geometries) error {
		before, after := do.NewRegistry(), do.NewRegistry()
		steps := Steps{{Number: 1, Regrid: &Regrid{Parent: moor, From: from, To: square(21)}}}
		require.NoError(t, before.Class(Moor{}))
		require.NoError(t, after.Class(Moor{}))
		require.NoError(t, steps.Register(after))

		class := before.Schema().Class("Moor")
		cells := fields.Pair{Number: class.Marked(fields.Grid).Number, Value: fieldset.EncodeGrid(square(11))}
		entry := wire.Entry{DO: moor, Class: class.Number(), Fields: fields.MapOf(cells)}
		world := &World{Images: []wire.Image{{Is: wire.ImageAlive, Entry: entry}}}

		change, err := New(before.Schema(), after.Schema(), Options{Steps: steps, World: world})
		require.NoError(t, err)
		_, _, err = change.Finish()
		require.NoError(t, err)
		return change.RecordGrids(t.Context(), records)
	}

	require.NoError(t, regrid(square(11), geometries{}))
	require.NoError(t, regrid(square(13), geometries{moor: persist.Geometry(square(13))}), "a record goes first")
	require.ErrorContains(t, regrid(square(13), geometries{}), "stored with the grid {Start 0, Cols 11")
}
