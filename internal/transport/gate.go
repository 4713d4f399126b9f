package transport

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"runtime"
	"runtime/metrics"
	"sync"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/otpd/otpd/wire"
)

// Handshakes are spread out when thousands of players come at once, for example after an outage. One costs as much as hundreds of updates, and
// Go runs what is ready in order: otherwise players who play would wait behind all of them. quic-go keeps the first packets of those who wait,
// and clients repeat the ones that do not fit there.

const (
	// gateShort is how soon a handshake has its turn if nobody else needs the core.
	gateShort = 200 * time.Microsecond
	// gateMarking is the time between two handshakes while the garbage collector marks.
	gateMarking = 10 * time.Millisecond
	// gateAlone is how soon a goroutine that yields goes on if no other is ready.
	gateAlone = 10 * time.Microsecond
	// gateWay is the time after which a handshake does not yield again. Players may keep the core busy for ever.
	gateWay = time.Millisecond
)

// Places are for handshakes that run at the same time. The listeners of a process share them, as they share its cores.
type Places chan struct{}

// NewPlaces returns one for every two cores.
func NewPlaces() Places { return make(Places, max(1, runtime.GOMAXPROCS(0)/2)) }

// gate has handshakes take places. Those who play go first whenever a place is taken. By QUIC that is at the
// beginning, over TCP at each step. Nobody has a place while it waits for its client.
type gate struct {
	places  Places
	players *Yielder

	mu        sync.Mutex
	collector collector // Guarded by mu
}

func newGate(places Places) *gate { return &gate{places: places, players: NewYielder()} }

// admit waits until another handshake may begin, and reports whether it had to. Few begin while the garbage collector marks: of a busy core
// it takes slices of several milliseconds, for which players wait, and on an idle one it is done sooner and gives way to them.
func (g *gate) admit() (waited bool) {
	asked := time.Now()
	g.begin()
	defer g.rest()
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.collector.marks() {
		time.Sleep(gateMarking)
	}
	return time.Since(asked) > gateShort
}

// begin takes a place, and rest gives it back. Both do nothing without a gate.
func (g *gate) begin() {
	if g != nil {
		g.places <- struct{}{}
		g.giveWay()
	}
}

// giveWay lets players run. What one of them sends passes through many goroutines, and Go may come back here before the last has run.
func (g *gate) giveWay() {
	begin := time.Now()
	g.players.Yield()
	for now := time.Now(); now.Sub(begin) < gateWay; now = time.Now() {
		if runtime.Gosched(); time.Since(now) < gateAlone {
			return
		}
	}
}

// halved has the handshake of a client that comes back give way in the middle, too: between its key exchange and the rest.
func (g *gate) halved(conf *tls.Config) {
	conf.UnwrapSession = func(ticket []byte, state tls.ConnectionState) (*tls.SessionState, error) {
		g.giveWay()
		return conf.DecryptTicket(ticket, state)
	}
}

func (g *gate) rest() {
	if g != nil {
		<-g.places
	}
}

// gated has the handshakes of a listener spread out. Connections that had to wait do not look for the largest packet that their path carries,
// which would cost as many packets as the handshake.
func (g *gate) gated(conf *quic.Config) *quic.Config {
	plain := conf.Clone()
	plain.DisablePathMTUDiscovery = true
	all := conf.Clone()
	// quic-go calls it on the goroutine that begins handshakes, one after the other.
	all.GetConfigForClient = func(*quic.ClientInfo) (*quic.Config, error) {
		if g.admit() {
			return plain, nil
		}
		return conf, nil
	}
	return all
}

// PerAddress limits the connections from one IPv4 address or one IPv6 /64 network. The zero value has no limit. It is safe for concurrent use.
type PerAddress struct {
	// Log gets a warning about refusals, at a bounded rate. It is set before the first use, and may be nil.
	Log    *slog.Logger
	warned proxyLog

	mu sync.Mutex
	// Guarded by mu.
	limit int
	open  map[string]int
}

// SetLimit changes the limit for new connections; 0 means none.
func (p *PerAddress) SetLimit(n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.limit = n
}

// Admit counts a connection until Release is called with its host. One that is above the limit is closed instead.
func (p *PerAddress) Admit(c Conn) (host string, ok bool) {
	host = hostOf(c.RemoteAddr())
	p.mu.Lock()
	limit := p.limit
	fits := limit <= 0 || p.open[host] < limit
	if fits {
		if p.open == nil {
			p.open = map[string]int{}
		}
		p.open[host]++
	}
	p.mu.Unlock()
	if !fits {
		_ = c.Close(wire.ReasonFull, fmt.Sprintf("too many connections from this address: the limit is %d", limit))
		if p.Log != nil && p.warned.due(proxyLine{addressOf(c.RemoteAddr()), logPerAddress}, false, time.Now()) {
			p.Log.Warn(logPerAddress, "remote", host, "limit", limit)
		}
	}
	return host, fits
}

// Release stops counting a connection.
func (p *PerAddress) Release(host string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.open[host]--; p.open[host] <= 0 {
		delete(p.open, host)
	}
}

// hostOf returns what counts as one address. A host with IPv6 usually has a /64 network and could use another address
// each time (RFC 6177).
func hostOf(addr net.Addr) string {
	at, err := netip.ParseAddrPort(addr.String())
	if err != nil {
		return addr.String() // no internet address
	}
	ip := at.Addr().Unmap()
	if ip.Is4() {
		return ip.String()
	}
	network, _ := ip.WithZone("").Prefix(64)
	return network.String()
}

// collector watches Go's garbage collector.
type collector struct {
	samples        [2]metrics.Sample
	cycles, pauses uint64 // at the first look after the end of a cycle
}

// marks reports whether a cycle is under way: it begins with a pause. It misses a cycle if nobody looked between that and the one before.
func (c *collector) marks() bool {
	c.samples[0].Name, c.samples[1].Name = "/gc/cycles/total:gc-cycles", "/sched/pauses/stopping/gc:seconds"
	metrics.Read(c.samples[:])
	if c.samples[0].Value.Kind() != metrics.KindUint64 || c.samples[1].Value.Kind() != metrics.KindFloat64Histogram {
		return false
	}
	cycles, pauses := c.samples[0].Value.Uint64(), uint64(0)
	for _, n := range c.samples[1].Value.Float64Histogram().Counts {
		pauses += n
	}
	if cycles != c.cycles {
		c.cycles, c.pauses = cycles, pauses
	}
	return pauses > c.pauses
}
