package tiledmap

import (
	"bytes"
	"image"
	"image/color"
	"image/draw"
	"math"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func decodeImage(t *testing.T, file *fstest.MapFile) image.Image {
	decoded, _, err := image.Decode(bytes.NewReader(file.Data))
	require.NoError(t, err)
	return decoded
}

func drawSprite(canvas *image.RGBA, s Sprite, source image.Image, opacity float64) {
	keyed := color.RGBA{G: 0x80, B: 0x80, A: 0xff} // the transparent color of houses, which a picture does not have
	mask := image.NewUniform(color.Alpha{A: uint8(255 * opacity)})
	area := s.Right.X*s.Down.Y - s.Right.Y*s.Down.X

	for y := range canvas.Rect.Dy() {
		for x := range canvas.Rect.Dx() {
			dx, dy := float64(x)+0.5-s.Middle.X, float64(y)+0.5-s.Middle.Y
			from := s.Frame.Min.Add(image.Pt(
				int(math.Floor((dx*s.Down.Y-dy*s.Down.X)/area+float64(s.Frame.Dx())/2)),
				int(math.Floor((dy*s.Right.X-dx*s.Right.Y)/area+float64(s.Frame.Dy())/2))))

			if from.In(s.Frame) && color.RGBAModel.Convert(source.At(from.X, from.Y)) != keyed {
				draw.DrawMask(canvas, image.Rect(x, y, x+1, y+1), source, from, mask, from, draw.Over)
			}
		}
	}
}

func TestPictureIsTileds(t *testing.T) {
	files, _ := filesOf(t, samples)

	for name, reference := range map[string]string{
		"trees.tmx": "trees.png", "houses.tmx": "houses.png", "parts.tmx": "houses.png",
		"trees.tmj": "trees.png", "houses.tmj": "houses.png", "parts.tmj": "houses.png",
	} {
		picture, err := LoadPicture(files, name)
		require.NoError(t, err)

		want := decodeImage(t, files[reference])
		canvas := image.NewRGBA(want.Bounds())
		for _, layer := range picture.Layers {
			for _, sprite := range layer.Sprites {
				drawSprite(canvas, sprite, decodeImage(t, files[sprite.Image]), layer.Opacity)
			}
		}

		tileds := image.NewRGBA(want.Bounds())
		draw.Draw(tileds, tileds.Rect, want, image.Point{}, draw.Src)
		wrong := 0
		for i, value := range tileds.Pix {
			if math.Abs(float64(value)-float64(canvas.Pix[i])) > 2 {
				wrong++
			}
		}
		require.Less(t, wrong, len(canvas.Pix)/1000, "%s: only the edges of rotated and scaled tiles may differ", name)
	}
}

func TestPictureFollowsGroupsAndOrders(t *testing.T) {
	files := fstest.MapFS{"a.png": {}, "m.tmx": {Data: []byte(`
		<map orientation="orthogonal" renderorder="left-up" width="2" height="2" tilewidth="2" tileheight="2">
			<tileset firstgid="1" tilewidth="2" tileheight="2" margin="1" spacing="3">
				<image source="a.png" width="9" height="9"/>
			</tileset>
			<group visible="0"><layer><data encoding="csv">1,1,1,1</data></layer></group>
			<group opacity="0.5">
				<properties><property name="above" value="true"/></properties>
				<layer name="Tops" opacity="0.5"><data encoding="csv">1,0,3,4</data></layer>
			</group>
			<objectgroup><object gid="1" y="2"/><object gid="2" y="1"/><object gid="3" visible="0"/></objectgroup>
			<objectgroup draworder="index"><object gid="1" y="2"/><object gid="2" y="1"/></objectgroup>
		</map>`)}}

	r, err := read(files, "m.tmx", maxSteps)
	require.NoError(t, err)
	_, err = r.picture(6)
	require.ErrorContains(t, err, "more than 6 tiles")
	picture, err := r.picture(7)
	require.NoError(t, err)

	var frames []image.Point
	for i, layer := range picture.Layers {
		for _, sprite := range layer.Sprites {
			frames = append(frames, sprite.Frame.Min)
		}
		picture.Layers[i].Sprites = nil
	}
	require.Equal(t, []image.Point{{6, 6}, {1, 6}, {1, 1}, {6, 1}, {1, 1}, {1, 1}, {6, 1}}, frames)

	tops := Layer{Name: "Tops", Above: true, OnGrid: true, Opacity: 0.25}
	require.Equal(t, []Layer{tops, {Opacity: 1}, {Opacity: 1}}, picture.Layers)
}

func TestOneLargeTileTakesALayerOffTheGrid(t *testing.T) {
	picture, err := LoadPicture(fstest.MapFS{"a.png": {}, "m.tmx": {Data: []byte(`
		<map orientation="orthogonal" width="3" height="1" tilewidth="1" tileheight="1">
			<tileset firstgid="1" tilecount="1" tilewidth="1" tileheight="1"><image source="a.png"/></tileset>
			<tileset firstgid="2" tilecount="1" tilewidth="1" tileheight="2"><image source="a.png"/></tileset>
			<layer><data encoding="csv">1,2,1</data></layer>
		</map>`)}}, "m.tmx")
	require.NoError(t, err)
	require.False(t, picture.Layers[0].OnGrid)
}
