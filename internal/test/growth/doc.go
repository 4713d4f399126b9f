// Package growth checks that an operation of package ai costs the same among many as among few. It has only tests.
//
// Each operation runs in a loop of one handler, and from many handlers at once, on one object and on many.
// BenchmarkGrowth reports the CPU time of an item at two sizes, and their ratio. TestNoStatementRunsQuadratically
// counts statements instead, so it names the lines that are to blame.
package growth
