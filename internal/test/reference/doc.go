// Package reference has the tests that keep the generated tables of the manual current: settings, metrics, error codes and eject reasons.
// To write them again:
//
//	go test ./internal/test/reference -update
package reference
