package link

import (
	"time"

	"golang.org/x/sys/unix"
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
