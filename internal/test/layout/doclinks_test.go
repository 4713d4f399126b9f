package layout

import (
	"go/ast"
	"go/doc"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var (
	projectURL = regexp.MustCompile(`https://github\.com/otpd/otpd/(?:blob|tree)/main/([\w./-]*\w)(?:#([\w-]+))?`)
	barePage   = regexp.MustCompile(`\bdocs/[\w/-]+\.md`)
)

// parseFiles parses the Go files that match a pattern, with their comments.
func parseFiles(t *testing.T, dir, pattern string) []*ast.File {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(root(t), dir, pattern))
	require.NoError(t, err)

	var files []*ast.File
	set := token.NewFileSet()
	for _, path := range paths {
		file, err := parser.ParseFile(set, path, nil, parser.ParseComments)
		require.NoError(t, err)
		files = append(files, file)
	}
	return files
}

// publicComments returns the comments of a package and of its exported names.
func publicComments(t *testing.T, dir string) string {
	t.Helper()
	var text strings.Builder
	for _, file := range parseFiles(t, dir, "*.go") {
		ast.FileExports(file)
		ast.Inspect(file, func(node ast.Node) bool {
			switch node := node.(type) {
			case *ast.FuncDecl:
				return !testName.MatchString(node.Name.Name)
			case *ast.CommentGroup:
				text.WriteString(node.Text())
			}
			return true
		})
	}
	return text.String()
}

func TestLinksOfCommentsLeadSomewhere(t *testing.T) {
	top := root(t)
	pages := readPages(t, top)

	links := 0
	for dir := range readPackages(t) {
		if slices.Contains(strings.Split(dir, "/"), "internal") {
			continue
		}
		for _, m := range projectURL.FindAllStringSubmatch(publicComments(t, dir), -1) {
			links++
			_, err := os.Stat(filepath.Join(top, m[1]))
			assert.NoError(t, err, "%s links to %s", dir, m[0])
			if m[2] != "" {
				assert.True(t, anchors(pages[m[1]])[m[2]], "%s links to %s, which has no such heading", dir, m[0])
			}
		}
	}
	require.NotZero(t, links)
}

// pkg.go.dev makes a link of a URL, but not of a path.
func TestCommentsForGamesNamePagesByURL(t *testing.T) {
	for _, dir := range []string{"ai", "ai/groups", "ai/jobs", "client", "server", "otpdtest"} {
		rest := projectURL.ReplaceAllString(publicComments(t, dir), "")
		assert.Empty(t, barePage.FindAllString(rest, -1), "%s: put https://%s/blob/main/ before these", dir, module)
	}
}

// If an example uses a declaration from another file, pkg.go.dev does not show that, and readers cannot run it.
func TestExamplesForGamesAreWholePrograms(t *testing.T) {
	for _, dir := range []string{"ai", "client", "server", "otpdtest"} {
		examples := doc.Examples(parseFiles(t, dir, "*_test.go")...)
		assert.NotEmpty(t, examples, dir)
		for _, example := range examples {
			assert.NotNil(t, example.Play, "%s: Example%s needs more than its own file", dir, example.Name)
		}
	}
}
