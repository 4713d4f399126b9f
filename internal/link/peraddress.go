package link

import (
	"fmt"
	"net"
	"net/netip"
	"sync"

	"github.com/otpd/otpd/wire"
)

// PerAddress limits the connections from one IPv4 address or one IPv6 /64 network. The zero value has no limit. It is safe for concurrent use.
type PerAddress struct {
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
