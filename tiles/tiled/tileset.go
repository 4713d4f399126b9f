package tiled

import (
	"cmp"
	"errors"
	"fmt"
	"image"
	_ "image/gif" // for the sizes of images
	_ "image/jpeg"
	_ "image/png"
	"io/fs"
	"math"
	"path"
	"slices"
	"strings"
)

// The highest bits of a tile's number say how it is flipped and rotated.
const (
	flags           = 0xf000_0000
	flippedX        = 0x8000_0000
	flippedY        = 0x4000_0000
	flippedDiagonal = 0x2000_0000
)

// anyCount is the tile count of a tileset that cannot be read, so that its tiles are not reported as well.
const anyCount = math.MaxUint32

// resolve returns the path of a file that the file from refers to.
func (r *reader) resolve(from, reference string) (string, error) {
	name := path.Join(path.Dir(from), reference)
	if _, err := fs.Stat(r.files, name); err != nil || path.IsAbs(reference) {
		return "", fmt.Errorf("%s is not in the folder of the maps: "+
			"move it there, and choose it again in Tiled. Upper and lower case matter", reference)
	}
	return name, nil
}

// readTileset completes a tileset that the file from lists. It fails if it cannot tell which tiles there are.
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

	set.byID = map[uint32]*tileInfo{}
	for i, tile := range set.Tiles {
		set.byID[tile.ID] = &set.Tiles[i]
	}

	source := cmp.Or(set.Image, set.XMLImage.Source)
	if source == "" {
		return errors.New("it is a collection of images: replace it by a tileset that is based on one image")
	}
	name, err := r.resolve(from, source)
	if err != nil {
		return err
	}
	return r.countTiles(set, r.imageSize(set, name))
}

// imageSize prefers the image's own size, as Tiled does: it may have grown since the tileset was saved.
func (r *reader) imageSize(set *tileset, name string) image.Point {
	if file, err := r.files.Open(name); err == nil {
		defer file.Close()
		if header, _, err := image.DecodeConfig(file); err == nil {
			return image.Pt(header.Width, header.Height)
		}
	}
	return image.Pt(cmp.Or(set.ImageWidth, set.XMLImage.Width), cmp.Or(set.ImageHeight, set.XMLImage.Height))
}

func (r *reader) countTiles(set *tileset, size image.Point) error {
	fitting := func(width, height int) uint32 {
		if min(width, height) < 1 || set.Spacing < 0 {
			return 0
		}
		columns := (size.X - set.Margin + set.Spacing) / (width + set.Spacing)
		rows := (size.Y - set.Margin + set.Spacing) / (height + set.Spacing)
		return uint32(max(columns, 0) * max(rows, 0))
	}

	count := fitting(set.TileWidth, set.TileHeight)
	if count < set.TileCount && set.TileCount == fitting(r.file.TileWidth, r.file.TileHeight) {
		return fmt.Errorf("its image has no room for %d tiles of %d by %d pixels: "+
			"cut its image into tiles of %d, or save it again with Tiled",
			set.TileCount, set.TileWidth, set.TileHeight, r.file.TileWidth)
	}

	set.TileCount = max(set.TileCount, count)
	if set.TileCount == 0 || min(set.TileWidth, set.TileHeight) < 1 {
		return errors.New("it has no tiles: check its image and its tile size, and save it again with Tiled")
	}
	return nil
}

// checkDrawing refuses the settings of a tileset that the page does not draw.
func (r *reader) checkDrawing(set *tileset, where string) {
	if set.TransparentColor != "" || set.XMLImage.Trans != "" {
		r.refuse(where, "it has a transparent color: turn that off, and use an image with an alpha channel")
	}
	if set.TileOffset.X != 0 || set.TileOffset.Y != 0 {
		r.refuse(where, "it has a drawing offset: set that to 0 in Tileset > Tileset Properties")
	}
	if set.TileRenderSize == "grid" && !r.fitsGrid(set) {
		r.refuse(where, "it scales its tiles: in Tileset > Tileset Properties, set Tile Render Size to Tile Size")
	}
}

func (r *reader) fitsGrid(set *tileset) bool {
	return set.TileWidth == r.file.TileWidth && set.TileHeight == r.file.TileHeight
}

// stamp is a tile of a tileset, flipped as a layer or an object shows it.
type stamp struct {
	*tileInfo
	set *tileset
	gid uint32
}

// plainTile stands for the tiles that a tileset says nothing about.
var plainTile = &tileInfo{}

// stampOf looks up a tile by its number in the map.
func (r *reader) stampOf(gid uint32) (s stamp, ok bool) {
	for i := range slices.Backward(r.file.Tilesets) {
		if set := &r.file.Tilesets[i]; set.FirstGID <= gid&^flags {
			id := gid&^flags - set.FirstGID
			return stamp{cmp.Or(set.byID[id], plainTile), set, gid}, id < set.TileCount
		}
	}
	return stamp{}, false
}

func (s stamp) collides() bool {
	return len(s.ObjectGroup.Objects) > 0 || s.Properties.isTrue("collides")
}

func (s stamp) size() point {
	if s.gid&flippedDiagonal != 0 {
		return point{float64(s.set.TileHeight), float64(s.set.TileWidth)}
	}
	return point{float64(s.set.TileWidth), float64(s.set.TileHeight)}
}

// shapes returns the tile's collision shapes, or else its whole picture, from the picture's top left corner.
func (s stamp) shapes() (shapes []shape) {
	size := s.size()
	for _, o := range s.ObjectGroup.Objects {
		shapes = append(shapes, o.shapes()...)
	}
	if len(shapes) == 0 {
		return []shape{rectangle(0, 0, size.X, size.Y)}
	}

	return moved(shapes, func(p point) point {
		if s.gid&flippedDiagonal != 0 {
			p = point{p.Y, p.X}
		}
		if s.gid&flippedX != 0 {
			p.X = size.X - p.X
		}
		if s.gid&flippedY != 0 {
			p.Y = size.Y - p.Y
		}
		return p
	})
}

// origin returns which point of its picture is a tile object's position: 0, 0 is top left, and 1, 1 is bottom right.
func (s stamp) origin() point {
	alignment := s.set.ObjectAlignment
	if alignment == "" || alignment == "unspecified" {
		alignment = "bottomleft"
	}

	between := func(start, end string) float64 {
		switch {
		case strings.Contains(alignment, start):
			return 0
		case strings.Contains(alignment, end):
			return 1
		}
		return 0.5
	}
	return point{between("left", "right"), between("top", "bottom")}
}
