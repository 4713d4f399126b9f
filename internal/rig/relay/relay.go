// Package relay is a bad network between clients and a server on this machine, in TCP and UDP: it delays, loses, holds and cuts.
// It serves otpd dev, the conformance suite and tests.
package relay

import (
	"errors"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
)

// Fault is what is wrong with a path. The zero value is a healthy one.
type Fault struct {
	Closed   bool          // connections are closed, new ones at once. UDP packets are lost
	ToServer bool          // nothing arrives at the server, and nobody is told. TCP delivers it when the fault ends
	ToClient bool          // the same in the other direction
	Delay    time.Duration // in each direction
}

// Silent reports whether nothing arrives in a direction.
func (f Fault) Silent(toServer bool) bool { return toServer && f.ToServer || !toServer && f.ToClient }

// Path is where a relay leads, and what happens on the way. Its functions are optional.
type Path struct {
	To string // an IPv4 address of loopback with a port, or the path of a Unix socket; empty: nowhere
	Fault
	Window int // how many reads of a TCP connection may be under way in each direction, before the sender has to wait

	// Lose reports whether the next packet is lost. It is called with the relay locked.
	Lose func() bool
	// Divert may take a UDP packet off the path, to drop it or to call send later. It is called with the relay locked.
	Divert func(f Fault, toServer bool, packet []byte, send func()) (taken bool)
	// Intercept may serve a new TCP connection in place of the server.
	Intercept func(near net.Conn) (served bool)
	// Write replaces the writing of bytes that are due on a TCP connection. first: nothing has come before them.
	Write func(to net.Conn, b []byte, toServer, first bool) error
}

// Lossy is the path of a player who is far away. loss is the share of packets, in each direction.
func Lossy(to string, roundTrip time.Duration, loss float64) Path {
	return Path{To: to, Fault: Fault{Delay: roundTrip / 2}, Window: 4096, Lose: func() bool { return rand.Float64() < loss }}
}

const (
	// underWay is how many UDP packets fit on a path. More are lost.
	underWay = 10_000
	// udpIdle is when a client to which the server says nothing is forgotten. QUIC has given up long before.
	udpIdle = 2 * time.Minute
	// fastestResend is the least time that TCP takes to replace a lost packet.
	fastestResend = 20 * time.Millisecond
)

// Relay passes what arrives at a port on to a server, and back. It is safe for concurrent use.
type Relay struct {
	// Set by New, then read-only.
	Port
	packets chan packet // of UDP, in the order in which they arrive
	done    chan struct{}
	work    sync.WaitGroup

	mu      sync.Mutex
	changed sync.Cond // wakes TCP connections that are held

	// Guarded by mu.
	path  Path
	conns map[net.Conn]bool               // both ends of each TCP connection
	flows map[netip.AddrPort]*net.UDPConn // as in a NAT: the socket towards the server, by the client's address
}

// packet is data on its way.
type packet struct {
	due    time.Time
	arrive func()
}

// Port is one port of an address, in TCP, in UDP, or in both.
type Port struct {
	TCP net.Listener
	UDP *net.UDPConn
}

// Listen takes a port in both protocols; 0 is any that is free.
func Listen(at netip.Addr, number uint16) (p Port, err error) {
	for tries := 1; ; tries++ {
		if p.TCP, err = net.Listen("tcp", netip.AddrPortFrom(at, number).String()); err != nil {
			return Port{}, err
		}
		addr := netip.AddrPortFrom(at, p.TCP.Addr().(*net.TCPAddr).AddrPort().Port())
		if p.UDP, err = net.ListenUDP("udp", net.UDPAddrFromAddrPort(addr)); err == nil {
			return p, nil
		}
		if err = errors.Join(err, p.TCP.Close()); number != 0 || tries == 100 {
			return Port{}, err
		}
	}
}

// Loopback opens a UDP socket at any free port of 127.0.0.1.
func Loopback() (*net.UDPConn, error) {
	return net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
}

// Addr is where clients dial to.
func (p Port) Addr() string {
	if p.TCP != nil {
		return p.TCP.Addr().String()
	}
	return p.UDP.LocalAddr().String()
}

// Close frees the port. It may be called again.
func (p Port) Close() {
	if p.TCP != nil {
		_ = p.TCP.Close()
	}
	if p.UDP != nil {
		_ = p.UDP.Close()
	}
}

// New starts a relay, which takes the port over.
func New(port Port, path Path) *Relay {
	r := &Relay{Port: port, path: path, done: make(chan struct{}), conns: map[net.Conn]bool{}, flows: map[netip.AddrPort]*net.UDPConn{}}
	r.changed.L = &r.mu
	if port.TCP != nil {
		r.work.Go(r.accept)
	}
	if port.UDP != nil {
		r.packets = make(chan packet, underWay)
		r.work.Go(r.toServer)
		r.work.Go(r.deliver)
	}
	return r
}

// Close frees the port and ends all connections. It is called once.
func (r *Relay) Close() {
	close(r.done)
	r.Port.Close()
	r.Change(func(p *Path) { p.Closed = true })
	r.Move()
	r.work.Wait()
}

// Change calls f with the relay locked. A new address counts for UDP at once, and for new TCP connections.
func (r *Relay) Change(f func(*Path)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if f(&r.path); r.path.Closed {
		for c := range r.conns {
			_ = c.Close()
		}
		clear(r.conns)
	}
	r.changed.Broadcast()
}

// Move gives each UDP client another address, as a phone gets them on its way. What is under way from or to the old one may be lost.
func (r *Relay) Move() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, far := range r.flows {
		_ = far.Close()
	}
	clear(r.flows)
}

// wait waits until something is due, or the relay is closed.
func (r *Relay) wait(due time.Time) {
	if d := time.Until(due); d > 0 {
		select {
		case <-time.After(d):
		case <-r.done:
		}
	}
}

func (r *Relay) accept() {
	for {
		near, err := r.TCP.Accept()
		if err != nil {
			return
		}
		r.work.Go(func() { r.connect(near) })
	}
}

// hold notes an end of a connection, and waits while a handshake would. It returns the path, which is closed if the connection is.
func (r *Relay) hold(c net.Conn) Path {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.conns[c] = !r.path.Closed
	for r.conns[c] && (r.path.ToServer || r.path.ToClient) {
		r.changed.Wait()
	}
	path := r.path
	path.Closed = !r.conns[c]
	return path
}

func (r *Relay) drop(c net.Conn) {
	_ = c.Close()
	r.Change(func(*Path) { delete(r.conns, c) })
}

// connect carries one TCP connection until both ends have closed it.
func (r *Relay) connect(near net.Conn) {
	defer r.drop(near)
	path, network := r.hold(near), "tcp"
	if path.Closed || path.To == "" || path.Intercept != nil && path.Intercept(near) {
		return
	}
	if strings.HasPrefix(path.To, "/") {
		network = "unix"
	}
	far, err := net.Dial(network, path.To)
	if err != nil {
		return
	}
	defer r.drop(far)
	if r.hold(far).Closed {
		return
	}
	var other sync.WaitGroup
	other.Go(func() { r.carry(far, near, true, path) })
	r.carry(near, far, false, path)
	other.Wait()
}

// carry passes on what one end sends, and then its end. It reads to the end even if it cannot write: closing a socket with unread
// bytes would reset the connection, and lose the last bytes of the other direction.
func (r *Relay) carry(to, from net.Conn, toServer bool, path Path) {
	type chunk struct {
		bytes []byte
		sent  time.Time
	}
	line := make(chan chunk, path.Window)
	r.work.Go(func() {
		defer close(line)
		for b := make([]byte, 32<<10); ; {
			n, err := from.Read(b)
			if line <- (chunk{slices.Clone(b[:n]), time.Now()}); err != nil {
				return
			}
		}
	})
	var err error
	first := true
	for c := range line {
		r.mu.Lock()
		for r.path.Silent(toServer) && r.conns[from] {
			r.changed.Wait()
		}
		delay := r.path.Delay
		if path.Lose != nil && path.Lose() { // it arrives a round trip later, and holds up those behind it
			delay += max(2*delay, fastestResend)
		}
		r.mu.Unlock()
		r.wait(c.sent.Add(delay))
		if err == nil && path.Write != nil {
			err = path.Write(to, c.bytes, toServer, first)
		} else if err == nil {
			_, err = to.Write(c.bytes)
		}
		first = false
	}
	if half, ok := to.(interface{ CloseWrite() error }); !ok || half.CloseWrite() != nil {
		_ = to.Close()
	}
}

func (r *Relay) toServer() {
	for b := make([]byte, 1<<16); ; {
		n, client, err := r.UDP.ReadFromUDPAddrPort(b)
		if errors.Is(err, net.ErrClosed) { // any other error is Windows, which reports that a client has gone
			return
		}
		r.mu.Lock()
		if server, nowhere := netip.ParseAddrPort(r.path.To); err == nil && nowhere == nil {
			r.pass(true, b[:n], r.flow(client), server)
		}
		r.mu.Unlock()
	}
}

// flow returns the socket that stands for a client towards the server; nil if the path is closed or none can be opened. It is called
// with mu locked.
func (r *Relay) flow(client netip.AddrPort) *net.UDPConn {
	if r.flows[client] == nil && !r.path.Closed {
		if far, err := Loopback(); err == nil {
			r.flows[client] = far
			r.work.Go(func() { r.toClient(far, client) })
		}
	}
	return r.flows[client]
}

func (r *Relay) toClient(far *net.UDPConn, client netip.AddrPort) {
	defer far.Close()
	for b, more := make([]byte, 1<<16), true; more; {
		_ = far.SetReadDeadline(time.Now().Add(udpIdle)) // if the socket is closed, the read says so
		n, from, err := far.ReadFromUDPAddrPort(b)
		r.mu.Lock()
		if more = r.flows[client] == far; more && errors.Is(err, os.ErrDeadlineExceeded) {
			delete(r.flows, client)
			more = false
		}
		if server, _ := netip.ParseAddrPort(r.path.To); more && err == nil && from.Port() == server.Port() { // not from a server of before
			r.pass(false, b[:n], r.UDP, client)
		}
		r.mu.Unlock()
	}
}

// pass puts a UDP packet on its way, unless it is lost. It is called with mu locked.
func (r *Relay) pass(toServer bool, b []byte, by *net.UDPConn, to netip.AddrPort) {
	p, b := &r.path, slices.Clone(b)
	send := func() { _, _ = by.WriteToUDPAddrPort(b, to) }
	if by == nil {
		send = func() {}
	}
	if p.Divert != nil && p.Divert(p.Fault, toServer, b, send) || p.Closed || p.Silent(toServer) || p.Lose != nil && p.Lose() {
		return
	}
	select {
	case r.packets <- packet{time.Now().Add(p.Delay), send}:
	default: // the path is full
	}
}

// deliver sends UDP packets in order, each when it is due.
func (r *Relay) deliver() {
	for {
		select {
		case p := <-r.packets:
			r.wait(p.due)
			p.arrive()
		case <-r.done:
			return
		}
	}
}
