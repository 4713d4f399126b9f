// Package linktest has what stands between the two ends of a client link in tests of bad paths, and finds free addresses.
package linktest

import (
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Relay is a path on loopback between one client and a listener. It can give the client another address, as a phone gets them
// on its way, lead to another listener, as when a process dies and another one takes its address, and drop what is larger than
// its MTU. Worsen makes it a bad path.
type Relay struct {
	near *net.UDPConn // where the client sends to
	mtu  int          // of IPv4 packets; 0: any
	work sync.WaitGroup

	mu     sync.Mutex
	far    *net.UDPConn // Guarded by mu. What the server sees as the client
	client *net.UDPAddr // Guarded by mu.
	server *net.UDPAddr // Guarded by mu.
	fault  Fault        // Guarded by mu.
	lost   func() bool  // Guarded by mu. Whether the next packet is; nil: none is

	slow chan delayed // Guarded by mu. Packets under way; nil: there has never been a delay
}

// delayed is a packet that arrives later.
type delayed struct {
	at     time.Time
	arrive func()
}

// NewRelay leads to a listener until the test ends. mtu is of IPv4 packets, 0: any.
func NewRelay(t testing.TB, to net.Addr, mtu int) *Relay {
	t.Helper()
	r := &Relay{near: listen(t), far: listen(t), mtu: mtu, server: to.(*net.UDPAddr)}
	r.work.Go(r.toServer)
	r.work.Go(func() { r.toClient(r.far) })
	t.Cleanup(func() {
		r.mu.Lock()
		_ = r.near.Close()
		_ = r.far.Close()
		if r.slow != nil {
			close(r.slow)
			r.slow = nil
		}
		r.mu.Unlock()
		r.work.Wait()
	})
	return r
}

func listen(t testing.TB) *net.UDPConn {
	t.Helper()
	c, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	require.NoError(t, err)
	return c
}

// Addr is where the client dials to.
func (r *Relay) Addr() string { return r.near.LocalAddr().String() }

// Move gives the client another address. What is on its way to the old one is lost.
func (r *Relay) Move(t testing.TB) {
	t.Helper()
	far := listen(t)
	r.mu.Lock()
	old := r.far
	r.far = far
	r.mu.Unlock()
	_ = old.Close()
	r.work.Go(func() { r.toClient(far) })
}

// underWay is how many packets fit on a slow path.
const underWay = 10_000

// Worsen makes each packet take so long, and loses a part of them, picked by a seed. It is called once.
func (r *Relay) Worsen(delay time.Duration, loss float64, seed uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	random := rand.New(rand.NewPCG(seed, 0))
	r.lost = func() bool { return random.Float64() < loss }
	r.fault.Delay = delay
	r.queue()
}

// queue has packets go through a queue from now on. It is called with mu locked.
func (r *Relay) queue() {
	if r.slow != nil {
		return
	}
	slow := make(chan delayed, underWay)
	r.slow = slow
	r.work.Go(func() {
		for p := range slow {
			time.Sleep(time.Until(p.at))
			p.arrive()
		}
	})
}

// pass sends a packet on. It is called with mu locked.
func (r *Relay) pass(from *net.UDPConn, b []byte, to *net.UDPAddr) {
	switch {
	case !r.fits(len(b)) || r.fault.Closed || r.fault.silent(from != r.near) || r.lost != nil && r.lost():
	case r.slow == nil:
		_, _ = from.WriteToUDP(b, to)
	default:
		b = slices.Clone(b)
		select {
		case r.slow <- delayed{time.Now().Add(r.fault.Delay), func() { _, _ = from.WriteToUDP(b, to) }}:
		default: // the path is full
		}
	}
}

// Cut lets nothing pass any more, or everything again.
func (r *Relay) Cut(cut bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.fault.Closed = cut
}

// Set replaces the fault of the path.
func (r *Relay) Set(f Fault) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.fault = f; f.Delay > 0 {
		r.queue()
	}
}

// Lead leads to another listener from now on.
func (r *Relay) Lead(to net.Addr) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.server = to.(*net.UDPAddr)
}

func (r *Relay) toServer() {
	for b := make([]byte, 1<<16); ; {
		n, from, err := r.near.ReadFromUDP(b)
		if err != nil {
			return
		}
		r.mu.Lock()
		r.client = from
		r.pass(r.far, b[:n], r.server)
		r.mu.Unlock()
	}
}

func (r *Relay) toClient(far *net.UDPConn) {
	for b := make([]byte, 1<<16); ; {
		n, from, err := far.ReadFromUDP(b)
		if err != nil {
			return
		}
		r.mu.Lock()
		if r.client != nil && from.Port == r.server.Port {
			r.pass(r.near, b[:n], r.client)
		}
		r.mu.Unlock()
	}
}

// fits reports whether n bytes pass, with the headers of UDP and IPv4.
func (r *Relay) fits(n int) bool { return r.mtu == 0 || n+8+20 <= r.mtu }
