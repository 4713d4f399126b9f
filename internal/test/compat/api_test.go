package compat

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/tools/go/packages"

	"github.com/otpd/otpd/internal/rig/tier"
)

// Each name that the last release documents is still there, with the same type: see documented_test.go.
func TestAPIHasWhatItHad(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	tree := must(t, releasedTree)
	dirs := documentedPackages(t, tree)
	was := loadAPI(t, tree, must(t, releaseFlags), dirs)
	promised := documented(t, was, readPages(t, tree))

	// The release's pages are read correctly. After a release, replace the examples that it lacks.
	for name, want := range map[string]bool{
		"ai.Query": true, "ai.Config.Grace": true, "ai.Interest.Wait": true, "ai.CodeGone": true, "do.Event.Send": true,
		"ai/boards.Entry.Rank": true, "wire.CodeGone": true, "database/sqldb.Open": true, "database.Backend": true,

		"ai.QueryBy": false, "ai.Repository.FlushRows": false, "do.Instance": false, "wire.Create": false,
		"database.Backend.Close": false, "database.Op": false,
	} {
		require.NotNil(t, was[name].object, name)
		require.Equal(t, want, promised[name], name)
	}

	maps.DeleteFunc(was, func(name string, _ declaration) bool { return !promised[name] })
	requireListedBreaks(t, "api", brokenNames(t, was, loadAPI(t, "../../..", []string{"-buildvcs=false"}, dirs)))
}

// api has the exported names of some packages, such as "ai/jobs.Config", and their members, such as
// "ai/jobs.Config.Keep". It does not show whether a type is an alias, or in which of otpd's packages it is declared.
type api map[string]declaration

type declaration struct {
	object types.Object
	at     token.Position
	form   string // what a program relies on
}

// brokenNames lists the names that are gone or have changed, without the members of a type that is listed.
func brokenNames(t *testing.T, was, is api) []string {
	var broken []string
	for name, old := range was {
		now, ok := is[name]
		if ok && now.form != old.form {
			t.Logf("%s was %s, and is %s", name, old.form, now.form)
		}
		if !ok || now.form != old.form {
			broken = append(broken, name)
		}
	}
	return outermost(broken, ".")
}

// loadAPI reads the packages in some directories of a tree from what the compiler exports.
func loadAPI(t *testing.T, tree string, flags, dirs []string) api {
	var patterns []string
	for _, dir := range dirs {
		if files, _ := filepath.Glob(filepath.Join(tree, dir, "*.go")); len(files) > 0 { // else all its names are gone
			patterns = append(patterns, "./"+dir)
		}
	}

	mode := packages.NeedName | packages.NeedTypes | packages.NeedExportFile
	config := &packages.Config{Mode: mode, Dir: tree, BuildFlags: flags, Fset: token.NewFileSet()}
	loaded, err := packages.Load(config, patterns...)
	require.NoError(t, err)

	var all []*types.Package
	for _, p := range loaded {
		require.Empty(t, p.Errors)
		all = append(all, p.Types)
	}
	return apiOf(config.Fset, all...)
}

func apiOf(files *token.FileSet, all ...*types.Package) api {
	a, names := api{}, aliasesIn(all)
	for _, p := range all {
		a.add(files, names, p)
	}
	return a
}

func (a api) add(files *token.FileSet, names typeNames, p *types.Package) {
	note := func(name string, o types.Object, form string) {
		if o.Exported() {
			a[name] = declaration{object: o, at: files.Position(o.Pos()), form: form}
		}
	}

	for _, name := range p.Scope().Names() {
		o := p.Scope().Lookup(name)
		name = strings.TrimPrefix(p.Path(), module+"/") + "." + name
		note(name, o, names.formOf(o))

		if _, ok := o.(*types.TypeName); ok && o.Exported() {
			for member, form := range names.membersOf(o.Type()) {
				note(name+"."+member.Name(), member, form)
			}
		}
	}
}

// typeNames has the name by which programs know a type that is declared under another name.
type typeNames map[*types.TypeName]string

// aliasesIn returns the names that some packages give to the types of otpd's internal packages.
func aliasesIn(all []*types.Package) typeNames {
	names := typeNames{}
	for _, p := range all {
		for _, name := range p.Scope().Names() {
			alias, ok := p.Scope().Lookup(name).(*types.TypeName)
			if !ok || !alias.Exported() {
				continue
			}

			named, ok := types.Unalias(alias.Type()).(*types.Named)
			if ok && named.Obj().Pkg() != nil && strings.Contains(named.Obj().Pkg().Path(), "/internal/") {
				names[named.Obj()] = min(name, cmp.Or(names[named.Obj()], name))
			}
		}
	}
	return names
}

// membersOf returns the fields and methods that a program can select in a type, with their forms.
func (n typeNames) membersOf(t types.Type) map[types.Object]string {
	members := map[types.Object]string{}
	for m := range types.NewMethodSet(types.NewPointer(t)).Methods() {
		members[m.Obj()] = "method of the pointer " + n.spell(m.Type())
	}
	for m := range types.NewMethodSet(t).Methods() {
		members[m.Obj()] = "method " + n.spell(m.Type())
	}

	var addFields func(types.Type)
	addFields = func(of types.Type) {
		s, ok := of.Underlying().(*types.Struct)
		if !ok {
			return
		}

		for f := range s.Fields() {
			if selected, _, _ := types.LookupFieldOrMethod(t, true, f.Pkg(), f.Name()); selected == f {
				members[f] = "field " + n.spell(f.Type())
			}
			if f.Embedded() {
				addFields(f.Type())
			}
		}
	}
	addFields(t)
	return members
}

// formOf describes a name of a package. The members of a type are compared one by one, so additions are free, and so
// is making a struct incomparable. An interface that programs can implement must not grow.
func (n typeNames) formOf(o types.Object) string {
	switch o := o.(type) {
	case *types.Const:
		return fmt.Sprintf("const %s = %s", n.spell(o.Type()), o.Val().ExactString())
	case *types.Var:
		return "var " + n.spell(o.Type())
	case *types.Func:
		return n.spell(o.Type())
	}

	form := "type"
	if generic, ok := o.Type().(interface{ TypeParams() *types.TypeParamList }); ok {
		form += n.spellTypeParams(generic.TypeParams())
	}

	switch t := o.Type().Underlying().(type) {
	case *types.Struct:
		return form + " struct"
	case *types.Interface:
		if slices.ContainsFunc(slices.Collect(t.Methods()), func(m *types.Func) bool { return !m.Exported() }) {
			return form + " sealed interface"
		}
	}
	return form + " " + n.spell(o.Type().Underlying())
}

// spell writes a type without what no program depends on: the names of parameters, aliases, and otpd's import paths.
func (n typeNames) spell(t types.Type) string {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		name := cmp.Or(n[t.Obj()], t.Obj().Name())
		if p := t.Obj().Pkg(); p != nil && !strings.HasPrefix(p.Path(), module) {
			name = p.Path() + "." + name
		}
		if t.TypeArgs().Len() > 0 {
			name += "[" + spellEach(slices.Collect(t.TypeArgs().Types()), n.spell) + "]"
		}
		return name
	case *types.Signature:
		params := n.spell(t.Params())
		if t.Variadic() {
			params += "..."
		}
		return fmt.Sprintf("func%s(%s) (%s)", n.spellTypeParams(t.TypeParams()), params, n.spell(t.Results()))
	case *types.Tuple:
		return spellEach(slices.Collect(t.Variables()), func(v *types.Var) string { return n.spell(v.Type()) })
	case *types.Interface:
		if !t.IsMethodSet() {
			return types.TypeString(t, func(*types.Package) string { return "" })
		}
		method := func(m *types.Func) string { return m.Name() + " " + n.spell(m.Type()) }
		return "interface{" + spellEach(slices.Collect(t.Methods()), method) + "}"
	case *types.TypeParam:
		return fmt.Sprint("T", t.Index())
	case *types.Pointer:
		return "*" + n.spell(t.Elem())
	case *types.Slice:
		return "[]" + n.spell(t.Elem())
	case *types.Map:
		return "map[" + n.spell(t.Key()) + "]" + n.spell(t.Elem())
	default:
		return types.TypeString(t, func(*types.Package) string { return "" })
	}
}

func (n typeNames) spellTypeParams(list *types.TypeParamList) string {
	if list.Len() == 0 {
		return ""
	}

	constraint := func(p *types.TypeParam) string { return n.spell(p.Constraint()) }
	return "[" + spellEach(slices.Collect(list.TypeParams()), constraint) + "]"
}

func spellEach[T any](all []T, one func(T) string) string {
	texts := make([]string, len(all))
	for i, element := range all {
		texts[i] = one(element)
	}
	return strings.Join(texts, ", ")
}

func TestAPIComparisonFindsOnlyBreaks(t *testing.T) {
	const was = `
		type Config struct{ Port int; inner }
		type inner struct{ Name string }
		func (Config) Serve(port int) {}
		type Hook interface{ Run() }
		const Limit = 3
		func Find[T any](c *Config, ids []int) (t T) { return }`

	compile := func(source string) api {
		files := token.NewFileSet()
		file, err := parser.ParseFile(files, "p.go", "package p;"+source, 0)
		require.NoError(t, err)
		p, err := new(types.Config).Check(module+"/p", files, []*ast.File{file}, nil)
		require.NoError(t, err)
		return apiOf(files, p)
	}

	for _, c := range []struct{ old, now, broken string }{
		{"Port int;", "Port int; Routes []string;", ""},
		{"port int", "number int", ""},
		{`\[T any\](.*)t T`, "[V any]${1}v V", ""},
		{"; inner }", "; Name string }", ""},
		{"type Hook ", "type Hook = hook; type hook ", ""},
		{"Port int", "Port uint", "p.Config.Port"},
		{"Name string", "name string", "p.Config.Name"},
		{`\(Config\)`, "(*Config)", "p.Config.Serve"},
		{"Config", "Settings", "p.Config p.Find"},
		{`Run\(\)`, "Run(); Stop()", "p.Hook"},
		{"= 3", "= 2", "p.Limit"},
		{"T any", "T comparable", "p.Find"},
		{`\[\]int`, "...int", "p.Find"},
	} {
		is := regexp.MustCompile(c.old).ReplaceAllString(was, c.now)
		require.NotEqual(t, was, is)
		require.ElementsMatch(t, strings.Fields(c.broken), brokenNames(t, compile(was), compile(is)), c.now)
	}
}
