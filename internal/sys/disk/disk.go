// Package disk locks directories, writes files that survive a power cut, and keeps a large file from filling its disk.
package disk

import (
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"

	"github.com/dustin/go-humanize"
)

// ErrLocked says that a directory is locked by another process.
var ErrLocked = errors.New("is in use by another otpd")

// Create creates a file that only this user can read, calls fill, and waits until the file is on disk.
func Create(path string, fill func(*os.File) error) (err error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()

	if err := fill(f); err != nil {
		return err
	}
	return f.Sync()
}

// CreateFrom is Create for a file with the contents of a reader.
func CreateFrom(path string, r io.Reader) error {
	return Create(path, func(f *os.File) error {
		_, err := io.Copy(f, r)
		return err
	})
}

// SyncDir makes the names in a directory survive a power cut.
func SyncDir(path string) {
	if f, err := os.Open(path); err == nil {
		_ = f.Sync() // not all systems can
		_ = f.Close()
	}
}

// Exists reports whether a name is taken, if only by a link that leads nowhere.
func Exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// Space is the room on a disk, in bytes. It is zero where the system does not tell.
type Space struct {
	Total int64
	Free  int64 // for users other than root
}

// maxReserve is the most that Fits keeps free.
const maxReserve = 1e9

func (s Space) reserve() int64 { return min(s.Total/10, maxReserve) }

// Lacks returns how many bytes have to be freed so that size Fits, or 0.
func (s Space) Lacks(size int64) int64 {
	if s.Total == 0 {
		return 0
	}
	return max(0, size+s.reserve()-s.Free)
}

// Fits returns an error unless a number of bytes leave a tenth of the disk free, or 1 GB if that is less.
func (s Space) Fits(size int64) error {
	if s.Lacks(size) == 0 {
		return nil
	}
	return fmt.Errorf("the disk has %s free, which is too little to write %s and leave %s",
		Size(s.Free), Size(size), Size(s.reserve()))
}

// IsFull reports whether not even a database's small helper files fit.
func (s Space) IsFull() bool { return s.Total > 0 && s.Free < 1e6 }

// Size returns a number of bytes for people.
func Size(bytes int64) string { return humanize.Bytes(uint64(max(bytes, 0))) }

// IsFull reports whether an error says that a disk, or a user's share of it, has no room left.
func IsFull(err error) bool { return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) }
