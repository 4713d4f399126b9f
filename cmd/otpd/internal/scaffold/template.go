package scaffold

import (
	"bytes"
	"cmp"
	"context"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/goccy/go-yaml"
	"golang.org/x/mod/modfile"
	"golang.org/x/mod/semver"
)

//go:embed all:templates
var templates embed.FS

const (
	manifestFile = "template.yaml"
	ownTestFile  = "template_test.go" // tests the template, not the game
	ownTestData  = "testdata"         // belongs to that file
	commonFolder = "_common"
	placeholder  = "mygame"

	// templatePackages begins the paths by which a template imports its own packages.
	templatePackages = otpdModule + "/cmd/otpd/internal/scaffold/templates/"
)

// manifest is a template.yaml.
type manifest struct {
	About   string   `yaml:"about"`
	Base    string   `yaml:"base"`
	Without []string `yaml:"without"`
	Borrow  loan     `yaml:"borrow"`
}

// loan names files that a template shares with another one.
type loan struct {
	From    string            `yaml:"from"`
	Files   []string          `yaml:"files"`
	Replace map[string]string `yaml:"replace"`
}

// addTo adds the borrowed files to those of a template.
func (l loan) addTo(files map[string][]byte) error {
	if l.From == "" {
		return nil
	}
	theirs, err := templateFiles(l.From)
	if err != nil {
		return err
	}

	var pairs []string
	for _, old := range slices.Sorted(maps.Keys(l.Replace)) {
		pairs = append(pairs, old, l.Replace[old])
	}
	replacer := strings.NewReplacer(pairs...)

	for file, text := range theirs {
		if !isAmong(file, l.Files) {
			continue
		}
		if ext := path.Ext(file); ext == ".go" || ext == ".js" {
			text = []byte(replacer.Replace(string(text)))
		}
		files[replacer.Replace(file)] = text
	}
	return nil
}

// isAmong reports whether a list has a file, or one of its folders.
func isAmong(file string, list []string) bool {
	return slices.ContainsFunc(list, func(name string) bool { return strings.HasPrefix(file+"/", name+"/") })
}

func readManifest(name string) (m manifest, err error) {
	text, err := templates.ReadFile("templates/" + name + "/" + manifestFile)
	if err != nil {
		return m, fmt.Errorf("there is no template %q. Choose one of these:\n%s", name, List())
	}
	if err := yaml.UnmarshalWithOptions(text, &m, yaml.Strict()); err != nil {
		return m, fmt.Errorf("template %s: %w", name, err)
	}
	return m, nil
}

// Names returns the names of all templates.
func Names() (names []string) {
	manifests, _ := fs.Glob(templates, "templates/*/"+manifestFile) // the pattern is valid
	for _, file := range manifests {
		names = append(names, path.Base(path.Dir(file)))
	}
	return names
}

// List describes the templates, one on each line.
func List() string {
	var lines []string
	for _, name := range Names() {
		m, _ := readManifest(name) // a test reads them all
		lines = append(lines, fmt.Sprintf("  %-7s %s", name, m.About))
	}
	return strings.Join(lines, "\n")
}

// templateFiles returns the contents of a template's files by their paths, with those of its base.
func templateFiles(name string) (map[string][]byte, error) {
	files := map[string][]byte{}
	if name != commonFolder {
		m, err := readManifest(name)
		if err != nil {
			return nil, err
		}
		if files, err = templateFiles(cmp.Or(m.Base, commonFolder)); err != nil {
			return nil, err
		}
		maps.DeleteFunc(files, func(file string, _ []byte) bool { return isAmong(file, m.Without) })
		if err := m.Borrow.addTo(files); err != nil {
			return nil, err
		}
	}
	folder := "templates/" + name
	err := fs.WalkDir(templates, folder, func(file string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Name() == ownTestData {
			return fs.SkipDir
		}
		if err == nil && !entry.IsDir() && entry.Name() != manifestFile && entry.Name() != ownTestFile {
			files[strings.TrimPrefix(file, folder+"/")], err = templates.ReadFile(file)
		}
		return err
	})
	return files, err
}

const (
	otpdModule = "github.com/otpd/otpd"
	goVersion  = "1.27.0" // that of otpd's go.mod
)

// source says where a game gets package otpd from: a version of the module, or a checkout.
type source struct {
	version string
	sum     string // of the version, if it is known
	dir     string // absolute; empty for a version
}

// findSource returns the source of the running program, so that the game is built with the same otpd.
func findSource(checkout string) (source, error) {
	if checkout != "" {
		dir, err := filepath.Abs(checkout)
		if err != nil || !isCheckout(dir) {
			return source{}, fmt.Errorf("--otpd: %s is not a checkout of otpd", checkout)
		}
		return source{dir: dir}, nil
	}
	var own debug.Module
	if info, ok := debug.ReadBuildInfo(); ok {
		own = info.Main
	}
	if own.Sum != "" { // go install with a version
		return source{version: own.Version, sum: own.Sum}, nil
	}
	_, compiled, _, _ := runtime.Caller(0) // not absolute after -trimpath
	program, _ := os.Executable()
	here, _ := os.Getwd()
	for _, dir := range []string{compiled, program, here} {
		for ; filepath.IsAbs(dir) && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
			if isCheckout(dir) {
				return source{dir: dir}, nil
			}
		}
	}
	return fetchableSource(own.Version)
}

var errNoSource = errors.New("a game is built with the source of otpd, which was not found: " +
	"clone otpd, and name the clone's folder with --otpd")

// lookupTime is how long the go command may look for a version of otpd.
const lookupTime = 20 * time.Second

// fetchableSource returns a version of the module if the go command can get it, as from a company's own proxy.
func fetchableSource(version string) (source, error) {
	if !semver.IsValid(version) || semver.Build(version) != "" { // built with changes
		return source{}, errNoSource
	}

	ctx, cancel := context.WithTimeout(context.Background(), lookupTime)
	defer cancel()
	if err := exec.CommandContext(ctx, "go", "list", "-m", "-mod=readonly", otpdModule+"@"+version).Run(); err != nil {
		return source{}, errNoSource
	}
	return source{version: version}, nil
}

func isCheckout(dir string) bool {
	text, err := os.ReadFile(filepath.Join(dir, "go.mod"))
	return err == nil && modfile.ModulePath(text) == otpdModule
}

// moduleFiles returns a game's go.mod and go.sum, which go mod tidy completes.
func (s source) moduleFiles(module string) (mod, sum []byte, err error) {
	mod = fmt.Appendf(nil, "module %s\n\ngo %s\n\n", module, goVersion)
	if s.dir == "" {
		if s.sum != "" {
			sum = fmt.Appendf(nil, "%s %s %s\n", otpdModule, s.version, s.sum)
		}
		return fmt.Appendf(mod, "require %s %s\n", otpdModule, s.version), sum, nil
	}
	mod = fmt.Appendf(mod, "require %s v0.0.0\n\nreplace %[1]s => %s\n", otpdModule, modfile.AutoQuote(s.dir))
	sum, err = os.ReadFile(filepath.Join(s.dir, "go.sum"))
	return mod, sum, err
}

// ForeignWorkspace returns the go.work that applies in a module's folder without listing it, or "". Go refuses to build such a module.
func ForeignWorkspace(ctx context.Context, dir string) string {
	cmd := exec.CommandContext(ctx, "go", "env", "GOWORK")
	cmd.Dir = dir
	out, _ := cmd.Output() // a go command that fails says so at the first build
	file := string(bytes.TrimSpace(out))
	text, err := os.ReadFile(file)
	if err != nil || file == "off" {
		return ""
	}
	work, err := modfile.ParseWork(file, text, nil)
	if err != nil {
		return file
	}
	module, _ := os.Stat(dir) // nil is the same as no file
	for _, use := range work.Use {
		if !filepath.IsAbs(use.Path) {
			use.Path = filepath.Join(filepath.Dir(file), use.Path)
		}
		if used, err := os.Stat(use.Path); err == nil && os.SameFile(used, module) {
			return ""
		}
	}
	return file
}
