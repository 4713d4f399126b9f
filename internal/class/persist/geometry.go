package persist

import (
	"fmt"

	"github.com/otpd/otpd/do"
)

// geometryFormat is stored in databases, so it must not change.
const geometryFormat = "Start %d, Cols %d, Rows %d, Cell %g"

// Geometry returns the members that decide which zone a position is in, as a text. That of
// the zero Grid is empty.
func Geometry(g do.Grid) string {
	if g == (do.Grid{}) {
		return ""
	}
	return fmt.Sprintf(geometryFormat, uint32(g.Start), g.Cols, g.Rows, g.Cell)
}

// WithGeometry returns g with the members that a result of Geometry names. A hysteresis that
// is too large for those cells becomes 0.
func WithGeometry(g do.Grid, text string) (do.Grid, error) {
	if _, err := fmt.Sscanf(text, geometryFormat, &g.Start, &g.Cols, &g.Rows, &g.Cell); err != nil {
		return do.Grid{}, fmt.Errorf("do: geometry %q: %w: %w", text, do.ErrGrid, err)
	}

	if g.Hysteresis >= g.Cell/2 {
		g.Hysteresis = 0
	}
	return g, g.Validate()
}
