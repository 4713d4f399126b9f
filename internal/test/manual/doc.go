// Package manual checks the manual against the code. It has only tests.
//
// Each paragraph of a Go block in a page must occur in a Go file of this module, so the compiler checks it. Prefer code from an example or a
// test that runs. excerpts_test.go has the rest.
package manual
