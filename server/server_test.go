package server_test

import (
	"context"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/linktest"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/server"
)

const patience = time.Minute

func freePorts(data string, more ...string) []string {
	return append([]string{"--data", data, "--listen=127.0.0.1:0", "--bus=127.0.0.1:0", "--admin=127.0.0.1:0"}, more...)
}

// enter logs a player in, who stays until the test or the server ends.
func enter(t *testing.T, addr string, trust *tls.Config, carrier client.Carrier) (counts Counts) {
	t.Helper()
	r := do.NewRegistry()
	require.NoError(t, classes(r))
	c, err := client.Dial(t.Context(), addr, client.Config{Registry: r, TLS: trust, Carrier: carrier, Timeout: patience})
	require.NoError(t, err)
	done := make(chan error, 1)
	go func() { done <- c.Run(t.Context()) }()
	t.Cleanup(func() { <-done })
	require.NoError(t, c.DoWait(t.Context(), func(ctx context.Context) error {
		door, err := client.UberDOG[Door](c, do.WellKnown(1))
		if err == nil {
			counts, err = door.Enter.Call(ctx, struct{}{})
		}
		return err
	}))
	return counts
}

func get(t *testing.T, c *http.Client, url string) string {
	t.Helper()
	answer, err := c.Get(url)
	require.NoError(t, err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	require.NoError(t, err)
	return string(text)
}

// program is a process, with its output in a file.
type program struct {
	t   *testing.T
	cmd *exec.Cmd
	log string
}

func run(t *testing.T, env []string, name string, args ...string) *program {
	t.Helper()
	p := &program{t: t, cmd: exec.Command(name, args...), log: filepath.Join(t.TempDir(), "log")}
	out, err := os.Create(p.log)
	require.NoError(t, err)
	defer out.Close()
	p.cmd.Env, p.cmd.Stdout, p.cmd.Stderr, p.cmd.Dir = append(os.Environ(), env...), out, out, t.TempDir()
	require.NoError(t, p.cmd.Start())
	t.Cleanup(func() {
		_ = p.cmd.Process.Kill() // it may have ended
		_ = p.cmd.Wait()
		if t.Failed() {
			t.Log(p.cmd, "\n", p.output())
		}
	})
	return p
}

func runGame(t *testing.T, env []string, args ...string) *program {
	t.Helper()
	self, err := os.Executable()
	require.NoError(t, err)
	return run(t, append(env, asGame+"=1"), self, args...)
}

func (p *program) output() string {
	text, _ := os.ReadFile(p.log) // it was created
	return string(text)
}

func (p *program) says(text string) *program {
	p.t.Helper()
	require.Eventually(p.t, func() bool { return strings.Contains(p.output(), text) }, patience, 5*time.Millisecond, text)
	return p
}

func (p *program) status() int {
	_ = p.cmd.Wait() // the status says it
	return p.cmd.ProcessState.ExitCode()
}

func (p *program) ends() {
	p.t.Helper()
	require.NoError(p.t, p.cmd.Process.Signal(syscall.SIGINT))
	require.Zero(p.t, p.status())
}

// where returns the address and the pin that a running server has left in its data directory.
func where(t *testing.T, data string) (string, *tls.Config) {
	t.Helper()
	addr, err := os.ReadFile(filepath.Join(data, "client.addr"))
	require.NoError(t, err)
	text, err := os.ReadFile(filepath.Join(data, "client.pin"))
	require.NoError(t, err)
	pin, err := hex.DecodeString(strings.TrimSpace(string(text)))
	require.NoError(t, err)
	return strings.TrimSpace(string(addr)), client.Pinned([32]byte(pin))
}

// The game hears the last player leave, and the next start goes on with the world that was only in memory.
func TestWholeServerKeepsItsWorld(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	for round := range int32(3) {
		s, err := server.Start(t.Context(), game(), freePorts(data, "-motto", "welcome")...)
		require.NoError(t, err)
		require.Equal(t, Counts{round + 1, round, "welcome"}, enter(t, s.Addr(), client.Pinned(s.Pin()), ""))
		require.Equal(t, "the hall", get(t, http.DefaultClient, "http://"+s.Addr()))
		require.Contains(t, get(t, http.DefaultClient, "http://"+s.Addr()+"/schema.json"), "Hall")
		require.Contains(t, get(t, http.DefaultClient, "http://"+s.AdminAddr()+"/metrics"), "\notpd_ai_connected 1\n")
		require.NoError(t, s.Stop())
		require.NoError(t, s.Wait())
	}
}

func TestStuckGameIsNotReadyAndDoesNotCostTheWorld(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	data, g := t.TempDir(), game()
	var repo *ai.Repository
	start := g.Start
	g.Start = func(r *ai.Repository) error { repo = r; return start(r) }
	s, err := server.Start(t.Context(), g, freePorts(data)...)
	require.NoError(t, err)
	enter(t, s.Addr(), client.Pinned(s.Pin()), client.QUIC)
	readiness := func() string {
		answer, err := http.Get("http://" + s.AdminAddr() + "/readyz")
		if err != nil {
			return err.Error()
		}
		defer answer.Body.Close()
		text, _ := io.ReadAll(answer.Body) // a part of it does not match
		return answer.Status + ": " + string(text)
	}
	require.Equal(t, "200 OK: ready\n", readiness())
	require.NoError(t, repo.Do(func(context.Context) error {
		ai.Find[Hall](repo, do.WellKnown(2)).Came = 100
		<-t.Context().Done()
		return nil
	}))
	require.Eventually(t, func() bool {
		return strings.HasPrefix(readiness(), "503 Service Unavailable: a handler has blocked the game's loop")
	}, 2*time.Minute, 100*time.Millisecond)
	require.ErrorContains(t, s.Stop(), "a handler blocks its loop")

	s, err = server.Start(t.Context(), game(), freePorts(data)...)
	require.NoError(t, err)
	require.EqualValues(t, 2, enter(t, s.Addr(), client.Pinned(s.Pin()), client.QUIC).Came)
	require.NoError(t, s.Stop())
}

func TestChangedClassInDevMode(t *testing.T) {
	t.Parallel()
	type Hall struct {
		do.Object
		Came string `do:"db"`
	}
	data := t.TempDir()
	other := server.Game{Name: "hall", Classes: func(r *do.Registry) error { return r.Class(Hall{}) }}
	for _, g := range []server.Game{other, game()} {
		s, err := server.Start(t.Context(), g, freePorts(data)...)
		require.NoError(t, err)
		require.NoError(t, s.Stop())
	}
	_, err := server.Start(t.Context(), other, freePorts(data, "--migrate=auto")...)
	require.ErrorContains(t, err, "Hall")
}

func TestFailedStartLeavesNothing(t *testing.T) {
	t.Parallel()
	data, g, broken := t.TempDir(), game(), errors.New("broken")
	g.Start = func(*ai.Repository) error { return broken }
	_, err := server.Start(t.Context(), g, freePorts(data)...)
	require.ErrorIs(t, err, broken)
	g.Classes = func(r *do.Registry) error { return r.Class(Counts{}) }
	_, err = server.Start(t.Context(), g, freePorts(data)...)
	require.ErrorContains(t, err, "register classes")
	require.ErrorContains(t, err, "Counts")
	s, err := server.Start(t.Context(), game(), freePorts(data)...)
	require.NoError(t, err, "the data directory is free")
	require.NoError(t, s.Stop())
}

func TestPanicInStartKeepsTheSavedWorld(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	s, err := server.Start(t.Context(), game(), freePorts(data)...)
	require.NoError(t, err)
	require.NoError(t, s.Stop())
	require.FileExists(t, filepath.Join(data, "world"))

	g := game()
	g.Start = func(*ai.Repository) error { panic("no key") }
	_, err = server.Start(t.Context(), g, freePorts(data)...)
	require.ErrorContains(t, err, "panic: no key")
	require.ErrorContains(t, err, "server_test.go", "the stack")
	require.FileExists(t, filepath.Join(data, "world"))
}

func TestCommandLine(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		args   string
		status int
		says   string
	}{
		{"--help", 0, "what the door says"},
		{"--print-schema", 0, "dclass Hall"},
		{"--nothing", 2, "hall: unknown flag --nothing"},
		{"--seats=many", 2, `--seats: "many"`},
		{"--motto", 2, "--motto needs a value"},
		{"--listen=:0", 2, "no certificate"},                   // dev mode is not implied where others can connect,
		{"--db=postgres://127.0.0.1:1/x", 2, "no certificate"}, // nor for a database that may be the real one
		{"--domain=https://play.example.com", 2, "without scheme"},
		{"--domain=play.example.com --cert=a --key=b", 2, "either domain"},
		{"--join=nowhere", 1, "join URL"},
	} {
		p := runGame(t, nil, strings.Fields(c.args)...)
		require.Equal(t, c.status, p.status(), c.args)
		require.Contains(t, p.output(), c.says)
	}
}

func TestSameProgramJoins(t *testing.T) {
	t.Parallel()
	s, err := server.Start(t.Context(), server.Game{}, freePorts(t.TempDir(), "--dev")...)
	require.NoError(t, err)
	defer func() { require.NoError(t, s.Stop()) }()
	for round := range int32(2) {
		metrics := linktest.FreeAddr(t)
		p := runGame(t, []string{"OTPD_JOIN=" + s.JoinURL()}, "--metrics", metrics).says("the hall stands")
		require.Equal(t, Counts{Came: round + 1}, enter(t, s.Addr(), client.Pinned(s.Pin()), ""), "the first player has stayed")
		require.Contains(t, get(t, http.DefaultClient, "http://"+metrics), "otpd_ai_connected 1")
		p.ends()
	}
}

func TestGameRunsInATestWorld(t *testing.T) {
	r := do.NewRegistry()
	require.NoError(t, classes(r))
	w, g, restored := otpdtest.New(t, r), game(), 0
	restore := g.Restore
	g.Restore = func(ctx context.Context, repo *ai.Repository) error {
		restored++
		return restore(ctx, repo)
	}
	w.Start("game", func(ctx context.Context) error { return g.Run(ctx, ai.Config{}) })
	require.Equal(t, 1, restored)
}

// The game's role goes to the same program in another daemon: after an orderly end with the world, and after a crash.
func TestWholeServersFormACluster(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	db := testpg.URL(t)
	start := func(motto string) (*program, string) {
		data := t.TempDir()
		flags := freePorts(data, "--cluster", "--db", db, "--bus-token=a-token-of-this-test", "--migrate=auto", "--bus="+linktest.FreeAddr(t), "--motto", motto)
		return runGame(t, nil, flags...).says(`"ready"`), data
	}
	play := func(data string) Counts {
		addr, trust := where(t, data)
		return enter(t, addr, trust, "")
	}
	first, _ := start("first")
	first.says("the hall stands")
	second, data := start("second")
	require.Equal(t, Counts{1, 0, "first"}, play(data))
	first.ends()
	second.says("the hall stands")
	require.Equal(t, Counts{2, 0, "second"}, play(data))
	third, data := start("third")
	third.says("another process has the role")
	require.NoError(t, second.cmd.Process.Kill())
	third.says("the hall stands")
	require.Equal(t, "third", play(data).Motto)
	third.ends()
}
