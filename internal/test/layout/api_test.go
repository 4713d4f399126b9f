package layout

import (
	"go/ast"
	"go/doc"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// exportedFuncs returns the functions and methods that go doc shows of a package.
func exportedFuncs(t *testing.T, dir string) []*doc.Func {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(root(t), dir, "*.go"))
	require.NoError(t, err)
	set := token.NewFileSet()
	var files []*ast.File
	for _, path := range paths {
		if !strings.HasSuffix(path, "_test.go") {
			file, err := parser.ParseFile(set, path, nil, parser.ParseComments)
			require.NoError(t, err)
			files = append(files, file)
		}
	}
	p, err := doc.NewFromFiles(set, files, module+"/"+dir)
	require.NoError(t, err)
	all := p.Funcs
	for _, typ := range p.Types {
		all = append(append(all, typ.Funcs...), typ.Methods...)
	}
	require.NotEmpty(t, all, dir)
	return all
}

// textOf joins the files that match some patterns.
func textOf(t *testing.T, patterns ...string) string {
	t.Helper()
	var all strings.Builder
	for _, pattern := range patterns {
		paths, err := filepath.Glob(filepath.Join(root(t), pattern))
		require.NoError(t, err)
		require.NotEmpty(t, paths, pattern)
		for _, path := range paths {
			if name := filepath.Base(path); name != "protocol.md" && name != "errors.md" { // these have messages and codes with the same names
				text, err := os.ReadFile(path)
				require.NoError(t, err)
				all.Write(text)
			}
		}
	}
	return all.String()
}

// mention matches a function of package ai as the manual writes it. A name of one word, such as Send, needs its package or receiver.
func mention(f *doc.Func) *regexp.Regexp {
	before := map[string]string{
		"":            `\bai\.`,
		"*Repository": `\b(repo|Repository)\.`,
		"Session":     `\b[sS]ession(\(.*\))?\.`,
		"*History[V]": `\b(History|past)\.`,
	}[f.Recv]
	if before == "" {
		before = `\b` + strings.TrimPrefix(f.Recv, "*") + `\.`
	}
	if regexp.MustCompile(`.[A-Z]`).MatchString(f.Name) {
		before += "|`"
	}
	return regexp.MustCompile(`(` + before + `)` + f.Name + `\b`)
}

func TestEachFunctionOfAIIsInAGuideOrDeprecated(t *testing.T) {
	guides := textOf(t, "docs/games/*.md")
	models := textOf(t, "README.md", "docs/*/*.md", "ai/example_test.go", "examples/*/*.go", "cmd/otpd/internal/scaffold/templates/*/*.go")
	var missing []string
	for _, f := range exportedFuncs(t, "ai") {
		if strings.Contains(f.Doc, "\nDeprecated: ") {
			assert.Empty(t, mention(f).FindString(models), "it is deprecated, and still in the manual, an example or a template")
		} else if !mention(f).MatchString(guides) {
			missing = append(missing, f.Recv+"."+f.Name)
		}
	}
	require.Empty(t, missing, "name them in a page of docs/games, or deprecate them")
}

// A game can neither look up nor name a type of an internal package. Give the type a public name.
func TestSignaturesForGamesHaveNoInternalTypes(t *testing.T) {
	for _, dir := range []string{
		"ai", "ai/boards", "ai/jobs", "ai/groups", "ai/matchmaking", "client", "do", "link", "migrate", "otpdtest",
		"otpdtest/chaos", "server", "tracing", "uberdog",
	} {
		imports := readTypes(t, filepath.Join(root(t), dir)).imports
		for _, f := range exportedFuncs(t, dir) {
			for n := range ast.Preorder(f.Decl.Type) {
				if typ, ok := n.(*ast.SelectorExpr); ok {
					assert.NotContains(t, imports[typ.X.(*ast.Ident).Name], "/internal/", "%s.%s has a %s", dir, f.Name, typ.Sel)
				}
			}
		}
	}
}
