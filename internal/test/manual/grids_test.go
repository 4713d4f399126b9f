package manual

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
)

// The code of docs/games/grids.md.

type Meadow struct {
	do.Object
	Ground do.Grid `do:"required,broadcast,grid"`
}

type Sheep struct {
	do.Object
	Pos struct{ X, Y float64 } `do:"required,broadcast,position"`
}

var ground = do.Grid{Start: 1, Cols: 4, Rows: 3, Cell: 10, Radius: 1, Hysteresis: 1}

func addSheep(repo *ai.Repository, meadow do.ID, x, y float64) (*Sheep, error) {
	cell, ok := ground.ZoneAt(x, y)
	if !ok {
		return nil, fmt.Errorf("%g, %g is outside of the meadow", x, y)
	}

	sheep := do.New[Sheep]()
	sheep.Pos.X = x
	sheep.Pos.Y = y
	return sheep, repo.Create(sheep, do.Location{Parent: meadow, Zone: cell})
}

func TestGridsPageNumbersTheCellsAsTheGridDoes(t *testing.T) {
	page := files(t, ".md")["docs/games/grids.md"]
	for _, y := range []float64{-15, -5, 5} {
		row := fmt.Sprintf("from %g** |", y)
		for _, x := range []float64{-20, -10, 0, 10} {
			cell, ok := ground.ZoneAt(x, y)
			require.True(t, ok)
			row += fmt.Sprintf(" %d |", cell)
		}
		require.Contains(t, page, row)
	}

	require.Equal(t, []do.Zone{1, 2, 3, 5, 6, 7, 9, 10, 11}, ground.Around(nil, 6))
}

func TestSheepOfTheGridsPageChangesItsCell(t *testing.T) {
	classes := do.NewRegistry()
	require.NoError(t, classes.Class(Meadow{}))
	require.NoError(t, classes.Class(Sheep{}))
	meadow := do.WellKnown(1)
	repo := otpdtest.New(t, classes).AI("game", func(ctx context.Context, repo *ai.Repository) error {
		return repo.CreateWait(ctx, &Meadow{Ground: ground}, ai.Place{ID: meadow})
	})

	var sheep *Sheep
	add := func(x float64) error {
		return repo.DoWait(t.Context(), func(context.Context) (err error) {
			sheep, err = addSheep(repo, meadow, x, 0)
			return err
		})
	}
	require.ErrorContains(t, add(20), "outside of the meadow")
	require.NoError(t, add(-5))

	for _, step := range []struct {
		x    float64
		cell do.Zone
		why  string
	}{
		{0.5, 6, "within the hysteresis"},
		{1.5, 7, "beyond the hysteresis"},
		{99, 8, "outside of the grid"},
	} {
		require.NoError(t, repo.DoWait(t.Context(), func(context.Context) error {
			ai.Find[Sheep](repo, sheep.ID()).Pos.X = step.x
			return nil
		}))
		require.Equal(t, step.cell, sheep.Location().Zone, step.why)
		require.Equal(t, step.x, sheep.Pos.X)
	}
}
