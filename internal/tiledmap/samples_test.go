package tiledmap

import (
	"path"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

const samples = testdata + "/samples"

// wallsOf returns the picture that is expected of a sample.
func wallsOf(files fstest.MapFS, name string) string {
	text := files[strings.TrimSuffix(name, path.Ext(name))+".txt"].Data
	return strings.Join(strings.Fields(string(text)), " ")
}

func TestSamplesHaveTheirWalls(t *testing.T) {
	files, maps := filesOf(t, samples)
	for _, name := range maps {
		t.Run(name, func(t *testing.T) {
			m, err := Load(files, name)
			require.NoError(t, err)
			require.Equal(t, wallsOf(files, name), picture(m))
		})
	}
}

func TestObjectHasTheClassAndAlignmentOfItsTile(t *testing.T) {
	files, _ := filesOf(t, samples)
	for name, want := range map[string]map[string][]Tile{
		"trees":  {"slime": {{X: 1, Y: 8}}},
		"houses": {"flower": {{X: 1, Y: 5}}},
		"parts":  {"flower": {{X: 1, Y: 5}}},
	} {
		for _, format := range []string{".tmx", ".tmj"} {
			m, err := Load(files, name+format)
			require.NoError(t, err)
			require.Equal(t, want, m.Markers, name+format)
		}
	}
}

// An image may have changed since its tileset was saved. The declared size counts only where Go cannot measure it.
func TestImageOfACollectionHasItsOwnSize(t *testing.T) {
	const tileset = "images/houses.tsx"
	files, _ := filesOf(t, samples)
	want := wallsOf(files, "houses.tmx")

	files["images/house.PNG"] = files["images/house.png"]
	edit(t, files, tileset, `width="48" height="32" source="house.png"`, `width="16" height="16" source="house.PNG"`)
	m, err := Load(files, "houses.tmx")
	require.NoError(t, err)
	require.Equal(t, want, picture(m))

	files["images/house.webp"] = files["images/house.png"]
	edit(t, files, tileset, "house.PNG", "house.webp")
	m, err = Load(files, "houses.tmx")
	require.NoError(t, err)
	require.Regexp(t, `^\.\.\.\S+ #\.\.`, picture(m))
}

func TestWallsOfSmallMaps(t *testing.T) {
	const (
		open    = `<properties><property name="collides" value="false"/></properties>`
		pebble  = `<objectgroup><object x="-9" width="4" height="4"/></objectgroup>`
		rock    = `<tile id="0"><image source="images/rock.png"/>` + pebble + `</tile>`
		house   = `<tile id="1"><image source="images/house.png"/></tile>`
		painted = `<layer><data encoding="csv">0,1,0,0,0,0</data></layer>`
	)

	for name, c := range map[string]struct{ content, want string }{
		"a tile object opts out of its layer": {
			`<tileset firstgid="1">` + house + `</tileset>` + wallLayer(`<object gid="2" y="32">`+open+`</object>`),
			"... ...",
		},
		"a painted tile of the grid's size blocks its own square": {
			`<tileset firstgid="1">` + rock + house + `</tileset>` + painted,
			".#. ...",
		},
		"tiles of the grid's size are not scaled": {
			`<tileset firstgid="1" tilerendersize="grid">` + rock + `</tileset>` + painted,
			".#. ...",
		},
		"a point in a tile's collision editor is no shape": {
			`<tileset firstgid="1">` + strings.Replace(rock, `width="4" height="4"`, ``, 1) + `</tileset>` + painted,
			"... ...",
		},
		"a corner touches a square": {
			wallLayer(`<object><polygon points="0,0 8,0 8,24 24,16 40,32 0,32"/></object>`),
			"#.. ###",
		},
		"a step's edge runs along a square": {
			wallLayer(`<object><polygon points="0,0 48,0 48,16 16,16 16,32 0,32"/></object>`),
			"### #..",
		},
	} {
		files, _ := filesOf(t, samples)
		text := `<map orientation="orthogonal" width="3" height="2" tilewidth="16" tileheight="16">` +
			c.content + `</map>`
		files["a.tmx"] = &fstest.MapFile{Data: []byte(text)}

		m, err := Load(files, "a.tmx")
		require.NoError(t, err, name)
		require.Equal(t, c.want, picture(m), name)
	}
}

func TestRefusalsOfCollections(t *testing.T) {
	for _, c := range []struct{ file, old, changed, message string }{
		{"parts.tmx", "\n1,0,", "\n2,0,", "the tile at 0, 1 is in no tileset"},
		{"parts.tmx", `gid="21"`, `gid="20"`, "object 4 is a tile that is in no tileset"},
		{"images/parts.tsx", "<image ", "<grid ", "the tile at 0, 1 is in no tileset"},
		{"images/parts.tsx", "atlas.png", "gone.png", "tile 0: gone.png is not in the folder of the maps"},
		{"images/parts.tsx", `source="atlas.png"`, `format="png"`, "tile 0: its image is embedded"},
		{"images/parts.tsx", "atlas.png", "parts.tsx", "browsers cannot show parts.tsx: save it as PNG"},
		{"images/parts.tsx", `width="8"`, `width="-8"`, "tile 20: it has no size"},
		{"images/parts.tsx", `"48" tileheight="48"`, `"16" tileheight="16" tilerendersize="grid"`, "scales its tiles"},
	} {
		files, _ := filesOf(t, samples)
		edit(t, files, c.file, c.old, c.changed)

		_, err := Load(files, "parts.tmx")
		require.ErrorContains(t, err, c.message, "%+v", c)
	}
}
