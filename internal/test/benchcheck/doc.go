// Command benchcheck is run by `make bench-check`. It compares the micro-benchmarks of the hot path with baseline.txt, and fails
// if one of them takes more than 1.5 times as long or allocates more.
//
// Times are stored as ratios to a reference that is measured together with each benchmark: a fixed loop of similar work (map
// look-ups, appends, branches), or a memory copy. So the result does not depend on the speed of the machine. All benchmarks run
// in turn, ten times, and the median ratio counts. A benchmark that is too slow is measured in up to four more and longer series,
// and fails only if it is too slow in all of them, because other programs may disturb a series. Allocations are exact: the
// lowest number of all runs counts, and one more than stored is an error.
//
//	go run ./internal/test/benchcheck           # compare
//	go run ./internal/test/benchcheck -update   # store the lowest median of five series
//
// If a change makes a benchmark slower for a good reason, commit the new ratio with it, for the reviewer to see.
package main
