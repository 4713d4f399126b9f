package compat

import (
	"archive/zip"
	"bytes"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
)

const module = "github.com/otpd/otpd"

//go:embed released.txt
var releasedText string

// The commits that some exceptions are limited to.
const (
	firstRelease  = "f83dee3336dd2b08cdce4364465953fb8121ea52"
	secondRelease = "ca94e5aaf2d37b3acdc78fec1d2cedca13ef3306"
)

// firstWithPlaces is the index of the first release that has persistent objects, and the database format 6.
const firstWithPlaces = 3

// firstWithLedger is the index of the first release that has a ledger, linked logins and pruning.
const firstWithLedger = 4

// firstWithMessages is the index of the first release that has durable messages, pools and players' records.
const firstWithMessages = 5

// release is a released commit. Its source and its programs are made when a test first needs them.
type release struct {
	commit string // the full hash
	source func() (string, error)
	built  func() (side, error)
}

// side is a source tree and the programs that were built from it.
type side struct{ src, bin string }

func (s side) program(name string) string { return filepath.Join(s.bin, name) }

// Set by TestMain.
var (
	releases []*release // oldest first
	checkout func() (side, error)

	withKeyword func() (side, error) // see buildWithKeyword
	withLevel   func() (side, error) // see buildNextLevel
)

func TestMain(m *testing.M) {
	temp, err := os.MkdirTemp("", "otpd-compat-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	for commit := range strings.FieldsSeq(releasedText) {
		r := &release{commit: commit}
		r.source = sync.OnceValues(func() (string, error) { return releasedSource(commit) })
		r.built = sync.OnceValues(func() (side, error) { return r.build(temp) })
		releases = append(releases, r)
	}
	checkout = sync.OnceValues(func() (side, error) { return buildNow(temp) })
	withKeyword = sync.OnceValues(func() (side, error) { return buildWithKeyword(temp) })
	withLevel = sync.OnceValues(func() (side, error) { return buildNextLevel(temp) })
	code := testpg.Main(m)
	if err := os.RemoveAll(temp); err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = max(code, 1)
	}
	os.Exit(code)
}

func (r *release) String() string { return r.commit[:8] }

// latest is the newest release.
func latest() *release { return releases[len(releases)-1] }

// eachOf runs a subtest for each of some releases. It may build them, so all but the latest are in the long tier.
func eachOf(t *testing.T, some []*release, test func(*testing.T, *release)) {
	tier.Integration(t)
	for _, r := range some {
		t.Run(r.String(), func(t *testing.T) {
			if r != latest() {
				tier.Long(t)
			}
			test(t, r)
		})
	}
}

// eachRelease is eachOf all releases.
func eachRelease(t *testing.T, test func(*testing.T, *release)) { eachOf(t, releases, test) }

// eachSinceSecond is eachRelease without the first, which had no world file and no cluster, and whose AI binaries are refused.
func eachSinceSecond(t *testing.T, test func(*testing.T, *release)) {
	eachOf(t, releases[1:], func(t *testing.T, r *release) {
		t.Parallel()
		test(t, r)
	})
}

// must returns what was made for all tests, or fails this one.
func must[T any](t *testing.T, made func() (T, error)) T {
	t.Helper()
	v, err := made()
	require.NoError(t, err)
	return v
}

// quickLink leaves out debug information, which takes about half of the linker's time. Packages are compiled as always.
const quickLink = "-ldflags=-w"

// buildNow builds the programs from this checkout.
func buildNow(temp string) (side, error) {
	src, err := filepath.Abs("../../..")
	s := side{src: src, bin: filepath.Join(temp, "now")}
	if err != nil {
		return s, err
	}
	_, err = run(s.src, "go", "build", "-buildvcs=false", quickLink, "-o", s.bin+"/", "./cmd/otpd",
		"./internal/test/compat/game", "./internal/test/compat/places", "./internal/test/compat/manor",
		"./internal/test/compat/post", "./internal/test/compat/quarry")
	if err != nil {
		err = fmt.Errorf("a program for a release does not compile any more, or the checkout does not: %w", err)
	}
	return s, err
}

// releaseFlags are the go command's flags in the tree of a release. It gets today's versions of its dependencies, which are compiled
// already, and its own packages are compiled without inlining, which is quicker. Only make test-all builds it as it was released.
func releaseFlags() ([]string, error) {
	if tier.All() {
		return []string{"-buildvcs=false"}, nil
	}
	mod, err := filepath.Abs("../../../go.mod")
	return []string{"-buildvcs=false", "-modfile=" + mod, "-gcflags=" + module + "/...=-l -dwarf=false"}, err
}

// hasPlaces reports whether package places compiles with the release.
func (r *release) hasPlaces() bool { return slices.Index(releases, r) >= firstWithPlaces }

// build builds the daemon of the release, and the games with the packages of the release.
func (r *release) build(temp string) (side, error) {
	src, err := r.source()
	s := side{src: src, bin: filepath.Join(temp, r.commit)}
	if err != nil {
		return s, err
	}
	// The games stand in the old tree by an overlay, under a name that no release has.
	const present = "internal/test/compat/present/"
	programs := []string{"./cmd/otpd", "./" + present + "game"}
	if r.hasPlaces() {
		programs = append(programs, "./"+present+"places")
	}
	if slices.Index(releases, r) >= firstWithLedger {
		programs = append(programs, "./"+present+"manor")
	}
	if slices.Index(releases, r) >= firstWithMessages {
		programs = append(programs, "./"+present+"post")
	}
	overlay := struct{ Replace map[string]string }{map[string]string{}}
	files, err := filepath.Glob("*/*.go")
	if err != nil {
		return s, err
	}
	for _, f := range files {
		path, err := filepath.Abs(f)
		if err != nil {
			return s, err
		}
		overlay.Replace[filepath.Join(src, present, f)] = path
	}
	text, err := json.Marshal(overlay)
	if err != nil {
		return s, err
	}
	list := s.bin + ".overlay.json"
	if err := os.WriteFile(list, text, 0o600); err != nil {
		return s, err
	}
	flags, err := releaseFlags()
	if err != nil {
		return s, err
	}
	build := []string{"build", quickLink, "-overlay", list, "-o", s.bin + "/"}
	_, err = run(src, "go", slices.Concat(build, flags, programs)...)
	if err != nil {
		err = fmt.Errorf("the daemon of %s and the games with its packages have to compile with %v: %w", r, flags, err)
	}
	return s, err
}

// releasedSource returns the directory with the tree of a released commit. It is always the same directory, so that the go
// command can use its cache. The first run creates it.
func releasedSource(commit string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		cache = os.TempDir() // a user without a home
	}
	cache = filepath.Join(cache, "otpd-compat")
	dir := filepath.Join(cache, commit)
	if _, err := os.Stat(dir); err == nil {
		return dir, nil
	}
	archive, err := run("../../..", "git", "archive", "--format=zip", commit)
	if err != nil {
		shallow, _ := run(".", "git", "rev-parse", "--is-shallow-repository")
		if strings.TrimSpace(string(shallow)) == "true" {
			return "", fmt.Errorf("the released commit %s is not in this shallow clone: run git fetch --unshallow, or clone with the whole history", commit)
		}
		return "", fmt.Errorf("the released commit %s is needed from the git history (git fetch origin %[1]s): %w", commit, err)
	}
	if err := os.MkdirAll(cache, 0o700); err != nil {
		return "", err
	}
	temp, err := os.MkdirTemp(cache, "new-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(temp)
	files, err := zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
	if err != nil {
		return "", err
	}
	if err := os.CopyFS(temp, files); err != nil {
		return "", err
	}
	if err := os.Rename(temp, dir); err != nil && !errors.Is(err, fs.ErrExist) { // another run was faster
		return "", err
	}
	return dir, nil
}

// run is the standard output of a command, whose error has what it said.
func run(dir, name string, args ...string) ([]byte, error) { return runWith(nil, dir, name, args...) }

// runWith is run with more environment variables.
func runWith(env []string, dir, name string, args ...string) ([]byte, error) {
	cmd := exec.Command(name, args...)
	var errs bytes.Buffer
	cmd.Dir, cmd.Stderr = dir, &errs
	cmd.Env = append(cmd.Environ(), env...)
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s %s: %w\n%s", name, args[0], err, errs.String())
	}
	return out, err
}
