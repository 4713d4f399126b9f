package console

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var update = flag.Bool("update", false, "rewrite page/shapes.d.ts")

// The page is type-checked against page/shapes.d.ts, so a change of the API that breaks the page fails make test.
func TestTypesFollowTheAPI(t *testing.T) {
	files, err := filepath.Glob("../api/*.go")
	require.NoError(t, err)
	var out strings.Builder
	out.WriteString("// Code generated from internal/admin/api by go test ./internal/admin/console -run TestTypes -update. DO NOT EDIT.\n")
	for _, name := range slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		require.NoError(t, err)
		ast.Inspect(file, func(n ast.Node) bool {
			if spec, ok := n.(*ast.TypeSpec); ok && spec.Name.IsExported() {
				fmt.Fprintf(&out, "\nexport type %s = %s\n", spec.Name, typeScript(t, spec.Type))
			}
			return true
		})
	}
	if *update {
		require.NoError(t, os.WriteFile("page/shapes.d.ts", []byte(out.String()), 0o644))
	}
	committed, err := os.ReadFile("page/shapes.d.ts")
	require.NoError(t, err)
	require.Equal(t, out.String(), string(committed), "run this test with -update")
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
			require.Empty(t, f.Names, "a field without a json tag")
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
