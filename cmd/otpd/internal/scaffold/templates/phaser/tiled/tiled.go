// Package tiled reads the walls and markers of a map that was made with Tiled (https://www.mapeditor.org).
//
// The page reads the same files with web/tiled.ts, and must find the same walls. Load refuses a map that the page
// cannot show, and says what to change.
package tiled

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path"
	"slices"
	"strings"
)

// MaxSide is the most columns and rows of a map. Phaser keeps an object in memory for each tile of each layer.
const MaxSide = 1024

// flags are the bits of a tile's number that say how it is flipped and rotated.
const flags = 0xf000_0000

// Tile is a column and a row, counted from the top left corner.
type Tile struct{ X, Y int32 }

// Map is what the rules need to know about a map.
type Map struct {
	Width, Height int

	// Markers has the tiles on which objects stand, by the objects' names and classes in lower case.
	Markers map[string][]Tile

	walls []bool
}

// Wall reports whether a tile cannot be entered. Everything outside of the map is a wall.
func (m *Map) Wall(t Tile) bool {
	x, y := int(t.X), int(t.Y)
	return x < 0 || y < 0 || x >= m.Width || y >= m.Height || m.walls[y*m.Width+x]
}

// HasWalls reports whether any tile of the map is a wall.
func (m *Map) HasWalls() bool { return slices.Contains(m.walls, true) }

// Load reads a map, whose tilesets and images must be in files too.
func Load(files fs.FS, name string) (*Map, error) {
	r := reader{files: files, colliding: map[uint32]bool{}}
	if err := r.readMap(name); err != nil {
		return nil, fmt.Errorf("map %s: %w", name, err)
	}
	return r.result, nil
}

type reader struct {
	files     fs.FS
	file      mapFile
	colliding map[uint32]bool // by a tile's number in the map
	result    *Map
}

func (r *reader) readMap(name string) error {
	f := &r.file
	if err := decodeFile(r.files, name, f); err != nil {
		return err
	}

	switch {
	case f.Orientation != "orthogonal":
		return fmt.Errorf("its orientation is %q: in Map > Map Properties, choose Orthogonal", f.Orientation)
	case f.Infinite:
		return errors.New("it is infinite: in Map > Map Properties, turn off Infinite")
	case min(f.Width, f.Height) < 1 || max(f.Width, f.Height) > MaxSide:
		return fmt.Errorf("it has %d by %d tiles: in Map > Resize Map, choose 1 to %d", f.Width, f.Height, MaxSide)
	case f.TileWidth < 1 || f.TileWidth != f.TileHeight:
		return fmt.Errorf("its tiles have %d by %d pixels: use square ones", f.TileWidth, f.TileHeight)
	}

	for i := range f.Tilesets {
		set := &f.Tilesets[i]
		if err := r.readTileset(set, name); err != nil {
			return fmt.Errorf("tileset %q: %w", cmp.Or(set.Source, set.Name), err)
		}
	}

	r.result = &Map{
		Width: f.Width, Height: f.Height, Markers: map[string][]Tile{}, walls: make([]bool, f.Width*f.Height),
	}
	return r.readLayers(f.Layers, inherited{})
}

// resolve returns the path of a file that the file from refers to.
func (r *reader) resolve(from, reference string) (string, error) {
	name := path.Join(path.Dir(from), reference)
	if _, err := fs.Stat(r.files, name); err != nil || path.IsAbs(reference) {
		return "", fmt.Errorf("%s is not in the folder of the maps: "+
			"move it there, and choose it again in Tiled. Upper and lower case matter", reference)
	}
	return name, nil
}

// readTileset checks a tileset that the file from lists. It completes an external one.
func (r *reader) readTileset(set *tileset, from string) (err error) {
	if set.Source != "" {
		from, err = r.resolve(from, set.Source)
		if err != nil {
			return err
		}

		first := set.FirstGID
		if err := decodeFile(r.files, from, set); err != nil {
			return err
		}
		set.FirstGID = first
	}

	image := cmp.Or(set.Image, set.XMLImage.Source)
	switch {
	case image == "":
		return errors.New("it is a collection of images: replace it by a tileset that is based on one image")
	case set.TileWidth != r.file.TileWidth || set.TileHeight != r.file.TileHeight:
		return fmt.Errorf("its tiles have %d by %d pixels: cut its image into tiles of %d, like the map's",
			set.TileWidth, set.TileHeight, r.file.TileWidth)
	case set.TileCount == 0:
		return errors.New("it does not say how many tiles it has: save it again with Tiled")
	case set.TransparentColor != "" || set.XMLImage.Trans != "":
		return errors.New("it has a transparent color: turn that off, and use an image with an alpha channel")
	case set.TileOffset.X != 0 || set.TileOffset.Y != 0:
		return errors.New("it has a drawing offset: set that to 0 in Tileset > Tileset Properties")
	}

	for _, tile := range set.Tiles {
		if tile.ID < set.TileCount && (tile.Properties.isTrue("collides") || len(tile.ObjectGroup.Objects) > 0) {
			r.colliding[set.FirstGID+tile.ID] = true
		}
	}

	_, err = r.resolve(from, image)
	return err
}

// inherited is what a group passes on to its layers.
type inherited struct{ collides, hidden bool }

func (r *reader) readLayers(layers []layer, group inherited) error {
	for _, l := range layers {
		is := inherited{
			collides: group.collides || l.Properties.isTrue("collides"),
			hidden:   group.hidden || (l.Visible != nil && !*l.Visible),
		}
		if err := r.readLayer(l, is); err != nil {
			return fmt.Errorf("layer %q: %w", l.Name, err)
		}
	}
	return nil
}

func (r *reader) readLayer(l layer, is inherited) error {
	switch kind := cmp.Or(l.Type, l.XMLName.Local); {
	case kind == "imagelayer":
		if !is.hidden {
			return errors.New("the page does not draw image layers: hide it, or paint it with tiles")
		}
	case l.OffsetX != 0 || l.OffsetY != 0:
		return errors.New("it has an offset: set that to 0 in the layer's properties")
	case kind == "group":
		return r.readLayers(l.Layers, is)
	case kind == "objectgroup":
		return r.readObjects(l.Objects, is)
	case kind == "layer" || kind == "tilelayer":
		return r.readTiles(l, is)
	}
	return nil
}

func (r *reader) readTiles(l layer, is inherited) error {
	gids, err := l.gids(len(r.result.walls))
	if err != nil {
		return err
	}

	for i, gid := range gids {
		gid &^= flags
		if gid == 0 {
			continue
		}

		has := func(set tileset) bool { return gid >= set.FirstGID && gid-set.FirstGID < set.TileCount }
		if !slices.ContainsFunc(r.file.Tilesets, has) {
			return fmt.Errorf("the tile at %d, %d is in no tileset: erase it", i%r.file.Width, i/r.file.Width)
		}
		if is.collides || r.colliding[gid] {
			r.result.walls[i] = true
		}
	}
	return nil
}

func (r *reader) readObjects(objects []object, is inherited) error {
	for _, o := range objects {
		if is.collides || o.Properties.isTrue("collides") {
			return fmt.Errorf("object %d cannot be a wall: paint it on a tile layer with the property collides", o.ID)
		}
		if o.Template != "" {
			return fmt.Errorf("object %d is made from a template: right-click it, and choose Detach", o.ID)
		}
		if o.GID != 0 && !is.hidden {
			return fmt.Errorf("object %d is a tile, which the page does not draw: "+
				"paint it on a tile layer, or hide this layer", o.ID)
		}

		names := []string{strings.ToLower(o.Name), strings.ToLower(cmp.Or(o.Type, o.Class))}
		for _, name := range slices.Compact(names) {
			if name != "" {
				r.result.Markers[name] = append(r.result.Markers[name], r.middleOf(o))
			}
		}
	}
	return nil
}

// middleOf returns the tile under the middle of an object.
func (r *reader) middleOf(o object) Tile {
	right, down := o.Width/2, o.Height/2
	if o.GID != 0 { // the position of a tile object is its lower left corner
		down = -down
	}

	sin, cos := math.Sincos(o.Rotation * math.Pi / 180)
	x := (o.X + right*cos - down*sin) / float64(r.file.TileWidth)
	y := (o.Y + right*sin + down*cos) / float64(r.file.TileHeight)
	return Tile{int32(math.Floor(x)), int32(math.Floor(y))}
}
