package link

import (
	"encoding/binary"
	"os"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

// Yielder lets everybody run who has something to read. runtime.Gosched does not: while goroutines are ready to run on all processors, Go
// looks for connections that can be read only every 10 ms, and for 128 at a time.
//
// It is a file that becomes readable on request. The system reports files in the order in which they did.
type Yielder struct {
	file *os.File
	raw  syscall.RawConn // nil: the system had no file to spare
}

// NewYielder returns one, which must be closed.
func NewYielder() *Yielder {
	y := &Yielder{}
	if fd, err := unix.Eventfd(0, unix.EFD_NONBLOCK|unix.EFD_CLOEXEC); err == nil {
		y.file = os.NewFile(uintptr(fd), "yielder")
		y.raw, _ = y.file.SyscallConn() // fails only for nil
	}
	return y
}

// Yield returns when the readers of all connections that could be read at the call have been woken. Concurrent calls take turns.
func (y *Yielder) Yield() {
	if y.raw != nil {
		asked := false
		_ = y.raw.Read(func(fd uintptr) (done bool) { // fails after Close
			if asked {
				return true // each write is reported anew, and reading would have it reported out of turn, as writable
			}
			var one [8]byte
			binary.NativeEndian.PutUint64(one[:], 1)
			_, err := unix.Write(int(fd), one[:])
			asked = true
			return err != nil
		})
	}
	runtime.Gosched()
}

// Close frees its file.
func (y *Yielder) Close() { _ = y.file.Close() }
