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

// L20.
func TestMakeInstall(t *testing.T) {
	tier.Integration(t)
	bin := t.TempDir()
	run := func(name string, args ...string) string {
		cmd := exec.Command(name, args...)
		cmd.Dir, cmd.Env = root(t), append(os.Environ(), "GOBIN="+bin)
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
		return strings.TrimSpace(string(out))
	}
	require.Contains(t, run("make", "--dry-run"), "go build")
	require.Contains(t, run("make", "--dry-run", "test"), "scripts/test.sh")
	// With the tests' own setting for cgo, or every package would be compiled a second time.
	run("make", "install", "CGO_ENABLED="+run("go", "env", "CGO_ENABLED"))
	require.Contains(t, run(filepath.Join(bin, "otpd"), "--help"), "Usage: otpd")
}
