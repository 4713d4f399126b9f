package transport

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"time"

	"golang.org/x/net/ipv4"
)

const (
	// holdMax is how long packets wait for a beat that does not come. It exceeds an agent's longest period.
	holdMax = 120 * time.Millisecond
	// holdPackets is how many held packets cause a release without a beat.
	holdPackets = 4096
	// holdEach is the most packets that are held for a connection. More mean a bulk transfer, which a longer round trip
	// would slow down. Besides, quic-go queues only 32 datagrams of a WebTransport session.
	holdEach = 16
	// promptFor is how long an address is exempt after a new connection or a bulk transfer has begun.
	promptFor = time.Second
	// longHeader is the bit in the first byte that marks the packets of a handshake (RFC 9000, 17.2).
	longHeader = 0x80
)

// holder is a listener's UDP socket as quic-go sees it. It holds the packets of established connections for a [Beat].
//
// It still takes the packets from the kernel between beats, as they arrive or in [intervals]. So the kernel's buffer
// does not fill, and these packets need no beat: those of handshakes, those from addresses at which no connection
// began, and those from exempt addresses.
// After the handshake, the packets from one address keep their order.
type holder struct {
	*gatherer
	reader  *packetReader   // Owned by ReadBatch.
	stopped <-chan struct{} // closed when quic-go may no longer call ReadBatch

	mu sync.Mutex
	// Guarded by mu.
	now              func() time.Time
	patience         time.Duration // holdMax, except in tests
	overdue          *time.Timer   // runs while packets are held
	deadline         time.Time     // the one that quic-go has set
	workers, beating int           // all Beats, and those that are on
	senders          map[netip.AddrPort]*sender
	conns            int // of all senders
	intervals        intervals

	held     []heldPacket // oldest first
	bytes    []byte       // the memory of the held packets
	leaving  []heldPacket // the end of held that a release has yet to pass on. No packet is read until it is empty
	released uint64       // packets, since the start

	// Each is nil, or is closed at the end of a release: the one that ReadBatch has yet to begin, and the present one.
	requested, serving chan struct{}
}

// sender is an address with open connections. The connections of one Dialer share theirs.
type sender struct {
	conns       int
	held        int // packets
	exemptUntil time.Time

	// When the newest packet that quic-go has got was passed on, and for how long it had been held.
	passed time.Time
	waited time.Duration
}

// packet is the content of an ipv4.Message.
type packet struct {
	data, oob []byte
	addr      net.Addr
}

// copyTo fills a message. quic-go knows its buffers by their position in a batch, so they cannot be swapped instead.
func (p *packet) copyTo(m *ipv4.Message) {
	m.N = copy(m.Buffers[0], p.data)
	m.NN = copy(m.OOB, p.oob)
	m.Addr = p.addr
}

type heldPacket struct {
	packet
	from    *sender
	arrived time.Time
}

// newHolder takes over the socket of udp, also if it fails.
func newHolder(udp *net.UDPConn, stopped <-chan struct{}) (*holder, error) {
	socket, err := detachUDP(udp)
	if err != nil {
		return nil, err
	}

	h := &holder{
		gatherer: gather(socket), reader: newPacketReader(socket), stopped: stopped,
		now: time.Now, patience: holdMax, senders: map[netip.AddrPort]*sender{},
		intervals: intervals{length: readEvery},
	}

	h.overdue = time.AfterFunc(time.Hour, func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.request()
	})
	h.overdue.Stop()
	return h, nil
}

func senderKey(addr net.Addr) netip.AddrPort {
	udp, _ := addr.(*net.UDPAddr)
	return udp.AddrPort() // zero for nil
}

// connect counts a connection that has completed its handshake, until the returned function is called.
func (h *holder) connect(remote net.Addr) (disconnect func()) {
	h.mu.Lock()
	defer h.mu.Unlock()

	key := senderKey(remote)
	s := h.senders[key]
	if s == nil {
		s = new(sender)
		h.senders[key] = s
	}
	s.conns++
	h.conns++
	s.exemptUntil = h.now().Add(promptFor)

	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()

		s.conns--
		h.conns--
		if s.conns == 0 {
			delete(h.senders, key)
		}
	}
}

// addWorkers changes the number of Beats, and of those that are on.
func (h *holder) addWorkers(all, beating int) {
	h.mu.Lock()
	defer h.mu.Unlock()

	h.workers += all
	h.beating += beating
	if !h.holds() && (len(h.held) > 0 || h.intervals.asleep) {
		h.request()
	}
}

// holds reports whether all workers beat. A packet does not show which worker it is for. The caller holds mu.
func (h *holder) holds() bool { return h.beating > 0 && h.beating == h.workers }

// waited returns for how long the newest packet from an address was held, or false if the address has no connection.
func (h *holder) waited(remote net.Addr) (time.Duration, bool) {
	h.mu.Lock()
	defer h.mu.Unlock()

	s := h.senders[senderKey(remote)]
	if s == nil {
		return 0, false
	}
	if h.now().Sub(s.passed) >= holdMax { // the client has moved to an address that quic-go is still validating
		return 0, true
	}
	return s.waited, true
}

// release waits until quic-go has all packets that have arrived. It returns how many were released since the start.
func (h *holder) release() uint64 {
	h.mu.Lock()
	defer h.mu.Unlock()

	if h.holds() && len(h.senders) > 0 {
		done := h.request()
		h.mu.Unlock()
		select {
		case <-done:
		case <-h.stopped:
		}
		h.mu.Lock()
	}
	return h.released
}

// request asks ReadBatch for a release. The caller holds mu.
func (h *holder) request() (done <-chan struct{}) {
	if h.requested == nil {
		h.requested = make(chan struct{})
		_ = h.interrupt() // fails if the socket is closed, which wakes ReadBatch, too
	}
	return h.requested
}

// interrupt wakes ReadBatch, which sets the socket's deadline again before it waits. The caller holds mu.
func (h *holder) interrupt() error { return h.udpSocket.SetReadDeadline(time.Unix(1, 0)) }

// SetReadDeadline implements net.PacketConn.
func (h *holder) SetReadDeadline(t time.Time) error {
	h.mu.Lock()
	defer h.mu.Unlock()

	h.deadline = t
	return h.interrupt()
}

// ReadBatch is how quic-go reads, on one goroutine. It returns without a packet only if the socket has failed or
// quic-go's own deadline has passed: after an empty batch, quic-go would process the previous one again.
func (h *holder) ReadBatch(ms []ipv4.Message, _ int) (n int, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()

	for n == 0 && err == nil {
		switch {
		case len(h.leaving) > 0:
			n = h.passHeld(ms)
		case h.serving != nil:
			close(h.serving)
			h.serving = nil
		case !h.deadline.IsZero() && time.Until(h.deadline) <= 0:
			err = os.ErrDeadlineExceeded
		case h.requested != nil:
			err = h.beginRelease(ms)
		default:
			n, err = h.receive(ms)
		}
	}
	return n, err
}

// The methods below are the steps of ReadBatch, which holds mu.

// receive waits for packets or a deadline. It leaves the packets that are not held in ms, and returns their number.
func (h *holder) receive(ms []ipv4.Message) (passed int, err error) {
	n, err := h.read(ms)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return 0, nil
	}

	now, early := h.now(), false
	for i := range n {
		p, s := h.identify(&ms[i])
		arrived := h.intervals.arrival(h.reader.stamps[i], now)
		if s != nil && s.held >= holdEach*s.conns {
			s.exemptUntil = now.Add(promptFor)
		}

		switch {
		case s != nil && h.holds() && !now.Before(s.exemptUntil):
			h.hold(p, s, arrived)
		case s != nil && s.held > 0: // QUIC would consider the overtaken packets lost
			h.hold(p, s, arrived)
			early = true
		default:
			s.notePassed(arrived, now)
			p.copyTo(&ms[passed])
			passed++
		}
	}

	if early || len(h.held) >= holdPackets {
		h.leaving = h.held
	}
	return passed, err
}

// read takes packets from the kernel, or sleeps until that is due. It unlocks mu while it waits.
func (h *holder) read(ms []ipv4.Message) (n int, err error) {
	v, deadline := &h.intervals, h.deadline
	now := h.now()
	switch {
	case !h.holds():
		v.stop()
	case v.asleep && !v.emptied:
		n, err = h.reader.ReadNow(ms)
		v.note(n, now)
		return n, err
	case v.over(now):
		v.begin(now, h.conns, h.room())
	}

	asleep := v.asleep
	if end := time.Now().Add(v.length); asleep && (deadline.IsZero() || end.Before(deadline)) {
		deadline = end
	}
	if err := h.udpSocket.SetReadDeadline(deadline); err != nil {
		return 0, err
	}

	h.mu.Unlock()
	if asleep {
		err = h.sleep()
	} else {
		n, err = h.reader.Read(ms)
	}
	h.mu.Lock()

	v.packets += n
	v.emptied = false
	return n, err
}

// identify returns the packet in a message, and its sender if it may belong to an established connection.
func (h *holder) identify(m *ipv4.Message) (packet, *sender) {
	p := packet{data: m.Buffers[0][:m.N], oob: m.OOB[:m.NN], addr: m.Addr}
	if m.N == 0 || p.data[0]&longHeader != 0 {
		return p, nil
	}
	return p, h.senders[senderKey(m.Addr)]
}

// hold appends a copy of a packet to the held ones. s may be nil.
func (h *holder) hold(p packet, s *sender, arrived time.Time) {
	if len(h.held) == 0 {
		h.overdue.Reset(h.patience)
	}
	if s != nil {
		s.held++
	}

	p.data = h.keep(p.data)
	p.oob = h.keep(p.oob)
	h.held = append(h.held, heldPacket{p, s, arrived})
}

func (h *holder) keep(b []byte) []byte {
	h.bytes = append(h.bytes, b...)
	return h.bytes[len(h.bytes)-len(b):]
}

// beginRelease takes up a request. It adds the packets that are still in the kernel, because a busy process notices
// them late. A flood cannot prolong that beyond holdPackets.
func (h *holder) beginRelease(scratch []ipv4.Message) error {
	h.serving = h.requested
	h.requested = nil

	for more := true; more && len(h.held) < holdPackets; {
		n, err := h.reader.ReadNow(scratch)
		if err != nil {
			return err
		}

		now := h.now()
		for i := range n {
			p, s := h.identify(&scratch[i])
			h.hold(p, s, h.intervals.arrival(h.reader.stamps[i], now))
		}
		h.intervals.note(n, now)
		more = n > 0
	}

	h.leaving = h.held
	return nil
}

// passHeld fills ms with the next packets of a release, and returns their number.
func (h *holder) passHeld(ms []ipv4.Message) int {
	n, now := min(len(ms), len(h.leaving)), h.now()
	for i := range n {
		p := &h.leaving[i]
		p.copyTo(&ms[i])
		if p.from != nil {
			p.from.held--
			p.from.notePassed(p.arrived, now)
		}
	}
	h.leaving = h.leaving[n:]
	h.released += uint64(n)

	if len(h.leaving) == 0 {
		h.held = slices.Delete(h.held, 0, len(h.held))
		h.bytes = h.bytes[:0]
		h.overdue.Stop()
	}
	return n
}

// notePassed records that quic-go gets a packet of the sender. s may be nil.
func (s *sender) notePassed(arrived, now time.Time) {
	if s != nil {
		s.passed = now
		s.waited = now.Sub(arrived)
	}
}
