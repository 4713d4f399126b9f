package compat

import (
	"cmp"
	"context"
	"encoding/hex"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
)

// buildSundial builds testdata/sundial. An overlay cannot hold assembly.
func buildSundial(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS("testdata/sundial")))
	src, err := filepath.Abs("../../..")
	require.NoError(t, err)

	for _, command := range [][]string{
		{"cp", "../../../go.mod", "../../../go.sum", dir},
		{"go", "-C", dir, "mod", "edit", "-module=sundial", "-require=" + module + "@v0.0.0"},
		{"go", "-C", dir, "mod", "edit", "-replace=" + module + "=" + src},
		{"go", "-C", dir, "build", "-buildvcs=false", "-ldflags=-s -w"},
	} {
		_, err := run(".", command[0], command[1:]...)
		require.NoError(t, err)
	}
	return filepath.Join(dir, "sundial")
}

// machine is a wall clock that some sundials share, and a data directory.
type machine struct {
	world
	program, data, file string
	bus                 string // a daemon that restarts keeps it
	offset              *atomic.Int64
}

func newMachine(t *testing.T, program string) *machine {
	m := &machine{world: world{t: t}, program: program, data: t.TempDir(), file: filepath.Join(t.TempDir(), "offset")}
	file, err := os.Create(m.file)
	require.NoError(t, err)
	defer file.Close()
	require.NoError(t, file.Truncate(8))

	shared, err := syscall.Mmap(int(file.Fd()), 0, 8, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
	require.NoError(t, err)
	m.offset = (*atomic.Int64)(unsafe.Pointer(&shared[0]))
	return m
}

func (m *machine) setClock(ahead time.Duration) { m.offset.Store(int64(ahead.Seconds())) }

func (m *machine) launch(command ...string) *process {
	m.t.Helper()
	p := startTalking(m.t, "env", slices.Concat([]string{"SUNDIAL_OFFSET=" + m.file}, command)...)
	m.t.Cleanup(func() {
		if m.t.Failed() {
			m.t.Log(p.said())
		}
	})
	p.says(`"msg":"ready"`)
	return p
}

// boot runs a command that contains a daemon.
func (m *machine) boot(command ...string) {
	m.t.Helper()
	m.daemon = m.launch(append(command, "--data="+m.data, "--listen=127.0.0.1:0", "--admin=127.0.0.1:0",
		"--bus="+cmp.Or(m.bus, "127.0.0.1:0"), "--log-format=json")...)
	m.bus = regexp.MustCompile(`"bus":"([^"]+)"`).FindStringSubmatch(m.daemon.said())[1]

	for name, to := range map[string]*string{"client.addr": &m.addr, "client.pin": &m.pin, "admin.addr": &m.admin} {
		text, err := os.ReadFile(filepath.Join(m.data, name))
		require.NoError(m.t, err)
		*to, _, _ = strings.Cut(string(text), "\n")
	}
	m.join = "file:" + filepath.Join(m.data, "join.url")
}

// bootDaemon runs a daemon without the game, in production unless args say otherwise.
func (m *machine) bootDaemon(args ...string) {
	m.t.Helper()
	m.boot(append([]string{"SUNDIAL_DAEMON=1", m.program, "--proxies=127.0.0.9", "--migrate=auto"}, args...)...)
}

func (m *machine) joinGame(program string) {
	m.t.Helper()
	m.game = m.launch(program, "--join="+m.join, "--log-format=json")
}

// Dial is the class of the sundial.
type Dial struct {
	do.Object
	Time do.Call[bool, int64] `do:"clsend"`
}

// visit connects a player, whose clock is right. The function asks how many whole hours the game is ahead.
func (m *machine) visit() func() (time.Duration, error) {
	t, id := m.t, do.WellKnown(4700)
	t.Helper()
	registry := do.NewRegistry()
	require.NoError(t, registry.UberDOG(id, Dial{}, true))
	pin, err := hex.DecodeString(m.pin)
	require.NoError(t, err)

	r, err := client.Dial(t.Context(), m.addr, client.Config{Registry: registry, TLS: client.Pinned([32]byte(pin))})
	require.NoError(t, err)
	go func() { _ = r.Run(t.Context()) }()

	return func() (time.Duration, error) {
		var unix int64
		err := r.DoWait(t.Context(), func(ctx context.Context) error {
			dial, err := client.UberDOG[Dial](r, id)
			if err != nil {
				return err
			}
			unix, err = dial.Time.Call(ctx, true)
			return err
		})
		return time.Until(time.Unix(unix, 0)).Round(time.Hour), err
	}
}
