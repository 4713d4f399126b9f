package manual

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// project returns the pages and Go files of the module by path, without the folders that the go command skips.
var project = sync.OnceValues(func() (map[string]string, error) {
	top, files := os.DirFS("../../.."), map[string]string{}
	return files, fs.WalkDir(top, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil || name == ".":
			return err
		case name == "bin" && entry.IsDir(): // make site copies the pages there
			return fs.SkipDir
		case entry.IsDir():
			_, noModule := fs.Stat(top, name+"/go.mod")
			if base := entry.Name(); noModule == nil || base == "testdata" || base == "node_modules" || base[0] == '.' || base[0] == '_' {
				return fs.SkipDir
			}
		case path.Ext(name) == ".md" || path.Ext(name) == ".go":
			text, err := fs.ReadFile(top, name)
			files[name] = string(text)
			return err
		}
		return nil
	})
})

func files(t *testing.T, extension string) map[string]string {
	t.Helper()
	all, err := project()
	require.NoError(t, err)
	some := map[string]string{}
	for name, text := range all {
		if path.Ext(name) == extension {
			some[name] = text
		}
	}
	require.NotEmpty(t, some)
	return some
}

// code returns Go text without blank lines, comments, indentation and alignment. It starts and ends with a newline, so that only
// whole lines match.
func code(text string) string {
	var b strings.Builder
	b.WriteByte('\n')
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, " // ")
		if words := strings.Fields(line); len(words) > 0 && !strings.HasPrefix(words[0], "//") {
			b.WriteString(strings.Join(words, " ") + "\n")
		}
	}
	return b.String()
}

var (
	goBlock   = regexp.MustCompile("(?ms)^ *```go\n(.*?)^ *```")
	paragraph = regexp.MustCompile(`\n\s*(\.\.\.)?\n`)
)

func TestGoCodeOfPagesIsCompiled(t *testing.T) {
	var all strings.Builder
	for _, source := range files(t, ".go") {
		if !strings.HasPrefix(source, "//go:build ignore") {
			all.WriteString(code(source))
		}
	}
	compiled, checked := all.String(), 0
	for name, page := range files(t, ".md") {
		for _, block := range goBlock.FindAllStringSubmatch(page, -1) {
			for _, part := range paragraph.Split(block[1], -1) {
				checked++
				if !strings.Contains(compiled, code(part)) {
					t.Errorf("%s: no Go file has these lines. Correct them, or add them to excerpts_test.go:\n%s", name, part)
				}
			}
		}
	}
	require.Greater(t, checked, 100)
}

// exported parses the public packages, and returns their files as go doc sees them.
func exported(t *testing.T) map[string]*ast.File {
	t.Helper()
	hidden := regexp.MustCompile(`(^|/)internal/|_test\.go$|^(cmd|bench|examples)/`)
	parsed := map[string]*ast.File{}
	for name, source := range files(t, ".go") {
		if hidden.MatchString(name) {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.ParseComments|parser.SkipObjectResolution)
		require.NoError(t, err)
		ast.FileExports(file)
		parsed[name] = file
	}
	require.Contains(t, parsed, "ai/doc.go")
	return parsed
}

func TestGoDocCitesNoRuleNumbers(t *testing.T) {
	rule := regexp.MustCompile(`(?i)\brules?\s+\d+`)
	for name, file := range exported(t) {
		ast.Inspect(file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.FuncDecl:
				return n.Recv == nil || receiver(n).IsExported()
			case *ast.CommentGroup:
				assert.NotRegexp(t, rule, n.Text(), name)
			}
			return true
		})
	}
}

// receiver returns the name of a method's type.
func receiver(method *ast.FuncDecl) (name *ast.Ident) {
	for n := range ast.Preorder(method.Recv.List[0].Type) {
		if name, _ = n.(*ast.Ident); name != nil {
			break
		}
	}
	return name
}

// A name such as `ai.Find` or `repo.Tick` in the text of a page is declared by that package.
func TestPagesNameDeclarationsThatExist(t *testing.T) {
	declared := map[string]bool{}
	for _, file := range exported(t) {
		in := file.Name.Name + "."
		for n := range ast.Preorder(file) {
			switch n := n.(type) {
			case *ast.FuncDecl:
				if n.Recv == nil {
					declared[in+n.Name.Name] = true
				} else if in+receiver(n).Name == "ai.Repository" {
					declared["repo."+n.Name.Name] = true
				}
			case *ast.TypeSpec:
				declared[in+n.Name.Name] = true
			case *ast.ValueSpec:
				for _, name := range n.Names {
					declared[in+name.Name] = true
				}
			}
		}
	}
	qualified := regexp.MustCompile("`((?:accounts|ai|auth|client|do|groups|jobs|link|otpdtest|repo|server|uberdog|wire)\\.[A-Z]\\w*)")
	for name, page := range files(t, ".md") {
		if strings.HasPrefix(name, "docs/games/") && name != "docs/games/csharp.md" { // there, client is a C# variable
			for _, m := range qualified.FindAllStringSubmatch(page, -1) {
				assert.True(t, declared[m[1]], "%s names %s", name, m[1])
			}
		}
	}
}

// The tables of keywords.md have exactly the words that the parsers offer in their errors.
func TestKeywordsPageIsComplete(t *testing.T) {
	type Wrong struct {
		do.Object `do:"nosuch"`
	}
	_, ofField := fields.ParseTag("nosuch")
	var allowed []string
	for first, err := range map[string]error{"required": ofField, "aimove": do.NewRegistry().Class(Wrong{})} {
		require.ErrorContains(t, err, first)
		list := err.Error()[strings.Index(err.Error(), first):]
		allowed = append(allowed, strings.Fields(strings.NewReplacer(",", "", " and ", " ").Replace(list))...)
	}

	var listed []string
	row, word := regexp.MustCompile("(?m)^\\| ((?:`[a-z]+=?`(?:, )?)+) \\|"), regexp.MustCompile("[a-z]+=?")
	for _, m := range row.FindAllStringSubmatch(files(t, ".md")["docs/games/keywords.md"], -1) {
		listed = append(listed, word.FindAllString(m[1], -1)...)
	}
	require.ElementsMatch(t, allowed, listed)
}
