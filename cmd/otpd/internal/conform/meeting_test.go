package conform

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/cmd/otpd/internal/conform/godriver"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/tier"
)

const checkout = "../../../../"

// output runs a command to its end, and returns what it has printed.
func output(t *testing.T, command ...string) string {
	t.Helper()
	var log logBuffer
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	cmd.Stderr = &log
	out, err := cmd.Output()
	require.NoError(t, err, "%s%s", out, log.String())
	return strings.TrimSpace(string(out))
}

// launchDriver runs a driver until the test ends.
func launchDriver(t *testing.T, s *Suite, command ...string) {
	var log logBuffer
	stop, err := s.launch(command, &log, func(error) {})
	require.NoError(t, err)
	t.Cleanup(func() {
		stop()
		assert.NotContains(t, log.String(), "SCRIPT ERROR") // Godot goes on after one
		if t.Failed() {
			t.Log(log.String())
		}
	})
}

// godotDriver makes a Godot project with the driver of a source tree, and returns the command that runs it.
func godotDriver(t *testing.T, tree, otpd, schema string) []string {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(filepath.Join(dir, "addons"), os.DirFS(tree+"clients/godot/addons")))
	files := map[string]string{"project.godot": "config_version=5", "game.gd": output(t, otpd, "schema", "gd", schema)}
	for _, name := range []string{"conform.gd", "play.gd", "form.gd"} {
		text, err := os.ReadFile(tree + "clients/godot/test/" + name)
		require.NoError(t, err)
		files[name] = string(text)
	}
	for name, text := range files {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text+"\n"), 0o666))
	}
	home := t.TempDir()
	godot := []string{
		"env", "XDG_DATA_HOME=" + home, "XDG_CONFIG_HOME=" + home, "XDG_CACHE_HOME=" + home,
		output(t, "bash", checkout+"scripts/godot.sh"), "--headless", "--path", dir,
	}
	output(t, append(godot, "--import")...)
	return append(godot, "-s", "conform.gd")
}

// visitor is one of several players in a world.
type visitor struct {
	name    string
	driver  *Driver
	session do.Channel
	heard   *play // has only the events that it reports
}

// meeting is a play whose steps any of its visitors can take.
type meeting struct {
	t *testing.T
	p *play
}

// as runs steps with a visitor as the client.
func (m meeting) as(v *visitor, format string, args ...any) {
	m.t.Helper()
	m.p.driver = v.driver
	m.p.world.logic.mu.Lock()
	m.p.world.logic.session = v.session
	m.p.world.logic.mu.Unlock()
	s, err := parseScenario(v.name, "# A part of the meeting.\n"+fmt.Sprintf(format, args...))
	require.NoError(m.t, err)
	for _, st := range s.steps {
		require.NoError(m.t, m.p.limited(m.t.Context(), func(ctx context.Context) error { return m.p.step(ctx, st) }), "%s: %s %v", v.name, st.verb, st.args)
	}
}

// Each player has an avatar, and in turn changes it and a shared object. After each turn, all have heard the event, and each one's view
// equals the state server's objects.
func TestFourClientsMeet(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	dir := t.TempDir()
	otpd := filepath.Join(dir, "otpd")
	output(t, "go", "build", "-o", otpd, checkout+"cmd/otpd")
	output(t, "bash", checkout+"scripts/csharp.sh", "build", otpd, dir)
	csharp := []string{output(t, "bash", checkout+"scripts/csharp.sh", "dotnet"), filepath.Join(dir, "bin/Otpd.Tests.dll")}
	godot := godotDriver(t, checkout, otpd, filepath.Join(dir, "suite/game.dc"))

	var all []*visitor
	invite := func(name string, start func(*Suite)) {
		s := listen(t)
		start(s)
		d, err := s.Next(t.Context())
		require.NoError(t, err, name)
		t.Cleanup(func() {
			s.Finish()
			s.lastUsed.Store(1) // so the driver is told to exit, and not killed
			d.hangUp()
		})
		all = append(all, &visitor{name: name, driver: d, heard: &play{driver: d}})
	}
	invite("godot", func(s *Suite) { launchDriver(t, s, godot...) })
	invite("csharp", func(s *Suite) { launchDriver(t, s, csharp...) })
	invite("browser", func(s *Suite) { startBrowser(t, s, "webtransport", 1) })
	invite("go", func(s *Suite) {
		done := make(chan error, 1)
		go func() { done <- godriver.Run(context.Background(), s.URL(), client.QUIC, 1) }()
		t.Cleanup(func() { assert.NoError(t, <-done) })
	})

	p := &play{driver: all[0].driver, interests: map[string]interest{}}
	p.world.timeout = patience
	require.NoError(t, p.begin(t.Context(), &Scenario{}))
	defer func() { assert.NoError(t, p.world.close()) }()
	m := meeting{t, p}
	m.as(all[0], "game create bell Bell world/1\ngame create sample Sample world/1")
	for _, v := range all {
		m.as(v, "game create %s Avatar world/1 Name=%[1]q Gold=100", v.name)
	}
	for _, v := range all {
		v.heard.objects = slices.Clone(p.objects)
		v.driver.mu.Lock()
		v.driver.saw = func(r report) {
			if r.Saw == "event" {
				v.heard.clientSaw(r)
			}
		}
		v.driver.mu.Unlock()
		avatar, err := p.named(v.name)
		require.NoError(t, err)
		require.NoError(t, p.world.repo.DoWait(t.Context(), func(context.Context) error { p.world.logic.avatar = avatar.id; return nil }))
		m.as(v, "client connect\nclient open square world/1")
		v.session = p.world.logic.player()
	}

	for i, v := range all {
		values := fmt.Sprintf(`String="%s 🌍" Int64="-900719925474099%d" Packed={"X":1.%[2]d,"H":359.5,"B":-3} Map={"é":%[2]d,"z":1}`, v.name, 3+i)
		avatar := fmt.Sprintf(`Mood=%q Pos={"X":%d.25,"Y":-0.1}`, v.name, i)
		m.as(v, "client set sample %s\ngame has sample %[1]s", values)
		m.as(v, "client set %s %s\ngame has %[1]s %[2]s\nclient call %[1]s Buy %[3]d -> %[4]d\nclient send bell Ring %[1]q", v.name, avatar, 1+i, 99-i)
		for _, other := range all {
			m.as(other, "shows sample %s\nshows %s %s\nsettle", values, v.name, avatar)
			if other != v {
				meeting{t, other.heard}.as(other, "expect bell Ring=%q", v.name)
			}
		}
	}
}
