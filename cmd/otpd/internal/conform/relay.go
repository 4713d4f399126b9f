package conform

import (
	"bytes"
	"errors"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// direction is the way that bytes travel through a relay.
type direction int

const (
	up   direction = iota // from the client to the daemon
	down                  // from the daemon to the client
)

// maxParked is how many UDP packets a relay holds. More are lost.
const maxParked = 1000

// relay is the network between a client and a daemon: one port on loopback, in TCP and UDP.
type relay struct {
	// Set by newRelay, then read-only.
	tcp  net.Listener
	udp  *net.UDPConn
	work sync.WaitGroup

	mu      sync.Mutex
	changed sync.Cond // wakes TCP connections that are held

	// Guarded by mu.
	daemon  netip.AddrPort // zero: there is none
	isCut   bool
	blocked bool // UDP is dropped
	held    [2]bool
	delay   time.Duration
	slow    time.Duration                   // added to each handshake in TCP
	rate    int                             // bytes a second in each direction of a TCP connection; 0: no limit
	lump    int                             // with a rate: how many bytes at most arrive together
	silent  bool                            // new TCP connections are never answered, and UDP is dropped
	waiting int                             // how many of those the client has used and not closed
	conns   map[net.Conn]bool               // both ends of each TCP connection
	flows   map[netip.AddrPort]*net.UDPConn // the socket towards the daemon, by the client's address
	dead    map[[4]byte]bool                // the QUIC connection ids seen so far, by their first bytes; true: from before a cut
	parked  []func()                        // UDP packets that are held
}

func listenUDP() (*net.UDPConn, error) {
	return net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
}

func newRelay() (r *relay, err error) {
	r = &relay{conns: map[net.Conn]bool{}, flows: map[netip.AddrPort]*net.UDPConn{}, dead: map[[4]byte]bool{}}
	r.changed.L = &r.mu
	for range 100 { // the port number may be taken in TCP
		if r.udp, err = listenUDP(); err != nil {
			return nil, err
		}
		if r.tcp, err = net.Listen("tcp4", r.addr()); err == nil {
			r.work.Go(r.accept)
			r.work.Go(r.packetsUp)
			return r, nil
		}
		err = errors.Join(err, r.udp.Close())
	}
	return nil, err
}

func (r *relay) addr() string { return r.udp.LocalAddr().String() }

func (r *relay) close() error {
	err := errors.Join(r.tcp.Close(), r.udp.Close())
	r.cut()
	r.work.Wait()
	return err
}

func (r *relay) change(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
	r.changed.Broadcast()
}

// cut ends all connections for good, with whatever is held, and lets no new one through until mend.
func (r *relay) cut() {
	r.change(func() {
		r.isCut, r.parked = true, nil
		for c := range r.conns {
			_ = c.Close()
		}
		for _, far := range r.flows {
			_ = far.Close()
		}
		for id := range r.dead {
			r.dead[id] = true
		}
		clear(r.conns)
		clear(r.flows)
	})
}

// mend ends a cut, a block, a silence and a hold, and delivers what was held.
func (r *relay) mend() {
	r.change(func() {
		for _, send := range r.parked {
			send()
		}
		r.isCut, r.blocked, r.silent, r.held, r.parked = false, false, false, [2]bool{}, nil
	})
}

func (r *relay) accept() {
	for {
		near, err := r.tcp.Accept()
		if err != nil {
			return
		}
		r.work.Go(func() { r.connect(near) })
	}
}

// connect carries one TCP connection.
func (r *relay) connect(near net.Conn) {
	defer near.Close()
	r.mu.Lock()
	daemon, isCut, silent := r.daemon, r.isCut, r.silent
	r.conns[near] = true
	r.mu.Unlock()
	defer r.change(func() { delete(r.conns, near) })
	if isCut || !daemon.IsValid() {
		return
	}
	if silent {
		r.ignore(near)
		return
	}
	far, err := net.Dial("tcp4", daemon.String())
	if err != nil {
		return
	}
	defer far.Close()
	r.mu.Lock()
	alive := r.conns[near]
	r.conns[far] = true
	r.mu.Unlock()
	defer r.change(func() { delete(r.conns, far) })
	if !alive {
		return
	}
	var other sync.WaitGroup
	other.Go(func() { r.stream(up, far, near) })
	r.stream(down, near, far)
	other.Wait()
}

// ignore reads a connection until it is closed. A browser also opens spare connections, which count only once it uses them.
func (r *relay) ignore(near net.Conn) {
	if _, err := near.Read(make([]byte, 1)); err != nil {
		return
	}
	r.change(func() { r.waiting++ })
	defer r.change(func() { r.waiting-- })
	_, _ = io.Copy(io.Discard, near)
}

// beginsHandshake reports whether a client's bytes are a TLS ClientHello, or ask for a WebSocket. The latter may follow other requests on
// the same connection.
func beginsHandshake(b []byte, first bool) bool {
	const handshakeRecord = 22 // RFC 8446, 5.1
	return first && len(b) > 0 && b[0] == handshakeRecord || bytes.Contains(bytes.ToLower(b), []byte("sec-websocket-key:"))
}

// stream copies one direction of a TCP connection. It reads to the end even if it cannot write: closing a socket with unread bytes
// would reset the connection, and lose the last bytes of the other direction.
func (r *relay) stream(d direction, to, from net.Conn) {
	defer func() { _ = to.(*net.TCPConn).CloseWrite() }()
	for b, first := make([]byte, 32<<10), true; ; first = false {
		n, err := from.Read(b)
		r.mu.Lock()
		for r.held[d] && r.conns[from] {
			r.changed.Wait()
		}
		delay := r.delay
		if r.slow > 0 && d == up && beginsHandshake(b[:n], first) {
			delay += r.slow
		}
		r.mu.Unlock()
		if err != nil {
			return
		}
		time.Sleep(delay)
		if err := r.write(to, b[:n]); err != nil {
			_, _ = io.Copy(io.Discard, from)
			return
		}
	}
}

// write passes bytes on at the link's rate.
func (r *relay) write(to net.Conn, b []byte) error {
	for len(b) > 0 {
		r.mu.Lock()
		rate, lump := r.rate, r.lump
		r.mu.Unlock()
		n := len(b)
		if rate > 0 {
			n = min(n, lump)
			time.Sleep(time.Duration(n) * time.Second / time.Duration(rate))
		}
		if _, err := to.Write(b[:n]); err != nil {
			return err
		}
		b = b[n:]
	}
	return nil
}

func (r *relay) packetsUp() {
	for b := make([]byte, 1<<16); ; {
		n, from, err := r.udp.ReadFromUDPAddrPort(b)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		r.mu.Lock()
		if err == nil && r.alive(b[:n]) && !r.isCut && r.daemon.IsValid() {
			if far := r.flow(from); far != nil {
				r.pass(up, far, b[:n], r.daemon)
			}
		}
		r.mu.Unlock()
	}
}

// alive reports whether a client's packet belongs to a connection that no cut has ended. Without that a QUIC connection would
// outlive a short cut, and the client would never have to return to its session. It is called with mu locked.
func (r *relay) alive(packet []byte) bool {
	if len(packet) < 5 || packet[0]&0x80 != 0 {
		return true // a long header: the handshake of a new connection (RFC 9000, 17.2)
	}
	id := [4]byte(packet[1:5])
	r.dead[id] = r.dead[id] || r.isCut
	return !r.dead[id]
}

// flow returns the socket that stands for a client towards the daemon, or nil if none can be opened. It is called with mu locked.
func (r *relay) flow(client netip.AddrPort) *net.UDPConn {
	if far := r.flows[client]; far != nil {
		return far
	}
	far, err := listenUDP()
	if err != nil {
		return nil
	}
	r.flows[client] = far
	r.work.Go(func() {
		for b := make([]byte, 1<<16); ; {
			n, err := far.Read(b)
			if errors.Is(err, net.ErrClosed) {
				return
			}
			r.mu.Lock()
			if err == nil && r.flows[client] == far {
				r.pass(down, r.udp, b[:n], client)
			}
			r.mu.Unlock()
		}
	})
	return far
}

// pass sends, holds, delays or drops a UDP packet. It is called with mu locked.
func (r *relay) pass(d direction, by *net.UDPConn, packet []byte, to netip.AddrPort) {
	packet = slices.Clone(packet)
	send := func() { _, _ = by.WriteToUDPAddrPort(packet, to) }
	switch {
	case r.blocked || r.silent:
	case r.held[d]:
		if len(r.parked) < maxParked {
			r.parked = append(r.parked, send)
		}
	case r.delay > 0:
		time.AfterFunc(r.delay, send)
	default:
		send()
	}
}
