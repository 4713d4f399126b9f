package otpdtest

import (
	"fmt"
	"slices"
	"strings"

	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/sys/version"
)

// FailOnAdviceOf makes advice fail the test, like any other warning, if a release of otpd such as "0.7.0" gives it.
// What later releases add is only logged, so an upgrade of otpd does not fail the test until you name the new release.
//
// Advice is about code that works, but probably not as its author thinks, such as a refund that an error undoes.
// Without this option it is only logged, and go test hides the log of a test that passes. Call [World.Expect] for
// advice that you accept.
func FailOnAdviceOf(release string) Option {
	return func(c *config) { c.failOnAdviceOf = append(c.failOnAdviceOf, release) }
}

// FailOnAdvice is FailOnAdviceOf("0.6.0").
func FailOnAdvice() Option { return FailOnAdviceOf("0.6.0") }

// release is the number of a release of otpd: major, minor and patch. nil comes before any.
type release []uint

// parseRelease reads a number such as "0.7.0" or "v0.7.0".
func parseRelease(text string) (release, error) {
	var major, minor, patch uint
	if _, err := fmt.Sscanf(strings.TrimPrefix(text, "v"), "%d.%d.%d\n", &major, &minor, &patch); err != nil {
		return nil, fmt.Errorf("%q is not the number of a release, such as %q", text, version.Number)
	}
	return release{major, minor, patch}, nil
}

// latestOf returns the latest of some releases, or nil if there are none.
func latestOf(texts []string) (latest release, err error) {
	for _, text := range texts {
		r, err := parseRelease(text)
		if err != nil {
			return nil, err
		}
		if slices.Compare(r, latest) > 0 {
			latest = r
		}
	}
	return latest, nil
}

// gives reports whether the release has a piece of advice.
func (r release) gives(advice repository.Advice) bool {
	since, _ := parseRelease(advice.Since) // nil for the oldest advice
	return r != nil && slices.Compare(since, r) <= 0
}
