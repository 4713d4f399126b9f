package daemon

import (
	"os"
	"path/filepath"

	"github.com/otpd/otpd/internal/sys/disk"
)

// spare is an empty file that holds room on the disk for the next world file. So a full disk stops neither the journal
// nor a clean shutdown.
type spare struct {
	path string
	size int64 // of the room that it holds; 0: none
	last int64 // of the last room that it held
}

const (
	leastRoom = 8 << 20 // bytes
	roomTimes = 4       // the room of a journal is so many times the size of the world
)

// least returns the room for a small world. On a small disk it leaves most to the database.
func (s *spare) least() int64 {
	if total := disk.SpaceOf(filepath.Dir(s.path)).Total; total > 0 {
		return min(leastRoom, total/16)
	}
	return leastRoom
}

// reserve sets room aside, unless the spare has some. It takes more than the last time only if that leaves half of
// what is free. The last room has just been released, but others may have taken a part of it since.
func (s *spare) reserve(want int64) {
	if s.size > 0 {
		return
	}

	f, err := os.OpenFile(s.path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return
	}
	defer f.Close()

	want = max(want, s.least())
	if want > s.last && want > disk.SpaceOf(filepath.Dir(s.path)).Free/2 {
		want = s.last
	}

	for _, size := range []int64{want, want * 3 / 4, want / 2} {
		if size > 0 && disk.Reserve(f, size) == nil {
			s.size, s.last = size, size
			return
		}
	}
	_ = f.Truncate(0) // the database needs what is left
}

// giveTo passes the room on to a file that is about to be written, and returns its size. A file that exists keeps its
// own room.
func (s *spare) giveTo(path string) (size int64) {
	if s.size == 0 || (path != s.path && (disk.Exists(path) || os.Rename(s.path, path) != nil)) {
		return 0
	}

	size = s.size
	s.size = 0
	return size
}

// release gives the room back.
func (s *spare) release() {
	s.size = 0
	_ = os.Remove(s.path) // otherwise the daemon removes it when it stops
}
