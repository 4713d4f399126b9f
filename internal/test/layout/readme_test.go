package layout

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// README shows parts of examples/hello: each of its Go blocks is in one of the files, unchanged.
func TestReadmeShowsHello(t *testing.T) {
	readme, err := os.ReadFile("../../../README.md")
	require.NoError(t, err)
	files, err := filepath.Glob("../../../examples/hello/*.go")
	require.NoError(t, err)
	var sources []string
	for _, f := range files {
		if strings.HasSuffix(f, "_test.go") {
			continue
		}
		b, err := os.ReadFile(f)
		require.NoError(t, err)
		sources = append(sources, string(b))
	}
	all := strings.Join(sources, "\n")
	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(string(readme), -1)
	require.NotEmpty(t, blocks)
	lines := 0
	for _, b := range blocks {
		require.Contains(t, all, b[1])
		lines += strings.Count(b[1], "\n")
	}
	require.LessOrEqual(t, lines, 30, "README promises thirty lines")
}
