package dev

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/otpd/otpd/clients/typescript"
	"github.com/otpd/otpd/do"
)

// schemaTimeout limits how long a game may take to print its schema. A main function that ignores the flag would run forever.
const schemaTimeout = 20 * time.Second

// build is the result of compiling the game once.
type build struct {
	program  string // each build has a file of its own, because Windows cannot replace a running program
	schema   *do.Schema
	embedded []string // absolute patterns of go:embed, with their all:, and of the Go files of each package
	page     pageSource
	took     time.Duration
	finished time.Time // when the compiler was done
	err      error     // for the developer to read
}

// compile builds the game and asks it for its classes. So mistakes in tags and handlers show before the running game is stopped.
func compile(ctx context.Context, pkg string, number int, debug bool) *build {
	b := &build{program: filepath.Join(buildDir, fmt.Sprintf("game-%d", number))}
	if runtime.GOOS == "windows" {
		b.program += ".exe"
	}
	var listed sync.WaitGroup
	listed.Go(func() { b.embedded = embedPatterns(ctx) })
	defer listed.Wait()

	began := time.Now()
	if err := goBuild(ctx, pkg, b.program, debug); err != nil {
		b.err = err
		return b
	}
	b.finished = time.Now()
	b.took = b.finished.Sub(began)
	export := ""
	if listed.Wait(); needsExport(withoutAll(b.embedded)) {
		export = b.pagePath()
	}
	if b.schema, b.err = schemaOf(ctx, b.program, export); b.err == nil {
		b.page, b.err = readExport(export)
	}
	if b.err != nil {
		_ = os.Remove(b.program) // else it goes with the next removeBuilds
	}
	return b
}

// missingClone matches what the go command says if the folder of otpd in a game's go.mod is not there.
var missingClone = regexp.MustCompile(`github\.com/otpd/otpd@\S+: replacement directory (.+) does not exist`)

// goBuild compiles a main package into the file program.
func goBuild(ctx context.Context, pkg, program string, debug bool) error {
	args := []string{"build", "-buildvcs=false", "-o", program}
	if debug {
		args = append(args, "-gcflags=./...=-N -l") // only the game's packages, so that otpd is not compiled again
	} else if !strings.Contains(os.Getenv("GOFLAGS"), "-ldflags") {
		args = append(args, "-ldflags=-w") // links faster; stack traces need no debug information
	}

	out, err := command(ctx, "go", append(args, pkg)...).CombinedOutput()
	if missing := missingClone.FindSubmatch(out); missing != nil {
		advice := fmt.Appendf(nil, "go.mod expects a clone of otpd in %s. Put one there, or name yours:\n"+
			"go mod edit -replace github.com/otpd/otpd=FOLDER", missing[1])
		return failure("The game does not find otpd", advice, err)
	}
	if err != nil {
		return failure("The game does not compile", out, err)
	}
	return nil
}

// pagePath is where the game exports its page.
func (b *build) pagePath() string { return b.program + "-page" }

// schemaOf also has the game export its page, unless export is empty.
func schemaOf(ctx context.Context, program, export string) (*do.Schema, error) {
	ctx, cancel := context.WithTimeout(ctx, schemaTimeout)
	defer cancel()
	var errs bytes.Buffer
	cmd := command(ctx, program, "--print-schema")
	cmd.Stderr, cmd.Env = &errs, append(cmd.Environ(), pageVariable+"="+export)
	text, err := cmd.Output()
	if err != nil && ctx.Err() == nil {
		return nil, failure("The game compiles, but does not start", errs.Bytes(), err)
	}
	schema, err := do.ParseSchema(text)
	if err != nil || len(schema.Classes()) == 0 {
		return nil, failure("The game does not answer --print-schema: its main function must call server.Main, and print nothing before", text, err)
	}
	return schema, nil
}

func failure(what string, output []byte, err error) error {
	if output = bytes.TrimSpace(output); len(output) == 0 && err != nil {
		output = []byte(err.Error())
	}
	return fmt.Errorf("%s:\n\n%s", what, output)
}

// embedPatterns returns what the module's packages embed, and their own files. If the go command fails, the build says why.
func embedPatterns(ctx context.Context) []string {
	const format = `{{.Dir}}/*.go{{"\n"}}{{range .EmbedPatterns}}{{$.Dir}}/{{.}}{{"\n"}}{{end}}`
	out, _ := command(ctx, "go", "list", "-e", "-find", "-f", format, "./...").Output()
	return strings.FieldsFunc(string(out), func(r rune) bool { return r == '\n' })
}

// removeBuilds removes all programs and pages but those of keep, in which nil is allowed.
func removeBuilds(keep ...*build) {
	programs, _ := filepath.Glob(filepath.Join(buildDir, "game-*")) // the pattern is valid
	for _, program := range programs {
		if !slices.ContainsFunc(keep, func(b *build) bool { return b != nil && (b.program == program || b.pagePath() == program) }) {
			_ = os.RemoveAll(program) // the next call tries again
		}
	}
}

// clientDir is the folder in typesDir that has the npm package @otpd/client.
const clientDir = "client"

// writeTypes writes the game's types and the client library that they refer to, if the game has a project in JavaScript or TypeScript.
func writeTypes(dir string, schema *do.Schema, generate func(*do.Schema) ([]byte, error)) error {
	if !hasScripts(dir) {
		return nil
	}
	if err := writeTree(filepath.Join(dir, typesDir, clientDir), typescript.Package); err != nil {
		return err
	}
	types, err := generate(schema)
	if err != nil {
		return err
	}
	return writeIfChanged(filepath.Join(dir, typesDir, "game.ts"), types)
}

// writeTree copies a client library into a folder.
func writeTree(dir string, library fs.FS) error {
	return fs.WalkDir(library, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := fs.ReadFile(library, name)
		if err == nil && name == "package.json" {
			text, err = withoutTools(text)
		}
		if err != nil {
			return err
		}
		return writeIfChanged(filepath.Join(dir, name), text)
	})
}

// withoutTools removes from a package.json what builds the package. npm would install that for a package in a folder.
func withoutTools(text []byte) ([]byte, error) {
	var manifest map[string]json.RawMessage
	if err := json.Unmarshal(text, &manifest); err != nil {
		return nil, err
	}
	delete(manifest, "devDependencies")
	delete(manifest, "scripts")
	return json.MarshalIndent(manifest, "", "  ")
}

// writeIfChanged leaves an equal file alone, because Vite reloads the page when one is written. Readers never see half a file.
func writeIfChanged(path string, text []byte) error {
	if old, err := os.ReadFile(path); err == nil && bytes.Equal(old, text) {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
		return err
	}
	if err := os.WriteFile(path+"~", text, 0o666); err != nil {
		return err
	}
	return os.Rename(path+"~", path)
}
