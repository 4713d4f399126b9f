package tiledmap

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"compress/zlib"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"image"
	"io"
	"io/fs"
	"slices"
	"strings"
)

// These types have the parts of Tiled's two formats that this package needs. JSON matches by the fields' names.
// See https://doc.mapeditor.org/en/stable/reference/tmx-map-format and json-map-format.

type mapFile struct {
	XMLName     xml.Name
	Type        string    `xml:"-"`
	Orientation string    `xml:"orientation,attr"`
	RenderOrder string    `xml:"renderorder,attr"`
	Infinite    bool      `xml:"infinite,attr"`
	Width       int       `xml:"width,attr"`
	Height      int       `xml:"height,attr"`
	TileWidth   int       `xml:"tilewidth,attr"`
	TileHeight  int       `xml:"tileheight,attr"`
	Tilesets    []tileset `xml:"tileset"`
	Layers      []layer   `xml:",any"`
}

type tileset struct {
	XMLName         xml.Name
	Type            string `xml:"-"`
	FirstGID        uint32 `xml:"firstgid,attr"`
	Source          string `xml:"source,attr"`
	Name            string `xml:"name,attr"`
	TileWidth       int    `xml:"tilewidth,attr"`
	TileHeight      int    `xml:"tileheight,attr"`
	TileCount       uint32 `xml:"tilecount,attr"`
	Margin          int    `xml:"margin,attr"`
	Spacing         int    `xml:"spacing,attr"`
	ObjectAlignment string `xml:"objectalignment,attr"`
	TileRenderSize  string `xml:"tilerendersize,attr"`
	FillMode        string `xml:"fillmode,attr"`
	imageFile

	TileOffset struct {
		X int `xml:"x,attr"`
		Y int `xml:"y,attr"`
	} `xml:"tileoffset"`

	Tiles []tileInfo `xml:"tile"`

	// Set by readTileset.
	byID       map[uint32]*tileInfo
	columns    int     // of its one image
	collection bool    // each tile has an image of its own
	fitsGrid   bool    // all tiles have the size of the map's squares
	problems   []error // why it is unknown which tiles there are
}

// imageFile is the image of a tileset, or of a tile in a collection.
type imageFile struct {
	Image       string `xml:"-"`
	ImageWidth  int    `xml:"-"`
	ImageHeight int    `xml:"-"`

	XMLImage *struct {
		Source string `xml:"source,attr"`
		Width  int    `xml:"width,attr"`
		Height int    `xml:"height,attr"`
	} `xml:"image"`

	imagePath string // among the map's files; set by readTileset
}

func (f imageFile) hasImage() bool { return f.Image != "" || f.XMLImage != nil }

// declared returns the image's path, and the size that it had when the tileset was saved.
func (f imageFile) declared() (source string, size image.Point) {
	if f.XMLImage != nil {
		return f.XMLImage.Source, image.Pt(f.XMLImage.Width, f.XMLImage.Height)
	}
	return f.Image, image.Pt(f.ImageWidth, f.ImageHeight)
}

type tileInfo struct {
	ID          uint32     `xml:"id,attr"`
	Type        string     `xml:"type,attr"`
	Class       string     `xml:"class,attr"`
	Properties  properties `xml:"properties>property"`
	ObjectGroup layer      `xml:"objectgroup"` // the collision shapes

	// A tile of a collection has an image. Since Tiled 1.9, it may be only a part of that, with this place and size.
	imageFile
	X      int `xml:"x,attr"`
	Y      int `xml:"y,attr"`
	Width  int `xml:"width,attr"`
	Height int `xml:"height,attr"`

	// Set by readTileset.
	collides bool
	corners  int // of the collision shapes, at most
}

type layer struct {
	XMLName    xml.Name
	Type       string     `xml:"-"`
	Name       string     `xml:"name,attr"`
	Visible    *bool      `xml:"visible,attr"` // nil: true
	Opacity    *float64   `xml:"opacity,attr"` // nil: 1
	DrawOrder  string     `xml:"draworder,attr"`
	OffsetX    float64    `xml:"offsetx,attr"`
	OffsetY    float64    `xml:"offsety,attr"`
	Properties properties `xml:"properties>property"`
	Objects    []object   `xml:"object"`
	Layers     []layer    `xml:",any"`

	Encoding    string          `xml:"-"`
	Compression string          `xml:"-"`
	Data        json.RawMessage `xml:"-"`

	XMLData struct {
		Encoding    string `xml:"encoding,attr"`
		Compression string `xml:"compression,attr"`
		Text        string `xml:",chardata"`
	} `xml:"data"`
}

type object struct {
	ID       int     `xml:"id,attr"`
	Name     string  `xml:"name,attr"`
	Type     string  `xml:"type,attr"`
	Class    string  `xml:"class,attr"` // Tiled 1.9 has this instead of Type
	Template string  `xml:"template,attr"`
	GID      uint32  `xml:"gid,attr"`
	X        float64 `xml:"x,attr"`
	Y        float64 `xml:"y,attr"`
	Width    float64 `xml:"width,attr"`
	Height   float64 `xml:"height,attr"`
	Rotation float64 `xml:"rotation,attr"`
	Visible  *bool   `xml:"visible,attr"` // nil: true

	Point    present   `xml:"point"`
	Ellipse  present   `xml:"ellipse"`
	Text     *struct{} `xml:"text"`
	Polygon  shape     `xml:"polygon"`
	Polyline shape     `xml:"polyline"`

	Properties properties `xml:"properties>property"`
}

// present is a bool in JSON, and an empty element in XML.
type present bool

// UnmarshalXML notes that the element is there.
func (p *present) UnmarshalXML(d *xml.Decoder, _ xml.StartElement) error {
	*p = true
	return d.Skip()
}

// UnmarshalXML reads an element such as <polygon points="0,0 16,0 0,16"/>.
func (s *shape) UnmarshalXML(d *xml.Decoder, start xml.StartElement) error {
	var element struct {
		Points string `xml:"points,attr"`
	}
	if err := d.DecodeElement(&element, &start); err != nil {
		return err
	}

	for pair := range strings.FieldsSeq(element.Points) {
		var p point
		if _, err := fmt.Sscanf(pair, "%g,%g", &p.X, &p.Y); err != nil {
			return fmt.Errorf("%s has the point %q: %w", start.Name.Local, pair, err)
		}
		*s = append(*s, p)
	}
	return nil
}

type property struct {
	Name     string `xml:"name,attr"`
	Value    any    `xml:"-"`
	XMLValue string `xml:"value,attr"`
}

type properties []property

// isTrue ignores case, and also accepts a string or a number where a bool was meant.
func (all properties) isTrue(name string) bool {
	return slices.ContainsFunc(all, func(p property) bool {
		value := cmp.Or(p.XMLValue, fmt.Sprint(p.Value))
		return strings.EqualFold(p.Name, name) && (strings.EqualFold(value, "true") || value == "1")
	})
}

// has ignores case.
func (all properties) has(name string) bool {
	return slices.ContainsFunc(all, func(p property) bool { return strings.EqualFold(p.Name, name) })
}

// checkFile refuses a file that is missing, too large, or might never end.
func checkFile(files fs.FS, name string) error {
	info, err := fs.Stat(files, name)
	switch {
	case err != nil:
		return err
	case !info.Mode().IsRegular():
		return fmt.Errorf("%s is no regular file", name)
	case info.Size() > maxFileSize:
		return fmt.Errorf("%s is larger than %d MiB: split it", name, maxFileSize>>20)
	}
	return nil
}

// decodeFile reads a map or a tileset, in XML or JSON.
func decodeFile(files fs.FS, name string, into any) error {
	if err := checkFile(files, name); err != nil {
		return err
	}
	text, err := fs.ReadFile(files, name)
	if err != nil {
		return err
	}

	text = bytes.TrimSpace(bytes.TrimPrefix(text, []byte("\ufeff")))
	if bytes.HasPrefix(text, []byte("<")) {
		err = xml.Unmarshal(text, into)
	} else {
		err = json.Unmarshal(text, into)
	}
	if err != nil {
		return fmt.Errorf("save the file with Tiled 1.2 or later, as XML or JSON in UTF-8: %w", err)
	}
	return nil
}

var errLayerFormat = errors.New("its format is not supported: " +
	"in Map > Map Properties, set Tile Layer Format to CSV or Base64 (zlib compressed)")

// gids returns the tiles of a layer, row by row, with their flags. The map has count of them.
func (l layer) gids(count int) ([]uint32, error) {
	text := l.XMLData.Text
	list := l.Data

	switch cmp.Or(l.Encoding, l.XMLData.Encoding) {
	case "base64":
		if l.Data != nil {
			if err := json.Unmarshal(l.Data, &text); err != nil {
				return nil, err
			}
		}
		return unpack(text, cmp.Or(l.Compression, l.XMLData.Compression), count)
	case "csv":
		if list == nil {
			list = []byte("[" + text + "]")
		}
	}
	if list == nil {
		return nil, errLayerFormat
	}

	var gids []uint32
	if err := json.Unmarshal(list, &gids); err != nil {
		return nil, fmt.Errorf("its tiles are damaged: %w", err)
	}
	if len(gids) != count {
		return nil, fmt.Errorf("it has %d tiles, and the map has %d", len(gids), count)
	}
	return gids, nil
}

func unpack(text, compression string, count int) (gids []uint32, err error) {
	data := base64.NewDecoder(base64.StdEncoding, strings.NewReader(strings.TrimSpace(text)))
	switch compression {
	case "":
	case "gzip":
		data, err = gzip.NewReader(data)
	case "zlib":
		data, err = zlib.NewReader(data)
	default:
		return nil, errLayerFormat
	}
	if err != nil {
		return nil, fmt.Errorf("its tiles are damaged: %w", err)
	}

	raw, err := io.ReadAll(io.LimitReader(data, 4*int64(count)+1))
	if err != nil {
		return nil, fmt.Errorf("its tiles are damaged: %w", err)
	}
	if len(raw) != 4*count {
		return nil, fmt.Errorf("it does not have the map's %d tiles", count)
	}

	gids = make([]uint32, count)
	_, err = binary.Decode(raw, binary.LittleEndian, gids)
	return gids, err
}
