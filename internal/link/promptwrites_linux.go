package link

import (
	"errors"
	"net"
	"sync"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// promptWrites writes to a TCP connection without waiting. TLS holds a lock while it writes, and the agent must not wait for that because a
// client does not read. So what the system has no room for is kept, and flush waits for room without that lock.
type promptWrites struct {
	raw   syscall.RawConn
	try   func(fd uintptr) // made once, as drain
	drain func(fd uintptr) bool

	mu sync.Mutex
	// Guarded by mu.
	rest []byte // what the system had no room for
	next []byte // what try writes
	err  error  // the first one
}

// restMost is the most that is kept: more than one piece of a Write. TLS answers a client even if that does not read.
const restMost = 64 << 10

var errNotRead = errors.New("link: the peer does not read")

func newPromptWrites(c *net.TCPConn) *promptWrites {
	raw, err := c.SyscallConn()
	if err != nil {
		return nil // it is closed
	}
	w := &promptWrites{raw: raw}
	w.try = func(fd uintptr) { w.next = w.some(fd, w.next) }
	w.drain = func(fd uintptr) bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.rest = w.some(fd, w.rest)
		return len(w.rest) == 0 || w.err != nil
	}
	return w
}

// some writes until the system has no room, and returns what is left.
func (w *promptWrites) some(fd uintptr, p []byte) []byte {
	for len(p) > 0 {
		// It never waits, so Go need not know of it, and does not hand the processor to another thread if it takes 20 µs.
		n, _, err := unix.RawSyscall6(unix.SYS_SENDTO, fd, uintptr(unsafe.Pointer(&p[0])), uintptr(len(p)), unix.MSG_NOSIGNAL|unix.MSG_DONTWAIT, 0, 0)
		switch {
		case err == 0:
			p = p[n:]
		case err == unix.EAGAIN:
			return p
		case err != unix.EINTR:
			w.err = err
			return p
		}
	}
	return nil
}

// Write takes all of p, or fails.
func (w *promptWrites) Write(p []byte) (int, error) {
	all := len(p)
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.rest) == 0 && w.err == nil {
		w.next = p
		if err := w.raw.Control(w.try); err != nil {
			return 0, err
		}
		p, w.next = w.next, nil
	}
	if w.err == nil && len(w.rest)+len(p) > restMost {
		w.err = errNotRead
	}
	if w.err != nil {
		return 0, w.err
	}
	w.rest = append(w.rest, p...)
	return all, nil
}

// flushed reports whether the system has everything.
func (w *promptWrites) flushed() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.rest) == 0
}

// flush waits until the system has everything. Only one goroutine at a time may call it.
func (w *promptWrites) flush() error {
	if w.flushed() {
		return nil
	}
	if err := w.raw.Write(w.drain); err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err
}
