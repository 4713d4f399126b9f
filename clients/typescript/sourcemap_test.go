package typescript

import (
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
)

func TestStackTracesOfThePackageNameItsSources(t *testing.T) {
	tier.Integration(t)
	const script = `import('@otpd/client').then(otpd => otpd.connect('no address')).catch(e => console.log(e.stack))`

	node := exec.CommandContext(t.Context(), "node", "--enable-source-maps", "--eval", script)
	node.Dir = t.TempDir()
	require.NoError(t, os.CopyFS(node.Dir, Package))

	out, err := node.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Regexp(t, `src/connect\.ts:\d+`, string(out))
}

func TestServedModulesNameNoSourceMap(t *testing.T) {
	require.NotContains(t, string(Client)+string(Predict)+string(Tiles)+string(Tiled), "sourceMappingURL")
}
