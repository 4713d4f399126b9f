package aicore

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
)

func TestLostPlacesFindThoseFromWhichAZoneIsSeen(t *testing.T) {
	grid := do.Grid{Start: 10, Cols: 8, Rows: 8, Cell: 1, Radius: 1}
	for _, step := range []do.Zone{2, 11} { // more cells than a player sees, and fewer
		places := lostPlaces{grid: grid, cells: map[do.Zone]*lossCauses{}, offGrid: new(lossCauses).with(new(Object))}
		for z := grid.Start; grid.Contains(z); z += step {
			places.cells[z] = new(lossCauses).with(new(Object))
		}

		for z := range do.Zone(80) {
			found := places.appendSeeing(nil, z)
			require.True(t, slices.Contains(found, places.offGrid))
			for cell, causes := range places.cells {
				cells, onGrid := grid.Distance(cell, z)
				require.Equal(t, !onGrid || cells <= grid.Radius, slices.Contains(found, causes), "%d from %d", z, cell)
			}
		}
	}
}
