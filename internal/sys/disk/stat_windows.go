package disk

import "golang.org/x/sys/windows"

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

// Owner returns "", because a process cannot become another user here.
func Owner(string) string { return "" }

// Identity returns "", because it is not known.
func Identity(string) string { return "" }
