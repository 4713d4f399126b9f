package scaffold

import (
	"cmp"
	"embed"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"
)

//go:embed all:templates
var templates embed.FS

const (
	manifestFile = "template.yaml"
	ownTestFile  = "template_test.go" // tests the template, not the game
	commonFolder = "_common"
	placeholder  = "mygame"
)

// manifest is a template.yaml.
type manifest struct {
	About   string   `yaml:"about"`
	Base    string   `yaml:"base"`
	Without []string `yaml:"without"`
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
		lines = append(lines, fmt.Sprintf("  %-6s %s", name, m.About))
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
		maps.DeleteFunc(files, func(file string, _ []byte) bool {
			return slices.ContainsFunc(m.Without, func(gone string) bool { return strings.HasPrefix(file+"/", gone+"/") })
		})
	}
	folder := "templates/" + name
	err := fs.WalkDir(templates, folder, func(file string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() && entry.Name() != manifestFile && entry.Name() != ownTestFile {
			files[strings.TrimPrefix(file, folder+"/")], err = templates.ReadFile(file)
		}
		return err
	})
	return files, err
}
