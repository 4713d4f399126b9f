package tiledmap

import (
	"cmp"
	"fmt"
	"image"
	"io/fs"
	"slices"
	"strings"
)

// maxSprites limits the memory of a picture.
const maxSprites = 2 * MaxSide * MaxSide

// Picture is a map with what it takes to draw it.
type Picture struct {
	*Map
	TileSize int     // in pixels
	Layers   []Layer // those that show something, from the bottom up
}

// Layer is a layer of a [Picture].
type Layer struct {
	Name    string
	Above   bool // it is drawn over the players
	OnGrid  bool // each sprite fills exactly one square of the map
	Opacity float64
	Sprites []Sprite // in the order of drawing
}

// Sprite is a tile in its place.
type Sprite struct {
	Image string          // a path among the map's files
	Frame image.Rectangle // the tile's part of that image

	// Middle is where the frame's middle is on the map. Right and Down are what a step of one pixel in the frame is
	// there, so they flip, rotate and scale it.
	Middle, Right, Down struct{ X, Y float64 }
}

// LoadPicture is [Load] for a program that draws the map.
func LoadPicture(files fs.FS, name string) (*Picture, error) {
	r, err := read(files, name, maxSteps)
	if err != nil {
		return nil, err
	}

	picture, err := r.picture(maxSprites)
	if err != nil {
		return nil, fmt.Errorf("map %s: %w", name, err)
	}
	return picture, nil
}

// picture draws a map that was read without problems, with a limited number of sprites.
func (r *reader) picture(limit int) (*Picture, error) {
	p := painter{reader: r, room: limit}
	p.paint(r.file.Layers, Layer{Opacity: 1})
	if p.room < 0 {
		return nil, fmt.Errorf("it shows more than %d tiles: merge layers, or split the map", limit)
	}
	return &Picture{Map: r.result, TileSize: r.file.TileWidth, Layers: p.layers}, nil
}

type painter struct {
	*reader
	layers []Layer
	room   int // for further sprites; negative once the painter has given up
}

func isHidden(visible *bool) bool { return visible != nil && !*visible }

func (p *painter) paint(layers []layer, group Layer) {
	for _, l := range layers {
		if isHidden(l.Visible) || p.room < 0 {
			continue
		}

		drawn := Layer{Name: l.Name, Above: group.Above || l.Properties.isTrue("above"), Opacity: group.Opacity}
		if l.Opacity != nil {
			drawn.Opacity *= *l.Opacity
		}

		switch cmp.Or(l.Type, l.XMLName.Local) {
		case "group":
			p.paint(l.Layers, drawn)
		case "objectgroup":
			drawn.Sprites = p.objectSprites(l)
		case "layer", "tilelayer":
			drawn.Sprites, drawn.OnGrid = p.tileSprites(l)
		}

		if len(drawn.Sprites) > 0 {
			p.layers = append(p.layers, drawn)
			p.room -= len(drawn.Sprites)
		}
	}
}

func (p *painter) tileSprites(l layer) (sprites []Sprite, onGrid bool) {
	width, height := p.file.Width, p.file.Height
	gids, _ := l.gids(width * height) // readTiles has checked them
	onGrid = true

	for i := range gids {
		x, y := i%width, i/width
		if strings.HasPrefix(p.file.RenderOrder, "left") {
			x = width - 1 - x
		}
		if strings.HasSuffix(p.file.RenderOrder, "up") {
			y = height - 1 - y
		}

		if tile, ok := p.stampOf(gids[y*width+x]); ok {
			sprites = append(sprites, tile.sprite(p.placeOnGrid(tile, Tile{X: int32(x), Y: int32(y)})))
			onGrid = onGrid && tile.size() == point{p.side, p.side}
		}
	}
	return sprites, onGrid
}

func (p *painter) objectSprites(l layer) (sprites []Sprite) {
	if l.DrawOrder != "index" {
		slices.SortStableFunc(l.Objects, func(a, b object) int { return cmp.Compare(a.Y, b.Y) })
	}

	for _, o := range l.Objects {
		if tile, ok := p.stampOf(o.GID &^ flippedDiagonal); ok && !isHidden(o.Visible) {
			sprites = append(sprites, tile.sprite(o.placeTile(tile)))
		}
	}
	return sprites
}

// sprite puts a tile on the map. place moves a point of the tile's picture there.
func (s stamp) sprite(place func(point) point) Sprite {
	file, frame := s.source()
	width, height := float64(frame.Dx()), float64(frame.Dy())

	corner := place(s.flip(point{}))
	right := place(s.flip(point{width, 0}))
	down := place(s.flip(point{0, height}))

	return Sprite{
		Image:  file,
		Frame:  frame,
		Middle: point{(right.X + down.X) / 2, (right.Y + down.Y) / 2},
		Right:  point{(right.X - corner.X) / width, (right.Y - corner.Y) / width},
		Down:   point{(down.X - corner.X) / height, (down.Y - corner.Y) / height},
	}
}

// source returns the image that has a tile, and the tile's part of it.
func (s stamp) source() (file string, frame image.Rectangle) {
	set := s.set
	if set.collection {
		return s.imagePath, image.Rect(s.X, s.Y, s.X+s.Width, s.Y+s.Height)
	}

	id := int(s.gid&^flags - set.FirstGID)
	x := set.Margin + id%set.columns*(set.TileWidth+set.Spacing)
	y := set.Margin + id/set.columns*(set.TileHeight+set.Spacing)
	return set.imagePath, image.Rect(x, y, x+set.TileWidth, y+set.TileHeight)
}
