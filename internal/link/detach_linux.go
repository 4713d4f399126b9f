package link

import (
	"io"
	"net"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// The socket of a polled connection is detached: promptWrites has the only descriptor of it, of which Go knows nothing. It is attached again
// when somebody has to wait for it, which is rare before the goodbye.

// detach replaces the descriptor of package net by one of its own, after watch has accepted that. It reports whether it did. No write may be
// under way.
func (w *promptWrites) detach(watch func(fd int) error) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.err != nil {
		return false
	}
	fd, err := unix.FcntlInt(w.fd, unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return false
	}
	if watch(fd) != nil {
		_ = unix.Close(fd)
		return false
	}
	_ = w.conn.Close()
	w.fd = uintptr(fd)
	w.detached.Store(true)
	return true
}

// attach returns a detached socket as a file for which goroutines can wait, or nil if it is closed.
func (w *promptWrites) attach() *os.File {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.file == nil && !w.closed {
		w.file = os.NewFile(w.fd, "socket")
	}
	return w.file
}

// control calls f with the descriptor, unless that is closed.
func (w *promptWrites) control(f func(fd int) error) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closed {
		return nil
	}
	return f(int(w.fd))
}

// polled reports whether the socket is detached.
func (w *promptWrites) polled() bool { return w.detached.Load() }

// Read reads a detached socket without waiting. After a read that did not fill p, it does not try again in this turn.
func (w *promptWrites) Read(p []byte) (int, error) {
	if w.readable <= 0 || len(p) == 0 {
		return 0, errNothing
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closed {
		return 0, net.ErrClosed
	}
	n, _, errno := unix.RawSyscall6(unix.SYS_RECVFROM, w.fd, uintptr(unsafe.Pointer(&p[0])), uintptr(len(p)), unix.MSG_DONTWAIT, 0, 0)
	switch {
	case errno == unix.EAGAIN || errno == unix.EINTR:
		return 0, errNothing
	case errno != 0:
		return 0, os.NewSyscallError("read", errno)
	case n == 0:
		return 0, io.EOF
	case int(n) < len(p):
		w.readable = 0
	}
	w.readable -= int(n)
	return int(n), nil
}
