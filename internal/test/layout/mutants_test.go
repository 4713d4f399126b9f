package layout

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
)

var mutantHeader = regexp.MustCompile(`^Rule: (\d+)\nFails: (\S+) (\w+)(?:/(\w+))?\nWrong: .+\n\n--- `)

// Each mutant names a rule and a test that exist. scripts/mutants.sh checks that the test finds it.
func TestMutantsNameTheirTests(t *testing.T) {
	paths, err := filepath.Glob("../../../testdata/mutants/*.patch")
	require.NoError(t, err)
	require.GreaterOrEqual(t, len(paths), 60)
	for _, path := range paths {
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		head := mutantHeader.FindStringSubmatch(string(text))
		require.NotNil(t, head, "%s: the header needs Rule, Fails and Wrong", path)
		rule, err := strconv.Atoi(head[1])
		require.NoError(t, err)
		require.LessOrEqual(t, rule, 172, path)
		if head[4] != "" {
			folder := "testdata"
			if head[3] == "TestStoredScenarios" {
				folder = "testdata/stored"
			}
			require.FileExists(t, filepath.Join("../../..", head[2], folder, head[4]+".txt"), path)
		}
		require.True(t, hasTest(t, head[2], head[3]), "%s: no %s in %s", path, head[3], head[2])
	}
}

// A mutant that no longer applies tests nothing. The options are those of scripts/mutants.sh.
func TestMutantsApply(t *testing.T) {
	tier.Integration(t) // it needs git
	paths, err := filepath.Glob("../../../testdata/mutants/*.patch")
	require.NoError(t, err)
	require.NotEmpty(t, paths)
	root, err := filepath.Abs("../../..")
	require.NoError(t, err)
	for _, path := range paths {
		check := exec.CommandContext(t.Context(), "git", "apply", "--check", "-C0", "--whitespace=nowarn", "testdata/mutants/"+filepath.Base(path))
		check.Dir = root
		// Inside another project's repository, git would skip the patch and succeed.
		check.Env = append(os.Environ(), "GIT_CEILING_DIRECTORIES="+filepath.Dir(root))
		if out, err := check.CombinedOutput(); err != nil {
			t.Errorf("%s no longer applies: update it to the changed code: %v\n%s", filepath.Base(path), err, out)
		}
	}
}
