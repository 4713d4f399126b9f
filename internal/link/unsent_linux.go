package link

import (
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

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

// limitUnacknowledged ends a connection whose output is not acknowledged for so long. Keep-alives are sent only while there is no such
// output, and retransmissions go on for a quarter of an hour.
func limitUnacknowledged(c syscall.Conn, limit time.Duration) {
	if raw, err := c.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(limit.Milliseconds()))
		})
	}
}
