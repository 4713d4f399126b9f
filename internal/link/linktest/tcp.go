package linktest

import (
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TCPRelay is a path for TCP on loopback that can have a Fault, and lead to another listener.
type TCPRelay struct {
	near net.Listener
	work sync.WaitGroup

	mu      sync.Mutex
	server  string                // Guarded by mu.
	conns   map[net.Conn]struct{} // Guarded by mu. Both ends of each
	fault   Fault                 // Guarded by mu.
	changed sync.Cond             // of fault
}

// NewRelays leads to a listener by UDP and by TCP, on one port number.
func NewRelays(t testing.TB, to string) (*Relay, *TCPRelay) {
	t.Helper()
	addr, err := net.ResolveUDPAddr("udp", to)
	require.NoError(t, err)
	for { // the number may be taken for TCP
		udp := NewRelay(t, addr, 0)
		if l, err := net.Listen("tcp", udp.Addr()); err == nil {
			return udp, NewTCPRelay(t, l, to)
		}
	}
}

// NewTCPRelay leads from a listener to an address or the path of a Unix socket, until the test ends.
func NewTCPRelay(t testing.TB, near net.Listener, to string) *TCPRelay {
	t.Helper()
	r := &TCPRelay{near: near, server: to, conns: map[net.Conn]struct{}{}}
	r.changed.L = &r.mu
	r.work.Go(r.accept)
	t.Cleanup(func() {
		require.NoError(t, near.Close())
		r.Cut(true)
		r.work.Wait()
	})
	return r
}

// Cut ends all connections and lets no other one be, or lets them be again.
func (r *TCPRelay) Cut(cut bool) { r.Set(Fault{Closed: cut}) }

// Addr is where the client dials to.
func (r *TCPRelay) Addr() string { return r.near.Addr().String() }

// Set replaces the fault of the path.
func (r *TCPRelay) Set(f Fault) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.fault = f
	r.changed.Broadcast()
	for c := range r.conns {
		if f.Closed {
			_ = c.Close()
		}
	}
}

// Lead leads new connections to another listener.
func (r *TCPRelay) Lead(to string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.server = to
}

func (r *TCPRelay) accept() {
	for {
		near, err := r.near.Accept()
		if err != nil {
			return
		}
		r.work.Go(func() { r.connect(near) })
	}
}

// connect carries one connection until either end closes it.
func (r *TCPRelay) connect(near net.Conn) {
	defer near.Close()
	r.mu.Lock()
	for r.fault.ToServer || r.fault.ToClient { // a handshake needs both directions
		r.changed.Wait()
	}
	network, server, closed := "tcp", r.server, r.fault.Closed
	r.mu.Unlock()
	if closed {
		return
	}
	if strings.HasPrefix(server, "/") {
		network = "unix"
	}
	far, err := net.Dial(network, server)
	if err != nil {
		return
	}
	defer far.Close()
	if !r.keep(near, far) {
		return
	}
	var other sync.WaitGroup
	other.Go(func() { r.carry(far, near, true) })
	r.carry(near, far, false)
	other.Wait()
	r.mu.Lock()
	delete(r.conns, near)
	delete(r.conns, far)
	r.mu.Unlock()
}

// carry passes on what one end sends, and then its end.
func (r *TCPRelay) carry(to, from net.Conn, toServer bool) {
	defer to.Close()
	type chunk struct {
		bytes []byte
		sent  time.Time
	}
	underWay := make(chan chunk, 256)
	r.work.Go(func() {
		defer close(underWay)
		for b := make([]byte, 1<<14); ; {
			n, err := from.Read(b)
			if underWay <- (chunk{append([]byte(nil), b[:n]...), time.Now()}); err != nil {
				return
			}
		}
	})
	for c := range underWay {
		r.mu.Lock()
		for r.fault.silent(toServer) {
			r.changed.Wait()
		}
		due := c.sent.Add(r.fault.Delay)
		r.mu.Unlock()
		time.Sleep(time.Until(due))
		_, _ = to.Write(c.bytes) // the other direction reports that this end is gone
	}
}

// keep notes both ends of a connection, if there may be one.
func (r *TCPRelay) keep(near, far net.Conn) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.fault.Closed {
		r.conns[near], r.conns[far] = struct{}{}, struct{}{}
	}
	return !r.fault.Closed
}
