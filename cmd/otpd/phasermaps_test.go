package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/test/browser"
	"github.com/otpd/otpd/tiles/tiled"
)

// tiledSamples has two maps that were written by hand. Tiled 1.8 has made the .tmj files and the picture from them:
//
//	tiled --export-map json trees.tmx trees.tmj
//	tmxrasterizer --no-smoothing trees.tmx trees.png
const tiledSamples = "../../tiles/tiled/testdata/samples"

// tiledWalls returns the rows of each sample by its file's name.
func tiledWalls() map[string][]string {
	shapes := []string{
		"##.#.#..#####.",
		".....#.#######",
		"#......#######",
		"##.....#######",
		"###....#######",
		".......#######",
		"#####...#####.",
		"....#.........",
		"....#.#.##....",
	}
	trees := []string{
		".....##....#..",
		".....##...#...",
		"#..#.##.......",
		"..............",
		".......#......",
		"..............",
		"#...##........",
		"...........#..",
		"..............",
	}
	return map[string][]string{"shapes.tmx": shapes, "shapes.tmj": shapes, "trees.tmx": trees, "trees.tmj": trees}
}

func TestTiledShapesAndLargeTilesAreWalls(t *testing.T) {
	for name, rows := range tiledWalls() {
		m, err := tiled.Load(os.DirFS(tiledSamples), name)
		require.NoError(t, err)

		for y, row := range rows {
			for x, sign := range row {
				require.Equal(t, sign == '#', m.Wall(tiled.Tile{X: int32(x), Y: int32(y)}), "%s at %d, %d", name, x, y)
			}
		}
	}
}

func TestTiledObjectHasTheClassAndAlignmentOfItsTile(t *testing.T) {
	for _, name := range []string{"trees.tmx", "trees.tmj"} {
		m, err := tiled.Load(os.DirFS(tiledSamples), name)
		require.NoError(t, err)
		require.Equal(t, map[string][]tiled.Tile{"slime": {{X: 1, Y: 8}}}, m.Markers, name)
	}
}

func TestTiledRefusalListsAllObstacles(t *testing.T) {
	const text = `<map orientation="isometric" width="3" height="1" tilewidth="16" tileheight="16">
		<tileset firstgid="1" source="gone.tsx"/>
		<tileset firstgid="5" tilewidth="32" tileheight="32" tilerendersize="grid" fillmode="preserve-aspect-fit">
			<image source="a.webp" width="32" height="32" trans="ff00ff"/>
		</tileset>
		<layer offsetx="1"><data encoding="csv">1,6,7</data></layer>
		<objectgroup>
			<object id="1" template="a.tx"/> <object id="2" gid="9"/> <object id="3" gid="5" width="8" height="9"/>
		</objectgroup>
	</map>`
	_, err := tiled.Load(fstest.MapFS{"a.tmx": {Data: []byte(text)}, "a.webp": {}}, "a.tmx")
	require.Error(t, err)

	want := []string{
		"Orthogonal", "gone.tsx", "transparent color", "Tile Render Size", "offset",
		"1, 0 is in no tileset: erase it (2 in", "Detach", "object 2", "Fill Mode",
	}
	lines := strings.Split(err.Error(), "\n")
	require.Len(t, lines, len(want))
	for i, line := range lines {
		require.Contains(t, line, want[i])
	}
}

// The page finds the walls that the server finds, and draws what Tiled draws.
func TestPhaserPageAgreesOnMaps(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	p := newProject(t, "phaser")

	public := filepath.Join(p.dir, "web/public")
	require.NoError(t, os.CopyFS(public, os.DirFS(tiledSamples)))
	require.NoError(t, os.Rename(filepath.Join(public, "probe.ts"), filepath.Join(p.dir, "web/main.tsx")))
	p.sh("npm install --prefer-offline --no-audit --no-fund").succeeds()
	p.sh("npm run build").succeeds()

	site := httptest.NewServer(http.FileServer(http.Dir(filepath.Join(p.dir, "page"))))
	t.Cleanup(site.Close)
	page := browser.Start(t).Open(site.URL)
	page.Until("'walls' in window")

	for name, want := range tiledWalls() {
		var rows []string
		page.Eval(fmt.Sprintf("walls(%q)", name), &rows)
		require.Equal(t, want, rows, name)
	}

	check := func(name, renderer string, height int) {
		var pixels int
		page.Eval(fmt.Sprintf("differences(%q, 'trees.png', %q, 224, %d)", name, renderer, height), &pixels)
		require.Zero(t, pixels, "%s with %s, %d pixels high", name, renderer, height)
	}
	check("trees.tmx", "CANVAS", 144)
	check("trees.tmj", "CANVAS", 144)
	check("trees.tmx", "CANVAS", 8) // only the treetops are in view
	if tier.All() {
		check("trees.tmx", "WEBGL", 144)
	}
}
