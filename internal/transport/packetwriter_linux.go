package transport

import (
	"encoding/binary"
	"net"
	"os"
	"strconv"
	"syscall"
	"unsafe"

	"golang.org/x/net/ipv4"
	"golang.org/x/sys/unix"

	"github.com/otpd/otpd/internal/sys/rawio"
)

// packetWriter writes several packets to a UDP socket at once, over IPv4 or IPv6. One goroutine may use it at a time.
type packetWriter struct {
	raw   syscall.RawConn
	zones map[string]uint32 // the indexes of network interfaces, by name

	// The arguments and results of the present call.
	headers  [gatherPackets]rawio.Message
	vectors  [gatherPackets]unix.Iovec
	names    [gatherPackets]unix.RawSockaddrInet6 // an IPv4 address fits, too
	count, n int
	errno    unix.Errno

	try func(fd uintptr) (done bool) // makes the call. It is created once, so that a write does not allocate it
}

// newPacketWriter returns a writer of the socket.
func newPacketWriter(udp syscall.Conn) *packetWriter {
	w := &packetWriter{zones: map[string]uint32{}}
	w.raw, _ = udp.SyscallConn() // fails only for nil

	w.try = func(fd uintptr) bool {
		w.n, w.errno = rawio.SendMessages(fd, w.headers[:w.count])
		return w.errno != unix.EAGAIN
	}
	return w
}

// WriteBatch waits for room, and returns how many of the messages were sent. An error concerns the first one. Each
// message must have one buffer.
func (w *packetWriter) WriteBatch(ms []ipv4.Message, _ int) (int, error) {
	w.count = min(len(ms), gatherPackets)
	for i := range w.count {
		nameLen := w.setAddress(&w.names[i], ms[i].Addr.(*net.UDPAddr))
		w.headers[i].Msghdr = messageHeader(&ms[i], &w.vectors[i], &w.names[i], nameLen)
	}

	if err := w.raw.Write(w.try); err != nil {
		return 0, err
	}
	if w.errno != 0 {
		return 0, &net.OpError{Op: "write", Net: "udp", Err: os.NewSyscallError("sendmmsg", w.errno)}
	}
	return w.n, nil
}

// setAddress converts a receiver's address, and returns its length. A socket of IPv6 takes those of IPv4, too.
func (w *packetWriter) setAddress(name *unix.RawSockaddrInet6, to *net.UDPAddr) uint32 {
	*name = unix.RawSockaddrInet6{}
	binary.BigEndian.PutUint16((*[2]byte)(unsafe.Pointer(&name.Port))[:], uint16(to.Port))

	if ip := to.IP.To4(); ip != nil {
		name.Family = unix.AF_INET
		copy((*unix.RawSockaddrInet4)(unsafe.Pointer(name)).Addr[:], ip)
		return unix.SizeofSockaddrInet4
	}

	name.Family = unix.AF_INET6
	name.Scope_id = w.zone(to.Zone)
	copy(name.Addr[:], to.IP)
	return unix.SizeofSockaddrInet6
}

// zone is the reverse of [packetReader.zone].
func (w *packetWriter) zone(name string) uint32 {
	index, known := w.zones[name]
	if known || name == "" {
		return index
	}

	number, _ := strconv.Atoi(name) // 0 lets the system refuse the packet
	if found, err := net.InterfaceByName(name); err == nil {
		number = found.Index
	}
	w.zones[name] = uint32(number)
	return uint32(number)
}
