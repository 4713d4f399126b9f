package layout

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
)

// make test-integration would not know that such a test has more to do.
func TestNoTestLooksAtShortItself(t *testing.T) {
	for dir := range readPackages(t) {
		files, err := filepath.Glob(filepath.Join(root(t), dir, "*.go"))
		require.NoError(t, err)

		for _, file := range files {
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			require.False(t, strings.Contains(string(text), "testing."+"Short("), "%s: use tier.Integration", file)
		}
	}
}

func TestCITestsExactlyItsCloneInAFixedFolder(t *testing.T) {
	tier.Integration(t)
	home := t.TempDir()
	sh := func(script string) string {
		cmd := exec.Command("sh", "-ec", script, filepath.Join(root(t), ".ci"))
		cmd.Dir, cmd.Env = home, append(os.Environ(), "XDG_CACHE_HOME="+home, "MAKEFLAGS=--silent")
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
		return strings.Join(strings.Fields(strings.ReplaceAll(string(out), home+"/", "")), " ")
	}

	sh(`for clone in first second; do (
		git init --quiet $clone && cd $clone && cp -r "$0" . && touch $clone.txt
		printf 'test:\n\tls *.txt\ntest-integration:\n\ttouch litter.txt\n' >Makefile
		git add . && git -c user.name=test -c user.email=test@example.com commit --quiet --no-gpg-sign -m start
	) done`)
	require.Equal(t, "==> testing in otpd/ci first.txt", sh("first/.ci/run"))
	require.Equal(t, "==> testing in otpd/ci second.txt", sh("second/.ci/run"))

	require.Equal(t, "==> testing in first first.txt", sh("flock otpd/ci.lock first/.ci/run"))
	require.Equal(t, "==> testing in second new.txt second.txt", sh("touch second/new.txt; second/.ci/run"))
}
