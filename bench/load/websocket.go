//go:build linux

package load

import (
	"bufio"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"net"
	"net/http"
	"os"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// socket is a net.Conn during the handshakes. Then it is a bare descriptor of the loop, which never waits.
type socket struct {
	net.Conn
	fd      int
	in, out []byte
}

func (s *socket) Read(p []byte) (int, error) {
	if s.fd == 0 {
		return s.Conn.Read(p)
	}
	if len(s.in) == 0 {
		return 0, os.ErrDeadlineExceeded // crypto/tls goes on after this error
	}
	n := copy(p, s.in)
	s.in = s.in[n:]
	return n, nil
}

func (s *socket) Write(p []byte) (int, error) {
	if s.fd == 0 {
		return s.Conn.Write(p)
	}
	if s.out = append(s.out, p...); len(s.out) > 0 {
		if n, _, errno := unix.RawSyscall(unix.SYS_WRITE, uintptr(s.fd), uintptr(unsafe.Pointer(&s.out[0])), uintptr(len(s.out))); errno == 0 {
			s.out = s.out[:copy(s.out, s.out[n:])] // the rest leaves with the next write
		}
	}
	return len(p), nil
}

// webSocket is a client's WebSocket with TLS.
type webSocket struct {
	socket
	tls                *tls.Conn
	rest, buf, message []byte
	take               func(message []byte, at time.Duration)
}

// pollBatch is how many sockets are read between two chances to send. A server writes to all players in a burst. Inputs
// that waited until all of that was read would miss the server's next beat, which those of real players do not.
const pollBatch = 16

// poller has all WebSockets.
type poller struct {
	fd           int
	conns        map[int32]*webSocket
	events       [pollBatch]unix.EpollEvent
	raw, cleared []byte
}

func (p *poller) open() (err error) {
	p.conns, p.raw, p.cleared = map[int32]*webSocket{}, make([]byte, 1<<16), make([]byte, 1<<17)
	p.fd, err = unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	return err
}

func (p *poller) close() {
	for fd := range p.conns {
		_ = unix.Close(int(fd))
	}
	if p.conns != nil {
		_ = unix.Close(p.fd)
	}
	p.conns = nil
}

// dial opens a WebSocket. start runs under the lock, sets take, and says the first thing.
func (r *run) dial(path string, start func(*webSocket)) error {
	below, err := net.DialTimeout("tcp", r.address(), joinTime)
	if err != nil {
		return err
	}
	defer below.Close()
	c := &webSocket{socket: socket{Conn: below}}
	c.tls = tls.Client(&c.socket, r.TLS)
	fmt.Fprintf(c.tls, "GET %s HTTP/1.1\r\nHost: %s\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"+
		"Sec-WebSocket-Key: AAECAwQFBgcICQoLDA0ODw==\r\n\r\n", path, below.RemoteAddr())
	in := bufio.NewReader(c.tls)
	answer, err := http.ReadResponse(in, nil)
	if err != nil {
		return err
	}
	if answer.StatusCode != http.StatusSwitchingProtocols {
		return fmt.Errorf("no WebSocket: %s", answer.Status)
	}
	early, _ := in.Peek(in.Buffered())
	c.rest = append(c.rest, early...)
	raw, err := below.(*net.TCPConn).SyscallConn()
	if err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.tcp.conns == nil {
		return net.ErrClosed
	}
	if _ = raw.Control(func(fd uintptr) { c.fd, err = unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 1) }); err != nil {
		return err
	}
	r.tcp.conns[int32(c.fd)] = c
	start(c)
	r.received(c, nil)
	return unix.EpollCtl(r.tcp.fd, unix.EPOLL_CTL_ADD, c.fd, &unix.EpollEvent{Events: unix.EPOLLIN, Fd: int32(c.fd)})
}

// poll reads up to pollBatch sockets. It reports whether more may be ready.
func (r *run) poll() (more bool) {
	p := &r.tcp
	n, _ := unix.EpollWait(p.fd, p.events[:], 0)
	for _, e := range p.events[:max(n, 0)] {
		size := uintptr(len(p.raw))
		got, _, errno := unix.RawSyscall(unix.SYS_READ, uintptr(e.Fd), uintptr(unsafe.Pointer(&p.raw[0])), size)
		switch {
		case errno == unix.EAGAIN || errno == unix.EINTR:
		case errno != 0 || got == 0:
			r.fail("the server has closed a connection")
		default:
			r.received(p.conns[e.Fd], p.raw[:got])
		}
	}
	return n == pollBatch
}

// Kinds of frames (RFC 6455, 5.2).
const (
	wsBinary = 2
	wsClose  = 8
	wsPing   = 9
	wsPong   = 10
	wsFinal  = 0x80
)

// received decrypts bytes, and passes the messages on that they complete.
func (r *run) received(c *webSocket, raw []byte) {
	at, b := r.now(), r.tcp.cleared[:0]
	for c.in = raw; ; {
		n, err := c.tls.Read(b[len(b):cap(b)])
		if b = b[:len(b)+n]; err != nil || n == 0 {
			break
		}
	}
	if r.bytes += len(b); len(c.rest) > 0 {
		c.rest = append(c.rest, b...)
		b = c.rest
	}
	for len(b) >= 2 {
		head, n := 2, int(b[1]&0x7f)
		if n == 126 && len(b) >= 4 {
			head, n = 4, int(binary.BigEndian.Uint16(b[2:]))
		} else if n == 127 && len(b) >= 10 {
			head, n = 10, int(binary.BigEndian.Uint64(b[2:]))
		}
		if len(b) < head+n {
			break
		}
		switch body, kind := b[head:head+n], b[0]&0xf; {
		case kind == wsPing:
			c.frame(wsPong, body)
		case kind == wsClose:
			r.fail("the server has closed a WebSocket: %q", body)
		case kind > wsBinary:
		case b[0]&wsFinal == 0:
			c.message = append(c.message, body...)
		case len(c.message) > 0:
			c.take(append(c.message, body...), at)
			c.message = c.message[:0]
		default:
			c.take(body, at)
		}
		b = b[head+n:]
	}
	c.rest = append(c.rest[:0], b...)
}

// frame writes a frame of less than 64 KiB.
func (c *webSocket) frame(kind byte, p []byte) {
	mask := [4]byte{0x37, 0xfa, 0x21, 0x3d} // not zero, for which servers have a short cut
	b := append(c.buf[:0], wsFinal|kind, 0x80|byte(min(len(p), 126)))
	if len(p) >= 126 {
		b = binary.BigEndian.AppendUint16(b, uint16(len(p)))
	}
	b = append(b, mask[:]...)
	for i, v := range p {
		b = append(b, v^mask[i&3])
	}
	c.buf = b
	_, _ = c.tls.Write(b) // socket.Write does not fail
}

func (c *webSocket) write(p []byte) { c.frame(wsBinary, p) }
