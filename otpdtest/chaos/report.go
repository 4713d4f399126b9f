package chaos

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/otpd/otpd/internal/rig/shrink"
)

const (
	// maxReplays bounds the work of shrinking by a count, so that its result does not depend on the machine.
	maxReplays = 400

	// reportTime is kept free before the timeout of go test, which would hide the failure.
	reportTime = 30 * time.Second
)

// entry is something that has happened in a world.
type entry struct {
	at       time.Duration // since the world began
	text     string
	action   string  // its name, if it is one
	outcomes []error // of an action, one for each click
}

func (e *entry) String() string {
	text := fmt.Sprintf("%14s  %s", e.at.Round(time.Millisecond), e.text)
	for _, err := range e.outcomes {
		if err == nil {
			text += " (ok)"
		} else {
			text += fmt.Sprintf(" (%v)", err)
		}
	}
	return text
}

// explain shrinks the steps of a failed world, and returns the report.
func explain(t testing.TB, cfg *config, seed uint64, failed result) string {
	t.Helper()
	t.Logf("chaos: seed %d fails after %d steps; looking for fewer", seed, len(failed.steps))

	replays := 0
	stillFails := func(steps []step) bool {
		if replays == maxReplays || timeIsShort(t) {
			return false
		}
		replays++

		again := play(t, cfg, seed, steps)
		if again.failure == nil || again.failure.kind != failed.failure.kind {
			return false
		}
		failed = again
		return true
	}

	repeats := stillFails(failed.steps) || replays == 0
	if repeats && !stillFails(nil) {
		shrink.Minimal(failed.steps, stillFails)
	}

	if os.Getenv(seedsVariable) == fmt.Sprint(seed) {
		t.Log(strings.Join(failed.log, "\n"))
	}

	var b strings.Builder
	fmt.Fprintf(&b, "chaos: seed %d: %s\n\n", seed, strings.TrimRight(failed.failure.text, "\n"))
	b.WriteString("These steps cause it:\n")
	fmt.Fprintln(&b, &entry{text: "the game starts, and all players log in"})
	for _, e := range failed.journal {
		fmt.Fprintln(&b, e)
	}
	if !repeats {
		b.WriteString("\nA second run went differently, so the steps were not shrunk. Look for global random " +
			"numbers, time.Now, the order of a map, or variables that outlive Test.Game.\n")
	}
	fmt.Fprintf(&b, "\nTo replay it: %s=%d go test -run '%s'", seedsVariable, seed, runPattern(t.Name()))
	return b.String()
}

func timeIsShort(t testing.TB) bool {
	timed, ok := t.(interface{ Deadline() (time.Time, bool) })
	if !ok {
		return false
	}
	deadline, ok := timed.Deadline()
	return ok && time.Until(deadline) < reportTime
}

// runPattern returns the value of -run that selects a test. It has no single quote, which would end that of a shell.
func runPattern(name string) string {
	return "^" + strings.NewReplacer("/", "$/^", "'", ".").Replace(regexp.QuoteMeta(name)) + "$"
}
