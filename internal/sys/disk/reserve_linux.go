package disk

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// Reserve sets aside room for the first bytes of a file, without changing its size. It does nothing on a file system
// that cannot. After an error the file may hold a part of the room, until it is truncated.
func Reserve(f *os.File, bytes int64) error {
	for {
		err := unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_KEEP_SIZE, 0, bytes)
		if errors.Is(err, errors.ErrUnsupported) {
			return nil
		}
		if !errors.Is(err, unix.EINTR) {
			return os.NewSyscallError("fallocate", err)
		}
	}
}
