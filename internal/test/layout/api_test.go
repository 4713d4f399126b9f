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

// docOf returns what go doc shows of a package.
func docOf(t *testing.T, dir string) *doc.Package {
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
	return p
}

// exportedFuncs returns the functions and methods that go doc shows of a package.
func exportedFuncs(t *testing.T, dir string) []*doc.Func {
	t.Helper()
	p := docOf(t, dir)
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

func TestEachFunctionOfAIIsInAGuide(t *testing.T) {
	guides := textOf(t, "docs/games/*.md")
	var missing []string
	for _, f := range exportedFuncs(t, "ai") {
		if !mention(f).MatchString(guides) {
			missing = append(missing, f.Recv+"."+f.Name)
		}
	}
	require.Empty(t, missing, "name them in a page of docs/games, or unexport them")
}

// forGames are the packages that games import. do/dc is for otpd's commands.
var forGames = regexp.MustCompile(
	`^(do$|(ai|calendar|client|link|migrate|otpdtest|server|tables|tiles|tracing|uberdog)(/|$))`)

// shownComments returns the comments that go doc -all shows of a package, including those of struct members.
func shownComments(p *doc.Package) []string {
	comments := []string{p.Doc}
	add := func(text string, shown ast.Node) {
		comments = append(comments, text)
		for n := range ast.Preorder(shown) {
			if group, ok := n.(*ast.CommentGroup); ok {
				comments = append(comments, group.Text())
			}
		}
	}

	values, funcs := slices.Concat(p.Consts, p.Vars), p.Funcs
	for _, typ := range p.Types {
		add(typ.Doc, typ.Decl)
		values = slices.Concat(values, typ.Consts, typ.Vars)
		funcs = slices.Concat(funcs, typ.Funcs, typ.Methods)
	}
	for _, v := range values {
		add(v.Doc, v.Decl)
	}
	for _, f := range funcs {
		add(f.Doc, f.Decl.Type)
	}
	return comments
}

// go doc is a game's reference. What only otpd needs belongs in internal, and no name is kept for older programs.
func TestGoDocForGamesHasOnlyNamesForGames(t *testing.T) {
	unwanted := regexp.MustCompile(`(?i)own\s+packages|Deprecated:`)
	var checked []string
	for _, dir := range sortedPaths(readPackages(t)) {
		if !forGames.MatchString(dir) || strings.Contains(dir+"/", "/internal/") {
			continue
		}

		checked = append(checked, dir)
		for _, comment := range shownComments(docOf(t, dir)) {
			assert.NotRegexp(t, unwanted, comment, dir)
		}
	}
	require.Subset(t, checked, []string{"do", "ai", "ai/jobs", "tiles/tiled", "uberdog/auth/accounts"})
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
