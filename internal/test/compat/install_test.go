package compat

import (
	"crypto/rand"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
)

// newGame makes a game without a clone.
const newGame = `go install ` + module + `/cmd/otpd@latest
otpd new mygame
cd mygame
go test`

// copyHello makes a game without otpd new.
const copyHello = `mkdir hello && cd hello
go mod init hello
go get ` + module + `@latest
cp "$(go list -m -f '{{.Dir}}' ` + module + `)"/examples/hello/*.go . && chmod u+w *.go
go mod tidy
go install .`

// If a proxy has the module, go install and otpd new make a game that passes its tests, and a copy of examples/hello
// can be played. They get the last commit, not the working tree. TestTutorial in cmd/otpd starts from a clone instead.
//
// They run with the user's module cache. The build cache knows packages by their directory, so with any other module cache all
// dependencies would be compiled a second time.
func TestGameIsMadeFromTheModule(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	version := "v0.0.0-installtest.x" + strings.ToLower(rand.Text()) // so that runs at the same time do not share it
	proxy := publish(t, version)
	cache := line(t, "go", "env", "GOMODCACHE")
	t.Cleanup(func() { evict(t, cache, version) })
	home, installed := t.TempDir(), side{bin: t.TempDir()}
	env := []string{
		"GOPROXY=file://" + proxy + "," + line(t, "go", "env", "GOPROXY"), "GONOPROXY=none", "GOSUMDB=off", "GOWORK=off",
		"PATH=" + installed.bin + string(os.PathListSeparator) + os.Getenv("PATH"), "GOBIN=" + installed.bin,
		"GOFLAGS=" + os.Getenv("GOFLAGS") + " -buildvcs=false " + quickLink,
	}
	for _, script := range []string{newGame, copyHello} {
		_, err := runWith(env, home, "sh", "-ec", script)
		require.NoError(t, err)
	}
	for _, game := range []string{"mygame", "hello"} {
		mod, err := os.ReadFile(filepath.Join(home, game, "go.mod"))
		require.NoError(t, err)
		require.Contains(t, string(mod), module+" "+version)
		require.NotContains(t, string(mod), "replace")
	}

	w := &world{t: t}
	w.serve(installed, t.TempDir(), nil)
	w.game = start(t, installed.program("hello"), "ai", w.join)
	w.game.until("the square and its bell", func() bool { return len(w.objects()) == 2 })
	start(t, installed.program("hello"), "ring", w.pin, w.addr).says("rung 1 times\n")
}

// line is the output of a command that prints one line.
func line(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := run("../../..", name, args...)
	require.NoError(t, err)
	return strings.TrimSpace(string(out))
}

// publish does what a module proxy does: it has the go command fetch a tag from a git URL, here HEAD in a local clone. It returns a
// directory that serves the module as a GOPROXY.
func publish(t *testing.T, version string) string {
	t.Helper()
	temp := t.TempDir()
	clone, cache := filepath.Join(temp, "otpd.git"), filepath.Join(temp, "modules")
	line(t, "git", "clone", "--quiet", "--bare", "--shared", "--no-tags", ".", clone)
	line(t, "git", "--git-dir="+clone, "update-ref", "refs/tags/"+version, line(t, "git", "rev-parse", "HEAD"))
	_, err := runWith([]string{
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url.file://" + clone + ".insteadOf", "GIT_CONFIG_VALUE_0=https://" + module,
		"GIT_ALLOW_PROTOCOL=file", "GOPROXY=direct", "GOSUMDB=off", "GOWORK=off", "GOMODCACHE=" + cache, "GOFLAGS=-modcacherw",
	}, temp, "go", "mod", "download", module+"@"+version)
	require.NoError(t, err)
	return filepath.Join(cache, "cache/download")
}

// evict removes a version of otpd from a module cache.
func evict(t *testing.T, cache, version string) {
	t.Helper()
	tree, downloads := filepath.Join(cache, module+"@"+version), filepath.Join(cache, "cache/download", module, "@v")
	require.NoError(t, filepath.WalkDir(tree, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return nil // there is no tree if the download failed
		}
		return os.Chmod(path, 0o700)
	}))
	files, err := filepath.Glob(filepath.Join(downloads, version+".*"))
	require.NoError(t, err)
	for _, path := range append(files, tree) {
		require.NoError(t, os.RemoveAll(path))
	}
	list := filepath.Join(downloads, "list")
	if versions, err := os.ReadFile(list); err == nil {
		if rest := strings.Replace(string(versions), version+"\n", "", 1); rest != "" {
			require.NoError(t, os.WriteFile(list, []byte(rest), 0o666))
		} else {
			require.NoError(t, os.Remove(list))
		}
	}
	for _, dir := range []string{downloads, filepath.Dir(downloads), filepath.Dir(filepath.Dir(downloads)), filepath.Dir(tree)} {
		_ = os.Remove(dir) // unless it holds other versions
	}
}
