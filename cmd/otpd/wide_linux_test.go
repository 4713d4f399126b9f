package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/test/browser"
)

// The benchmarks in this file time what users call, at a usual size and at ten times that.

func buildHerd(b *testing.B) string { return built.build(b, "./testdata/herd", "") }

func serveHerd(b *testing.B, args ...string) *server {
	s := serveArena(b, buildHerd(b), args...)
	s.says("the meadow is full")
	return s
}

func herdSchema(b *testing.B) string {
	return dcFile(b, "herd.dc", finish(b, nil, buildHerd(b), "--print-schema")+"\n")
}

// cpuTime returns the CPU time of a running process, and the part of it that its first thread has used.
func (p *process) cpuTime() (all, first time.Duration) {
	pid := p.cmd.Process.Pid
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid))
	require.NoError(p.t, err)

	for _, path := range threads {
		text, err := os.ReadFile(path)
		if err != nil {
			continue // the thread has ended
		}

		var used time.Duration
		_, err = fmt.Sscan(string(text), &used)
		require.NoError(p.t, err)
		all += used
		if path == fmt.Sprintf("/proc/%d/task/%[1]d/schedstat", pid) {
			first = used
		}
	}
	return all, first
}

// startWatcher starts a client that draws the herd 60 times a second, and prints a line after each 60 frames.
type startWatcher func(b *testing.B, s *server) *process

func goWatcher(b *testing.B) startWatcher {
	program := buildHerd(b)
	return func(b *testing.B, s *server) *process { return start(b, nil, program, "watch", s.addr, s.pin) }
}

func typeScriptWatcher(*testing.B) startWatcher {
	return func(b *testing.B, s *server) *process {
		return start(b, nil, "node", "../../clients/typescript/test/watcher.ts", s.addr)
	}
}

func cSharpWatcher(b *testing.B) startWatcher {
	dotnet, program := buildCSharp(b, b.TempDir(), herdSchema(b), "testdata/herd/Watcher.cs")
	return func(b *testing.B, s *server) *process { return start(b, quietDotnet, dotnet, program, s.addr) }
}

func gdScriptWatcher(b *testing.B) startWatcher {
	script, err := os.ReadFile("testdata/herd/watcher.gd")
	require.NoError(b, err)

	g := emptyGodotProject(b)
	g.write("watcher.gd", string(script))
	g.write("game.gd", generateGD(b, schemaGDCmd{Schema: herdSchema(b)}))
	g.check()
	return func(b *testing.B, s *server) *process {
		command := g.command("-s", "watcher.gd", "--", s.addr)
		return start(b, []string{"XDG_DATA_HOME=" + b.TempDir()}, command[0], command[1:]...)
	}
}

func cWatcher(b *testing.B) startWatcher {
	library := buildLibrary(b)
	dir := filepath.Dir(library)
	program := filepath.Join(dir, "watcher")
	finish(b, nil, "cc", "-O2", "-o", program, "testdata/herd/c/watcher.c", "-I"+dir, library, "-lcjson",
		"-Wl,-rpath,"+dir)
	return func(b *testing.B, s *server) *process { return start(b, nil, program, s.addr) }
}

func pythonWatcher(b *testing.B) startWatcher {
	env := pythonWith(buildLibrary(b))
	return func(b *testing.B, s *server) *process {
		return start(b, env, "python3", "testdata/herd/watcher.py", s.addr)
	}
}

// BenchmarkClients reports the CPU time of a frame in each client library, with objects in view that all move 20 times
// a second. main-µs is the share of the process's first thread, on which all but the Go client draw. An iteration is
// 60 frames: give it -benchtime 5x.
func BenchmarkClients(b *testing.B) {
	clients := []struct {
		name  string
		build func(*testing.B) startWatcher
	}{
		{"Go", goWatcher},
		{"TypeScript", typeScriptWatcher},
		{"CSharp", cSharpWatcher},
		{"GDScript", gdScriptWatcher},
		{"C", cWatcher},
		{"Python", pythonWatcher},
	}

	for _, client := range clients {
		b.Run(client.name, func(b *testing.B) {
			watch := client.build(b)
			for _, sheep := range []int{70, 700} {
				b.Run(fmt.Sprint(sheep), func(b *testing.B) {
					timeFrames(b, watch(b, serveHerd(b, fmt.Sprint("--sheep=", sheep))), sheep)
				})
			}
		})
	}
}

func timeFrames(b *testing.B, p *process, sheep int) {
	const warmUp = 4 // lines, so that compilers at run time have done their work

	lines := func() int { return strings.Count(p.out.String(), fmt.Sprintf("draws %d at", sheep)) }
	p.until(func() bool { return lines() >= warmUp }, "all sheep are drawn")

	began := lines()
	allBefore, firstBefore := p.cpuTime()
	for b.Loop() {
		seen := lines()
		p.until(func() bool { return lines() > seen }, "60 more frames")
	}
	all, first := p.cpuTime()

	frames := float64(60 * (lines() - began))
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64((all-allBefore).Microseconds())/frames, "µs/frame")
	b.ReportMetric(float64((first-firstBefore).Microseconds())/frames, "main-µs/frame")
	b.ReportMetric(frames/b.Elapsed().Seconds(), "frames/s")
}

// BenchmarkLists reports how long the commands and the console take to list objects that are in memory and in the
// database, and the CPU time of the daemon for that. Give it -benchtime 3x.
func BenchmarkLists(b *testing.B) {
	commands := []string{
		"status", "map", "top --once", "costs", "sessions", "history", "object get #2", "object tree",
		"object find bale",
		"object find nothing --class=Bale",
		"object find Bale --where=Weight=7 --limit=1000000",
		"object find --zone=#2/2",
		"object find Bale --limit=1000000 --in=memory",
		"object find Bale --limit=1000000 --in=database",
		"object find Bale --limit=1000000",
		"object tree #2 --limit=1000000",
	}

	for _, bales := range []int{10_000, 100_000} {
		b.Run(fmt.Sprint(bales), func(b *testing.B) {
			s := serveHerd(b, fmt.Sprint("--bales=", bales))
			run := func(b *testing.B, command string) string {
				return finish(b, nil, append([]string{buildHerd(b)}, strings.Fields(command+" --data="+s.data)...)...)
			}
			last := fmt.Sprintf("object find --zone=#2/%d --in=database", 1+bales/100)
			s.until(func() bool { return strings.Count(run(b, last), "Bale") == 100 }, "all bales are stored")

			for _, command := range commands {
				b.Run(command, func(b *testing.B) { s.timeRequests(b, func() { run(b, command) }) })
			}
			b.Run("console", func(b *testing.B) { timeConsole(b, s) })
		})
	}
}

func (s *server) timeRequests(b *testing.B, request func()) {
	before, _ := s.cpuTime()
	for b.Loop() {
		request()
	}
	after, _ := s.cpuTime()

	b.ReportMetric(0, "ns/op")
	b.ReportMetric(b.Elapsed().Seconds()*1000/float64(b.N), "ms")
	b.ReportMetric((after-before).Seconds()*1000/float64(b.N), "daemon-ms")
}

func timeConsole(b *testing.B, s *server) {
	page := openConsole(b, browser.Start(b), s.process)
	for _, view := range []string{"objects", "objects?parent=%232", "objects?class=Bale&in=database"} {
		b.Run(view, func(b *testing.B) {
			s.timeRequests(b, func() {
				page.Eval(`location.hash = '#/audit'`, nil)
				page.Shows("main header", "Audit log")
				page.Eval(fmt.Sprintf(`location.hash = '#/%s'`, view), nil)
				page.Shows("main header", "1,000 objects")
			})
		})
	}
}

// BenchmarkDev reports the time from saving a Go file until otpd dev has handed the world to the new code, and how much
// of it the compiler has taken. Players stay connected meanwhile. Give it -benchtime 3x.
func BenchmarkDev(b *testing.B) {
	source, err := os.ReadFile("testdata/herd/main.go")
	require.NoError(b, err)

	for _, bales := range []int{10_000, 100_000} {
		b.Run(fmt.Sprint(bales), func(b *testing.B) {
			p := newProject(b, "world")
			require.NoError(b, os.Mkdir(filepath.Join(p.dir, "herd"), 0o777))
			require.NoError(b, os.WriteFile(filepath.Join(p.dir, "herd/main.go"), source, 0o666))
			p.dev = p.sh(fmt.Sprint("otpd dev --port=0 --package=./herd -- --sheep=70 --bales=", bales))
			p.dev.says("the meadow is full")

			var compiling time.Duration
			for b.Loop() {
				p.editUntil(isLive, "herd/main.go", `"sheep "`, fmt.Sprintf(`"sheep ", %d`, time.Now().UnixNano()))

				out := p.dev.out.String()
				took, _, _ := strings.Cut(out[strings.LastIndex(out, isLive)+len(isLive+": "):], " ")
				d, err := time.ParseDuration(took)
				require.NoError(b, err)
				compiling += d
			}

			b.ReportMetric(0, "ns/op")
			b.ReportMetric(b.Elapsed().Seconds()*1000/float64(b.N), "ms")
			b.ReportMetric(compiling.Seconds()*1000/float64(b.N), "compiler-ms")
			p.interrupt()
		})
	}
}
