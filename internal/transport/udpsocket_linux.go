package transport

import (
	"errors"
	"fmt"
	"net"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// packetCharge is what the kernel may count against a receive buffer for one packet. Many drivers give each packet
// 2 KiB, however small it is.
const packetCharge = 2304

// udpSocket is a listener's UDP socket, detached from Go's poller, which would wake the process for every packet. Like
// the sockets of a [Poller] it is behind a gate, which reports it only while a read waits for it.
//
// The embedded connection is closed. It supplies the address, and the methods that quic-go requires but does not call.
type udpSocket struct {
	*net.UDPConn
	raw gatedConn
}

// gatedConn is the syscall.RawConn of a udpSocket. Its callbacks must pass MSG_DONTWAIT, because the descriptor blocks.
type gatedConn struct {
	socket, gate       *os.File
	socketRaw, gateRaw syscall.RawConn
	fd                 uintptr // of socket. Valid in the callbacks of gateRaw, because the gate is closed first

	// Owned by the reader.
	armed bool                  // the gate reports the socket
	try   func(fd uintptr) bool // the argument of the present Read
	read  func(uintptr) bool    // calls try. It is created once, so that Read does not allocate it
}

// detachUDP takes over the socket of udp, and closes udp, also after an error.
func detachUDP(udp *net.UDPConn) (*udpSocket, error) {
	fd, dupErr := -1, error(nil)
	raw, _ := udp.SyscallConn() // fails only for nil
	err := raw.Control(func(old uintptr) { fd, dupErr = unix.FcntlInt(old, unix.F_DUPFD_CLOEXEC, 0) })
	_ = udp.Close()

	gate, gateErr := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	err = errors.Join(err, dupErr, gateErr)
	if err == nil {
		// os.NewFile gives a descriptor to Go's poller only if it does not block.
		err = errors.Join(unix.SetNonblock(fd, false), unix.SetNonblock(gate, true),
			unix.EpollCtl(gate, unix.EPOLL_CTL_ADD, fd, &unix.EpollEvent{}),
			unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_TIMESTAMPNS, 1))
	}
	if err != nil {
		_, _ = unix.Close(fd), unix.Close(gate)
		return nil, fmt.Errorf("detach the UDP socket: %w", err)
	}

	s := &udpSocket{UDPConn: udp}
	s.raw.socket = os.NewFile(uintptr(fd), "udp")
	s.raw.gate = os.NewFile(uintptr(gate), "udp gate")
	s.raw.socketRaw, _ = s.raw.socket.SyscallConn() // fails only for nil
	s.raw.gateRaw, _ = s.raw.gate.SyscallConn()
	s.raw.fd = uintptr(fd)
	s.raw.read = func(gate uintptr) bool {
		s.raw.arm(gate, true) // first, so that a packet is either read or reported
		return s.raw.try(s.raw.fd)
	}
	return s, nil
}

// SyscallConn implements syscall.Conn.
func (s *udpSocket) SyscallConn() (syscall.RawConn, error) { return &s.raw, nil }

// SetReadDeadline limits reads and sleep.
func (s *udpSocket) SetReadDeadline(t time.Time) error {
	return socketError(s.raw.gate.SetReadDeadline(t))
}

// SetReadBuffer is as in net.UDPConn.
func (s *udpSocket) SetReadBuffer(bytes int) error { return s.setOption(unix.SO_RCVBUF, bytes) }

// SetWriteBuffer is as in net.UDPConn.
func (s *udpSocket) SetWriteBuffer(bytes int) error { return s.setOption(unix.SO_SNDBUF, bytes) }

func (s *udpSocket) setOption(option, value int) error {
	var refused error
	err := s.raw.Control(func(fd uintptr) { refused = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, option, value) })
	return errors.Join(err, os.NewSyscallError("setsockopt", refused))
}

// room returns how many packets the receive buffer can take, or 0 if the socket is closed.
func (s *udpSocket) room() int {
	bytes := 0
	_ = s.raw.Control(func(fd uintptr) { bytes, _ = unix.GetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUF) })
	return bytes / packetCharge
}

// sleep waits for the read deadline or for Close, and returns the error of a read. Packets wake nobody meanwhile.
// Only the reader may call it.
func (s *udpSocket) sleep() error {
	return socketError(s.raw.gateRaw.Read(func(gate uintptr) bool {
		s.raw.arm(gate, false)
		return false
	}))
}

// Close frees the port, and ends a read or a sleep.
func (s *udpSocket) Close() error {
	_ = s.raw.gate.Close() // first, since it waits for the reader to leave its system calls
	return socketError(s.raw.socket.Close())
}

// Control implements syscall.RawConn.
func (c *gatedConn) Control(f func(fd uintptr)) error { return socketError(c.socketRaw.Control(f)) }

// Read implements syscall.RawConn, for one goroutine.
func (c *gatedConn) Read(f func(fd uintptr) (done bool)) error {
	c.try = f
	return socketError(c.gateRaw.Read(c.read))
}

// Write implements syscall.RawConn. It waits for room on its thread: that is rare and short, since the network empties
// the buffer of UDP whatever the peers do.
func (c *gatedConn) Write(f func(fd uintptr) (done bool)) error {
	return c.Control(func(fd uintptr) {
		for !f(fd) {
			_, _ = unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLOUT}}, -1) // a signal ends it early
		}
	})
}

// arm says whether the gate reports packets.
func (c *gatedConn) arm(gate uintptr, on bool) {
	if on == c.armed {
		return
	}

	c.armed = on
	var event unix.EpollEvent
	if on {
		event.Events = unix.EPOLLIN
	}
	_ = unix.EpollCtl(int(gate), unix.EPOLL_CTL_MOD, int(c.fd), &event) // the entry exists, so this cannot fail
}

// socketError converts the error of a file to that of a socket. These files fail only by a deadline or after Close.
func socketError(err error) error {
	if err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		return err
	}
	return net.ErrClosed
}
