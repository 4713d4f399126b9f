package fieldset

import (
	"time"
	"unsafe"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/decl"
)

var (
	gridShape   = decl.ShapeOf[do.Grid]()
	edgesShape  = decl.ShapeOf[[]do.Edge]()
	zonesShape  = decl.ShapeOf[[]do.Zone]()
	detailShape = decl.ShapeOf[do.Detail]()
)

// EncodeGrid returns the value that ParseGrid decodes.
func EncodeGrid(g do.Grid) []byte { return gridShape().Codec.Append(nil, unsafe.Pointer(&g)) }

// ParseGrid decodes the value of a grid field. The zero Grid means none.
func ParseGrid(value []byte) (do.Grid, error) {
	g, err := decl.Decode[do.Grid](gridShape(), value)
	if err == nil && g != (do.Grid{}) {
		err = g.Validate()
	}
	if err != nil {
		return do.Grid{}, err
	}
	return g, nil
}

// ParseEdges decodes the value of an edges field.
func ParseEdges(value []byte) ([]do.Edge, error) {
	edges, err := decl.Decode[[]do.Edge](edgesShape(), value)
	if err == nil {
		err = do.CheckEdges(edges)
	}
	if err != nil {
		return nil, err
	}
	return edges, nil
}

// ParseZones decodes the value of an auto or open field.
func ParseZones(value []byte) ([]do.Zone, error) { return decl.Decode[[]do.Zone](zonesShape(), value) }

// ParseDetail decodes the value of a detail field.
func ParseDetail(value []byte) (do.Detail, error) {
	d, err := decl.Decode[do.Detail](detailShape(), value)
	if err == nil {
		err = d.Validate()
	}
	if err != nil {
		return do.Detail{}, err
	}
	return d, nil
}

// Every returns in how many ticks a cell at a distance is sent once: 1, 2 or 4.
func Every(d do.Detail, distance int32) int {
	switch {
	case d.Quarter > 0 && distance >= d.Quarter:
		return 4
	case d.Half > 0 && distance >= d.Half:
		return 2
	}
	return 1
}

// Tick returns the time between two ticks, or 0 for the zero Detail.
func Tick(d do.Detail) time.Duration {
	if d.Rate == 0 {
		return 0
	}
	return time.Second / time.Duration(d.Rate)
}
