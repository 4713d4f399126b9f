package compat

import (
	"go/doc"
	"go/types"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// This file decides which Go names a release documents, from that release's own tree. So a page that is changed later
// takes back no promise.

// undocumented matches the directories of which no user page shows a Go name.
var undocumented = regexp.MustCompile(`(^|/)internal(/|$)|^(examples|bench|clients|cmd)(/|$)|` +
	`^(stateserver|clientagent|messagedirector|database/databasetest|do/dc|fields)(/|$)`)

// byNameOnly are packages of otpd's machinery. A name of these is documented only if a page writes it with its package,
// or if a documented function needs it. Their types' members are free.
var byNameOnly = map[string][]string{
	"wire":           nil,
	"database":       {"Backend", "NewMemory"}, // for otpdtest.Database
	"database/sqldb": {"Open"},
}

func documentedPackages(t *testing.T, tree string) (dirs []string) {
	out, err := run(tree, "go", "list", "-find", "-f", `{{if ne .Name "main"}}{{.ImportPath}}{{end}}`, "./...")
	require.NoError(t, err)

	for importPath := range strings.FieldsSeq(string(out)) {
		if dir, ok := strings.CutPrefix(importPath, module+"/"); ok && !undocumented.MatchString(dir) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

var (
	// userPage matches the manual, the examples and the templates, without the tests that otpd runs on its examples.
	userPage = regexp.MustCompile(`^README\.md$|^docs/(games|operations)/.*\.md$|^examples/.*\.(md|go)$|` +
		`^cmd/otpd/internal/scaffold/templates/.*\.(md|go)\b|/example\w*_test\.go$`)
	testOfExample = regexp.MustCompile(`^examples/.*_test\.go$`)

	quotedInPage = regexp.MustCompile("`[^`\n]+`")
	exportedName = regexp.MustCompile(`(\w*\.)?\b([A-Z]\w*)(:)?`)
)

// pages has the Go names that a release's user pages show.
type pages struct {
	qualified map[string]bool // as "jobs.Handle"
	quoted    map[string]bool // "Handle", if the manual has it as code in a sentence or table, without a package
	selected  map[string]bool // "Keep", if it follows a dot or is the key in a literal
}

func readPages(t *testing.T, tree string) pages {
	p, files := pages{map[string]bool{}, map[string]bool{}, map[string]bool{}}, os.DirFS(tree)

	require.NoError(t, fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || !userPage.MatchString(name) || testOfExample.MatchString(name) {
			return err
		}

		text, err := fs.ReadFile(files, name)
		for _, m := range exportedName.FindAllStringSubmatch(string(text), -1) {
			p.qualified[m[1]+m[2]] = true
			p.selected[m[2]] = p.selected[m[2]] || m[1]+m[3] != ""
		}

		if path.Ext(name) == ".md" {
			code := strings.Join(quotedInPage.FindAllString(string(text), -1), " ")
			for _, m := range exportedName.FindAllStringSubmatch(code, -1) {
				p.quoted[m[2]] = p.quoted[m[2]] || m[1] == ""
			}
		}
		return err
	}))
	return p
}

// documented returns the names of an API that a program may rely on:
//
//   - the names that the pages show,
//   - the types that a program gets from these, and from the members that the pages show,
//   - all fields, methods and constants of these types.
//
// A name that is marked as deprecated, or as otpd's own, is never among them.
func documented(t *testing.T, all api, shown pages) map[string]bool {
	promise := promise{t: t, all: all, shown: shown, names: map[string]bool{}, seen: map[types.Type]bool{}}
	for name := range all {
		dir, short, _ := strings.Cut(name, ".")
		qualified := shown.qualified[path.Base(dir)+"."+short]

		if needed, ok := byNameOnly[dir]; ok {
			promise.names[name] = qualified || slices.Contains(needed, short)
		} else if qualified || shown.quoted[short] {
			promise.add(name)
		}
	}
	return promise.names
}

// promise collects documented names.
type promise struct {
	t     *testing.T
	all   api
	shown pages
	names map[string]bool
	seen  map[types.Type]bool
}

// add adds a name of a package, with its members.
func (p promise) add(name string) {
	if p.names[name] || p.marked(name) {
		return
	}
	p.names[name] = true
	p.follow(p.all[name].object.Type())

	for other, d := range p.all {
		if member, ok := strings.CutPrefix(other, name+"."); ok && !p.marked(other) {
			p.names[other] = true
			if p.shown.selected[member] || p.shown.quoted[member] {
				p.follow(d.object.Type())
			}
		}
	}
}

// follow adds the named types that a type is made of, by all names that they have, and their constants.
func (p promise) follow(t types.Type) {
	t = types.Unalias(t)
	if p.seen[t] {
		return
	}
	p.seen[t] = true

	switch t := t.(type) {
	case *types.Named:
		p.addNamesOf(t.Origin())
		for argument := range t.TypeArgs().Types() {
			p.follow(argument)
		}
		p.follow(t.Underlying())
	case *types.Signature:
		for v := range t.Params().Variables() {
			p.follow(v.Type())
		}
		for v := range t.Results().Variables() {
			p.follow(v.Type())
		}
	case interface{ Elem() types.Type }: // pointer, slice, array, map, channel
		p.follow(t.Elem())
	}
}

// addNamesOf adds the names of a type in the games' packages, and if it has any, its constants.
func (p promise) addNamesOf(t *types.Named) {
	var names, constants []string
	for name, d := range p.all {
		dir, _, _ := strings.Cut(name, ".")
		if _, machinery := byNameOnly[dir]; machinery || types.Unalias(d.object.Type()) != t {
			continue
		}

		switch d.object.(type) {
		case *types.TypeName:
			names = append(names, name)
		case *types.Const:
			constants = append(constants, name)
		}
	}

	if len(names) > 0 {
		for _, name := range append(names, constants...) {
			p.add(name)
		}
	}
}

// marked reports whether the comment of a name, or that of its group of constants, takes it out of the promise.
func (p promise) marked(name string) bool {
	at := p.all[name].at
	if strings.HasPrefix(at.Filename, "$GOROOT") || !at.IsValid() { // promoted from the standard library
		return false
	}
	source, err := os.ReadFile(at.Filename)
	require.NoError(p.t, err)
	above := strings.Split(string(source), "\n")[:at.Line-1]

	for i, line := range slices.Backward(above) {
		if line == "const (" && endsInMark(above[:i]) {
			return true
		}
		if line != "" && !strings.HasPrefix(line, "\t") { // the top level
			break
		}
	}
	return endsInMark(above)
}

// endsInMark reports whether some lines of source end in a comment with a mark.
func endsInMark(lines []string) bool {
	var comment string
	for _, line := range slices.Backward(lines) {
		text, ok := strings.CutPrefix(strings.TrimSpace(line), "//")
		if !ok {
			break
		}
		comment = strings.TrimSpace(text) + "\n" + comment
	}

	own := strings.Contains(new(doc.Package).Synopsis(comment), "for otpd's own packages")
	return own || strings.Contains("\n"+comment, "\nDeprecated:")
}
