package layout

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var listedFile = regexp.MustCompile(`(?m)^//\t(\w+\.go) `)

func TestDocListsEachFile(t *testing.T) {
	for _, dir := range []string{
		"clientagent", "stateserver", "internal/repository", "internal/repository/loop", "internal/repository/aicore",
		"internal/repository/aicore/courier", "internal/repository/clientcore",
	} {
		listed := []string{"doc.go"}
		for _, line := range listedFile.FindAllStringSubmatch(textOf(t, dir+"/doc.go"), -1) {
			listed = append(listed, line[1])
		}

		paths, err := filepath.Glob(filepath.Join(root(t), dir, "*.go"))
		require.NoError(t, err)
		var files []string
		for _, path := range paths {
			if !strings.HasSuffix(path, "_test.go") {
				files = append(files, filepath.Base(path))
			}
		}

		assert.ElementsMatch(t, files, listed, "%s/doc.go has to list each file once", dir)
	}
}
