package mutation

import (
	"fmt"
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// root is the root of the module, seen from this package.
const root = "../../.."

// subject is a package whose conditions are broken, and the packages whose tests have to notice it. All are folders below the root.
type subject struct {
	dir   string
	tests []string
}

// condition is the condition of an if statement. Its mutant evaluates it, and goes on as if it were false.
type condition struct {
	subject    *subject
	file       string // below the root
	line       int
	start, end int    // in bytes
	in         string // the function
	text       string // on one line
}

// name identifies a condition without its line, which changes too often for a list. Equal conditions of one function share a name.
func (c condition) name() string { return c.file + " " + c.in + ": " + c.text }

func (c condition) String() string { return fmt.Sprintf("%s:%d %s: %s", c.file, c.line, c.in, c.text) }

// conditions returns all conditions of the files that are compiled on this system, in the order of the source.
func (s *subject) conditions(t *testing.T) (all []condition) {
	pkg, err := build.ImportDir(filepath.Join(root, s.dir), 0)
	require.NoError(t, err)
	for _, name := range pkg.GoFiles {
		file := path.Join(s.dir, name)
		source, err := os.ReadFile(filepath.Join(root, file))
		require.NoError(t, err)
		positions := token.NewFileSet()
		tree, err := parser.ParseFile(positions, file, source, parser.SkipObjectResolution)
		require.NoError(t, err)
		for _, declaration := range tree.Decls {
			in := "var"
			if f, ok := declaration.(*ast.FuncDecl); ok {
				in = f.Name.Name
			}
			for node := range ast.Preorder(declaration) {
				if statement, ok := node.(*ast.IfStmt); ok {
					from, to := positions.Position(statement.Cond.Pos()), positions.Position(statement.Cond.End())
					text := strings.Join(strings.Fields(string(source[from.Offset:to.Offset])), " ")
					all = append(all, condition{s, file, from.Line, from.Offset, to.Offset, in, text})
				}
			}
		}
	}
	return all
}

// switchboard is added to the package. All mutants are compiled into one program, and the environment says which one is on.
const switchboard = `package %s

import (
	"os"
	"strconv"
	"sync/atomic"
)

var (
	mutantOn, _    = strconv.Atoi(os.Getenv("OTPD_MUTANT"))
	mutantsReached [%d]atomic.Bool
)

func mutant(n int, holds bool) bool {
	if holds && !mutantsReached[n].Load() {
		reachMutant(n)
	}
	return holds && n != mutantOn
}

func reachMutant(n int) {
	mutantsReached[n].Store(true)
	if f, err := os.OpenFile(os.Getenv("OTPD_MUTANTS_REACHED"), os.O_WRONLY|os.O_APPEND, 0); err == nil {
		f.WriteString(strconv.Itoa(n) + "\n")
		f.Close()
	}
}
`

// instrument returns the files that have to be replaced or added, by their path below the root. Mutants are numbered from 1.
func (s *subject) instrument(t *testing.T, mutants []condition) map[string]string {
	type insertion struct {
		at   int
		text string
	}
	insertions := make(map[string][]insertion)
	for i, c := range mutants {
		insertions[c.file] = append(insertions[c.file], insertion{c.start, fmt.Sprintf("mutant(%d, ", i+1)}, insertion{c.end, ")"})
	}
	pkg, err := build.ImportDir(filepath.Join(root, s.dir), 0)
	require.NoError(t, err)
	files := map[string]string{path.Join(s.dir, "switchboard.go"): fmt.Sprintf(switchboard, pkg.Name, len(mutants)+1)}
	for file, list := range insertions {
		source, err := os.ReadFile(filepath.Join(root, file))
		require.NoError(t, err)
		// From the end, so that the offsets stay true, also where a condition has a function with further conditions in it.
		slices.SortFunc(list, func(a, b insertion) int { return b.at - a.at })
		for _, i := range list {
			source = slices.Insert(source, i.at, []byte(i.text)...)
		}
		files[file] = string(source)
	}
	return files
}
