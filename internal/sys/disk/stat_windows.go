package disk

import (
	"path/filepath"
	"strings"

	"golang.org/x/sys/windows"
)

// SpaceOf returns the room on the disk that has a directory.
func SpaceOf(dir string) Space {
	path, err := windows.UTF16PtrFromString(dir)
	if err != nil {
		return Space{}
	}

	var free, total uint64
	if err := windows.GetDiskFreeSpaceEx(path, &free, &total, nil); err != nil {
		return Space{}
	}
	return Space{Total: int64(total), Free: int64(free)}
}

// Same reports whether two directories are on one drive.
func Same(a, b string) bool {
	a, _ = filepath.Abs(a) // after an error it has no drive
	b, _ = filepath.Abs(b)
	return strings.EqualFold(filepath.VolumeName(a), filepath.VolumeName(b))
}

// Owner returns "", because a process cannot become another user here.
func Owner(string) string { return "" }

// Identity returns "", because it is not known.
func Identity(string) string { return "" }
