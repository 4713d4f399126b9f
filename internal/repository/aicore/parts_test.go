package aicore

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// parts returns the fields of a State that embed *env, by the names of their types.
func parts(s *State) map[string]reflect.Value {
	all := map[string]reflect.Value{}
	for _, field := range reflect.ValueOf(s).Elem().Fields() {
		if field.Kind() == reflect.Struct && field.NumField() > 0 && field.Field(0).Type() == reflect.TypeFor[*env]() {
			all[field.Type().Name()] = field
		}
	}
	return all
}

// usedBy returns the types of the other parts that a part names, and requires that they are wired.
func usedBy(t *testing.T, part reflect.Value) (used []string) {
	state := reflect.TypeFor[State]()
	for f, value := range part.Fields() {
		isPart := func(g reflect.StructField) bool { return reflect.PointerTo(g.Type) == f.Type }
		if slices.ContainsFunc(slices.Collect(state.Fields()), isPart) {
			require.False(t, value.IsNil(), "wireParts does not fill in %s.%s", part.Type().Name(), f.Name)
			if !f.Anonymous {
				used = append(used, f.Type.Elem().Name())
			}
		}
	}
	return used
}

var partRow = regexp.MustCompile(`(?m)^//\t(\w+) {2,}\S.*?(?: {2,}(\w[\w ]*))?$`)

func TestDocSaysWhatEachPartUses(t *testing.T) {
	doc, err := os.ReadFile("doc.go")
	require.NoError(t, err)
	_, table, _ := strings.Cut(string(doc), " uses\n")
	table, _, _ = strings.Cut(table, "//\n")

	documented := map[string]string{}
	for _, row := range partRow.FindAllStringSubmatch(table, -1) {
		documented[row[1]] = row[2]
	}

	actual := map[string]string{}
	for name, part := range parts(New(Config{}, AIConfig{})) {
		actual[name] = strings.Join(usedBy(t, part), " ")
	}
	require.Equal(t, actual, documented)
}

// Objects and handlers have a field s for the State. No file with a part's methods may use that, or name the type.
func TestPartsDoNotReachTheState(t *testing.T) {
	all := parts(New(Config{}, AIConfig{}))
	paths, err := filepath.Glob("*.go")
	require.NoError(t, err)

	checked := 0
	for _, path := range slices.DeleteFunc(paths, func(p string) bool { return strings.HasSuffix(p, "_test.go") }) {
		files := token.NewFileSet()
		file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
		require.NoError(t, err)
		if !slices.ContainsFunc(file.Decls, func(d ast.Decl) bool { return all[receiverOf(d)].IsValid() }) {
			continue
		}

		checked++
		for node := range ast.Preorder(file) {
			if id, ok := node.(*ast.Ident); ok && (id.Name == "s" || id.Name == "State") {
				assert.Fail(t, "a part reaches the State", "%s: give it a field for what it uses",
					files.Position(id.Pos()))
			}
		}
	}
	require.GreaterOrEqual(t, checked, len(all))
}

// receiverOf returns the type of a method's receiver if that is a pointer, and otherwise "".
func receiverOf(d ast.Decl) string {
	fn, ok := d.(*ast.FuncDecl)
	if !ok || fn.Recv == nil {
		return ""
	}
	if pointer, ok := fn.Recv.List[0].Type.(*ast.StarExpr); ok {
		if id, ok := pointer.X.(*ast.Ident); ok {
			return id.Name
		}
	}
	return ""
}
