package tiledmap

import (
	"cmp"
	"errors"
	"fmt"
	"image"
	_ "image/gif" // for the sizes of images
	_ "image/jpeg"
	_ "image/png"
	"io/fs"
	"path"
	"slices"
	"sort"
	"strings"
)

// The highest bits of a tile's number say how it is flipped and rotated.
const (
	flags           = 0xf000_0000
	flippedX        = 0x8000_0000
	flippedY        = 0x4000_0000
	flippedDiagonal = 0x2000_0000
)

// browserFormats are the extensions of the images that a page can draw.
var browserFormats = []string{".png", ".gif", ".jpg", ".jpeg", ".webp", ".avif", ".bmp", ".svg"}

// resolve returns the path of a file that the file from refers to.
func (r *reader) resolve(from, reference string) (string, error) {
	slashed := strings.ReplaceAll(reference, `\`, "/")
	name := path.Join(path.Dir(from), slashed)
	if _, err := fs.Stat(r.files, name); err != nil || path.IsAbs(slashed) {
		return "", fmt.Errorf("%s is not in the folder of the maps: "+
			"move it there, and choose it again in Tiled. Upper and lower case matter", reference)
	}
	return name, checkFile(r.files, name)
}

// readTilesets completes the tilesets that the map lists, and sorts them.
func (r *reader) readTilesets(inMap *part) {
	for i := range r.file.Tilesets {
		set := &r.file.Tilesets[i]
		where := &part{inMap, "tileset", cmp.Or(set.Source, set.Name)}

		if set.Source == "" {
			r.readTileset(set, inMap.name)
		} else {
			first := set.FirstGID
			*set = *r.externalTileset(inMap.name, set.Source)
			set.FirstGID = first
		}

		for _, err := range set.problems {
			r.refuse(where, "%w", err)
		}
		r.checkDrawing(set, where)
	}

	slices.SortStableFunc(r.file.Tilesets, func(a, b tileset) int { return cmp.Compare(a.FirstGID, b.FirstGID) })
}

// externalTileset reads a tileset that has a file of its own.
func (r *reader) externalTileset(from, source string) *tileset {
	name, err := r.resolve(from, source)
	if err != nil {
		return &tileset{problems: []error{err}}
	}
	if set, ok := r.external[name]; ok {
		return set
	}

	set := &tileset{}
	r.external[name] = set

	err = decodeFile(r.files, name, set)
	switch {
	case err != nil:
		set.problems = []error{err}
	case cmp.Or(set.Type, set.XMLName.Local) == "map":
		set.problems = []error{errors.New("it is a map: choose the tileset again in Tiled")}
	default:
		r.readTileset(set, name)
	}
	return set
}

// readTileset finds out which tiles a tileset has. It is in the file from.
func (r *reader) readTileset(set *tileset, from string) {
	set.collection = !set.hasImage()
	set.byID = map[uint32]*tileInfo{}

	for i := range set.Tiles {
		tile := &set.Tiles[i]
		set.byID[tile.ID] = tile

		tile.collides = tile.Properties.isTrue("collides")
		for _, o := range tile.ObjectGroup.Objects {
			tile.collides = tile.collides || len(o.shapes()) > 0 // a point marks something else, such as an anchor
			tile.corners += o.corners()
		}
	}

	if set.collection {
		r.readCollection(set, from)
	} else if err := r.readSheet(set, from); err != nil {
		set.problems = []error{err}
	}
}

// readSheet counts the tiles of a tileset that is based on one image.
func (r *reader) readSheet(set *tileset, from string) error {
	set.fitsGrid = set.TileWidth == r.file.TileWidth && set.TileHeight == r.file.TileHeight

	name, size, err := r.findImage(set.imageFile, from)
	if err != nil {
		return err
	}

	size = cmp.Or(r.imageSize(name), size)
	set.imagePath = name
	set.columns = max((size.X-set.Margin+set.Spacing)/max(set.TileWidth+set.Spacing, 1), 1)
	return r.countTiles(set, size)
}

// readCollection measures the tiles of a collection of images.
func (r *reader) readCollection(set *tileset, from string) {
	set.fitsGrid = true

	for i := range set.Tiles {
		tile := &set.Tiles[i]
		if !tile.hasImage() {
			continue
		}

		err := r.measure(tile, from)
		if err != nil && len(set.problems) < maxProblems {
			set.problems = append(set.problems, fmt.Errorf("tile %d: %w", tile.ID, err))
		}
		if tile.Width != r.file.TileWidth || tile.Height != r.file.TileHeight {
			set.fitsGrid = false
		}
	}
}

// measure sets the size of a tile in a collection, unless the tile is a part of its image and has one.
func (r *reader) measure(tile *tileInfo, from string) error {
	name, size, err := r.findImage(tile.imageFile, from)
	if err != nil {
		return err
	}
	tile.imagePath = name

	// A browser can measure more formats than Go. Both readers go by the extension, so that they find the same walls.
	switch strings.ToLower(path.Ext(name)) {
	case ".png", ".gif", ".jpg", ".jpeg":
		size = cmp.Or(r.imageSize(name), size)
	}

	if tile.Width == 0 && tile.Height == 0 {
		tile.Width = size.X
		tile.Height = size.Y
	}
	if min(tile.Width, tile.Height) < 1 {
		return errors.New("it has no size: check its image, and save the tileset again with Tiled")
	}
	return nil
}

// findImage returns the path of an image, and the size that the file from declares for it.
func (r *reader) findImage(file imageFile, from string) (name string, size image.Point, err error) {
	source, size := file.declared()
	if source == "" {
		return "", size, errors.New("its image is embedded: save the image as a file, and choose that in Tiled")
	}

	if !slices.Contains(browserFormats, strings.ToLower(path.Ext(source))) {
		return "", size, fmt.Errorf("browsers cannot show %s: save it as PNG, and choose that in Tiled", source)
	}

	name, err = r.resolve(from, source)
	return name, size, err
}

// imageSize returns an image's own size, or zero if Go cannot read it. Tiled prefers this size to the declared one,
// since the image may have changed after the tileset was saved.
func (r *reader) imageSize(name string) image.Point {
	if size, ok := r.images[name]; ok {
		return size
	}

	file, err := r.files.Open(name)
	if err != nil {
		return image.Point{}
	}
	defer file.Close()

	var size image.Point
	if header, _, err := image.DecodeConfig(file); err == nil {
		size = image.Pt(header.Width, header.Height)
	}
	r.images[name] = size
	return size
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

// checkDrawing refuses the settings of a tileset that change where its tiles are.
func (r *reader) checkDrawing(set *tileset, where *part) {
	if set.TileOffset.X != 0 || set.TileOffset.Y != 0 {
		r.refuse(where, "it has a drawing offset: set that to 0 in Tileset > Tileset Properties")
	}
	if set.TileRenderSize == "grid" && !set.fitsGrid {
		r.refuse(where, "it scales its tiles: in Tileset > Tileset Properties, set Tile Render Size to Tile Size")
	}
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
	sets := r.file.Tilesets
	after := sort.Search(len(sets), func(i int) bool { return sets[i].FirstGID > gid&^flags })
	if after == 0 {
		return stamp{}, false
	}

	set := &sets[after-1]
	id := gid&^flags - set.FirstGID
	s = stamp{cmp.Or(set.byID[id], plainTile), set, gid}

	switch {
	case len(set.problems) > 0: // the tileset is reported, and its tiles need not be
		return s, true
	case set.collection:
		return s, s.hasImage()
	}
	return s, id < set.TileCount
}

func (s stamp) size() point {
	size := point{float64(s.set.TileWidth), float64(s.set.TileHeight)}
	if s.set.collection {
		size = point{float64(s.Width), float64(s.Height)}
	}

	if s.gid&flippedDiagonal != 0 {
		return point{size.Y, size.X}
	}
	return size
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

	return moved(shapes, s.flip)
}

// flip moves a point of the tile as its tileset has it to the tile's picture on the map.
func (s stamp) flip(p point) point {
	size := s.size()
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
