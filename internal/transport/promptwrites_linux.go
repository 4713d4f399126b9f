package transport

import (
	"cmp"
	"errors"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/otpd/otpd/internal/sys/rawio"
)

// promptWrites writes to a TCP connection without waiting. TLS holds a lock while it writes, and the agent must not wait for that because a
// client does not read. So what the system has no room for is kept, and flush waits for room without that lock.
//
// It keeps the number of the file itself. With thousands of connections each object on the way to the system has to be fetched from memory,
// and those of package net would be two more. So close has to be called before the connection is closed.
type promptWrites struct {
	mu sync.Mutex
	// Guarded by mu.
	fd   uintptr
	rest []byte  // what was written while it was corked, or what the system had no room for
	lent *[]byte // of restBuffers, while there is a rest
	err  error   // the first one

	corked bool // Write only keeps
	closed bool
	file   *os.File // of a detached socket that was attached again

	detached atomic.Bool // see socket_linux.go
	readable int         // Owned by the reader of a detached socket. Bytes that it may still read in this turn
	cutShort bool        // Owned by that reader. Its last read filled the buffer, so the socket may have more

	// Set by begin.
	conn *net.TCPConn
	raw  syscall.RawConn // nil: writes are not prompt
}

// restMost is the most that is kept: more than one piece of a Write. TLS answers a client even if that does not read.
const restMost = 64 << 10

var errNotRead = errors.New("link: the peer does not read")

// begin makes writes to c prompt, unless it is closed.
func (w *promptWrites) begin(c *net.TCPConn) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if raw, err := c.SyscallConn(); err == nil && raw.Control(func(fd uintptr) { w.fd = fd }) == nil {
		w.conn, w.raw = c, raw
	}
}

// begun reports whether writes are prompt.
func (w *promptWrites) begun() bool { return w.raw != nil }

// close ends all writes. The number of the file may be another connection's afterwards.
func (w *promptWrites) close() {
	w.mu.Lock()
	file := w.file
	if w.polled() && !w.closed && file == nil {
		_ = unix.Close(int(w.fd))
	}
	w.err, w.closed = cmp.Or(w.err, net.ErrClosed), true
	w.mu.Unlock()
	_ = file.Close() // it waits for a flush, which needs mu; for nil it does nothing
}

// some writes until the system has no room, and returns what is left.
func (w *promptWrites) some(p []byte) []byte {
	if w.err != nil {
		return p
	}

	n, errno := rawio.Send(w.fd, p)
	if errno != 0 && errno != unix.EAGAIN {
		w.err = errno
	}
	return p[n:]
}

// Write takes all of p, or fails.
func (w *promptWrites) Write(p []byte) (int, error) {
	all := len(p)
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.rest) == 0 && !w.corked {
		p = w.some(p)
	}
	if w.err == nil && len(w.rest)+len(p) > restMost {
		w.err = errNotRead
	}
	if w.err != nil {
		return 0, w.err
	}
	if len(p) > 0 && w.lent == nil {
		w.lent = restBuffers.Get().(*[]byte)
		w.rest = *w.lent
	}
	w.rest = append(w.rest, p...)
	return all, nil
}

// restBuffers are empty buffers for promptWrites.rest. A connection has one only until its output is sent.
var restBuffers = sync.Pool{New: func() any { return new([]byte) }}

// cork has the writes until uncork kept for send or flush, so that they need one system call.
func (w *promptWrites) cork() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.corked = true
}

func (w *promptWrites) uncork() {
	w.mu.Lock()
	w.corked = false
	w.mu.Unlock()
}

// flush waits until the system has everything. Only one goroutine at a time may call it.
func (w *promptWrites) flush() error {
	if w.send() {
		return w.failure()
	}
	raw, err := w.raw, error(nil)
	if w.polled() {
		raw, err = w.attach().SyscallConn()
	}
	if err == nil {
		err = raw.Write(func(uintptr) bool { return w.send() })
	}
	if err != nil {
		return err
	}
	return w.failure()
}

// failure returns the error that has ended all writes, or nil.
func (w *promptWrites) failure() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err
}

// send writes what was kept as far as the system has room, and reports whether there is nothing more to wait for.
func (w *promptWrites) send() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.lent == nil {
		return true
	}

	if left := w.some(w.rest); len(left) > 0 && w.err == nil {
		w.rest = w.rest[:copy(w.rest, left)]
		return false
	}

	*w.lent = w.rest[:0]
	restBuffers.Put(w.lent)
	w.rest, w.lent = nil, nil
	return true
}
