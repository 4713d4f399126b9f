package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
)

// finish runs a build or an installation, which may take longer than patience, and returns its output.
func finish(t testing.TB, env []string, command ...string) string {
	t.Helper()
	p := start(t, env, command[0], command[1:]...)
	<-p.done
	return strings.TrimSpace(p.succeeds().out.String())
}

// buildLibrary returns the path of libotpd. Its header is in the same folder.
func buildLibrary(t testing.TB) string {
	return finish(t, nil, "bash", "../../scripts/native.sh", t.TempDir())
}

// pythonWith returns the environment in which Python finds the client.
func pythonWith(library string) []string {
	return []string{"OTPD_LIBRARY=" + library, "PYTHONPATH=../../clients/python", "PYTHONDONTWRITEBYTECODE=1"}
}

func buildArena(t testing.TB) string {
	program := filepath.Join(t.TempDir(), "arena")
	finish(t, nil, "go", "build", "-o", program, "../../examples/arena")
	return program
}

func serveArena(t testing.TB, program string, args ...string) *server {
	data := t.TempDir()
	args = append(args, "--dev", "--data="+data, "--listen=127.0.0.1:0", "--bus=127.0.0.1:0", "--admin=127.0.0.1:0")
	return (&server{data: data, process: start(t, nil, program, args...)}).ready()
}

func (s *server) awaitArena() {
	s.until(func() bool { return len(s.truth()) == 3 }, "the arena, its golem and its ferry")
}

// buildCWalker builds examples/c as its README says.
func buildCWalker(t testing.TB, library string) string {
	dir := t.TempDir()
	strict := []string{"CFLAGS=-Wall -Wextra -Werror"}
	finish(t, strict, "cmake", "-S", "../../examples/c", "-B", dir, "-DCMAKE_PREFIX_PATH="+filepath.Dir(library))
	finish(t, nil, "cmake", "--build", dir)
	return filepath.Join(dir, "walker")
}

var quietDotnet = []string{
	"DOTNET_CLI_TELEMETRY_OPTOUT=1", "DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE=true",
	"DOTNET_GENERATE_ASPNET_CERTIFICATE=false", "DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1",
}

// buildCSharp builds a program of one source file into the folder out.
func buildCSharp(t testing.TB, out, schema, file string) (dotnet, program string) {
	source := t.TempDir()
	project := filepath.Join(source, "walker")
	require.NoError(t, os.CopyFS(source, os.DirFS("../../clients/csharp")))
	require.NoError(t, os.CopyFS(project, os.DirFS("testdata/engines/walker")))
	finish(t, nil, "cp", file, filepath.Join(project, "Program.cs"))
	classes := finish(t, nil, otpd(t), "schema", "cs", schema)
	require.NoError(t, os.WriteFile(filepath.Join(project, "Game.cs"), []byte(classes), 0o600))

	dotnet = finish(t, nil, "bash", "../../scripts/csharp.sh", "dotnet")
	finish(t, quietDotnet, dotnet, "build", project, "--configuration", "Release",
		"--output", out, "--source", t.TempDir(), "--disable-build-servers")
	return dotnet, filepath.Join(out, "Walker.dll")
}

// seeEachOtherWalk waits until each player has drawn each fighter in several places, since its last connection.
func seeEachOtherWalk(players map[string]*process) {
	for walker, p := range players {
		p.says("logged in as ")
		id := regexp.MustCompile(`logged in as (\S+)`).FindStringSubmatch(p.out.String())[1]
		drawn := regexp.MustCompile(id + ` at \S+`)

		for watcher, q := range players {
			q.until(func() bool {
				out := q.out.String()
				places := drawn.FindAllString(out[max(0, strings.LastIndex(out, "connected by")):], -1)
				return len(slices.Compact(places)) > 4
			}, "%s sees %s walk", watcher, walker)
		}
	}
}

// The daemon that is killed has the game, the shard and all four sessions.
func TestNativePlayersMeetAndOutliveADaemon(t *testing.T) {
	g := newGodotProject(t)
	library, arena := buildLibrary(t), buildArena(t)
	schema := dcFile(t, "arena.dc", finish(t, nil, arena, "--print-schema")+"\n")
	inC := buildCWalker(t, library)
	dotnet, inCSharp := buildCSharp(t, filepath.Dir(library), schema, "testdata/engines/walker/Program.cs")

	script, err := os.ReadFile("testdata/engines/walker.gd")
	require.NoError(t, err)
	g.write("walker.gd", string(script))
	g.write("game.gd", generateGD(t, schemaGDCmd{Schema: schema}))
	g.addLibrary()
	g.check()

	args := clustered(testpg.URL(t), "--shards=1")
	first := serveArena(t, arena, args...)
	first.awaitArena()
	protected(first, serveArena(t, arena, args...))

	inGodot := g.command("-s", "walker.gd", "--", first.addr)
	players := map[string]*process{
		"Godot":  start(t, []string{"XDG_DATA_HOME=" + t.TempDir()}, inGodot[0], inGodot[1:]...),
		"C#":     start(t, quietDotnet, dotnet, inCSharp, first.addr),
		"C":      start(t, nil, inC, first.addr, first.file(first.data, "client.pin")),
		"Python": start(t, pythonWith(library), "python3", "-u", "../../examples/python/arena.py", first.addr),
	}
	seeEachOtherWalk(players)

	connections := map[string]int{}
	for name, p := range players {
		connections[name] = strings.Count(p.out.String(), "connected by")
	}
	first.kill()
	for name, p := range players {
		back := func() bool { return strings.Count(p.out.String(), "connected by") > connections[name] }
		p.until(back, "%s is back", name)
	}
	seeEachOtherWalk(players)

	for name, p := range players {
		out := p.out.String()
		require.Equal(t, 1, strings.Count(out, "logged in as"), "%s has kept its session", name)
		require.Equal(t, strings.Count(out, "connected by"), strings.Count(out, "connected by quic"), name)
		require.NotRegexp(t, "SCRIPT ERROR|Traceback|Exception", p.errs.String())
		p.kill()
	}
}

func TestNativePythonConforms(t *testing.T) {
	tier.Long(t)
	suite := t.TempDir()
	require.NoError(t, (&conformCmd{Write: suite}).Run(io.Discard, io.Discard))

	out := finish(t, pythonWith(buildLibrary(t)), otpd(t), "conform", "--timeout=1m", "--",
		"python3", "../../clients/python/test/driver.py", filepath.Join(suite, "game.dc"))
	for _, skipped := range regexp.MustCompile(`(?m)^skip +(\w+)`).FindAllStringSubmatch(out, -1) {
		require.Regexp(t, `^smoothing|_playback$`, skipped[1], "only vectors for what the library does not offer")
	}
}

func TestNativePythonInTheArena(t *testing.T) {
	tier.Long(t)
	env := pythonWith(buildLibrary(t))
	s := serveArena(t, buildArena(t))
	s.awaitArena()
	start(t, append(env, "OTPD_ARENA="+s.addr), "python3", "../../clients/python/test/test_client.py").succeeds()
}

func TestPythonPageShowsItsExample(t *testing.T) {
	page, err := os.ReadFile("../../docs/games/python.md")
	require.NoError(t, err)
	example, err := os.ReadFile("../../examples/python/arena.py")
	require.NoError(t, err)
	require.Contains(t, string(page), string(example))
}

// BenchmarkNativePoll measures a frame of the whole client among 30 players who walk. Give it -benchtime 1800x.
func BenchmarkNativePoll(b *testing.B) {
	library := buildLibrary(b)
	dir := filepath.Dir(library)
	poll := filepath.Join(dir, "poll")
	finish(b, nil, "cc", "-O2", "-o", poll, "testdata/engines/poll.c", "-I"+dir, library, "-Wl,-rpath,"+dir)

	s := serveArena(b, buildArena(b))
	s.awaitArena()
	walker := buildCWalker(b, library)
	for range 30 {
		start(b, nil, walker, s.addr).says("logged in")
	}

	b.Run("30 walkers", func(b *testing.B) {
		var spent, messages, megabytes float64
		_, err := fmt.Sscan(finish(b, nil, poll, s.addr, strconv.Itoa(b.N)), &spent, &messages, &megabytes)
		require.NoError(b, err)

		b.ReportMetric(0, "ns/op")
		b.ReportMetric(spent, "µs/frame")
		b.ReportMetric(messages, "messages/frame")
		b.ReportMetric(megabytes, "MB")
	})
}
