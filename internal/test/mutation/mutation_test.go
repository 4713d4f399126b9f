package mutation

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
)

var (
	count    = flag.Int("mutants", 0, "how many random conditions to break")
	seed     = flag.Uint64("seed", 1, "which ones")
	among    = flag.String("among", "", "only conditions whose `FILE:LINE FUNCTION: CONDITION` matches this regular expression")
	only     = flag.String("tests", ".", "only tests that match this regular expression")
	patience = flag.Duration("patience", 20*time.Second, "how long a test may take beyond ten times its usual time")
)

// wanted is the share of mutants that the tests have to notice, in percent.
const wanted = 80

// engines has the tests of what an AI and a client share.
var engines = []string{"internal/repository", "internal/repository/aicore", "internal/repository/clientcore"}

var subjects = []*subject{
	{"stateserver", []string{"stateserver"}},
	{"clientagent", []string{"clientagent"}},
	{"database", []string{"database"}},
	{"internal/repository", engines},
	{"internal/repository/loop", append([]string{"internal/repository/loop"}, engines...)},
	{"internal/repository/aicore", []string{"internal/repository/aicore"}},
	{"internal/repository/clientcore", []string{"internal/repository/clientcore"}},
	{"internal/daemon/placement", []string{"internal/daemon/placement"}},
	{"internal/admin", []string{"internal/admin"}},
	{"internal/admin/accounts", []string{"internal/admin"}},
	{"internal/admin/gifts", []string{"internal/admin/gifts", "internal/admin"}},
	{"internal/admin/history", []string{"internal/admin/history", "internal/admin"}},
	{"internal/admin/moderation", []string{"internal/admin"}},
}

func allConditions(t *testing.T) (all []condition) {
	for _, s := range subjects {
		all = append(all, s.conditions(t)...)
	}
	return all
}

// shortcuts returns the names of the conditions that only save work, so that no test of behaviour can notice their mutants.
func shortcuts(t *testing.T) map[string]bool {
	files, err := filepath.Glob("testdata/shortcuts/*.txt")
	require.NoError(t, err)
	names := make(map[string]bool)
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		for line := range strings.Lines(string(text)) {
			name, reason, _ := strings.Cut(strings.TrimSpace(line), " # ")
			require.NotEmpty(t, reason, "%s: a line is FILE FUNCTION: CONDITION # REASON, not %q", file, line)
			names[name] = true
		}
	}
	return names
}

func TestShortcutsExist(t *testing.T) {
	missing := shortcuts(t)
	for _, c := range allConditions(t) {
		delete(missing, c.name())
	}
	require.Empty(t, missing, "testdata/shortcuts lists conditions that are gone")
}

func TestRandomMutants(t *testing.T) {
	if *count == 0 {
		t.Skip("a measurement: run make mutation, or pass -mutants")
	}
	filter, listed := regexp.MustCompile(*among), shortcuts(t)
	sample := slices.DeleteFunc(allConditions(t), func(c condition) bool { return listed[c.name()] || !filter.MatchString(c.String()) })
	require.NotEmpty(t, sample, "no condition matches -among")
	rand.New(rand.NewPCG(*seed, 0)).Shuffle(len(sample), func(i, j int) { sample[i], sample[j] = sample[j], sample[i] })
	sample = sample[:min(*count, len(sample))]
	total := make(tally)
	for _, s := range subjects {
		mutants := slices.DeleteFunc(slices.Clone(sample), func(c condition) bool { return c.subject != s })
		if len(mutants) == 0 {
			continue
		}
		slices.SortFunc(mutants, func(a, b condition) int { return cmp.Or(strings.Compare(a.file, b.file), a.start-b.start) })
		tr, here := newTrial(t, s, mutants, *only), make(tally)
		for i, c := range mutants {
			v, by := tr.judge(i+1, *patience)
			here[v]++
			total[v]++
			if by != "" {
				by = " (" + by + ")"
			}
			fmt.Fprintf(t.Output(), "%-10s %s%s\n", v, c, by)
		}
		fmt.Fprintf(t.Output(), "%s: %s\n", s.dir, here)
	}
	fmt.Fprintf(t.Output(), "seed %d: %s\n", *seed, total)
	assert.GreaterOrEqual(t, total.percent(), wanted, "percent of the mutants are noticed")
}

// tally counts verdicts.
type tally map[verdict]int

func (n tally) all() int     { return n[noticed] + n[hangs] + n[survives] + n[neverTrue] }
func (n tally) percent() int { return 100 * (n[noticed] + n[hangs]) / n.all() }

func (n tally) String() string {
	return fmt.Sprintf("%d %% of %d noticed (%d of them by hanging), %d survive, %d are never true",
		n.percent(), n.all(), n[hangs], n[survives], n[neverTrue])
}

// The measurement is worth as much as its verdicts, so they are checked on a package that has a condition for each.
func TestVerdicts(t *testing.T) {
	tier.Integration(t)
	const dir = "internal/test/mutation/testdata/purse"
	s := &subject{dir, []string{dir}}
	mutants := s.conditions(t)
	tr := newTrial(t, s, mutants, ".")
	got := make(map[string]verdict)
	for i, c := range mutants {
		patience := time.Minute
		if c.text == "gold < price" {
			patience = time.Second
		}
		got[c.text], _ = tr.judge(i+1, patience)
	}
	require.Equal(t, map[string]verdict{"price > gold": noticed, "price < 0": neverTrue, "price == 0": survives, "gold < price": hangs}, got)
}
