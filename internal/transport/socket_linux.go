package transport

import (
	"encoding/binary"
	"io"
	"net"
	"os"
	"runtime"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/otpd/otpd/internal/sys/rawio"
)

// tcpRoundTrip ignores errors: a connection that has just closed has no round trip.
func tcpRoundTrip(c Conn) (rtt time.Duration) {
	read := func(fd int) error {
		info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
		if err == nil {
			rtt = time.Duration(info.Rtt) * time.Microsecond
		}
		return err
	}
	if ws, ok := c.(*webSocketConn); ok && ws.prompt != nil { // its socket may be detached
		_ = ws.prompt.control(read)
	} else if socket := Socket(c); socket != nil {
		if raw, err := socket.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) { _ = read(int(fd)) })
		}
	}
	return rtt
}

// unsent is how much a connection may have in the system that is not sent yet. What waits longer belongs to the agent, which sends a client that
// is behind the newest values only. Otherwise Linux keeps megabytes.
const unsent = 16 << 10

// tcpNotSentLowat is TCP_NOTSENT_LOWAT of linux/tcp.h.
const tcpNotSentLowat = 25

// keepLittle sets that. Without it the connection works, too.
func keepLittle(c *net.TCPConn) {
	if raw, err := c.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, tcpNotSentLowat, unsent) })
	}
}

// hasHungUp reports whether the peer has closed or reset a connection, even if its last bytes are still unread.
// first is the next of those bytes, or -1.
func hasHungUp(c *net.TCPConn) (hungUp bool, first int) {
	first = -1
	raw, err := c.SyscallConn()
	if err != nil {
		return false, first
	}

	_ = raw.Control(func(fd uintptr) { // if the socket is closed, the next read says so
		events := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}
		if n, _ := unix.Poll(events, 0); n <= 0 {
			return
		}
		hungUp = true

		var b [1]byte
		if n, _, _ := unix.Recvfrom(int(fd), b[:], unix.MSG_PEEK); n > 0 {
			first = int(b[0])
		}
	})
	return hungUp, first
}

// limitUnacknowledged ends a connection whose output is not acknowledged for so long. Keep-alives are sent only while there is no such
// output, and retransmissions go on for a quarter of an hour.
func limitUnacknowledged(c syscall.Conn, limit time.Duration) {
	if raw, err := c.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(limit.Milliseconds()))
		})
	}
}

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
	n, errno := rawio.Receive(w.fd, p)
	w.cutShort = errno == 0 && n == len(p)
	switch {
	case errno == unix.EAGAIN:
		return 0, errNothing
	case errno != 0:
		return 0, os.NewSyscallError("read", errno)
	case n == 0:
		return 0, io.EOF
	case n < len(p):
		w.readable = 0
	}
	w.readable -= n
	return n, nil
}
