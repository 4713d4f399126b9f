package tracking

import (
	"math"
	"time"
	"unsafe"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
)

// coordinate is where X or Y of a position is in a Go object. It is zero unless that is a float which can be read
// without encoding it.
type coordinate struct {
	offset uintptr
	kind   fields.Kind // KindFloat32 or KindFloat64
	scale  float64     // of a packed float; otherwise 0
	lo, hi float64     // what the int of a packed float can hold
}

// packedRanges has the limits of the ints as which coordinates are usually packed.
var packedRanges = map[fields.Kind][2]float64{
	fields.KindInt16:  {math.MinInt16, math.MaxInt16},
	fields.KindInt32:  {math.MinInt32, math.MaxInt32},
	fields.KindUint16: {0, math.MaxUint16},
	fields.KindUint32: {0, math.MaxUint32},
}

// coordinates finds X and Y in a member with the keyword position.
func (m *Member) coordinates() (xy [2]coordinate) {
	x, y, ok := decl.PositionOf(m.Type)
	if !ok {
		return xy
	}

	for i, index := range [...]int{x, y} {
		part := m.Type.Members()[index]
		inGo, _ := m.GoType.FieldByName(part.Name)
		offset := m.Offset + inGo.Offset

		switch kind := part.Type.Kind(); kind {
		case fields.KindFloat32, fields.KindFloat64:
			xy[i] = coordinate{offset: offset, kind: kind}
		case fields.KindPacked:
			base, as, scale, mod := part.Type.Packing()
			if limits, usual := packedRanges[as]; usual && mod == 0 {
				xy[i] = coordinate{offset: offset, kind: base, scale: scale, lo: limits[0], hi: limits[1]}
			}
		}
	}
	return xy
}

// read returns the coordinate as others will decode it, or false if only its encoding can tell.
func (c *coordinate) read(object unsafe.Pointer) (v float64, ok bool) {
	switch at := unsafe.Add(object, c.offset); c.kind {
	case fields.KindFloat32:
		v = float64(*(*float32)(at))
	case fields.KindFloat64:
		v = *(*float64)(at)
	default:
		return 0, false
	}
	if c.scale == 0 {
		return v, true
	}

	v = math.Round(v * c.scale)
	return v / c.scale, v >= c.lo && v <= c.hi
}

// PlainPosition returns X and Y of the present Go value of the position, rounded as by its encoding. ok is false if
// only the encoding can tell them.
func (vs *Values) PlainPosition() (x, y float64, ok bool) {
	x, okX := vs.Plan.position[0].read(vs.Base)
	y, okY := vs.Plan.position[1].read(vs.Base)
	return x, y, okX && okY && !vs.Longer()
}

// Stamp returns the members At and Teleports of the position, or nil if it is not timed or lacks the member.
func (vs *Values) Stamp() (at *time.Time, teleports *uint8) {
	s := &vs.Plan.Stamp
	if s.Timed {
		at = (*time.Time)(unsafe.Add(vs.Base, s.At))
	}
	if s.HasTeleports {
		teleports = (*uint8)(unsafe.Add(vs.Base, s.Teleports))
	}
	return at, teleports
}
