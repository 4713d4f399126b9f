package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/clients/godot"
	"github.com/otpd/otpd/internal/rig/tier"
)

const godotSource = "../../clients/godot"

func generateGD(t testing.TB, c schemaGDCmd) string {
	t.Helper()
	var out strings.Builder
	require.NoError(t, c.Run(&out, io.Discard))
	return out.String()
}

func TestSchemaGD(t *testing.T) {
	awkward := godotSource + "/test/awkward.dc"
	script := generateGD(t, schemaGDCmd{Schema: awkward})
	for _, want := range []string{
		"class_name Game\n", "class Node_ extends OtpdObject:", "class Both extends Node_:", "class Game_ extends OtpdObject:",
		"var name: String:", "var id_: int:", "signal id_changed(value: int, old: int)", "var hp_: int:", "var deep: Array[Dictionary]:",
		"func free_() -> OtpdRequest:", "func connect_(value: String, timeout := 0.0) -> NodeConnectResult:", "NO_AI = 23,",
	} {
		require.Contains(t, script, want)
	}
	require.Contains(t, generateGD(t, schemaGDCmd{Schema: awkward, Name: "Net", Prefix: "Net"}), "class NetGame extends OtpdObject:")
	for _, c := range []schemaGDCmd{{Schema: awkward, Name: "Node"}, {Schema: awkward, Name: "my game"}, {Schema: awkward, Prefix: "1"}} {
		require.ErrorContains(t, c.Run(io.Discard, io.Discard), "want names that start with a capital letter")
	}
}

// godotProject is a Godot project in a test's folder.
type godotProject struct {
	t           testing.TB
	engine, dir string
	leaks       bool // objects may be left at the exit
}

func newGodotProject(t *testing.T) *godotProject {
	tier.Long(t)
	t.Parallel()
	return emptyGodotProject(t)
}

func emptyGodotProject(t testing.TB) *godotProject {
	install := start(t, nil, "bash", "../../scripts/godot.sh")
	<-install.done // a download may take longer than patience
	g := &godotProject{t: t, engine: strings.TrimSpace(install.succeeds().out.String()), dir: t.TempDir()}
	require.NoError(t, os.CopyFS(g.dir, godot.Addon))
	g.write("project.godot", "config_version=5\n")
	return g
}

func (g *godotProject) write(name, text string) {
	require.NoError(g.t, os.WriteFile(filepath.Join(g.dir, name), []byte(text), 0o600))
}

// check adds scripts of clients/godot/test, imports the project, and loads all of it with warnings as errors.
func (g *godotProject) check(scripts ...string) {
	for _, name := range append(scripts, "check.gd", "strict.cfg") {
		text, err := os.ReadFile(filepath.Join(godotSource, "test", name))
		require.NoError(g.t, err)
		g.write(strings.Replace(name, "strict", "override", 1), string(text))
	}
	g.run(g.command("--import")...)
	require.Empty(g.t, g.run(g.command("-s", "check.gd")...).errs.String())
}

func (g *godotProject) command(args ...string) []string {
	return append([]string{g.engine, "--headless", "--path", g.dir}, args...)
}

// run waits for a command that runs Godot. That exits with 0 after a script's error, so its output decides.
func (g *godotProject) run(command ...string) *process {
	g.t.Helper()
	home := g.t.TempDir()
	p := start(g.t, []string{"XDG_DATA_HOME=" + home, "XDG_CONFIG_HOME=" + home, "XDG_CACHE_HOME=" + home}, command[0], command[1:]...)
	p.until(func() bool { return p.ended() || strings.Contains(p.errs.String(), "SCRIPT ERROR") }, "the end of Godot")
	require.NotContains(g.t, p.errs.String(), "SCRIPT ERROR")
	if !g.leaks {
		require.NotContains(g.t, p.errs.String(), "leaked at exit")
	}
	return p.succeeds()
}

func TestGodotConforms(t *testing.T) {
	g, suite := newGodotProject(t), t.TempDir()
	require.NoError(t, (&conformCmd{Write: suite}).Run(io.Discard, io.Discard))
	g.write("game.gd", generateGD(t, schemaGDCmd{Schema: filepath.Join(suite, "game.dc")}))
	g.check("conform.gd", "play.gd", "form.gd")
	out := g.run(append([]string{otpd(t), "conform", "--"}, g.command("-s", "conform.gd")...)...).out.String()
	require.Equal(t, strings.Count(out, "skip  "), strings.Count(out, "cannot do udp"), out)
	t.Log(out[strings.LastIndexByte(strings.TrimSpace(out), '\n')+1:])
}

func TestGodotTakesAwkwardNames(t *testing.T) {
	g := newGodotProject(t)
	g.write("game.gd", generateGD(t, schemaGDCmd{Schema: godotSource + "/test/awkward.dc"}))
	g.check()
}

func TestGodotOnTheStreet(t *testing.T) {
	g, data := newGodotProject(t), t.TempDir()
	require.NoError(t, os.CopyFS(filepath.Join(g.dir, "street"), os.DirFS(godotSource+"/street")))
	g.check("stroll.gd")
	demo := start(t, nil, otpd(t), "demo", "--bots=5", "--data="+data)
	demo.says("   1s ")
	p := g.run(g.command("-s", "stroll.gd", "--", strings.TrimSpace(demo.file(data, "client.addr")))...)
	require.Contains(t, p.out.String(), "paid 3, changed zones true\nsees [\"The Quiet Quorum\"]\nunchanged true\n")
	require.Contains(t, p.errs.String(), "This struct is read-only")
	require.Contains(t, p.errs.String(), "This client may not set or send Avatar.Gold")
}

func TestGodotConnectsAfterALongFrame(t *testing.T) {
	g, data := newGodotProject(t), t.TempDir()
	require.NoError(t, os.CopyFS(filepath.Join(g.dir, "street"), os.DirFS(godotSource+"/street")))
	g.check("loading.gd")
	demo := start(t, nil, otpd(t), "demo", "--bots=1", "--data="+data)
	demo.says("   1s ")
	out := g.run(g.command("-s", "loading.gd", "--", strings.TrimSpace(demo.file(data, "client.addr")))...).out.String()
	require.Contains(t, out, "connected [true, true, true]\n")
}

func TestGodotWithAScriptedServer(t *testing.T) {
	g := newGodotProject(t)
	require.NoError(t, os.CopyFS(filepath.Join(g.dir, "street"), os.DirFS(godotSource+"/street")))
	g.check("scripted.gd")
	out := g.run(g.command("-s", "scripted.gd")...).out.String()
	require.Contains(t, out, "\nmessages: returns after 9 frames\nbytes: returns after 4 frames\n")
	require.Contains(t, out, "\nthe game waits: true\nthe login waits: false\nthe game waits: true\nthe login waits: false\nsame interest: true\n")
	require.Contains(t, out, "\ngoes on at the other: true\ngoes on at the other: true\n")
	require.Contains(t, out, `
./ is wss://one.test/game/
//two.test:7198/ is wss://two.test:7198/
http://two.test:7198/ is ws://two.test:7198/
https://two.test/play is wss://two.test/play/
two.test:7198 is wss://two.test:7198/game/
dials the heir: true
asks for the cluster at [0, 10, 30, 70, 370]
The server refused the request with code 35 (DBError).
The server refused the request with code 99.
The server refused the request with code -1.
`)
}

func TestGodotTimesObjectsAndProjectiles(t *testing.T) {
	g := newTimingProject(t)
	g.passes("timing.gd")
}

func TestGodotFollowsTheSceneTree(t *testing.T) {
	g := newTimingProject(t, "scenes.gd")
	g.passes("scenes.gd")

	// The engine never frees a function that awaits a method of a freed object, also without the addon.
	g.leaks = true
	g.passes("scenes.gd", "interrupted")
}

// newTimingProject has timing.gd, and scripts that extend it.
func newTimingProject(t *testing.T, scripts ...string) *godotProject {
	g := newGodotProject(t)
	g.write("game.gd", generateGD(t, schemaGDCmd{Schema: godotSource + "/test/timing.dc"}))
	g.check(append(scripts, "scripted.gd", "timing.gd")...)
	return g
}

// passes runs a script that has tests of its own.
func (g *godotProject) passes(script string, args ...string) {
	out := g.run(append(g.command("-s", script, "--"), args...)...).out.String()
	require.Contains(g.t, out, "\nall tests have run\n")
	require.NotContains(g.t, out, "FAIL")
}

// With -v this prints the CPU time of a frame, with 1,000 objects in view that each move ten times a second.
func TestGodotShowsACrowd(t *testing.T) {
	g := newGodotProject(t)
	require.NoError(t, os.CopyFS(filepath.Join(g.dir, "street"), os.DirFS(godotSource+"/street")))
	g.check("crowd.gd")
	out := g.run(g.command("-s", "crowd.gd")...).out.String()
	require.Contains(t, out, "\n1000 arrived")
	t.Log(out)
}

func TestGodotTilesAgreeWithGo(t *testing.T) {
	g := newGodotProject(t)
	g.check("vectors.gd")
	file, err := filepath.Abs("../../tiles/testdata/vectors.txt")
	require.NoError(t, err)
	vectors, err := os.ReadFile(file)
	require.NoError(t, err)

	out := g.run(g.command("--no-header", "-s", "vectors.gd", "--", file)...).out.String()
	require.Equal(t, string(vectors)+"\n", out)
}
