//go:build !linux && !darwin && !freebsd && !windows

package disk

// SpaceOf returns no figures on this system.
func SpaceOf(string) Space { return Space{} }

// Same returns false on this system.
func Same(_, _ string) bool { return false }

// Owner returns "" on this system.
func Owner(string) string { return "" }

// Identity returns "", because it is not known.
func Identity(string) string { return "" }
