package tiled

import (
	"io/fs"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

// This file is not part of a new game. The folder testdata has one map in each format, as Tiled 1.8 has saved it. It
// has flipped tiles, two tilesets of one name, collision shapes, and a hidden group. TestTemplatePhaser in cmd/otpd
// expects the same walls from the page.

func savedByTiled(t testing.TB) (files fstest.MapFS, maps []string) {
	files = fstest.MapFS{}
	disk := os.DirFS("testdata")

	maps, err := fs.Glob(disk, "*.tm?")
	require.NoError(t, err)
	require.Len(t, maps, 10)
	tilesets, err := fs.Glob(disk, "tile sets/*")
	require.NoError(t, err)

	for _, name := range append(tilesets, maps...) {
		data, err := fs.ReadFile(disk, name)
		require.NoError(t, err)
		files[name] = &fstest.MapFile{Data: data}
	}
	return files, maps
}

func picture(m *Map) string {
	var rows strings.Builder
	for y := range int32(m.Height) {
		for x := range int32(m.Width) {
			rows.WriteString(map[bool]string{true: "#", false: "."}[m.Wall(Tile{x, y})])
		}
		rows.WriteString(" ")
	}
	return strings.TrimSpace(rows.String())
}

func TestAllFormatsGiveTheSameMap(t *testing.T) {
	files, maps := savedByTiled(t)
	check := func() {
		for _, name := range maps {
			m, err := Load(files, name)
			require.NoError(t, err)
			require.Equal(t, "#.#. .#.# #..#", picture(m), name)
			require.Equal(t, map[string][]Tile{"start": {{1, 0}}, "slime": {{2, 2}}}, m.Markers, name)
			require.True(t, m.HasWalls())
			require.True(t, m.Wall(Tile{4, 0}) && m.Wall(Tile{1, -1}))
		}
	}
	check()

	// An editor on Windows has saved the files, and Tiled 1.9 has written the class.
	windows := strings.NewReplacer("\n", "\r\n", `type="slime"`, `class="slime"`, `"type":"slime"`, `"class":"slime"`)
	for _, file := range files {
		file.Data = []byte("\ufeff" + windows.Replace(string(file.Data)))
	}
	check()
}

func TestRefusalsSayWhatToChange(t *testing.T) {
	const tileset = "tile sets/a.tsx"
	for _, c := range []struct{ file, old, changed, message string }{
		{"zlib.tmx", `"zlib"`, `"zstd"`, `map zlib.tmx: layer "Ground": the page cannot read its format`},
		{"zlib.tmj", `"zlib"`, `"zstd"`, "set Tile Layer Format to CSV"},
		{"csv.tmx", ` encoding="csv"`, ``, "set Tile Layer Format to CSV"},
		{"zlib.tmj", `"zlib"`, `"gzip"`, "damaged"},
		{"csv.tmx", `infinite="0"`, `infinite="1"`, "turn off Infinite"},
		{"csv.tmj", `"infinite":false`, `"infinite":true`, "turn off Infinite"},
		{"csv.tmj", "orthogonal", "isometric", "choose Orthogonal"},
		{"csv.tmx", `width="4"`, `width="1025"`, "choose 1 to 1024"},
		{"csv.tmx", `width="4"`, `width="5"`, "it has 12 tiles, and the map has 15"},
		{"gzip.tmx", `width="4"`, `width="3"`, "the map's 9 tiles"},
		{"csv.tmx", `tilewidth="16"`, `tilewidth="8"`, "use square ones"},
		{"csv.tmx", "121,", "999,", "the tile at 0, 2 is in no tileset"},
		{"csv.tmx", tileset, "../Downloads/a.tsx", "../Downloads/a.tsx is not in the folder of the maps"},
		{"csv.tmx", `"Walls"`, `"Walls" offsetx="4"`, `layer "Rules": layer "Walls": it has an offset`},
		{"csv.tmx", `name="Start"`, `template="start.tx"`, "choose Detach"},
		{"csv.tmx", `name="Start"`, `gid="3"`, "object 1 is a tile"},
		{"csv.tmx", "<point/>", `<properties><property name="Collides" value="1"/></properties>`, "object 1 cannot be"},
		{"csv.tmx", "</group>", `<objectgroup><object id="7"/></objectgroup></group>`, "object 7 cannot be a wall"},
		{"csv.tmx", "</map>", `<imagelayer name="Sky"/></map>`, `layer "Sky": the page does not draw image layers`},
		{"csv.tmx", "</map>", "", "syntax error on line"},
		{tileset, ".png", ".PNG", "Upper and lower case matter"},
		{tileset, "<image ", "<grid ", "collection of images"},
		{tileset, "<image ", `<image trans="ff00ff" `, "alpha channel"},
		{tileset, "<image ", `<tileoffset x="0" y="4"/><image `, "drawing offset"},
		{tileset, `tileheight="16"`, `tileheight="32"`, "cut its image into tiles of 16"},
	} {
		files, _ := savedByTiled(t)
		files[c.file].Data = []byte(strings.Replace(string(files[c.file].Data), c.old, c.changed, 1))

		_, err := Load(files, strings.Replace(c.file, tileset, "csv.tmj", 1))
		require.ErrorContains(t, err, c.message, "%+v", c)
	}
}

func FuzzLoad(f *testing.F) {
	files, maps := savedByTiled(f)
	for _, name := range maps {
		f.Add(files[name].Data)
	}

	f.Fuzz(func(t *testing.T, data []byte) {
		files["fuzzed"] = &fstest.MapFile{Data: data}
		m, err := Load(files, "fuzzed")
		if err == nil {
			require.Len(t, m.walls, m.Width*m.Height)
		}
	})
}
