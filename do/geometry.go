package do

import (
	"fmt"
	"unsafe"
)

// geometryFormat is stored in databases, so it must not change.
const geometryFormat = "Start %d, Cols %d, Rows %d, Cell %g"

// Geometry, for otpd's own packages, returns the members that decide which zone a position is in, as a text. That of
// the zero Grid is empty.
func (g Grid) Geometry() string {
	if g == (Grid{}) {
		return ""
	}
	return fmt.Sprintf(geometryFormat, uint32(g.Start), g.Cols, g.Rows, g.Cell)
}

// WithGeometry, for otpd's own packages, returns g with the members that a result of Geometry names. A hysteresis that
// is too large for those cells becomes 0.
func (g Grid) WithGeometry(text string) (Grid, error) {
	if _, err := fmt.Sscanf(text, geometryFormat, &g.Start, &g.Cols, &g.Rows, &g.Cell); err != nil {
		return Grid{}, fmt.Errorf("do: geometry %q: %w: %w", text, ErrGrid, err)
	}

	if g.Hysteresis >= g.Cell/2 {
		g.Hysteresis = 0
	}
	return g, g.Validate()
}

// EncodeGrid, for otpd's own packages, returns the value that ParseGrid decodes.
func EncodeGrid(g Grid) []byte { return gridShape().codec.Append(nil, unsafe.Pointer(&g)) }
