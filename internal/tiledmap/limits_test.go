package tiledmap

import (
	"bytes"
	"compress/zlib"
	"encoding/base64"
	"fmt"
	"io/fs"
	"math"
	"math/rand/v2"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

// fewSteps is the budget in these tests, so that they reach its end quickly.
const fewSteps = 1 << 24

// largestMap returns the files of a map that has the most tiles, and some content.
func largestMap(content string) fstest.MapFS {
	text := `<map orientation="orthogonal" width="1024" height="1024" tilewidth="16" tileheight="16">` +
		content + `</map>`
	return fstest.MapFS{"a.tmx": {Data: []byte(text)}, "a.webp": {}}
}

// packedLayer returns a layer that has one tile count times.
func packedLayer(t *testing.T, gid byte, count int) string {
	var packed bytes.Buffer
	w := zlib.NewWriter(&packed)
	_, err := w.Write(bytes.Repeat([]byte{gid, 0, 0, 0}, count))
	require.NoError(t, err)
	require.NoError(t, w.Close())

	return `<layer><data encoding="base64" compression="zlib">` +
		base64.StdEncoding.EncodeToString(packed.Bytes()) + `</data></layer>`
}

// polygon returns an object with count corners.
func polygon(count int, corner func(i float64) (x, y float64)) string {
	var points strings.Builder
	for i := range count {
		x, y := corner(float64(i))
		fmt.Fprintf(&points, "%g,%g ", x, y)
	}
	return `<object><polygon points="` + points.String() + `"/></object>`
}

func wallLayer(objects string) string {
	return `<objectgroup name="Collision">` + objects + `</objectgroup>`
}

// allocated returns how many bytes f allocates in all.
func allocated(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func TestSmallFileCannotTakeLong(t *testing.T) {
	zigzag := func(i float64) (x, y float64) { return i * 16, math.Mod(i, 2) * 16384 }
	outside := func(i float64) (x, y float64) { return -1e6, i }
	forest := func(shapes string) string {
		return `<tileset firstgid="1" tilewidth="32" tileheight="32" tilecount="1"><image source="a.webp"/>
			<tile id="0"><objectgroup>` + shapes + `</objectgroup></tile></tileset>` + packedLayer(t, 1, 1<<20)
	}

	longClass := `<tileset firstgid="1"><tile id="0" type="` + strings.Repeat("x", 100_000) + `">
		<image source="a.webp" width="1" height="1"/></tile></tileset>`

	for name, content := range map[string]string{
		"many layers":               strings.Repeat(packedLayer(t, 0, 1<<20), 10),
		"many large shapes":         wallLayer(strings.Repeat(`<object width="1e9" height="1e9"/>`, 100)),
		"a polygon with long edges": wallLayer(polygon(1000, zigzag)),
		"a tall polygon":            wallLayer(polygon(20_000, func(i float64) (x, y float64) { return 1e6 + i, i })),
		"a tile with many corners":  forest(polygon(1000, outside)),
		"a tile with many points":   forest(`<object width="1"/>` + strings.Repeat("<object/>", 1000)),
		"a long class":              longClass + wallLayer(strings.Repeat(`<object gid="1"/>`, 1000)),
	} {
		_, err := load(largestMap(content), "a.tmx", fewSteps)
		require.ErrorContains(t, err, "too many layers or shapes", name)
		require.NotContains(t, err.Error(), "\n", name)
	}
}

func TestCoastOfTheLargestMapIsCheap(t *testing.T) {
	island := polygon(2000, func(i float64) (x, y float64) {
		sin, cos := math.Sincos(i * math.Pi / 1000)
		return 8192 + 8000*cos, 8192 + 8000*sin
	})

	m, err := load(largestMap(wallLayer(island)), "a.tmx", fewSteps)
	require.NoError(t, err)
	require.True(t, m.Wall(Tile{X: 512, Y: 512}))
	require.False(t, m.Wall(Tile{X: 100, Y: 100}))
}

func TestSmallFileCannotTakeMuchMemory(t *testing.T) {
	const depth = 2000
	group := `<group offsetx="1" name="` + strings.Repeat("x", 100) + `">`

	for name, c := range map[string]struct{ content, message string }{
		"a compression bomb": {packedLayer(t, 0, 16<<20), "does not have the map's 1048576 tiles"},
		"deep groups":        {strings.Repeat(group, depth) + strings.Repeat("</group>", depth), "more problems"},
		"one tileset again":  {strings.Repeat(`<tileset firstgid="1" source="a.tsx"/>`, 1000), "gone.png"},
	} {
		files := largestMap(c.content)
		tileset := `<tileset>` + strings.Repeat(`<tile id="1"/>`, 1000) + `<image source="gone.png"/></tileset>`
		files["a.tsx"] = &fstest.MapFile{Data: []byte(tileset)}

		var err error
		bytes := allocated(func() { _, err = Load(files, "a.tmx") })
		require.ErrorContains(t, err, c.message, name)
		require.Less(t, bytes, uint64(32<<20), name)
	}
}

// countingFS counts how often each file is opened.
type countingFS struct {
	fstest.MapFS
	opened map[string]int
}

func (c countingFS) Open(name string) (fs.File, error) {
	c.opened[name]++
	return c.MapFS.Open(name)
}

func TestImageOfManyTilesIsMeasuredOnce(t *testing.T) {
	files, _ := filesOf(t, samples)
	counting := countingFS{files, map[string]int{}}

	_, err := Load(counting, "parts.tmx")
	require.NoError(t, err)
	require.Equal(t, 1, counting.opened["images/atlas.png"])
}

func TestOnlyRegularFilesOfLimitedSizeAreRead(t *testing.T) {
	_, err := Load(fstest.MapFS{"a.tmx": {Mode: fs.ModeNamedPipe}}, "a.tmx")
	require.ErrorContains(t, err, "a.tmx is no regular file")

	_, err = Load(fstest.MapFS{"a.tmx": {Data: make([]byte, maxFileSize+1)}}, "a.tmx")
	require.ErrorContains(t, err, "larger than 256 MiB")

	_, err = Load(fstest.MapFS{}, "a.tmx")
	require.ErrorIs(t, err, fs.ErrNotExist)
}

// checkLoad loads files that may be damaged in any way.
func checkLoad(t *testing.T, files fs.FS, name string) (loaded bool) {
	r, err := read(files, name, fewSteps)
	if err != nil {
		require.ErrorContains(t, err, "map "+name+": ")
		return false
	}

	m, err := r.picture(maxSprites)
	require.NoError(t, err)
	require.Len(t, m.Walls, m.Width*m.Height)
	return true
}

// A fuzzer that changes bytes mostly breaks the syntax. This keeps it, and changes the numbers.
func TestOddNumbersAreReadOrRefused(t *testing.T) {
	odd := strings.Fields("0 -1 1 7 0.5 1e300 -1e300 NaN Inf 2147483648 4294967295 9223372036854775807")
	number := regexp.MustCompile(`\b\d+\b`)
	random := rand.New(rand.NewPCG(1, 2))
	files, maps := filesOf(t, samples)

	loaded := 0
	for range 2000 {
		name := maps[random.IntN(len(maps))]
		file := files[name]
		if name == "parts.tmx" {
			file = files["images/parts.tsx"]
		}

		saved := file.Data
		file.Data = number.ReplaceAllFunc(saved, func(old []byte) []byte {
			if random.IntN(50) > 0 {
				return old
			}
			return []byte(odd[random.IntN(len(odd))])
		})
		if checkLoad(t, files, name) {
			loaded++
		}
		file.Data = saved
	}
	require.InDelta(t, 1000, loaded, 900)
}

func FuzzLoad(f *testing.F) {
	formats, maps := filesOf(f, testdata)
	for _, name := range maps {
		f.Add(formats[name].Data, []byte{})
	}

	files, maps := filesOf(f, samples)
	for _, name := range maps {
		f.Add(files[name].Data, files["images/parts.tsx"].Data)
	}
	for name, file := range formats {
		files[name] = file
	}

	f.Fuzz(func(t *testing.T, mapFile, tileset []byte) {
		files["fuzzed"] = &fstest.MapFile{Data: mapFile}
		files["images/parts.tsx"] = &fstest.MapFile{Data: tileset}
		checkLoad(t, files, "fuzzed")
	})
}
