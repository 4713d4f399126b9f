package mutation

import (
	"cmp"
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// verdict says what the tests made of a mutant.
type verdict string

const (
	noticed   verdict = "noticed"    // a test fails
	hangs     verdict = "hangs"      // a test takes far longer than it should; that counts as noticed
	survives  verdict = "survives"   // all tests pass, although the condition is true in some
	neverTrue verdict = "never true" // in no test
)

// test is one top-level test of a program with mutants.
type test struct {
	program, dir, name string
	takes              time.Duration // without a mutant
}

// trial has the test programs of a subject, with some mutants in them.
type trial struct {
	t       *testing.T
	scratch string
	reach   map[int][]test // by mutant: the tests in which its condition is true, the quickest first. No other test can notice it.
}

// newTrial builds the tests of a subject, and runs those that match a pattern without any mutant.
func newTrial(t *testing.T, s *subject, mutants []condition, pattern string) *trial {
	tr := &trial{t: t, scratch: t.TempDir(), reach: make(map[int][]test)}
	overlay := tr.overlay(s.instrument(t, mutants))
	for i, dir := range s.tests {
		program := filepath.Join(tr.scratch, strconv.Itoa(i)+".test")
		tr.output(".", "go", "test", "-c", "-vet=off", "-ldflags=-w", "-overlay", overlay, "-o", program, "./"+dir)
		for name := range strings.FieldsSeq(tr.output(dir, program, "-test.list", pattern)) {
			if !strings.HasPrefix(name, "Benchmark") {
				tr.record(test{program: program, dir: dir, name: name})
			}
		}
	}
	for _, tests := range tr.reach {
		slices.SortFunc(tests, func(a, b test) int { return cmp.Compare(a.takes, b.takes) })
	}
	return tr
}

// overlay writes files, and returns the path that go build -overlay takes.
func (tr *trial) overlay(files map[string]string) string {
	replace := make(map[string]string)
	for file, text := range files {
		replace[file] = filepath.Join(tr.scratch, filepath.Base(file))
		require.NoError(tr.t, os.WriteFile(replace[file], []byte(text), 0o600))
	}
	text, err := json.Marshal(map[string]any{"Replace": replace})
	require.NoError(tr.t, err)
	overlay := filepath.Join(tr.scratch, "overlay.json")
	require.NoError(tr.t, os.WriteFile(overlay, text, 0o600))
	return overlay
}

func (tr *trial) output(dir, program string, args ...string) string {
	cmd := exec.CommandContext(tr.t.Context(), program, args...)
	cmd.Dir = filepath.Join(root, dir)
	out, err := cmd.CombinedOutput()
	require.NoError(tr.t, err, "%s", out)
	return string(out)
}

// record runs a test without a mutant, and notes which conditions were true.
func (tr *trial) record(te test) {
	reached := filepath.Join(tr.scratch, "reached")
	require.NoError(tr.t, os.WriteFile(reached, nil, 0o600))
	start := time.Now()
	out, err := tr.command(tr.t.Context(), te, "OTPD_MUTANTS_REACHED="+reached).CombinedOutput()
	require.NoError(tr.t, err, "%s fails without any mutant:\n%s", te.name, out)
	te.takes = time.Since(start)
	list, err := os.ReadFile(reached)
	require.NoError(tr.t, err)
	for _, field := range slices.Compact(slices.Sorted(strings.FieldsSeq(string(list)))) {
		n, err := strconv.Atoi(field)
		require.NoError(tr.t, err)
		tr.reach[n] = append(tr.reach[n], te)
	}
}

// command runs a test. Memory is limited to 4 GiB, because a mutant may fill it. Properties get the same inputs each time, and a failing
// one is not minimized.
func (tr *trial) command(ctx context.Context, te test, setting string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "sh", "-c", `ulimit -d 4194304; exec "$@"`, "sh",
		te.program, "-test.short", "-test.failfast", "-test.run", "^"+regexp.QuoteMeta(te.name)+"$")
	cmd.Dir, cmd.WaitDelay = filepath.Join(root, te.dir), time.Second
	cmd.Env = append(os.Environ(), setting, "TMPDIR="+tr.scratch, "RAPID_SEED=1", "RAPID_SHRINKTIME=1ns", "RAPID_NOFAILFILE=true")
	return cmd
}

// judge switches on a mutant and runs tests until one notices it, whose name it returns. A test hangs if it takes ten times its
// usual time, and patience.
func (tr *trial) judge(mutant int, patience time.Duration) (v verdict, by string) {
	if len(tr.reach[mutant]) == 0 {
		return neverTrue, ""
	}
	for _, te := range tr.reach[mutant] {
		ctx, cancel := context.WithTimeout(tr.t.Context(), 10*te.takes+patience)
		err := tr.command(ctx, te, "OTPD_MUTANT="+strconv.Itoa(mutant)).Run()
		late := ctx.Err() != nil
		cancel()
		switch {
		case late:
			return hangs, te.name
		case err != nil:
			require.ErrorAs(tr.t, err, new(*exec.ExitError))
			return noticed, te.name
		}
	}
	return survives, ""
}
