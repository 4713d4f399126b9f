// Package tier says which command runs a test:
//
//	make test               the short tests: unit tests and scenarios, which need nothing but Go
//	make test-integration   adds tests with real processes, PostgreSQL and browsers
//	make test-all           adds long tests, and runs every case of those that the tier before samples
//
// A test that runs and lacks a server fails.
package tier

import (
	"flag"
	"os"
)

// Test is the part of testing.TB that this package uses. The demo links the package that starts PostgreSQL, and must not link package testing.
type Test interface {
	Helper()
	Skip(args ...any)
}

// LeftToIntegration is what a test says that Integration skips. make test-integration runs only the tests that have
// said so, which is why no test may look at -short itself.
const LeftToIntegration = "an integration test: run it without -short"

// Integration skips the test under -short. It marks tests that build or start programs, need PostgreSQL or a browser, or take seconds.
// The helpers that start PostgreSQL, a browser or the daemon call it themselves.
func Integration(t Test) {
	t.Helper()
	if short := flag.Lookup("test.short"); short != nil && short.Value.String() == "true" {
		t.Skip(LeftToIntegration)
	}
}

// Long skips the test unless All reports true. The subject of a long test keeps one quick case in a lower tier.
func Long(t Test) {
	t.Helper()
	if !All() {
		t.Skip("a long test: run make test-all, or set OTPD_TEST_ALL=1")
	}
}

// All reports whether long tests are wanted: OTPD_TEST_ALL is 1, as make test-all sets it.
func All() bool { return os.Getenv("OTPD_TEST_ALL") == "1" }
