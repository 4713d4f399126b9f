package dev

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/otpd/otpd/do"
)

// schemaTimeout limits how long a game may take to print its schema. A main function that ignores the flag would run forever.
const schemaTimeout = 20 * time.Second

// build is the result of compiling the game once.
type build struct {
	program  string // each build has a file of its own, because Windows cannot replace a running program
	schema   *do.Schema
	embedded []string // absolute patterns of go:embed, and of the Go files of each package
	page     pageSource
	took     time.Duration
	finished time.Time // when the compiler was done
	err      error     // for the developer to read
}

// compile builds the game and asks it for its classes. So mistakes in tags and handlers show before the running game is stopped.
func compile(ctx context.Context, pkg string, number int) *build {
	b := &build{program: filepath.Join(buildDir, fmt.Sprintf("game-%d", number))}
	if runtime.GOOS == "windows" {
		b.program += ".exe"
	}
	var listed sync.WaitGroup
	listed.Go(func() { b.embedded = embedPatterns(ctx) })
	defer listed.Wait()

	args := []string{"build", "-buildvcs=false", "-o", b.program}
	if !strings.Contains(os.Getenv("GOFLAGS"), "-ldflags") {
		args = append(args, "-ldflags=-w") // links faster; stack traces need no debug information
	}
	began := time.Now()
	if out, err := command(ctx, "go", append(args, pkg)...).CombinedOutput(); err != nil {
		b.err = failure("The game does not compile", out, err)
		return b
	}
	b.finished = time.Now()
	b.took = b.finished.Sub(began)
	export := ""
	if listed.Wait(); needsExport(b.embedded) {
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
	return strings.FieldsFunc(strings.ReplaceAll(string(out), "/all:", "/"), func(r rune) bool { return r == '\n' })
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
