package main

import (
	"bytes"
	"compress/zlib"
	"encoding/base64"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/test/browser"
	"github.com/otpd/otpd/tiles/tiled"
)

// mapProbe is a page that runs testdata/tiled/probe.ts. It can load the test maps of the package tiled, whose own tests
// say which walls they have.
type mapProbe struct {
	t    *testing.T
	page *browser.Page
	dir  string // that the page is served from
}

// The page finds the walls that the server finds, and draws what Tiled draws.
func TestPhaserPageAgreesOnMaps(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	p := newProject(t, "phaser")

	script, err := os.ReadFile("testdata/tiled/probe.ts")
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(p.dir, "web/main.tsx"), script, 0o600))
	p.sh("npm install --prefer-offline --no-audit --no-fund").succeeds()
	p.sh("npm run build").succeeds()

	dir := filepath.Join(p.dir, "page")
	require.NoError(t, os.CopyFS(dir, os.DirFS("../../tiles/tiled/testdata")))
	site := httptest.NewServer(http.FileServer(http.Dir(dir)))
	t.Cleanup(site.Close)

	m := mapProbe{t, browser.Start(t).Open(site.URL), dir}
	m.page.Until("'walls' in window")

	m.agreesOnSamples()
	m.agreesOnEditedFiles()
	m.agreesOnRandomMaps()
	m.drawsAsTiledDoes()
	m.drawsInOrder()
	m.refusesBadFiles()
}

func (m mapProbe) write(name, text string) {
	require.NoError(m.t, os.WriteFile(filepath.Join(m.dir, name), []byte(text), 0o600))
}

// edited writes a copy of a file in which each old text is replaced by the one after it.
func (m mapProbe) edited(from, to string, changes ...string) {
	text, err := os.ReadFile(filepath.Join(m.dir, from))
	require.NoError(m.t, err)
	for i := 0; i < len(changes); i += 2 {
		require.Contains(m.t, string(text), changes[i], from)
	}
	m.write(to, strings.NewReplacer(changes...).Replace(string(text)))
}

// walls returns what the page finds in a map and around it, or its error.
func (m mapProbe) walls(name string) (rows string) {
	m.page.Eval(fmt.Sprintf("walls(%q)", name), &rows)
	return rows
}

func (m mapProbe) agreesOn(name string) {
	server, err := tiled.Load(os.DirFS(m.dir), name)
	require.NoError(m.t, err)

	var rows strings.Builder
	for y := int32(-1); y <= int32(server.Height); y++ {
		for x := int32(-1); x <= int32(server.Width); x++ {
			rows.WriteString(map[bool]string{true: "#", false: "."}[server.Wall(tiled.Tile{X: x, Y: y})])
		}
		rows.WriteString("\n")
	}
	require.Equal(m.t, rows.String(), m.walls(name)+"\n", name)
}

func (m mapProbe) agreesOnSamples() {
	for _, pattern := range []string{"*.tm?", "samples/*.tm?", "maps/*.tmx"} {
		names, err := fs.Glob(os.DirFS(m.dir), pattern)
		require.NoError(m.t, err)
		require.NotEmpty(m.t, names)

		for _, name := range names {
			m.agreesOn(name)
		}
	}
}

func (m mapProbe) agreesOnEditedFiles() {
	require.NoError(m.t, os.CopyFS(filepath.Join(m.dir, "größe 森"), os.DirFS(filepath.Join(m.dir, "tile sets"))))
	m.edited("csv.tmx", "windows.tmx", "<?xml", "\ufeff<?xml", "\n", "\r\n", "tile sets/", `.\größe 森\`)
	m.edited("zlib.tmj", "windows.tmj", "\n", "\r\n",
		`tile sets\/`, `größe 森\\`, `{ "compressionl`, "\ufeff"+`{ "compressionl`)
	m.agreesOn("windows.tmx")
	m.agreesOn("windows.tmj")

	m.write("samples/anchor.tmx", `<map orientation="orthogonal" width="1" height="1" tilewidth="16" tileheight="16">
		<tileset firstgid="1"><tile id="0">
			<image source="images/rock.png"/> <objectgroup><object x="4" y="4"><point/></object></objectgroup>
		</tile></tileset>
		<layer><data encoding="csv">1</data></layer>
	</map>`)
	m.agreesOn("samples/anchor.tmx")

	// The size of an image is out of date. It counts only for a format that the server cannot measure.
	images := filepath.Join(m.dir, "samples/images")
	require.NoError(m.t, os.Link(filepath.Join(images, "house.png"), filepath.Join(images, "house.webp")))
	for _, format := range []string{"png", "webp"} {
		name := "samples/stale-" + format + ".tmj"
		m.edited("samples/houses.tmj", name, `"imagewidth":48`, `"imagewidth":16`, "house.png", "house."+format)
		m.agreesOn(name)
	}
}

func (m mapProbe) agreesOnRandomMaps() {
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	number := func(limit int) float64 { // mostly whole, as with Snap to Grid
		return float64(random.IntN(limit)) + float64(random.IntN(4)/3)*random.Float64()
	}

	for i := range 100 {
		var objects strings.Builder
		for range 8 {
			points := fmt.Sprintf(`points="0,0 %g,-%g %g,%g -%g,16"/>`,
				number(99), number(99), number(9), number(99), number(99))
			shape := pick("", "", "", "<ellipse/>", "<polygon "+points, "<polyline "+points, "<text>a</text>")

			gid := 0
			if shape == "" {
				gid = []int{0, 1, 4, 8, 21}[random.IntN(5)]
			}
			if gid != 0 {
				gid |= random.IntN(8) << 29
			}

			fmt.Fprintf(&objects, `<object gid="%d" type="%s" x="%g" y="%g" width="%g" height="%g" rotation="%g">
				<properties><property name="%s" value="%s"/></properties>%s</object>`,
				gid, pick("", "", "Collision"), 8*number(48), 8*number(48), 1+number(80), 1+number(80), 15*number(24),
				pick("Collides", "cost", "cost"), pick("true", "false"), shape)
		}

		name := fmt.Sprintf("samples/random%d.tmx", i)
		m.write(name, fmt.Sprintf(`<map orientation="orthogonal" width="24" height="24" tilewidth="16" tileheight="16">
			<tileset firstgid="1" source="images/%s.tsx"/><objectgroup name="%s">%s</objectgroup></map>`,
			pick("houses", "parts"), pick("Collision", "Things"), &objects))
		m.agreesOn(name)
	}
}

func (m mapProbe) drawsAsTiledDoes() {
	const whole = "{ x: 0, y: 0, width: 224, height: 144 }"
	check := func(name, picture, renderer, view string) {
		var pixels int
		call := fmt.Sprintf("differences('samples/%s', 'samples/%s', %q, %s)", name, picture, renderer, view)
		m.page.Eval(call, &pixels)
		require.Zero(m.t, pixels, "%s with %s in %s", name, renderer, view)
	}

	for name, picture := range map[string]string{"trees": "trees.png", "houses": "houses.png", "parts": "houses.png"} {
		check(name+".tmj", picture, "plain", whole)
		check(name+".tmx", picture, "CANVAS", whole)
		if tier.All() {
			check(name+".tmx", picture, "WEBGL", whole)
		}

		// Large tiles and objects reach into these views from outside.
		for x := 0; x < 224; x += 28 {
			check(name+".tmx", picture, "plain", fmt.Sprintf("{ x: %d, y: 0, width: 8, height: 144 }", x))
		}
		for y := 0; y < 144; y += 20 {
			check(name+".tmx", picture, "plain", fmt.Sprintf("{ x: 0, y: %d, width: 224, height: 4 }", y))
		}
	}
	check("houses.tmx", "houses.png", "CANVAS", "{ x: 160, y: 100, width: 64, height: 44 }")
	check("houses.tmx", "houses.png", "CANVAS", "{ x: 0, y: 112, width: 32, height: 32 }")
}

func (m mapProbe) drawsInOrder() {
	check := func(name, expression, want string) {
		var got string
		m.page.Eval(fmt.Sprintf("loadMap(%q).then(({ layers }) => String(%s))", name, expression), &got)
		require.Equal(m.t, want, got, name)
	}

	const names = "layers.map(({ name, above }) => name + ' ' + above)"
	check("csv.tmx", names, "Ground false,Markers false")
	check("samples/houses.tmx", names, "Houses false,Things false,Keyed true")

	m.edited("samples/houses.tmx", "samples/order.tmx",
		"right-down", "left-up", `"Things"`, `"Things" draworder="index"`)
	check("samples/order.tmx", "layers[2].sprites().map(({ x }) => x)", "8,40,24")
	check("samples/order.tmx", "layers[1].sprites().map(({ width }) => width)", "48,32,16,8,16,48,16")
}

func (m mapProbe) refusesBadFiles() {
	var bomb bytes.Buffer
	w := zlib.NewWriter(&bomb)
	_, err := w.Write(make([]byte, 16<<20))
	require.NoError(m.t, err)
	require.NoError(m.t, w.Close())
	bombed := `<layer><data encoding="base64" compression="zlib">` + base64.StdEncoding.EncodeToString(bomb.Bytes()) +
		`</data></layer></map>`

	for i, c := range []struct{ file, old, changed, message string }{
		{"csv.tmx", "</map>", bombed, "does not have the map's 12 tiles"},
		{"csv.tmx", "</map>", "", "is no file of Tiled"},
		{"csv.tmx", "a.tsx", "gone.tsx", "gone.tsx is missing"},
		{"csv.tmx", `infinite="0"`, `infinite="1"`, "must be finite"},
		{"csv.tmx", `width="4"`, `width="1025"`, "1 to 1024 columns"},
		{"csv.tmx", `width="4"`, `width="5"`, "does not have the map's 15 tiles"},
		{"csv.tmx", "tile sets/a.tsx", "csv.tmx", "is in no tileset"},
		{"csv.tmj", "orthogonal", "isometric", "must be orthogonal"},
		{"zlib.tmj", `"zlib"`, `"zstd"`, "Use CSV or zlib"},
		{"embedded.tmx", ".png", ".gif", ".gif is missing"},
	} {
		name := fmt.Sprintf("bad%d", i)
		m.edited(c.file, name, c.old, c.changed)
		require.Regexp(m.t, "^The map /"+name+" cannot be loaded: .*"+c.message, m.walls(name))
	}

	m.write("slow.tmx", `<map orientation="orthogonal" width="1024" height="1024" tilewidth="16" tileheight="16">`+
		strings.Repeat(`<layer/>`, 257)+`</map>`)
	require.Contains(m.t, m.walls("slow.tmx"), "too many layers")
}
