// Package mutation measures whether tests can fail: it makes random conditions of a package false, one at a time, and counts how many
// of these mutants the package's short tests notice. Run it with make mutation. Conditions that only save work are listed in
// testdata/shortcuts, each with its reason, and are not drawn. A test that hangs counts as noticing. The package has only tests.
package mutation
