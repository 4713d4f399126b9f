package layout

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/tools/cover"

	"github.com/otpd/otpd/internal/rig/tier"
)

// pathStep is a function that ARCHITECTURE.md names, with its lines.
type pathStep struct {
	file, function string
	first, last    int
}

var (
	pathTest = regexp.MustCompile("`(TestPathOf\\w+)` in `otpdtest`")
	pathRow  = regexp.MustCompile("^\\| \\d+ \\|.*\\| `(\\S+\\.go)` \\| (`.+`) \\|$")
)

// readPaths returns the steps of each path, by the test that takes it. It fails if a file lacks a function.
func readPaths(t *testing.T) map[string][]pathStep {
	t.Helper()
	_, section, _ := strings.Cut(textOf(t, "ARCHITECTURE.md"), "\n## Four paths through the code\n")
	section, _, _ = strings.Cut(section, "\n## ")
	paths, test := map[string][]pathStep{}, ""
	for line := range strings.SplitSeq(section, "\n") {
		if named := pathTest.FindStringSubmatch(line); named != nil {
			test = named[1]
		}
		if !strings.HasPrefix(line, "| ") || strings.HasPrefix(line, "| |") {
			continue
		}
		row := pathRow.FindStringSubmatch(line)
		require.NotNil(t, row, "a step ends with a file and its functions: %s", line)
		declared := functionsOf(t, row[1])
		for name := range strings.SplitSeq(strings.ReplaceAll(row[2], "`", ""), ", ") {
			step, ok := declared[name]
			if assert.True(t, ok, "ARCHITECTURE.md names %s, which is not in %s", name, row[1]) {
				paths[test] = append(paths[test], step)
			}
		}
	}
	require.Len(t, paths, 4)
	return paths
}

// functionsOf returns the functions of a file by name. That of a method is Type.Method.
func functionsOf(t *testing.T, file string) map[string]pathStep {
	t.Helper()
	set := token.NewFileSet()
	parsed, err := parser.ParseFile(set, filepath.Join(root(t), file), nil, 0)
	require.NoError(t, err)
	all := map[string]pathStep{}
	for _, decl := range parsed.Decls {
		if f, ok := decl.(*ast.FuncDecl); ok {
			name := f.Name.Name
			if f.Recv != nil {
				receiver, _, _ := strings.Cut(types.ExprString(f.Recv.List[0].Type), "[")
				name = strings.TrimPrefix(receiver, "*") + "." + name
			}
			all[name] = pathStep{file, name, set.Position(f.Pos()).Line, set.Position(f.End()).Line}
		}
	}
	return all
}

func TestPathsNameFunctionsThatExist(t *testing.T) {
	for test := range readPaths(t) {
		require.True(t, hasTest(t, "otpdtest", test), "no %s in otpdtest", test)
	}
}

// It is long because it builds all cores again, with coverage counters.
func TestPathsNameFunctionsThatRun(t *testing.T) {
	tier.Long(t)
	paths, temp := readPaths(t), t.TempDir()
	run := func(name string, args ...string) {
		cmd := exec.CommandContext(t.Context(), name, args...)
		cmd.Dir = root(t)
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	var packages []string
	for _, steps := range paths {
		for _, step := range steps {
			packages = append(packages, "./"+path.Dir(step.file))
		}
	}
	slices.Sort(packages)
	program, profile := filepath.Join(temp, "otpdtest"), filepath.Join(temp, "profile")
	run("go", "test", "-c", "-vet=off", "-o", program, "-coverpkg", strings.Join(slices.Compact(packages), ","), "./otpdtest")
	for test, steps := range paths {
		run(program, "-test.run", "^"+test+"$", "-test.coverprofile", profile)
		files, err := cover.ParseProfiles(profile)
		require.NoError(t, err)
		blocks := map[string][]cover.ProfileBlock{}
		for _, f := range files {
			blocks[f.FileName] = f.Blocks
		}
		for _, step := range steps {
			ran := slices.ContainsFunc(blocks[module+"/"+step.file], func(b cover.ProfileBlock) bool {
				return b.Count > 0 && b.StartLine >= step.first && b.EndLine <= step.last
			})
			assert.True(t, ran, "%s does not run %s of %s", test, step.function, step.file)
		}
	}
}
