package chaos

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/otpd/otpd/internal/rig/shrink"
)

const (
	// maxReplays bounds the work of shrinking by a count, so that its result does not depend on the machine.
	maxReplays = 400

	// confirmations is how often the last steps are played again, to notice a game whose runs differ.
	confirmations = 3

	// reportTime is kept free before the timeout of go test, which would hide the failure. Of a short timeout,
	// half is.
	reportTime = 30 * time.Second
)

// entry is something that has happened in a world.
type entry struct {
	at       time.Time
	text     string
	action   string    // its name, if it is one
	requests []request // of an action
	outcomes []error   // of an action, one for each click
}

func (e *entry) String() string {
	text := e.at.UTC().Format("Mon Jan _2 15:04:05.000  ") + e.text + formatRequests(e.requests)
	if len(e.outcomes) > 1 {
		text += ", twice"
	}
	for _, err := range e.outcomes {
		if err == nil {
			text += " (ok)"
		} else {
			text += fmt.Sprintf(" (%v)", err)
		}
	}
	return strings.ReplaceAll(text, "\n", "; ")
}

// shrinking is the search for fewer steps that cause a failure.
type shrinking struct {
	t     testing.TB
	cfg   *config
	seed  uint64
	until time.Time // zero: go test has no timeout

	failed   result // with the fewest steps so far
	replays  int
	timedOut bool
}

// stillFails replays the world with some steps, and keeps the result if it has the same kind of failure.
func (s *shrinking) stillFails(steps []step) bool {
	s.timedOut = !s.until.IsZero() && time.Now().After(s.until)
	if s.timedOut {
		return false
	}

	s.replays++
	again := play(s.t, s.cfg, s.seed, steps)
	if again.failure == nil || again.failure.kind != s.failed.failure.kind {
		return false
	}
	s.failed = again
	return true
}

// run shrinks the steps, and reports whether the same steps have always led to the same failure.
func (s *shrinking) run() (repeats bool) {
	if !s.stillFails(s.failed.steps) {
		return false
	}
	if !s.stillFails(nil) {
		shrink.Minimal(s.failed.steps, func(steps []step) bool { return s.replays < maxReplays && s.stillFails(steps) })
	}

	for range confirmations {
		if !s.stillFails(s.failed.steps) {
			return false
		}
	}
	return true
}

// explain shrinks the steps of a failed world, and returns the report.
func explain(t testing.TB, cfg *config, seed uint64, failed result) string {
	t.Helper()
	t.Logf("chaos: seed %d fails after %d steps; looking for fewer", seed, len(failed.steps))

	s := &shrinking{t: t, cfg: cfg, seed: seed, failed: failed}
	if deadline, ok := deadlineOf(t); ok {
		s.until = deadline.Add(-min(reportTime, time.Until(deadline)/2))
	}
	repeats := s.run()
	if os.Getenv(seedsVariable) == fmt.Sprint(seed) {
		t.Log(strings.Join(s.failed.log, "\n"))
	}

	var b strings.Builder
	first, last := strings.TrimRight(failed.failure.text, "\n"), strings.TrimRight(s.failed.failure.text, "\n")
	fmt.Fprintf(&b, "chaos: seed %d: %s\n\n", seed, last)
	if digits.ReplaceAllString(first, "") != digits.ReplaceAllString(last, "") {
		fmt.Fprintf(&b, "With all steps of the seed, it has read: %s\n\n", first)
	}

	b.WriteString("These steps cause it:\n")
	fmt.Fprintln(&b, &entry{at: s.failed.began, text: "the game starts, and all players log in"})
	for _, e := range s.failed.journal {
		fmt.Fprintln(&b, e)
	}

	if slices.ContainsFunc(s.failed.steps, step.isDeletion) {
		b.WriteString("\nIf your check adds up goods, call WithDeleted in it. " +
			"If it has found the id of a deleted player, add OnBeforeErase.\n")
	}
	if s.timedOut {
		b.WriteString("\nThere was no time to look for fewer steps: raise -timeout.\n")
	} else if !repeats {
		b.WriteString("\nA second run went differently, so these steps may not matter. Look for global random " +
			"numbers, time.Now, the order of a map, or variables that outlive Test.Game.\n")
	}
	fmt.Fprintf(&b, "\nTo replay it: %s=%d go test -run '%s'", seedsVariable, seed, runPattern(t.Name()))
	return b.String()
}

// deadlineOf returns when go test times out.
func deadlineOf(t testing.TB) (deadline time.Time, ok bool) {
	if timed, ok := t.(interface{ Deadline() (time.Time, bool) }); ok {
		return timed.Deadline()
	}
	return time.Time{}, false
}

// warnOfTimeout names the seed that is being played when go test is about to time out, which drops the test's log.
func warnOfTimeout(t testing.TB, seed uint64, say func(string)) (stop func()) {
	deadline, ok := deadlineOf(t)
	if !ok {
		return func() {}
	}

	timer := time.AfterFunc(time.Until(deadline)-time.Second, func() {
		say(fmt.Sprintf("chaos: %s is still playing seed %d: raise -timeout, or look for a handler or an action that "+
			"blocks. To replay it, set %s=%[2]d", t.Name(), seed, seedsVariable))
	})
	return func() { timer.Stop() }
}

// runPattern returns the value of -run that selects a test. It has no single quote, which would end that of a shell.
func runPattern(name string) string {
	return "^" + strings.NewReplacer("/", "$/^", "'", ".").Replace(regexp.QuoteMeta(name)) + "$"
}
