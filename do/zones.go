package do

import (
	"errors"
	"fmt"
	"reflect"
	"sync"
	"unsafe"

	"github.com/otpd/otpd/fields"
)

// The zone graph is the tree of objects and their zones, with what objects declare about the zones below them. They do so in
// fields with one of these keywords, which are required and broadcast because agents and clients read them:
//
//	Ground do.Grid   `do:"required,broadcast,grid"`    cells; clients that follow an object see the cells around it
//	Doors  []do.Edge `do:"required,broadcast,edges"`   ways between zones: a zone with edges is entered and left by them alone
//	Inside []do.Zone `do:"required,broadcast,auto"`    zones that open for clients that see the object (rule 163)
//	Rooms  []do.Zone `do:"required,broadcast,open"`    zones that clients may open, where the agent asks for permission
//
// Objects on a grid have a field with the keyword position: a struct with the numbers X and Y.

// Edge connects a zone below the object that declares it with another location, in both directions.
type Edge struct {
	Name string `do:"max=63"`
	From Zone   // below the object that declares it
	To   Location
	See  bool // a client that follows an object at From also sees To
}

// ErrEdge is wrapped by errors about invalid edges.
var ErrEdge = errors.New("wrong edge")

// CheckEdges returns an error unless all edges have different names and lead somewhere. Errors wrap ErrEdge.
func CheckEdges(edges []Edge) error {
	for i, e := range edges {
		if e.Name == "" || len(e.Name) > maxName {
			return fmt.Errorf("do: edge %d: %w: its name has 1 to %d bytes", i, ErrEdge, maxName)
		}
		if e.To.IsZero() {
			return fmt.Errorf("do: edge %s: %w: it leads nowhere", e.Name, ErrEdge)
		}
		for _, o := range edges[:i] {
			if o.Name == e.Name {
				return fmt.Errorf("do: edge %s: %w: it is there twice", e.Name, ErrEdge)
			}
		}
	}
	return nil
}

// shape is a Go type as a field type with its codec.
type shape struct {
	t     *fields.Type
	codec *fields.Codec
}

// shapeOf makes the shape of T, a type of this package, for which that cannot fail.
func shapeOf[T any]() func() shape {
	return sync.OnceValue(func() shape {
		rt := reflect.TypeFor[T]()
		t, err := fields.TypeOf(rt, fields.Tag{})
		if err != nil {
			panic(err)
		}
		codec, err := fields.CodecOf(rt, t)
		if err != nil {
			panic(err)
		}
		return shape{t, codec}
	})
}

var (
	gridShape  = shapeOf[Grid]()
	edgesShape = shapeOf[[]Edge]()
	zonesShape = shapeOf[[]Zone]()
)

// decode checks and decodes value as T.
func decode[T any](s shape, value []byte) (v T, err error) {
	if err := s.t.Check(value); err != nil {
		return v, err
	}
	_, err = s.codec.Decode(unsafe.Pointer(&v), value)
	return v, err
}

// ParseGrid decodes the value of a grid field. The zero Grid means none.
func ParseGrid(value []byte) (Grid, error) {
	g, err := decode[Grid](gridShape(), value)
	if err == nil && g != (Grid{}) {
		err = g.Validate()
	}
	if err != nil {
		return Grid{}, err
	}
	return g, nil
}

// ParseEdges decodes the value of an edges field.
func ParseEdges(value []byte) ([]Edge, error) {
	edges, err := decode[[]Edge](edgesShape(), value)
	if err == nil {
		err = CheckEdges(edges)
	}
	if err != nil {
		return nil, err
	}
	return edges, nil
}

// ParseZones decodes the value of an auto or open field.
func ParseZones(value []byte) ([]Zone, error) { return decode[[]Zone](zonesShape(), value) }

// ZoneWords are the keywords of fields about the zones below an object.
func ZoneWords() fields.Keyword { return fields.Grid | fields.Edges | fields.Auto | fields.Open }

func checkGrid(_ *Schema, value []byte) error {
	_, err := ParseGrid(value)
	return outOfRange(err)
}

func checkEdges(_ *Schema, value []byte) error {
	_, err := ParseEdges(value)
	return outOfRange(err)
}

// outOfRange has invalid grids and edges count as values out of range.
func outOfRange(err error) error {
	if errors.Is(err, ErrGrid) || errors.Is(err, ErrEdge) {
		return fmt.Errorf("%w: %w", fields.ErrRange, err)
	}
	return err
}

// positionOf returns the indexes of X and Y among the members of a position.
func positionOf(t *fields.Type) (x, y int, ok bool) {
	x, y = -1, -1
	for i, m := range t.Members() {
		switch {
		case !m.Type.Numeric():
		case m.Name == "X":
			x = i
		case m.Name == "Y":
			y = i
		}
	}
	return x, y, x >= 0 && y >= 0
}

func isPosition(t *fields.Type) bool {
	_, _, ok := positionOf(t)
	return ok
}

// Position returns X and Y of a value of a position field. It allocates nothing.
func (f *Field) Position(value []byte) (x, y float64, ok bool) {
	if f.Type == nil {
		return 0, 0, false
	}
	i, j, ok := positionOf(f.Type)
	if !ok {
		return 0, 0, false
	}
	x, okX := f.Type.NumberAt(value, i)
	y, okY := f.Type.NumberAt(value, j)
	return x, y, okX && okY
}

// PositionIn returns the position among the fields of a set. ok is false if the set has none.
func (c *Class) PositionIn(set fields.Map) (x, y float64, ok bool) {
	for it := set.Iter(); it.Next(); {
		if fx, fy, is := c.Field(it.Number()).PositionIn(it.Value()); is {
			x, y, ok = fx, fy, true
		}
	}
	return x, y, ok
}

// PositionIn returns the position in a value of f, if f has the keyword position, or is a molecular field with such a part. f may be nil.
func (f *Field) PositionIn(value []byte) (x, y float64, ok bool) {
	switch {
	case f == nil:
	case f.Keywords.Has(fields.Position):
		return f.Position(value)
	case f.Kind == FieldMolecular:
		return f.partPosition(value)
	}
	return 0, 0, false
}

func (f *Field) partPosition(value []byte) (x, y float64, ok bool) {
	_ = f.Split(value, func(part *Field, v []byte) {
		if part.Keywords.Has(fields.Position) {
			x, y, ok = part.Position(v)
		}
	})
	return x, y, ok
}
