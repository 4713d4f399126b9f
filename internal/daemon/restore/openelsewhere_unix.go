//go:build unix

package restore

import (
	"os"
	"syscall"
)

// isOpenElsewhere reports whether another process has a lock on a file, as each user of an SQLite database in WAL mode
// has. This process must not have the database open: closing the file would drop its own locks.
func isOpenElsewhere(path string) bool {
	file, err := os.Open(path)
	if err != nil { // SQLite reports a file that cannot be read
		return false
	}
	defer func() { _ = file.Close() }() // nothing was written

	lock := syscall.Flock_t{Type: syscall.F_WRLCK} // on the whole file
	return syscall.FcntlFlock(file.Fd(), syscall.F_GETLK, &lock) == nil && lock.Type != syscall.F_UNLCK
}
