package transport

import (
	"encoding/binary"
	"net"
	"os"
	"slices"
	"strconv"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/net/ipv4"
	"golang.org/x/sys/unix"

	"github.com/otpd/otpd/internal/sys/rawio"
)

// readPackets is the most packets of one read. quic-go asks for as many.
const readPackets = 8

// packetReader reads several packets from a UDP socket at once, over IPv4 or IPv6. One goroutine may use it at a time.
type packetReader struct {
	raw   syscall.RawConn
	zones map[uint32]string // the names of network interfaces, by index

	// The arguments and results of the present call.
	headers [readPackets]rawio.Message
	vectors [readPackets]unix.Iovec
	names   [readPackets]unix.RawSockaddrInet6 // an IPv4 address fits, too
	room, n int
	errno   unix.Errno

	// The control messages are read here first: quic-go's buffers have no room to spare for a timestamp.
	controls [readPackets][]byte
	stamps   [readPackets]time.Time // when the kernel got each packet, by the wall clock; zero without SO_TIMESTAMPNS

	// Both make the call. They are created once, so that a read does not allocate them.
	once func(fd uintptr)
	try  func(fd uintptr) (done bool)
}

// newPacketReader returns a reader of the socket.
func newPacketReader(udp syscall.Conn) *packetReader {
	r := &packetReader{zones: map[uint32]string{}}
	r.raw, _ = udp.SyscallConn() // fails only for nil

	r.once = func(fd uintptr) { r.n, r.errno = rawio.ReceiveMessages(fd, r.headers[:r.room]) }
	r.try = func(fd uintptr) bool {
		r.once(fd)
		return r.errno != unix.EAGAIN
	}
	return r
}

// Read waits for packets until the socket's deadline, and returns their number. Each message must have one buffer.
func (r *packetReader) Read(ms []ipv4.Message) (int, error) {
	r.prepare(ms)
	if err := r.raw.Read(r.try); err != nil {
		return 0, err
	}
	return r.results(ms)
}

// ReadNow is like Read, but returns 0 if no packet has arrived, and ignores the deadline.
func (r *packetReader) ReadNow(ms []ipv4.Message) (int, error) {
	r.prepare(ms)
	if err := r.raw.Control(r.once); err != nil {
		return 0, err
	}
	return r.results(ms)
}

func (r *packetReader) prepare(ms []ipv4.Message) {
	r.room = min(len(ms), readPackets)
	for i := range r.room {
		m, size := ms[i], stampSpace+len(ms[i].OOB)
		r.controls[i] = slices.Grow(r.controls[i][:0], size)[:size]
		m.OOB = r.controls[i]
		r.headers[i].Msghdr = messageHeader(&m, &r.vectors[i], &r.names[i], unix.SizeofSockaddrInet6)
	}
}

// messageHeader describes a message and its address to the system. It fills v, to which the header points.
func messageHeader(m *ipv4.Message, v *unix.Iovec, name *unix.RawSockaddrInet6, nameLen uint32) unix.Msghdr {
	v.Base = unsafe.SliceData(m.Buffers[0])
	v.SetLen(len(m.Buffers[0]))

	h := unix.Msghdr{
		Name: (*byte)(unsafe.Pointer(name)), Namelen: nameLen,
		Iov: v, Iovlen: 1, Control: unsafe.SliceData(m.OOB),
	}
	h.SetControllen(len(m.OOB))
	return h
}

func (r *packetReader) results(ms []ipv4.Message) (int, error) {
	if r.errno != 0 && r.errno != unix.EAGAIN {
		return 0, &net.OpError{Op: "read", Net: "udp", Err: os.NewSyscallError("recvmmsg", r.errno)}
	}

	for i := range r.n {
		m, h := &ms[i], &r.headers[i]
		m.N = int(h.Length)
		stamp, others := cutStamp(r.controls[i][:h.Controllen])
		r.stamps[i] = stamp
		m.NN = copy(m.OOB, others)
		m.Flags = int(h.Flags)
		m.Addr = r.address(&r.names[i])
	}
	return r.n, nil
}

// stampSpace is the size of a control message with a timestamp.
var stampSpace = unix.CmsgSpace(int(unsafe.Sizeof(unix.Timespec{})))

// cutStamp splits control messages into the timestamp, which the kernel puts first, and the others.
func cutStamp(control []byte) (stamp time.Time, others []byte) {
	if len(control) < stampSpace {
		return time.Time{}, control
	}

	h := (*unix.Cmsghdr)(unsafe.Pointer(&control[0]))
	if h.Level != unix.SOL_SOCKET || h.Type != unix.SCM_TIMESTAMPNS {
		return time.Time{}, control
	}
	return time.Unix((*unix.Timespec)(unsafe.Pointer(&control[unix.CmsgLen(0)])).Unix()), control[stampSpace:]
}

// address converts a sender's address, with one allocation.
func (r *packetReader) address(name *unix.RawSockaddrInet6) *net.UDPAddr {
	var a struct {
		net.UDPAddr
		ip [net.IPv6len]byte
	}
	a.Port = int(binary.BigEndian.Uint16((*[2]byte)(unsafe.Pointer(&name.Port))[:]))

	if name.Family == unix.AF_INET {
		a.IP = append(a.ip[:0], (*unix.RawSockaddrInet4)(unsafe.Pointer(name)).Addr[:]...)
	} else {
		a.IP = append(a.ip[:0], name.Addr[:]...)
		a.Zone = r.zone(name.Scope_id)
	}
	return &a.UDPAddr
}

// zone names the interface of a link-local address. Other addresses have index 0, and no zone.
func (r *packetReader) zone(index uint32) string {
	name, known := r.zones[index]
	if known || index == 0 {
		return name
	}

	name = strconv.Itoa(int(index))
	if found, err := net.InterfaceByIndex(int(index)); err == nil {
		name = found.Name
	}
	r.zones[index] = name
	return name
}
