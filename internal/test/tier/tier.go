// Package tier says which test command runs a test. There are three, and each includes the one before:
//
//	go test -short ./...   unit tests and scenarios; needs nothing but Go
//	make test              adds tests with real processes, PostgreSQL and browsers
//	make test-all          adds long tests, and runs every case of those that make test samples
//
// A tier is about time alone. A test that runs and lacks a server fails.
package tier

import (
	"os"
	"testing"
)

// Integration skips the test under -short. It marks tests that build or start programs, need PostgreSQL or a browser, or take seconds.
func Integration(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("an integration test: run it without -short")
	}
}

// Long skips the test unless All reports true. The subject of a long test keeps one quick case in a lower tier.
func Long(t testing.TB) {
	t.Helper()
	if !All() {
		t.Skip("a long test: run make test-all, or set OTPD_TEST_ALL=1")
	}
}

// All reports whether long tests are wanted: OTPD_TEST_ALL is 1, as make test-all sets it.
func All() bool { return os.Getenv("OTPD_TEST_ALL") == "1" }
