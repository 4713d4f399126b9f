//go:build !race

package rawio

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
)

// Wrap returns a connection that behaves like c, with its deadlines and errors. If c is TCP, it uses raw calls.
func Wrap(c net.Conn) net.Conn {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return c
	}

	raw, _ := tcp.SyscallConn() // fails only for nil
	return &conn{Conn: c, in: newDirection("read", raw.Read, Receive), out: newDirection("write", raw.Write, Send)}
}

type conn struct {
	net.Conn
	in, out *direction
}

// direction is the reading or the writing half of a connection. It keeps the state of a call, so that none allocates.
type direction struct {
	op  string
	run func() error // makes system calls until the transfer is over, and waits for the socket between them

	mu sync.Mutex
	// Guarded by mu.
	rest  []byte
	errno syscall.Errno
}

func newDirection(
	op string, wait func(func(uintptr) bool) error, move func(uintptr, []byte) (int, syscall.Errno),
) *direction {
	d := &direction{op: op}
	try := func(fd uintptr) (done bool) {
		var n int
		n, d.errno = move(fd, d.rest)
		d.rest = d.rest[n:]
		return d.errno != syscall.EAGAIN
	}

	d.run = func() error { return wait(try) }
	return d
}

// Read implements net.Conn.
func (c *conn) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return c.Conn.Read(p)
	}

	n, err := c.transfer(c.in, p)
	if n == 0 && err == nil {
		return 0, io.EOF
	}
	return n, err
}

// Write implements net.Conn.
func (c *conn) Write(p []byte) (int, error) { return c.transfer(c.out, p) }

func (c *conn) transfer(d *direction, p []byte) (int, error) {
	d.mu.Lock()
	defer d.mu.Unlock()

	d.rest = p
	err := d.run()
	n := len(p) - len(d.rest)
	d.rest = nil

	if failed, ok := errors.AsType[*net.OpError](err); ok {
		failed.Op = d.op // instead of "raw-read" or "raw-write"
	}
	if err == nil && d.errno != 0 {
		cause := os.NewSyscallError(d.op, d.errno)
		err = &net.OpError{Op: d.op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: cause}
	}
	return n, err
}
