package compat

import (
	"go/ast"
	"go/doc"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
)

// mark, in the first sentence of a comment, keeps a package, type, function or constant out of a release's promise, with all that it contains.
const mark = "for otpd's own packages"

// marked has what one tree marks, as "stateserver", "do: Instance" and "do: Class.RowFields". A release is compared by its own marks, so a
// mark that is added later takes back no promise.
type marked map[string]bool

// has reports whether a member is marked, or its type or package. The later arguments may be empty.
func (m marked) has(path, name, member string) bool {
	path = strings.TrimPrefix(path, module+"/")
	return m[path] || m[path+": "+name] || m[path+": "+name+"."+member]
}

// changed finds package, name and member in "do: (*Class).RowFields: removed".
var changed = regexp.MustCompile(`^([^:]+): \(?\*?(\w+)(?:\[.*?\])?\)?(?:\.(\w+))?`)

// covers reports whether a change is one of something marked.
func (m marked) covers(change string) bool {
	at := changed.FindStringSubmatch(change)
	return at != nil && m.has(at[1], at[2], at[3])
}

// ownNames reads the marks of a tree's public packages.
func ownNames(t *testing.T, root string) marked {
	t.Helper()
	m := marked{}
	require.NoError(t, filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && notPublic.MatchString(entry.Name()) && path != root:
			return fs.SkipDir
		case !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go"):
			return nil
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		dir, err := filepath.Rel(root, filepath.Dir(path))
		m.read(filepath.ToSlash(dir), file)
		return err
	}))
	return m
}

var notPublic = regexp.MustCompile(`^(\..*|internal|testdata|examples|bench|clients|cmd)$`)

func (m marked) read(dir string, file *ast.File) {
	note := func(key string, comments ...*ast.CommentGroup) {
		for _, c := range comments {
			if strings.Contains(new(doc.Package).Synopsis(c.Text()), mark) {
				m[key] = true
			}
		}
	}
	note(dir, file.Doc)
	for _, decl := range file.Decls {
		switch decl := decl.(type) {
		case *ast.FuncDecl:
			note(dir+": "+receiverOf(decl)+decl.Name.Name, decl.Doc)
		case *ast.GenDecl:
			for _, spec := range decl.Specs {
				switch spec := spec.(type) {
				case *ast.TypeSpec:
					note(dir+": "+spec.Name.Name, decl.Doc, spec.Doc)
				case *ast.ValueSpec:
					for _, name := range spec.Names {
						note(dir+": "+name.Name, decl.Doc, spec.Doc)
					}
				}
			}
		}
	}
}

// receiverOf returns "Class." for a method of Class, and "" for a function.
func receiverOf(f *ast.FuncDecl) string {
	if f.Recv != nil {
		for n := range ast.Preorder(f.Recv.List[0].Type) {
			if name, ok := n.(*ast.Ident); ok {
				return name.Name + "."
			}
		}
	}
	return ""
}

func TestOnlyMachineryIsLeftOutOfThePromise(t *testing.T) {
	own := ownNames(t, "../../..")
	for change, want := range map[string]bool{
		"do: PlaceField: removed":               true,
		"do: PlaceMark: removed":                true,
		"do: (*Class).RowFields: removed":       true,
		"do: (*Instance).Prefetch: removed":     true,
		"do: (*Behaviour).ZoneHook: removed":    true,
		"do: Difference.Tighter: removed":       true,
		"database: Op.Repeatable: removed":      true,
		"stateserver: (*State).Zones: removed":  true,
		"database/sqldb: ConnectTime: removed":  true,
		"do: (*Class).Fields: removed":          false,
		"do: Class: removed":                    false,
		"do: Traits.Paged: removed":             false,
		"do: Event[T].Send: removed":            false,
		"ai: (*Repository).WakeZones: removed":  false,
		"wire: CodeAsleep: value changed to 70": false,
	} {
		require.Equal(t, want, own.covers(change), change)
	}
	var whole []string
	for key := range own {
		if !strings.Contains(key, ":") {
			whole = append(whole, key)
		}
	}
	require.ElementsMatch(t, []string{"stateserver", "clientagent", "database", "database/sqldb", "database/databasetest", "messagedirector"}, whole)
}

// The first three releases had no marks, and promised all that they exported.
func TestMarksTakeBackNoPromise(t *testing.T) {
	tier.Integration(t)
	for _, r := range releases[:3] {
		require.Empty(t, ownNames(t, must(t, r.source)), "marks in %s", r)
	}
}
