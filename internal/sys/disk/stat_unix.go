//go:build linux || darwin || freebsd

package disk

import (
	"fmt"
	"os"
	"syscall"
)

// SpaceOf returns the room on the disk that has a directory.
func SpaceOf(dir string) Space {
	var s syscall.Statfs_t
	if err := syscall.Statfs(dir, &s); err != nil {
		return Space{}
	}

	block := int64(s.Bsize) //nolint:unconvert // its type depends on the system
	return Space{Total: int64(s.Blocks) * block, Free: int64(s.Bavail) * block}
}

// Same reports whether two directories exist, and are on one disk.
func Same(a, b string) bool {
	var first, second syscall.Stat_t
	return syscall.Stat(a, &first) == nil && syscall.Stat(b, &second) == nil && first.Dev == second.Dev
}

// Owner returns the owner of a file as UID:GID, or "" if that is root or not known.
func Owner(path string) string {
	info, err := os.Stat(path)
	if err != nil {
		return ""
	}

	s, ok := info.Sys().(*syscall.Stat_t)
	if !ok || s.Uid == 0 {
		return ""
	}
	return fmt.Sprintf("%d:%d", s.Uid, s.Gid)
}

// Identity returns a text that no other file of this machine has at the same time, or "" if that is not known.
func Identity(path string) string {
	info, err := os.Stat(path)
	if err != nil {
		return ""
	}

	s, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return ""
	}
	return fmt.Sprintf("%d:%d", s.Dev, s.Ino)
}
