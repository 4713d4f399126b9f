package console

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var update = flag.Bool("update", false, "rewrite page/shapes.d.ts")

// The page is type-checked against page/shapes.d.ts, so a change of the API that breaks the page fails
// make test-integration.
func TestTypesFollowTheAPI(t *testing.T) {
	var out strings.Builder
	out.WriteString("// Code generated from the Go types by go test ./internal/admin/console -run TestTypes -update. DO NOT EDIT.\n")
	api, daemon := declared(t, "../../operator/api"), declared(t, "../../daemon")
	var add func(name string) // the status is declared by the daemon
	add = func(name string) {
		if api[name] != nil || daemon[name] == nil {
			return
		}
		api[name] = daemon[name]
		for _, word := range regexp.MustCompile(`\b[A-Z]\w*`).FindAllString(typeScript(t, daemon[name]), -1) {
			add(word)
		}
	}
	add("Status")
	for _, name := range slices.Sorted(maps.Keys(api)) {
		fmt.Fprintf(&out, "\nexport type %s = %s\n", name, typeScript(t, api[name]))
	}
	if *update {
		require.NoError(t, os.WriteFile("page/shapes.d.ts", []byte(out.String()), 0o644))
	}
	committed, err := os.ReadFile("page/shapes.d.ts")
	require.NoError(t, err)
	require.Equal(t, out.String(), string(committed), "run this test with -update")
}

// declared returns the exported types of a package.
func declared(t *testing.T, dir string) map[string]ast.Expr {
	files, err := filepath.Glob(dir + "/*.go")
	require.NoError(t, err)
	all := map[string]ast.Expr{}
	for _, name := range slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		require.NoError(t, err)
		ast.Inspect(file, func(n ast.Node) bool {
			if spec, ok := n.(*ast.TypeSpec); ok && spec.Name.IsExported() {
				all[spec.Name.Name] = spec.Type
			}
			return true
		})
	}
	return all
}

// typeScript returns the type of the JSON of a Go type.
func typeScript(t *testing.T, e ast.Expr) string {
	switch e := e.(type) {
	case *ast.StarExpr:
		return typeScript(t, e.X)
	case *ast.ArrayType:
		return typeScript(t, e.Elt) + "[]"
	case *ast.MapType:
		return "Record<string, " + typeScript(t, e.Value) + ">"
	case *ast.StructType:
		return structType(t, e)
	}
	switch name := types.ExprString(e); name {
	case "string", "time.Time", "do.ID":
		return "string"
	case "bool":
		return "boolean"
	case "int", "int32", "int64", "uint8", "uint16", "uint32", "uint64", "float64", "do.Zone", "do.Partition":
		return "number"
	case "wire.Level":
		return "number"
	case "wire.Levels":
		return "{ oldest: number; newest: number }"
	case "json.RawMessage", "any":
		return "unknown"
	default:
		require.True(t, token.IsIdentifier(name) && token.IsExported(name), "what is the JSON of %s?", name)
		return name
	}
}

func structType(t *testing.T, s *ast.StructType) string {
	var embedded, members strings.Builder
	for _, f := range s.Fields.List {
		if f.Tag == nil {
			if len(f.Names) > 0 {
				require.False(t, f.Names[0].IsExported(), "%s has no json tag", f.Names[0])
				continue
			}
			embedded.WriteString(typeScript(t, f.Type) + " & ")
			continue
		}
		name, options, _ := strings.Cut(reflect.StructTag(strings.Trim(f.Tag.Value, "`")).Get("json"), ",")
		if name == "-" {
			continue
		}
		of := typeScript(t, f.Type)
		if strings.Contains(options, "string") {
			of = "string"
		}
		if strings.Contains(options, "omit") {
			name += "?"
		} else if _, ok := f.Type.(*ast.StarExpr); ok {
			of += " | null"
		}
		fmt.Fprintf(&members, "  %s: %s\n", name, of)
	}
	return embedded.String() + "{\n" + members.String() + "}"
}
