package transport

import (
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"os"
	"runtime"
	"sync"
	"syscall"
	"time"

	"golang.org/x/net/ipv4"
)

// gatherer is a UDP socket that sends the packets of many connections by one system call. quic-go writes each packet by
// itself, and for a packet of a few hundred bytes the call costs several times what the packet does.
//
// Nothing waits for a timer. A writer sends at once if no packet was sent just before. Otherwise a goroutine does, which
// first lets all others run who are ready to. So the more there is to do, the more packets share a call.
//
// Packets leave in the order in which they were written. As the system does, too, it reports some errors late: the next
// write to the same address returns them.
type gatherer struct {
	*udpSocket
	batch interface {
		WriteBatch(ms []ipv4.Message, flags int) (int, error)
	}

	sending sync.Mutex // held while packets leave. Taken before mu.
	leaving *packets   // Guarded by sending.

	mu sync.Mutex
	// Guarded by mu.
	waiting *packets
	since   time.Time // when the first of them was written
	sent    time.Time // when packets left last
	failed  map[netip.AddrPort]error
	noGSO   bool // the system refuses to cut packets
	closed  bool

	wake  chan struct{} // tells run that packets wait; closed by Close
	ended chan struct{} // closed by run
}

const (
	gatherPackets = 64
	gatherBytes   = 128 << 10 // room for the largest packet
	// gatherSoon is how soon after others a packet waits for more.
	gatherSoon = 200 * time.Microsecond
	// gatherMost is how long a packet waits while others are written.
	gatherMost = 100 * time.Microsecond
	// gatherFailed is the most addresses whose errors are kept.
	gatherFailed = 1024
)

// gather returns the socket for quic-go.
func gather(udp *udpSocket) *gatherer {
	g := &gatherer{
		udpSocket: udp, batch: newPacketWriter(udp), leaving: newPackets(), waiting: newPackets(),
		wake: make(chan struct{}, 1), ended: make(chan struct{}),
	}
	go g.run()
	return g
}

// run sends what waits, after those have written who are ready to.
func (g *gatherer) run() {
	defer close(g.ended)
	for range g.wake {
		runtime.Gosched()
		g.flush()
	}
}

// packets are messages with their bytes.
type packets struct {
	messages [gatherPackets]ipv4.Message
	n        int
	bytes    []byte // of all, with their control messages. It never grows.
}

func newPackets() *packets {
	p := &packets{bytes: make([]byte, 0, gatherBytes)}
	for i := range p.messages {
		p.messages[i].Buffers = make([][]byte, 1)
	}
	return p
}

// add copies a packet. It returns false if there is no room.
func (p *packets) add(b, oob []byte, addr *net.UDPAddr) bool {
	if p.n == len(p.messages) || len(p.bytes)+len(b)+len(oob) > cap(p.bytes) {
		return false
	}
	m := &p.messages[p.n]
	m.Buffers[0], m.OOB, m.Addr = p.keep(b), p.keep(oob), addr
	p.n++
	return true
}

func (p *packets) keep(b []byte) []byte {
	at := len(p.bytes)
	p.bytes = append(p.bytes, b...)
	return p.bytes[at:]
}

// WriteMsgUDP sends a packet, at once or with others.
func (g *gatherer) WriteMsgUDP(b, oob []byte, addr *net.UDPAddr) (n, oobn int, err error) {
	g.mu.Lock()
	if err := g.errorFor(oob, addr); err != nil {
		g.mu.Unlock()
		return 0, 0, err
	}
	for !g.waiting.add(b, oob, addr) {
		g.mu.Unlock()
		g.flush()
		g.mu.Lock()
	}
	first := g.waiting.n == 1
	now := time.Now()
	if first {
		g.since = now
	}
	send := first && now.Sub(g.sent) > gatherSoon || now.Sub(g.since) > gatherMost
	if first && !send {
		select {
		case g.wake <- struct{}{}:
		default:
		}
	}
	g.mu.Unlock()
	if send {
		g.flush()
	}
	return len(b), len(oob), nil
}

// errorFor returns what went wrong with an earlier packet to the address. The caller holds mu.
func (g *gatherer) errorFor(oob []byte, addr *net.UDPAddr) error {
	if g.closed {
		return net.ErrClosed
	}
	if g.noGSO && segment(oob) > 0 {
		return errNoGSO // quic-go sends the parts, and asks no more for this connection
	}
	if len(g.failed) == 0 {
		return nil
	}
	at := addr.AddrPort()
	err := g.failed[at]
	delete(g.failed, at)
	return err
}

// errNoGSO is what quic-go recognizes as a system that does not cut packets.
var errNoGSO = os.NewSyscallError("sendmsg", syscall.EIO)

// flush sends all that waits.
func (g *gatherer) flush() {
	g.sending.Lock()
	defer g.sending.Unlock()
	g.mu.Lock()
	g.leaving, g.waiting, g.sent = g.waiting, g.leaving, time.Now()
	g.mu.Unlock()
	for ms := g.leaving.messages[:g.leaving.n]; len(ms) > 0; {
		n, err := g.batch.WriteBatch(ms, 0)
		if n <= 0 || err != nil { // it concerns the first
			g.alone(&ms[0], err)
			n = 1
		}
		ms = ms[n:]
	}
	g.leaving.n, g.leaving.bytes = 0, g.leaving.bytes[:0]
}

// alone sends a packet that was refused as quic-go would, and otherwise keeps the error for its connection.
func (g *gatherer) alone(m *ipv4.Message, err error) {
	b, oob, addr := m.Buffers[0], m.OOB, m.Addr.(*net.UDPAddr)
	switch {
	case errors.Is(err, syscall.EMSGSIZE):
		return // it was to find out how large packets may be
	case errors.Is(err, syscall.EIO) && segment(oob) > 0:
		g.mu.Lock()
		g.noGSO = true
		g.mu.Unlock()
		size := segment(oob)
		oob = withoutSegment(oob)
		for err = nil; err == nil && len(b) > 0; b = b[min(size, len(b)):] {
			err = g.sendOne(b[:min(size, len(b))], oob, addr)
		}
	case errors.Is(err, syscall.EPERM): // the first packet of a socket may be refused (golang.org/issue/63322)
		err = g.sendOne(b, oob, addr)
	}
	if err == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.failed == nil || len(g.failed) >= gatherFailed {
		g.failed = map[netip.AddrPort]error{}
	}
	g.failed[addr.AddrPort()] = err
}

// sendOne sends a packet at once. The caller holds sending.
func (g *gatherer) sendOne(b, oob []byte, addr *net.UDPAddr) error {
	_, err := g.batch.WriteBatch([]ipv4.Message{{Buffers: [][]byte{b}, OOB: oob, Addr: addr}}, 0)
	return err
}

// Close sends what waits before it closes the socket.
func (g *gatherer) Close() error {
	g.mu.Lock()
	again := g.closed
	if g.closed = true; !again {
		close(g.wake)
	}
	g.mu.Unlock()
	<-g.ended
	g.flush()
	return g.udpSocket.Close()
}

// udpSegment is UDP_SEGMENT of linux/udp.h: a control message with the size of the packets into which the system cuts a
// large one.
const udpSegment = 103

// segment returns the size in the control messages, or 0 if there is none.
func segment(oob []byte) int {
	size, _, _ := findSegment(oob)
	return size
}

// withoutSegment returns the other control messages.
func withoutSegment(oob []byte) []byte {
	if size, from, to := findSegment(oob); size > 0 {
		return append(append([]byte(nil), oob[:from]...), oob[to:]...)
	}
	return oob
}

// findSegment returns the size, and where its control message begins and ends.
func findSegment(oob []byte) (size, from, to int) {
	messages, err := syscall.ParseSocketControlMessage(oob)
	if err != nil {
		return 0, 0, 0
	}
	for _, m := range messages {
		to = min(from+syscall.CmsgSpace(len(m.Data)), len(oob))
		if m.Header.Level == syscall.IPPROTO_UDP && m.Header.Type == udpSegment && len(m.Data) >= 2 {
			return int(binary.NativeEndian.Uint16(m.Data)), from, to
		}
		from = to
	}
	return 0, 0, 0
}
