package layout

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// typeDecls are the types that the files of a folder declare, with their methods.
type typeDecls struct {
	specs   map[string]*ast.TypeSpec
	docs    map[string]string
	methods map[string][]string
	imports map[string]string // paths by the last part
}

func readTypes(t *testing.T, dir string) typeDecls {
	t.Helper()
	d := typeDecls{specs: map[string]*ast.TypeSpec{}, docs: map[string]string{}, methods: map[string][]string{}, imports: map[string]string{}}
	files, err := filepath.Glob(filepath.Join(dir, "*.go"))
	require.NoError(t, err)
	for _, path := range files {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments)
		require.NoError(t, err)
		for _, spec := range file.Imports {
			p := strings.Trim(spec.Path.Value, `"`)
			d.imports[p[strings.LastIndexByte(p, '/')+1:]] = p
		}
		for _, decl := range file.Decls {
			d.add(decl)
		}
	}
	return d
}

func (d typeDecls) add(decl ast.Decl) {
	switch decl := decl.(type) {
	case *ast.GenDecl:
		for _, spec := range decl.Specs {
			if spec, ok := spec.(*ast.TypeSpec); ok {
				d.specs[spec.Name.Name], d.docs[spec.Name.Name] = spec, decl.Doc.Text()+spec.Doc.Text()
			}
		}
	case *ast.FuncDecl:
		if decl.Recv == nil {
			return
		}
		receiver := decl.Recv.List[0].Type
		if star, ok := receiver.(*ast.StarExpr); ok {
			receiver = star.X
		}
		if name, ok := receiver.(*ast.Ident); ok {
			d.methods[name.Name] = append(d.methods[name.Name], decl.Name.Name)
		}
	}
}

// members are the exported members of a type, and its methods but those that all errors and printed values have.
func (d typeDecls) members(name string) (out []string) {
	all := d.methods[name]
	var list *ast.FieldList
	switch t := d.specs[name].Type.(type) {
	case *ast.StructType:
		list = t.Fields
	case *ast.InterfaceType:
		list = t.Methods
	}
	if list != nil {
		for _, f := range list.List {
			for _, n := range f.Names {
				all = append(all, n.Name)
			}
		}
	}
	for _, n := range all {
		if ast.IsExported(n) && n != "Error" && n != "String" {
			out = append(out, n)
		}
	}
	return out
}

// go doc says nothing of a type behind a name of an internal package: so the comment at the name has to say what it has.
func TestNamesOfInternalTypesSayWhatTheyHave(t *testing.T) {
	top, seen := root(t), 0
	packages := readPackages(t)
	for _, path := range sortedPaths(packages) {
		if packages[path].name == "main" || strings.Contains("/"+path+"/", "/internal/") {
			continue
		}
		here := readTypes(t, filepath.Join(top, path))
		for name, spec := range here.specs {
			of, ok := spec.Type.(*ast.SelectorExpr)
			if !ok || !spec.Assign.IsValid() || !ast.IsExported(name) {
				continue
			}
			from, inside := strings.CutPrefix(here.imports[of.X.(*ast.Ident).Name], module+"/")
			if !inside || !strings.Contains("/"+from, "/internal/") {
				continue
			}
			seen++
			for _, member := range readTypes(t, filepath.Join(top, from)).members(of.Sel.Name) {
				require.Regexp(t, `\b`+regexp.QuoteMeta(member)+`\b`, here.docs[name], "%s: the comment at %s does not tell of its %s", path, name, member)
			}
		}
	}
	require.Positive(t, seen)
}
