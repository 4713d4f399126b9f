package growth

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
)

const module = "github.com/otpd/otpd/"

// counted are the packages whose statements count.
var counted = []string{
	"ai/...", "client", "clientagent", "database", "stateserver", "messagedirector", "wire",
	"internal/repository/...", "internal/sys/ordered",
}

const (
	fewItems, manyItems = 200, 1000

	// A statement is to blame if it runs more than oftenPerItem times for each of many items, and more than
	// mostGrowth times as often as for each of few. A search of all earlier items runs 500 times, and grows by 5.
	oftenPerItem = 150
	mostGrowth   = 3
)

// TestNoStatementRunsQuadratically runs each job in a copy of this program that counts statements. It does not see
// what the runtime and the standard library do, such as moving the rest of a slice.
func TestNoStatementRunsQuadratically(t *testing.T) {
	tier.Long(t)
	program := filepath.Join(t.TempDir(), "growth.test.exe")
	out, err := exec.CommandContext(t.Context(), "go", "test", "-c", "-vet=off", "-covermode=count",
		"-coverpkg="+module+strings.Join(counted, ","+module), "-o", program).CombinedOutput()
	require.NoError(t, err, "%s", out)

	for _, j := range allJobs() {
		if j.isKnownToGrow() {
			continue
		}

		t.Run(j.name(), func(t *testing.T) {
			t.Parallel()
			many := j.count(t, program, manyItems)
			var few map[string]int
			for block, runs := range many {
				if runs <= oftenPerItem*manyItems || strings.HasPrefix(block, "database/memory") { // it has no indexes
					continue
				}
				if few == nil {
					few = j.count(t, program, fewItems)
				}
				assert.LessOrEqual(t, runs/manyItems, mostGrowth*few[block]/fewItems, "runs for each item at %s", block)
			}
		})
	}
}

// count returns how often each block of statements runs for n items, including those that prepare them.
func (j job) count(t *testing.T, program string, n int) map[string]int {
	if j.is&waits != 0 {
		n *= waitsShare
	}

	exactly := func(name string) string { return "^" + regexp.QuoteMeta(strings.ReplaceAll(name, " ", "_")) + "$" }
	pattern := "^TestOperations$/" + exactly(j.operation.name) + "/" + exactly(j.form.name)
	file := filepath.Join(t.TempDir(), "counts")
	out, err := exec.CommandContext(t.Context(), program, "-test.v", "-test.run", pattern, "-test.coverprofile", file,
		fmt.Sprint("-items=", n), fmt.Sprint("-daemon=", *onDaemon)).CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), "--- PASS: TestOperations/")

	profile, err := os.ReadFile(file)
	require.NoError(t, err)
	counts := make(map[string]int)
	for line := range strings.Lines(string(profile)) {
		if words := strings.Fields(line); len(words) == 3 { // block, statements, runs
			runs, err := strconv.Atoi(words[2])
			require.NoError(t, err)
			counts[strings.TrimPrefix(words[0], module)] += runs
		}
	}
	require.NotEmpty(t, counts)
	return counts
}
