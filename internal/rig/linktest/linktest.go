// Package linktest has what stands between the two ends of a client link in tests of bad paths, and finds free addresses.
package linktest

import (
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/relay"
)

// FreeAddr returns an unused address on loopback, for a test that needs it before or after it is bound. No other test gets it until this one
// ends. The system gives a port that it has chosen to others as soon as it is free again, so this one is below the range from which it
// chooses. The port is even, which leaves the next one to the same test.
func FreeAddr(t testing.TB) string {
	t.Helper()
	for range 100 {
		port := 10_000 + 2*rand.IntN(2500)
		claim, err := net.ListenPacket("udp", fmt.Sprint("127.0.0.1:", port+5000)) // tests in other processes see it, too
		if err != nil {
			continue
		}
		t.Cleanup(func() { _ = claim.Close() })
		addr := fmt.Sprint("127.0.0.1:", port)
		taken, err := net.Dial("tcp", addr) // a trial listener could live on in a child process that another test is starting
		if err != nil {
			return addr
		}
		_ = taken.Close()
	}
	require.FailNow(t, "no port is free")
	return ""
}

// Fault is what is wrong with a path.
type Fault = relay.Fault

// Relay is a path on loopback to a listener, in UDP or in TCP, until the test ends.
type Relay struct{ *relay.Relay }

func start(t testing.TB, port relay.Port, path relay.Path) *Relay {
	path.Window = 256
	r := relay.New(port, path)
	t.Cleanup(r.Close)
	return &Relay{r}
}

// NewRelay leads to a listener by UDP. It drops IPv4 packets that are larger than mtu; 0: none.
func NewRelay(t testing.TB, to net.Addr, mtu int) *Relay {
	t.Helper()
	near, err := relay.Loopback()
	require.NoError(t, err)
	const headers = 8 + 20 // of UDP and IPv4
	tooLarge := func(_ Fault, _ bool, packet []byte, _ func()) bool { return mtu > 0 && len(packet)+headers > mtu }
	return start(t, relay.Port{UDP: near}, relay.Path{To: to.String(), Divert: tooLarge})
}

// NewTCPRelay leads from a listener to an address or the path of a Unix socket.
func NewTCPRelay(t testing.TB, near net.Listener, to string) *Relay {
	return start(t, relay.Port{TCP: near}, relay.Path{To: to})
}

// NewRelays leads to a listener by UDP and by TCP, on one port number.
func NewRelays(t testing.TB, to string) (udp, tcp *Relay) {
	t.Helper()
	port, err := relay.Listen(netip.MustParseAddr("127.0.0.1"), 0)
	require.NoError(t, err)
	return start(t, relay.Port{UDP: port.UDP}, relay.Path{To: to}), NewTCPRelay(t, port.TCP, to)
}

// Worsen makes each packet take so long, and loses a part of them, picked by a seed.
func (r *Relay) Worsen(delay time.Duration, loss float64, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 0))
	r.Change(func(p *relay.Path) { p.Delay, p.Lose = delay, func() bool { return random.Float64() < loss } })
}

// Cut ends all TCP connections and lets nothing pass any more, or lets it pass again.
func (r *Relay) Cut(cut bool) { r.Change(func(p *relay.Path) { p.Closed = cut }) }

// Set replaces the fault of the path.
func (r *Relay) Set(f Fault) { r.Change(func(p *relay.Path) { p.Fault = f }) }

// Lead leads to another listener from now on, as when a process dies and another one takes its address.
func (r *Relay) Lead(to string) { r.Change(func(p *relay.Path) { p.To = to }) }
