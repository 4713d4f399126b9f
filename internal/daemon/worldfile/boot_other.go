//go:build !linux

package worldfile

// BootID is not known on this system, so that only files that were ended in order are used.
func BootID() string { return "" }
