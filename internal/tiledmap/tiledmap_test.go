package tiledmap

import (
	"io/fs"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

const testdata = "../../tiles/tiled/testdata"

// The folder testdata has one map in each format. Its README says how the files were made.

// filesOf reads a folder into memory, where a test can change it, and lists its maps.
func filesOf(t testing.TB, folder string) (files fstest.MapFS, maps []string) {
	files = fstest.MapFS{}
	disk := os.DirFS(folder)

	require.NoError(t, fs.WalkDir(disk, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}

		data, err := fs.ReadFile(disk, name)
		files[name] = &fstest.MapFile{Data: data}
		return err
	}))

	maps, err := fs.Glob(files, "*.tm?")
	require.NoError(t, err)
	require.Len(t, maps, 10)
	return files, maps
}

// edit replaces the first occurrence of a text in a file.
func edit(t *testing.T, files fstest.MapFS, name, old, changed string) {
	t.Helper()
	text := string(files[name].Data)
	require.Contains(t, text, old, name)
	files[name].Data = []byte(strings.Replace(text, old, changed, 1))
}

// picture returns the rows of a map, with spaces between them.
func picture(m *Map) string {
	var rows strings.Builder
	for y := range int32(m.Height) {
		for x := range int32(m.Width) {
			rows.WriteString(map[bool]string{true: "#", false: "."}[m.Wall(Tile{X: x, Y: y})])
		}
		rows.WriteString(" ")
	}
	return strings.TrimSpace(rows.String())
}

func TestAllFormatsGiveTheSameMap(t *testing.T) {
	files, maps := filesOf(t, testdata)
	check := func() {
		for _, name := range maps {
			m, err := Load(files, name)
			require.NoError(t, err)
			require.Equal(t, "#.#. .#.# #..#", picture(m), name)
			require.Equal(t, map[string][]Tile{"start": {{X: 1}}, "slime": {{X: 2, Y: 2}}}, m.Markers, name)
			require.True(t, m.HasWalls())
			require.True(t, m.Wall(Tile{X: 4}) && m.Wall(Tile{X: 1, Y: -1}))
		}
	}
	check()

	// An editor on Windows has saved the files, and Tiled 1.9 has written the class.
	windows := strings.NewReplacer("\n", "\r\n", `type="slime"`, `class="slime"`, `"type":"slime"`, `"class":"slime"`)
	for _, file := range files {
		file.Data = []byte("\ufeff" + windows.Replace(string(file.Data)))
	}
	check()

	// A program on Windows has written the paths, and the folder's name is not ASCII.
	paths := strings.NewReplacer(`tile sets\/`, `größe 森\\`, `"tile sets/`, `".\größe 森\`)
	renamed := fstest.MapFS{}
	for name, file := range files {
		name = strings.Replace(name, "tile sets", "größe 森", 1)
		renamed[name] = &fstest.MapFile{Data: []byte(paths.Replace(string(file.Data)))}
	}
	files = renamed
	check()
}

func TestRefusalsSayWhatToChange(t *testing.T) {
	const tileset = "tile sets/a.tsx"
	for _, c := range []struct{ file, old, changed, message string }{
		{"zlib.tmx", `"zlib"`, `"zstd"`, `map zlib.tmx: layer "Ground": its format is not supported`},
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
		{"csv.tmx", "</group>", `<objectgroup><object id="7"/></objectgroup></group>`, "a layer without walls"},
		{"csv.tmx", "</map>", `<imagelayer name="Sky"/></map>`, `layer "Sky": image layers are not supported`},
		{"csv.tmx", "</map>", "", "syntax error on line"},
		{tileset, ".png", ".PNG", "Upper and lower case matter"},
		{tileset, "<image ", "<grid ", "is in no tileset"},
		{tileset, `source="tiles #1.png"`, `format="png"`, "its image is embedded"},
		{"csv.tmx", tileset, "csv.tmx", `tileset "csv.tmx": it is a map`},
		{"csv.tmx", tileset, "csv.tmj", `tileset "csv.tmj": it is a map`},
		{"csv.tmx", tileset, "tile sets", "tile sets is no regular file"},
		{"csv.tmx", tileset, `C:\tile sets\a.tsx`, "is not in the folder of the maps"},
		{"csv.tmx", tileset, `\tile sets\a.tsx`, "is not in the folder of the maps"},
		{tileset, "<image ", `<tileoffset x="0" y="4"/><image `, "drawing offset"},
		{tileset, `tileheight="16"`, `tileheight="32"`, "cut its image into tiles of 16"},
	} {
		files, _ := filesOf(t, testdata)
		edit(t, files, c.file, c.old, c.changed)

		_, err := Load(files, strings.Replace(c.file, tileset, "csv.tmj", 1))
		require.ErrorContains(t, err, c.message, "%+v", c)
	}
}

func TestWrongNameIsExplained(t *testing.T) {
	files, _ := filesOf(t, testdata)
	_, err := Load(files, "./csv.tmx")
	require.NoError(t, err)

	for _, name := range []string{"tile sets/a.tsx", "tile sets/b.tsj"} {
		_, err = Load(files, name)
		require.EqualError(t, err, "map "+name+": it is a tileset: load a map that uses it")
	}
}

func TestRefusalListsAllObstacles(t *testing.T) {
	const text = `<map orientation="isometric" width="3" height="1" tilewidth="16" tileheight="16">
		<tileset firstgid="1" source="gone.tsx"/>
		<tileset firstgid="5" tilewidth="32" tileheight="32" tilerendersize="grid" fillmode="preserve-aspect-fit">
			<image source="a.webp" width="32" height="32"/>
		</tileset>
		<layer offsetx="1"><data encoding="csv">1,6,7</data></layer>
		<objectgroup>
			<object id="1" template="a.tx"/> <object id="2" gid="9"/> <object id="3" gid="5" width="8" height="9"/>
		</objectgroup>
	</map>`
	_, err := Load(fstest.MapFS{"a.tmx": {Data: []byte(text)}, "a.webp": {}}, "a.tmx")
	require.Error(t, err)

	want := []string{
		"Orthogonal", "gone.tsx", "Tile Render Size", "offset",
		"1, 0 is in no tileset: erase it (2 in", "Detach", "object 2", "Fill Mode",
	}
	lines := strings.Split(err.Error(), "\n")
	require.Len(t, lines, len(want))
	for i, line := range lines {
		require.Contains(t, line, want[i])
	}
}
