package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
)

// village is a game from the template godot, with clients/godot/test/village.gd as its player.
type village struct {
	*project
	godot *godotProject
	home  string // all windows are one user's
}

func newVillage(t *testing.T) *village {
	v := &village{godot: newGodotProject(t), project: newProject(t, "godot"), home: t.TempDir()}
	v.godot.dir = filepath.Join(v.dir, "godot")
	v.edit("godot/project.godot", "net.gd\"\n", "net.gd\"\nTest=\"res://village.gd\"\n")
	return v
}

// open starts the engine.
func (v *village) open(args ...string) *process {
	return start(v.t, []string{"XDG_DATA_HOME=" + v.home}, v.godot.engine, append([]string{"--headless"}, args...)...)
}

// scriptTrouble leaves out what the engine prints about each connection that fails.
var scriptTrouble = regexp.MustCompile(`SCRIPT ERROR|push_error|push_warning|leaked at exit|at: .*\((scene|core)/`)

// reaches waits until a window has printed a line, without an error on the way.
func (v *village) reaches(window *process, line string) {
	v.t.Helper()
	window.until(func() bool {
		return strings.Contains(window.out.String(), line) || scriptTrouble.MatchString(window.errs.String())
	}, "%q", line)
	require.NotRegexp(v.t, scriptTrouble, window.errs.String())
}

// finishes returns the output of a window that plays its part to the end.
func (v *village) finishes(window *process) string {
	v.t.Helper()
	v.reaches(window, "all tests have run")
	require.NotRegexp(v.t, scriptTrouble, window.succeeds().errs.String())
	return window.out.String()
}

func TestGodotTemplatePlays(t *testing.T) {
	v := newVillage(t)
	v.edit("godot/maps/village.tmx", "</objectgroup>",
		`<object type="collision" x="368" y="288" width="16" height="16"/></objectgroup>`)
	v.sh("otpd gen").succeeds()
	v.godot.check("village.gd")

	nobody := httptest.NewServer(http.NotFoundHandler())
	defer nobody.Close()
	v.addFile("otpd-data/dev.addr", nobody.Listener.Addr().String())
	first := v.open("--path", v.godot.dir, "--", "first_window")
	v.reaches(first, "waits for a server")

	v.develop("otpd dev --latency 40ms")
	require.Equal(t, v.url+"\n", "http://"+v.read("otpd-data/dev.addr"))
	v.reaches(first, "waits for company")
	v.finishes(v.open("--path", v.godot.dir, "--", "second_window"))

	v.reaches(first, "waits for a restart")
	v.interrupt()
	v.dev = v.sh("otpd dev --port " + strings.TrimPrefix(v.url, "http://127.0.0.1:"))
	v.dev.says("Console at")

	v.reaches(first, "waits for another port")
	v.interrupt()
	v.develop("otpd dev")

	v.reaches(first, "waits for a ban")
	guest := regexp.MustCompile(`guest#\w+`).FindString(first.out.String())
	v.sh("otpd account ban --for 1h " + guest + " cheating").succeeds()
	v.finishes(first)
	v.interrupt()
}

func TestGodotTemplateIsExported(t *testing.T) {
	v := newVillage(t)
	v.sh("go build").succeeds()
	v.produce("--plain-from 127.0.0.1")

	v.edit("godot/project.godot", "127.0.0.1:7198", v.url)
	v.godot.check("village.gd")
	pack := filepath.Join(t.TempDir(), "fun.pck")
	v.godot.run(v.godot.command("--export-pack", "Linux", pack)...)

	playsAs := regexp.MustCompile(`plays as \S+ \w+ by \w+`)
	visit := func(argument string) string {
		return playsAs.FindString(v.finishes(v.open("--main-pack", pack, "--", "visit", argument)))
	}
	player := visit("")
	require.NotEqual(t, player, visit("--server="+v.url), "a server of the player's choice is not shown the token")
	require.Equal(t, player, visit(""))
	require.Contains(t, player, "Connected by WebSocket")

	v.godot.addLibrary()
	out := v.finishes(v.open("--path", v.godot.dir, "--", "visit", "--server="+v.url))
	require.Contains(t, out, "Connected by QUIC")
	v.interrupt()
}

// The first layer has a tile that is flipped each way, and one that is rotated.
const awkwardMap = `<map orientation="orthogonal" width="3" height="2" tilewidth="8" tileheight="8">
	<tileset firstgid="1" tilewidth="8" tileheight="8" margin="1" spacing="2"><image source="a.png"/></tileset>
	<tileset firstgid="1000" tilewidth="8" tileheight="16"><image source="a.png"/></tileset>
	<layer name="a/&quot;\" opacity="0.5"><data encoding="csv">2147483649,1073741826,0,0,0,2684354586</data></layer>
	<layer name="a/&quot;\">
		<properties><property name="above" value="true"/><property name="collides" value="true"/></properties>
		<data encoding="csv">0,0,0,536871913,0,0</data>
	</layer>
</map>`

func TestGodotReadsTheSceneOfAMap(t *testing.T) {
	g, p := newGodotProject(t), emptyProject(t)
	g.dir = filepath.Join(p.dir, "godot")
	generate := func() error { return clientGenerators().Write(p.dir, do.NewRegistry().Schema(), io.Discard) }
	tiles, err := os.ReadFile("internal/scaffold/templates/phaser/web/public/maps/tiles.png")
	require.NoError(t, err)

	p.addFile("godot/project.godot", "config_version=5\n")
	p.addFile("godot/maps/a.png", string(tiles))
	p.addFile("godot/maps/a.gif", string(tiles))
	p.addFile("godot/maps/m.tmx", strings.Replace(awkwardMap, "a.png", "a.gif", 1))
	require.NoError(t, generate(), "a map without a scene is not read")
	g.write("m.tmx.gen.tscn", "")
	require.ErrorContains(t, generate(), "m.tmx.gen.tscn: a.gif is in a format that Godot cannot show")

	g.write("maps/m.tmx", awkwardMap)
	require.NoError(t, generate())
	g.check("map.gd")
	require.Equal(t, `8 ["...", "##."]
a__\: z 0, opacity 0.5
(0, 0) [P: (1, 1), S: (8, 8)] [true, false, false]
(1, 0) [P: (11, 1), S: (8, 8)] [false, true, false]
(2, 1) [P: (1, 11), S: (8, 8)] [true, false, true]
a__\2: z 1, opacity 1.0
res://maps/a.png [P: (8.0, 0.0), S: (8.0, 16.0)] [P: (0.0, 8.0), S: (16.0, 8.0)]
`, g.run(g.command("--no-header", "-s", "map.gd")...).out.String())
}
