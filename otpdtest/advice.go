package otpdtest

import (
	"fmt"
	"slices"
	"strings"

	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/sys/version"
)

// FailOnAdviceOf makes advice fail the test, like any other warning, if a release of otpd such as "0.7.0" gives it.
// What later releases add is only logged, so an upgrade of otpd does not fail the test until you name the new release.
//
// Advice is about code that works, but probably not as its author thinks, such as a refund that an error undoes.
// Without this option it is only logged, and go test hides the log of a test that passes. Call [World.Expect] for
// advice that you accept.
func FailOnAdviceOf(release string) Option {
	return func(c *config) {
		r, err := parseRelease(release)
		if err != nil {
			c.invalid = fmt.Errorf("FailOnAdviceOf: %w", err)
		} else if c.failOnAdviceOf.before(r) {
			c.failOnAdviceOf = r
		}
	}
}

// release is the number of a release of otpd: major, minor and patch. Its zero value gives no advice.
type release [3]uint

// parseRelease reads a number such as "0.7.0" or "v0.7.0".
func parseRelease(text string) (release, error) {
	var major, minor, patch uint
	if _, err := fmt.Sscanf(strings.TrimPrefix(text, "v"), "%d.%d.%d\n", &major, &minor, &patch); err != nil {
		return release{}, fmt.Errorf("%q is not the number of a release, such as %q", text, version.Number)
	}
	return release{major, minor, patch}, nil
}

func (r release) before(other release) bool { return slices.Compare(r[:], other[:]) < 0 }

// gives reports whether the release has a piece of advice.
func (r release) gives(advice aicore.Advice) bool {
	since, _ := parseRelease(advice.Since) // zero for the oldest advice
	return r != release{} && !r.before(since)
}
