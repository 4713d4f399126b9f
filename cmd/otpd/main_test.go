package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
)

// programs has the executables under test. Each is built once for each set of build tags, by `go build` and without the race
// detector, like a release.
type programs struct {
	mu sync.Mutex
	// Guarded by mu.
	dir   string
	built map[string]func() (path string, err error) // by package and tags
}

// built is a global variable because TestMain has to remove the executables of all tests.
var built programs

func TestMain(m *testing.M) {
	runScriptGame()
	code := testpg.Main(m)
	if err := os.RemoveAll(built.dir); err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = max(code, 1)
	}
	os.Exit(code)
}

// build builds an executable if necessary and returns its path. Its name is the last element of the package's path.
func (p *programs) build(t testing.TB, pkg, tags string) string {
	t.Helper()
	tier.Integration(t)
	path, err := p.builder(t, pkg, tags)()
	require.NoError(t, err)
	return path
}

// builder does not hold the lock while it builds: that would stall other tests between two steps, while their daemons' deadlines pass.
func (p *programs) builder(t testing.TB, pkg, tags string) func() (string, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.dir == "" {
		dir, err := os.MkdirTemp("", "otpd-test-")
		require.NoError(t, err)
		p.dir, p.built = dir, map[string]func() (string, error){}
	}
	key, path := pkg+" "+tags, filepath.Join(p.dir, "tags-"+tags, filepath.Base(pkg))
	if p.built[key] == nil {
		p.built[key] = sync.OnceValues(func() (string, error) {
			if out, err := exec.Command("go", "build", "-buildvcs=false", "-tags="+tags, "-o", path, pkg).CombinedOutput(); err != nil {
				return "", fmt.Errorf("go build %s: %w: %s", pkg, err, out)
			}
			return path, nil
		})
	}
	return p.built[key]
}

// ownDaemon is the environment variable by which a test hands its otpd to a process of its own.
const ownDaemon = "OTPD_TEST_DAEMON"

// otpd is the daemon and its tools, faulty the same with the hooks of OTPD_FAULT, hello the smallest game.
func otpd(t testing.TB) string {
	if path := os.Getenv(ownDaemon); path != "" {
		return path
	}
	hello(t) // now, and not in the middle of a test
	if tier.All() {
		faulty(t) // a cold build of it keeps both processors busy for longer than a lease
	}
	return built.build(t, "github.com/otpd/otpd/cmd/otpd", "")
}

func faulty(t testing.TB) string { return built.build(t, "github.com/otpd/otpd/cmd/otpd", "faults") }

func hello(t testing.TB) string { return built.build(t, "github.com/otpd/otpd/examples/hello", "") }

var updateFrom = flag.String("update.from", "", "the commit from which a cluster is updated; none: another build of this one")

// before is the daemon that an update replaces.
func before(t testing.TB) string {
	t.Helper()
	if *updateFrom == "" {
		return faulty(t)
	}
	dir := t.TempDir()
	build := fmt.Sprintf("git archive %s | tar -x -C %s && cd %[2]s && go build -buildvcs=false -o before ./cmd/otpd", *updateFrom, dir)
	cmd := exec.Command("sh", "-c", build)
	cmd.Dir = "../.." // else git archives this folder alone
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	return filepath.Join(dir, "before")
}

func TestExitStatus(t *testing.T) {
	require.Equal(t, 0, execute([]string{"version"}))
	require.Equal(t, 2, execute([]string{"run", "--partitions=0", "--dev"}), "a wrong configuration")
	require.Equal(t, 2, execute([]string{"dance"}), "a wrong command line")
	require.Equal(t, 1, execute([]string{"replay", t.TempDir()}), "a failure")
}

// exitOf returns the exit status of a process.
func exitOf(err error) int {
	var exit *exec.ExitError
	switch {
	case err == nil:
		return 0
	case errors.As(err, &exit):
		return exit.ExitCode()
	}
	return -1
}

// noStacks fails the test if a process has printed the stack of a panic. Its exit status would not show that, because Go uses
// the same one as for a wrong command line.
func noStacks(t testing.TB, text string) {
	t.Helper()
	require.False(t, strings.Contains(text, "goroutine ") || strings.Contains(text, "DATA RACE"), "%s", text)
}
