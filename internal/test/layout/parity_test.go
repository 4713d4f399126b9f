package layout

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var parityRow = regexp.MustCompile(`(?m)^\| ([KEPLT]\d+) \| .* \| (works|by other means|part|planned) \|(.*)\|$`)

// A row of parity.md that "works" names tests ("package TestName") or scenarios. One that says "by other means" names
// the means and, after a colon, tests, scenarios or other files.
func TestParityRowsNameWhatShowsThem(t *testing.T) {
	page, err := os.ReadFile("parity.md")
	require.NoError(t, err)
	rows := parityRow.FindAllStringSubmatch(string(page), -1)
	require.Equal(t, 143, len(rows), "one row for each capability")
	for _, r := range rows {
		id, state, shown := r[1], r[2], strings.TrimSpace(r[3])
		switch state {
		case "planned":
			continue
		case "part":
			require.NotEmpty(t, shown, "%s: say what is there", id)
			continue
		case "by other means":
			i := strings.LastIndex(shown, ": ")
			require.Positive(t, i, "%s: name the means and, after a colon, what shows it", id)
			shown = shown[i+2:]
		}
		for evidence := range strings.SplitSeq(shown, ", ") {
			if dir, name, isTest := strings.Cut(evidence, " "); isTest {
				require.True(t, hasTest(t, dir, name), "%s: no %s in %s", id, name, dir)
				continue
			}
			require.FileExists(t, filepath.Join("../../..", evidence), id)
			if state == "works" {
				require.Contains(t, evidence, "testdata/", "%s: only a test or a scenario shows that something works", id)
			}
		}
	}
}

// hasTest reports whether a directory of the module has a test function.
func hasTest(t *testing.T, dir, name string) bool {
	files, err := filepath.Glob(filepath.Join("../../..", dir, "*_test.go"))
	require.NoError(t, err)
	for _, f := range files {
		source, err := os.ReadFile(f)
		require.NoError(t, err)
		if strings.Contains(string(source), "func "+name+"(") {
			return true
		}
	}
	return false
}
