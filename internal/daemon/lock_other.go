//go:build !unix && !windows

package daemon

// lock does nothing on systems without locks.
func lock(string) (unlock func() error, err error) { return func() error { return nil }, nil }
