package steptest

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/otpd/otpd/clients/typescript"
	"github.com/otpd/otpd/do/dc"
)

// A runner reads job.json in the folder that it is given, and writes the value after each step to results.json there.
var (
	//go:embed runner.mjs
	nodeRunner []byte
	//go:embed runner.gd
	godotRunner []byte
)

// patience ends a client whose step never returns.
const patience = 3 * time.Minute

var errNoTool = errors.New("a tool is missing")

// report fails or skips a test after an error.
func report(t testing.TB, err error) {
	t.Helper()
	if errors.Is(err, errNoTool) && os.Getenv("OTPD_TEST_TOOLS") != "required" {
		t.Skipf("steptest: %v", err)
	} else if err != nil {
		t.Errorf("steptest: %v", err)
	}
}

func findScripts(pattern string) ([]string, error) {
	files, err := filepath.Glob(pattern)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", pattern, err)
	}

	files = slices.DeleteFunc(files, func(file string) bool {
		known := slices.Contains([]string{".js", ".mjs", ".ts", ".gd"}, filepath.Ext(file))
		return !known || strings.HasSuffix(file, ".d.ts")
	})
	if len(files) == 0 {
		return nil, fmt.Errorf("no file in JavaScript, TypeScript or GDScript matches %s", pattern)
	}
	return files, nil
}

// check has the client's step in a file repeat the walk, and returns the first difference. work is an empty folder.
func (w *walk) check(ctx context.Context, file, work string) error {
	results, err := w.run(ctx, file, work)
	if err != nil {
		return err
	}
	if len(results) != len(w.steps) {
		return fmt.Errorf("%s has made %d of %d steps", file, len(results), len(w.steps))
	}

	for i, s := range w.steps {
		server, err := w.compared(unhex(s.after))
		if err != nil {
			return err
		}
		client, err := w.compared(unhex(results[i]))
		if err != nil {
			return fmt.Errorf("%s has other classes than the server; run otpd gen: %w", file, err)
		}

		if !bytes.Equal(server, client) {
			return fmt.Errorf("%s and the server differ in step %d; change both\n"+
				"before: %s\ninput:  %s\nserver: %s\nclient: %s",
				file, i+1, w.valueType.Text(unhex(s.Before)), w.inputType.Text(unhex(s.Input)),
				w.valueType.Text(unhex(s.after)), w.valueType.Text(unhex(results[i])))
		}
	}
	return nil
}

func unhex(s string) []byte {
	b, _ := hex.DecodeString(s) // what is missing then fails the check of its type
	return b
}

// run returns the client's value after each step, in hex.
func (w *walk) run(ctx context.Context, file, work string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()

	file, err := filepath.Abs(file)
	if err != nil {
		return nil, err
	}
	if err := w.writeJob(file, work); err != nil {
		return nil, err
	}

	runIn := runInNode
	if filepath.Ext(file) == ".gd" {
		runIn = runInGodot
	}
	if err := runIn(ctx, file, work); err != nil {
		return nil, err
	}
	watch(filepath.Dir(file))

	text, err := os.ReadFile(filepath.Join(work, "results.json"))
	if err != nil {
		return nil, err
	}
	var results []string
	err = json.Unmarshal(text, &results)
	return results, err
}

func (w *walk) writeJob(file, work string) error {
	schema, err := dc.BrowserSchema(w.schema)
	if err != nil {
		return err
	}

	job, err := json.Marshal(map[string]any{
		"file": file, "schema": json.RawMessage(schema), "className": w.class, "steps": w.steps, "data": w.data,
	})
	if err != nil {
		return fmt.Errorf("the rule's Data: %w", err)
	}
	return os.WriteFile(filepath.Join(work, "job.json"), job, 0o600)
}

// watch makes go test repeat the test when a file in a folder changes. Its cache knows only the files that the test's
// own process has looked at.
func watch(dir string) {
	_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && (entry.Name() == "node_modules" || entry.Name()[0] == '.') {
			return fs.SkipDir
		}
		_, _ = os.Stat(path)
		return nil
	})
}

func runInNode(ctx context.Context, file, work string) error {
	node, err := exec.LookPath("node")
	if err != nil {
		return fmt.Errorf("%w: install Node.js", errNoTool)
	}

	// The runner looks for Vite from the folder in which it runs.
	dir := filepath.Dir(file)
	if filepath.Ext(file) == ".ts" {
		if dir = folderWith("node_modules/vite", dir); dir == "" {
			return fmt.Errorf("%w: TypeScript needs Vite; run npm install", errNoTool)
		}
	}

	runner := filepath.Join(work, "runner.mjs")
	if err := os.WriteFile(runner, nodeRunner, 0o600); err != nil {
		return err
	}
	if err := os.CopyFS(filepath.Join(work, "node_modules/@otpd/client"), typescript.Package); err != nil {
		return err
	}
	return execute(ctx, dir, node, runner, work)
}

func runInGodot(ctx context.Context, file, work string) error {
	project := folderWith("project.godot", filepath.Dir(file))
	if project == "" {
		return fmt.Errorf("%s is in no Godot project", file)
	}
	godot, err := exec.LookPath(cmp.Or(os.Getenv("GODOT"), "godot"))
	if err != nil {
		return fmt.Errorf("%w: set GODOT to the path of Godot", errNoTool)
	}

	// Until a project has been imported, the engine does not know the names of its classes.
	if _, err := os.Stat(filepath.Join(project, ".godot/global_script_class_cache.cfg")); err != nil {
		if err := execute(ctx, project, godot, "--headless", "--import"); err != nil {
			return err
		}
	}

	runner := filepath.Join(work, "runner.gd")
	if err := os.WriteFile(runner, godotRunner, 0o600); err != nil {
		return err
	}
	return execute(ctx, project, godot, "--headless", "--quit", "--script", runner, "--", work)
}

// folderWith returns the nearest folder that has a file, from dir upward, or "".
func folderWith(file, dir string) string {
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, file)); err == nil {
			return dir
		}
	}
	return ""
}

// execute runs a program in a folder. Godot exits with 0 after a script's error, so the output counts, too.
func execute(ctx context.Context, dir, program string, args ...string) error {
	const maxOutput = 4000

	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err == nil && bytes.Contains(out, []byte("SCRIPT ERROR")) {
		err = errors.New("a script has failed")
	}

	if err != nil {
		return fmt.Errorf("%s: %w\n%s", filepath.Base(program), err, out[:min(len(out), maxOutput)])
	}
	return nil
}
