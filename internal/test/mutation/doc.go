// Package mutation measures whether tests can fail: it makes random conditions of a package false, one at a time, and counts how many
// of these mutants the package's short tests notice. It has only tests. See docs/development/testing.md.
package mutation
