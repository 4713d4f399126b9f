package migration

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/persist"
)

func TestCellsOverAreThoseThatShareAnArea(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		const unit = 0.1 // no float is exactly that
		draw := func() do.Grid {
			size := rapid.Int32Range(1, 7)
			return do.Grid{
				Start: do.Zone(size.Draw(t, "start")), Cols: size.Draw(t, "cols"), Rows: size.Draw(t, "rows"),
				Cell: 2 * unit * float64(size.Draw(t, "cell")),
			}
		}
		g := Regrid{From: draw(), To: draw()}
		z := g.From.Start + do.Zone(rapid.Int32Range(0, g.From.Cols*g.From.Rows-1).Draw(t, "zone"))

		// All borders are at whole units, so one point in each square unit finds every overlap.
		want, got := map[do.Zone]bool{}, map[do.Zone]bool{}
		x, y := g.From.Centre(z)
		for dx := (unit - g.From.Cell) / 2; dx < g.From.Cell/2; dx += unit {
			for dy := (unit - g.From.Cell) / 2; dy < g.From.Cell/2; dy += unit {
				if zone, ok := g.To.ZoneAt(x+dx, y+dy); ok {
					want[zone] = true
				}
			}
		}
		for _, zone := range g.cellsOver(z) {
			got[zone] = true
		}
		require.Equal(t, want, got)
		require.True(t, len(want) == 0 || want[g.cellOf(z, Value{})])

		again, err := persist.WithGeometry(g.To, persist.Geometry(g.From))
		require.NoError(t, err)
		require.Equal(t, g.From, again)
	})
}
