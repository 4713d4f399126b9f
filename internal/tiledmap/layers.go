package tiledmap

import (
	"cmp"
	"math"
	"slices"
	"strings"
)

// inherited is what a group passes on to its layers.
type inherited struct {
	where            *part
	collides, hidden bool
}

// meansWalls reports whether the name of a layer, or the class of an object, stands for the property collides.
func meansWalls(name string) bool {
	return slices.Contains([]string{"collision", "collisions"}, strings.ToLower(name))
}

func (r *reader) readLayers(layers []layer, group inherited) {
	for _, l := range layers {
		r.readLayer(l, inherited{
			where:    &part{group.where, "layer", l.Name},
			collides: group.collides || l.Properties.isTrue("collides") || meansWalls(l.Name),
			hidden:   group.hidden || isHidden(l.Visible),
		})
	}
}

func (r *reader) readLayer(l layer, is inherited) {
	kind := cmp.Or(l.Type, l.XMLName.Local)
	if kind != "imagelayer" && (l.OffsetX != 0 || l.OffsetY != 0) {
		r.refuse(is.where, "it has an offset: set that to 0 in the layer's properties")
	}

	switch kind {
	case "imagelayer":
		if !is.hidden {
			r.refuse(is.where, "image layers are not supported: hide it, or paint it with tiles")
		}
	case "group":
		r.readLayers(l.Layers, is)
	case "objectgroup":
		for _, o := range l.Objects {
			r.readObject(o, is)
		}
	case "layer", "tilelayer":
		r.readTiles(l, is)
	}
}

func (r *reader) readTiles(l layer, is inherited) {
	if len(r.result.Walls) == 0 { // the map's size is refused, so only the format can be checked
		if cmp.Or(l.Compression, l.XMLData.Compression) == "zstd" {
			r.refuse(is.where, "%w", errLayerFormat)
		}
		return
	}

	if !r.spend(tileSteps * len(r.result.Walls)) {
		return
	}
	gids, err := l.gids(len(r.result.Walls))
	if err != nil {
		r.refuse(is.where, "%w", err)
		return
	}

	var unknown []Tile
	for i, gid := range gids {
		if gid&^flags == 0 {
			continue
		}

		at := Tile{X: int32(i % r.file.Width), Y: int32(i / r.file.Width)}
		if tile, ok := r.stampOf(gid); !ok {
			unknown = append(unknown, at)
		} else if is.collides || tile.collides {
			r.blockTile(tile, at)
		}
	}
	if len(unknown) > 0 {
		r.refuse(is.where, "the tile at %d, %d is in no tileset: erase it (%d in this layer)",
			unknown[0].X, unknown[0].Y, len(unknown))
	}
}

// blockTile adds the walls of a layer's tile. A large one extends up and to the right from its place.
func (r *reader) blockTile(tile stamp, at Tile) {
	if tile.size() == (point{r.side, r.side}) {
		r.result.Walls[int(at.Y)*r.file.Width+int(at.X)] = true
		return
	}

	r.blockStamp(tile, r.placeOnGrid(tile, at))
}

// placeOnGrid returns the function that moves a point of a painted tile's picture to the map.
func (r *reader) placeOnGrid(tile stamp, at Tile) func(point) point {
	left := float64(at.X) * r.side
	top := float64(at.Y+1)*r.side - tile.size().Y
	return func(p point) point { return point{left + p.X, top + p.Y} }
}

// blockStamp adds the walls of a tile's shapes. place moves a point of the tile's picture to the map.
func (r *reader) blockStamp(tile stamp, place func(point) point) {
	if r.spend(cornerSteps * max(tile.corners, 4)) {
		r.block(moved(tile.shapes(), place))
	}
}

// isWall returns the object's own property collides, or else what it inherits.
func (o object) isWall(inherited bool) bool {
	if o.Properties.has("collides") {
		return o.Properties.isTrue("collides")
	}
	return inherited
}

func (r *reader) readObject(o object, is inherited) {
	if o.Template != "" {
		r.refuse(is.where, "object %d is made from a template: right-click it, and choose Detach", o.ID)
		return
	}
	if o.GID != 0 {
		r.readTileObject(o, is)
		return
	}

	class := cmp.Or(o.Type, o.Class)
	r.mark(o.Name, class, o.place(point{o.Width / 2, o.Height / 2}))

	if o.isWall(meansWalls(class) || (is.collides && o.Text == nil)) {
		shapes := o.shapes()
		if len(shapes) == 0 {
			r.refuse(is.where, "object %d cannot be a wall, since it has no size: "+
				"resize it, or move it to a layer without walls", o.ID)
		}
		r.block(shapes)
	}
}

func (r *reader) readTileObject(o object, is inherited) {
	tile, ok := r.stampOf(o.GID &^ flippedDiagonal) // an object has a rotation instead
	if !ok {
		r.refuse(is.where, "object %d is a tile that is in no tileset: remove it", o.ID)
		return
	}
	if o.Point {
		r.refuse(is.where, "object %d is a tile and also a point: remove it, and insert it again", o.ID)
	}
	if tile.set.FillMode == "preserve-aspect-fit" && o.Width*tile.size().Y != o.Height*tile.size().X {
		r.refuse(is.where, "object %d is not filled by its tile: set the tileset's Fill Mode to Stretch", o.ID)
	}

	// Any number of objects may inherit these strings.
	class := cmp.Or(o.Type, o.Class, tile.Type, tile.Class)
	if !r.spend(len(class) + len(tile.set.ObjectAlignment)) {
		return
	}

	size, place := tile.size(), o.placeTile(tile)
	r.mark(o.Name, class, place(point{size.X / 2, size.Y / 2}))

	if o.isWall(is.collides || meansWalls(class) || tile.collides) {
		r.blockStamp(tile, place)
	}
}

// placeTile returns the function that moves a point of a tile object's picture to the map.
func (o object) placeTile(tile stamp) func(point) point {
	size, origin := tile.size(), tile.origin()
	width, height := cmp.Or(o.Width, size.X), cmp.Or(o.Height, size.Y)
	return func(p point) point {
		return o.place(point{(p.X/size.X - origin.X) * width, (p.Y/size.Y - origin.Y) * height})
	}
}

// mark adds the tile under the middle of an object to the markers.
func (r *reader) mark(name, class string, middle point) {
	at := Tile{X: int32(math.Floor(middle.X / r.side)), Y: int32(math.Floor(middle.Y / r.side))}
	for _, key := range slices.Compact([]string{strings.ToLower(name), strings.ToLower(class)}) {
		if key != "" {
			r.result.Markers[key] = append(r.result.Markers[key], at)
		}
	}
}
