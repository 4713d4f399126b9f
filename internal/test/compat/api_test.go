package compat

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"

	"github.com/otpd/otpd/internal/rig/tier"
)

// imported is what games and tools import, "..." with what is below it, and what programs put a cluster together from.
var imported = []string{
	"./ai/...", "./client/...", "./uberdog/...", "./do/...", "./fields/...", "./otpdtest/...", "./server", "./link", "./tracing",
	"./clientagent", "./database/...", "./messagedirector", "./migrate", "./stateserver", "./tiles/...",
}

// partly is what the packages above show parts of, by aliases, fields and results. Only these parts are compared.
var partly = []string{"./wire", "./internal/repository", "./internal/transport"}

// spoken is what else of package wire is for games and tools: why something was refused, and what clients and agents say,
// which is every type that is a Frame.
var spoken = []string{"Code", "Codes", "Error", "Reason", "Reasons", "Frame", "AppendFrame", "NextFrame", "PeekFrame"}

// between leads to what only otpd's own processes say to each other. That may change, though programs can send it, by
// ai.Repository.Request for example.
var between = []string{module + "/wire.Body", module + "/wire.Outbox", module + "/wire.Type"}

// Each package still has everything that a released one exported, with the same types, unless that release had marked it: see marked.
func TestAPIHasWhatItHad(t *testing.T) {
	eachRelease(t, func(t *testing.T, r *release) {
		old, err := load(must(t, r.source), must(t, releaseFlags))
		require.NoError(t, err)
		now := must(t, presentAPI)
		var broken []string
		own := ownNames(t, must(t, r.source))
		shown := shownBy(old, own)
		for path, was := range old {
			is := now[path]
			if is == nil {
				broken = append(broken, strings.TrimPrefix(path, module+"/")+": the package is gone")
				continue
			}
			broken = append(broken, incompatible(was, is, shown[path])...)
		}
		broken = slices.DeleteFunc(broken, func(change string) bool { return accepted(r.commit, change) || own.covers(change) })
		slices.Sort(broken)
		require.Empty(t, broken, "programs that were written for %s do not compile any more, or behave differently. Keep what was there, "+
			"as an alias or deprecated, and add the new beside it", r)
	})
}

// A package that programs can import is promised with the next release, so it has to be in one of the lists.
func TestEveryPublicPackageIsCompared(t *testing.T) {
	tier.Integration(t)
	out, err := run("../../..", "go", "list", "-f", `{{if ne .Name "main"}}{{.ImportPath}}{{end}}`, "./...")
	require.NoError(t, err)
	notForImport := regexp.MustCompile(`/internal(/|$)|^` + module + `/(examples|bench|clients|cmd)/`)
	public := slices.DeleteFunc(strings.Fields(string(out)), notForImport.MatchString)
	require.Contains(t, public, module+"/server")
	require.Empty(t, missing(public, slices.Collect(maps.Keys(must(t, presentAPI)))), "add them to the list imported")
}

// accepted reports whether a change since a release is one of the known exceptions. There are none for later releases.
func accepted(commit, change string) bool {
	if commit != firstRelease {
		return false
	}
	// The second release gave these three a function or a list. No struct can have those and be comparable.
	if name, ok := strings.CutSuffix(change, ": old is comparable, new is not"); ok {
		return slices.Contains([]string{"client: Config", "database: ServerConfig", "messagedirector: BusConfig"}, name)
	}
	// The roles have an alias of the common Refusal, with the fields that theirs had.
	return strings.Contains(change, ": Refusal: changed from Refusal to "+module+"/wire.Refusal")
}

var presentAPI = sync.OnceValues(func() (map[string]*types.Package, error) { return load("../../..", []string{"-buildvcs=false"}) })

// load gives the packages of a tree by path. Their types come from what the compiler exports, positions included.
func load(dir string, flags []string) (map[string]*types.Package, error) {
	patterns := slices.DeleteFunc(slices.Concat(imported, partly), func(pattern string) bool {
		_, err := os.Stat(filepath.Join(dir, strings.TrimSuffix(pattern, "...")))
		return err != nil // it came with a later release
	})
	mode := packages.NeedName | packages.NeedTypes | packages.NeedImports | packages.NeedDeps | packages.NeedExportFile
	all, err := packages.Load(&packages.Config{Mode: mode, Dir: dir, BuildFlags: flags}, patterns...)
	if err != nil {
		return nil, err
	}
	found := map[string]*types.Package{}
	var parts []*types.Package
	for _, p := range all {
		if len(p.Errors) > 0 {
			return nil, fmt.Errorf("%s: %v", p.PkgPath, p.Errors)
		}
		found[p.PkgPath] = p.Types
		if core := p.Imports[module+"/messagedirector"]; core != nil && p.Name == "messagedirector" {
			found[p.PkgPath] = asOnePackage(p.Types, core.Types)
		}
		for _, path := range cores {
			if core := p.Imports[path]; core != nil {
				parts = append(parts, core.Types)
			}
		}
	}
	for _, name := range []string{"Place", "Caller", "Invocation"} {
		declareIn(found[module+"/ai"], name)
	}
	for _, part := range parts {
		moveInto(found[module+"/internal/repository"], part)
	}
	return found, nil
}

// asOnePackage merges a public package with the internal one of the same name whose types it aliases, and returns the result.
// Programs see one package, but apidiff takes a type that has moved to another package for a different type, and does not look inside.
// Every type of core points to core, so that is changed in place: it gets the path and the names of the public package.
func asOnePackage(public, core *types.Package) *types.Package {
	*core = *types.NewPackage(public.Path(), public.Name())
	for _, name := range public.Scope().Names() {
		core.Scope().Insert(public.Scope().Lookup(name))
	}
	return core
}

// declareIn makes the internal type behind an alias a type of the alias's package. Programs knew it by that name alone, so they do not
// notice that a later release declares it there.
func declareIn(public *types.Package, name string) {
	if alias, ok := public.Scope().Lookup(name).(*types.TypeName); ok && alias.IsAlias() {
		named := types.Unalias(alias.Type()).(*types.Named)
		*named.Obj() = *types.NewTypeName(alias.Pos(), public, name, named)
	}
}

// cores were part of internal/repository in earlier releases.
var cores = []string{module + "/internal/repository/aicore", module + "/internal/repository/clientcore"}

// moveInto declares the exported types of part in whole, too, with their methods, so that apidiff looks inside them there.
// The types that other packages refer to get the path of whole, by which apidiff recognizes them.
func moveInto(whole, part *types.Package) {
	for _, name := range part.Scope().Names() {
		if o, ok := part.Scope().Lookup(name).(*types.TypeName); ok && o.Exported() && !o.IsAlias() {
			moved := types.NewTypeName(o.Pos(), whole, name, nil)
			types.NewNamed(moved, o.Type().Underlying(), slices.Collect(o.Type().(*types.Named).Methods()))
			whole.Scope().Insert(moved)
		}
	}
	*part = *types.NewPackage(whole.Path(), whole.Name())
}

// firstName is the exported name that a change is about: Config of "Config.URL: removed", Interest of "(*Interest).Wait: ...".
var firstName = regexp.MustCompile(`^\(?\*?([A-Za-z0-9_]+)`)

// incompatible lists the changes that break programs: all, or where names is given those of these names.
func incompatible(was, is *types.Package, names map[string]bool) (broken []string) {
	for _, c := range apidiff.Changes(was, is).Changes {
		name := firstName.FindStringSubmatch(c.Message)
		if !c.Compatible && (names == nil || name != nil && names[name[1]]) {
			broken = append(broken, strings.TrimPrefix(was.Path(), module+"/")+": "+c.Message)
		}
	}
	return broken
}

// shownBy lists, for the packages of partly, the names that programs see: types that they get from what they import, and
// the constants of these types. For the others it has nothing.
func shownBy(all map[string]*types.Package, own marked) map[string]map[string]bool {
	s := shown{all: all, own: own, names: map[string]map[string]bool{}, seen: map[types.Type]bool{}}
	for _, p := range partly {
		s.names[module+strings.TrimPrefix(p, ".")] = map[string]bool{}
	}
	for path, p := range all {
		for _, name := range p.Scope().Names() {
			if o := p.Scope().Lookup(name); o.Exported() && s.names[path] == nil && !own.has(path, name, "") {
				s.walk(o.Type())
			}
		}
	}
	wire := all[module+"/wire"]
	frame := wire.Scope().Lookup("Frame").Type().Underlying().(*types.Interface)
	for _, name := range wire.Scope().Names() {
		o := wire.Scope().Lookup(name)
		_, isType := o.(*types.TypeName)
		if slices.Contains(spoken, name) || isType && types.Implements(types.NewPointer(o.Type()), frame) {
			s.names[wire.Path()][name] = true
			s.walk(o.Type())
		}
	}
	for path, names := range s.names {
		for _, name := range all[path].Scope().Names() {
			if c, ok := all[path].Scope().Lookup(name).(*types.Const); ok && c.Exported() {
				if n, ok := c.Type().(*types.Named); ok && names[n.Obj().Name()] {
					names[name] = true
				}
			}
		}
	}
	return s.names
}

// shown walks from exported names to the types that one can get at from them.
type shown struct {
	all   map[string]*types.Package
	own   marked
	names map[string]map[string]bool // by package
	seen  map[types.Type]bool
}

func (s shown) walk(t types.Type) {
	t = types.Unalias(t)
	if s.seen[t] {
		return
	}
	s.seen[t] = true
	switch t := t.(type) {
	case *types.Named:
		s.named(t)
	case *types.Signature:
		s.walk(t.Params())
		s.walk(t.Results())
	case *types.Tuple:
		for v := range t.Variables() {
			s.walk(v.Type())
		}
	case *types.Struct:
		for f := range t.Fields() {
			if f.Exported() || f.Embedded() {
				s.walk(f.Type())
			}
		}
	case *types.Interface:
		for m := range t.Methods() {
			s.walk(m.Type())
		}
	case *types.Map:
		s.walk(t.Key())
		s.walk(t.Elem())
	case interface{ Elem() types.Type }: // pointer, slice, array, channel
		s.walk(t.Elem())
	}
}

func (s shown) named(t *types.Named) {
	o := t.Obj()
	if o.Pkg() == nil || s.all[o.Pkg().Path()] == nil || slices.Contains(between, t.String()) || s.own.has(o.Pkg().Path(), o.Name(), "") {
		return
	}
	if names := s.names[o.Pkg().Path()]; names != nil {
		names[o.Name()] = true
	}
	for a := range t.TypeArgs().Types() {
		s.walk(a)
	}
	s.walk(t.Underlying())
	for m := range t.Methods() {
		if m.Exported() && !s.own.has(o.Pkg().Path(), o.Name(), m.Name()) {
			s.walk(m.Type())
		}
	}
}

// The comparison is not blind: what it has to find is found, and nothing else.
func TestAPIComparisonSees(t *testing.T) {
	tier.Integration(t)
	now := must(t, presentAPI)
	names := shownBy(now, ownNames(t, "../../.."))
	for path, want := range map[string][]string{
		"wire":                {"Code", "CodeGone", "ReasonKicked", "ClientHello", "StateEstablished", "Error", "FrameType", "NextFrame"},
		"internal/repository": {"Interest", "Timer", "ObjectView"},
		"internal/transport":  {"Dialer"},
	} {
		for _, name := range want {
			require.True(t, names[module+"/"+path][name], "%s.%s is seen by programs", path, name)
		}
	}
	require.False(t, names[module+"/internal/repository"]["AI"], "the core is not")
	require.False(t, names[module+"/wire"]["CreateObject"], "nor is what processes say to each other")
	require.False(t, names[module+"/wire"]["ZoneState"], "nor what only the machinery shows")
	require.Nil(t, names[module+"/ai"], "all of it counts")
	p := now[module+"/do"]
	less := types.NewPackage(p.Path(), p.Name())
	for _, name := range p.Scope().Names() {
		if name != "Grid" {
			less.Scope().Insert(p.Scope().Lookup(name))
		}
	}
	require.Contains(t, fmt.Sprint(incompatible(p, less, nil)), "do: Grid: removed")
	require.Empty(t, incompatible(p, p, nil))
}

// importer gives the type checker its one package.
type importer struct{ *types.Package }

func (i importer) Import(string) (*types.Package, error) { return i.Package, nil }

func TestAPIComparisonLooksBehindAliases(t *testing.T) {
	check := func(path, source string, imports *types.Package) *types.Package {
		files := token.NewFileSet()
		file, err := parser.ParseFile(files, "bus.go", "package bus; "+source, 0)
		require.NoError(t, err)
		p, err := (&types.Config{Importer: importer{imports}}).Check(module+path, files, []*ast.File{file}, nil)
		require.NoError(t, err)
		return p
	}
	const config, serve = "type Config struct{ Port int }; ", "func (Config) Serve() {}"
	was := check("/bus", config+serve, nil)
	for source, want := range map[string][]string{
		config + serve + "; func Internal() {}": nil,
		config:                                  {"bus: Config.Serve: removed"},
		"type Config struct{ Port int; Routes []string }; " + serve: {"bus: Config: old is comparable, new is not"},
	} {
		core := check("/internal/bus", source, nil)
		is := asOnePackage(check("/bus", `import core "core"; type Config = core.Config`, core), core)
		require.Equal(t, want, incompatible(was, is, nil), source)
	}
	for source, want := range map[string][]string{config: nil, "type Config struct{}": {"bus: Config.Port: removed"}} {
		aliased := check("/bus", `import core "core"; type Config = core.Config`, check("/internal/bus", config, nil))
		declareIn(aliased, "Config")
		require.Equal(t, want, incompatible(aliased, check("/bus", source, nil), nil), source)
	}
	require.True(t, accepted(firstRelease, "client: Config: old is comparable, new is not"))
	require.False(t, accepted(firstRelease, "ai: Config: old is comparable, new is not"))
	require.False(t, accepted(latest().commit, "client: Config: old is comparable, new is not"))
}
