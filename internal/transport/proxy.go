package transport

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// A trusted proxy must name its client: by a PROXY header before the first byte, or by X-Forwarded-For in each request. One that does neither
// is refused, because it would pass on whatever its clients claim, and because all of them would share its address.

// addressOf returns the IP address of a TCP peer.
func addressOf(peer net.Addr) netip.Addr {
	at, _ := netip.ParseAddrPort(peer.String()) // the zero address is in no network
	return at.Addr().Unmap().WithZone("")
}

// within reports whether ip is in one of the networks.
func within(networks []netip.Prefix, ip netip.Addr) bool {
	return slices.ContainsFunc(networks, func(p netip.Prefix) bool { return p.Contains(ip) })
}

// greet reads the PROXY header, if the connection starts with one.
func (c *tcpConn) greet() error {
	first := make([]byte, firstRead)
	n, err := io.ReadAtLeast(c, first, len(proxyWord))
	if err != nil {
		return err
	}
	if c.peeked = first[:n]; !startsProxyHeader(c.peeked) {
		return nil
	}
	if !c.proxied {
		return errUntrusted
	}
	client, err := readProxy(c)
	if client.IsValid() {
		c.client = net.TCPAddrFromAddrPort(client)
	}
	c.announced = err == nil
	return err
}

var (
	errUntrusted = errors.New("a PROXY header from an address that is not in proxies")
	errNoClient  = errors.New("the proxy sent neither X-Forwarded-For nor a PROXY header")
)

// clientOf returns the address of the client that made a request.
func (c *tcpConn) clientOf(r *http.Request) (net.Addr, error) {
	if !c.proxied || c.announced { // after a PROXY header, the request is the client's own
		return c.RemoteAddr(), nil
	}
	client, err := ForwardedFor(r.Header.Values("X-Forwarded-For"), c.l.cfg.Web.Proxies)
	if errors.Is(err, errNoClient) && c.l.cfg.Web.BesideProxy && fromHere(c.RemoteAddr()) {
		return c.RemoteAddr(), nil
	}
	return net.TCPAddrFromAddrPort(client), err
}

// ForwardedFor returns the last address in the X-Forwarded-For headers that is not a trusted proxy. Each proxy appends its peer, so
// everything to the left of that address is the client's own claim. The port is 0 unless the proxy sent one.
func ForwardedFor(headers []string, proxies []netip.Prefix) (client netip.AddrPort, err error) {
	if len(headers) == 0 {
		return client, errNoClient
	}
	for _, hop := range slices.Backward(strings.Split(strings.Join(headers, ","), ",")) {
		hop = strings.TrimSpace(hop)
		if ip, err := netip.ParseAddr(hop); err == nil {
			client = netip.AddrPortFrom(ip, 0)
		} else if client, err = netip.ParseAddrPort(hop); err != nil {
			return client, fmt.Errorf("X-Forwarded-For has %.60q, which is not an IP address", hop)
		}
		client = netip.AddrPortFrom(client.Addr().Unmap().WithZone(""), client.Port())
		if !within(proxies, client.Addr()) {
			break
		}
	}
	return client, nil
}

// RemoteAddr is the client's address, also behind a proxy.
func (c *tcpConn) RemoteAddr() net.Addr {
	if c.client != nil {
		return c.client
	}
	return c.TCPConn.RemoteAddr()
}

// The PROXY protocol lets a TCP load balancer name its client before the client's first byte (haproxy.org, proxy-protocol.txt).

// ErrProxy is wrapped by errors about a PROXY header.
var ErrProxy = errors.New("invalid PROXY header")

const (
	proxyWord      = "PROXY "                 // starts a header of version 1
	proxySignature = "\r\n\r\n\x00\r\nQUIT\n" // starts a header of version 2
	proxyLineMost  = 107                      // bytes in a header of version 1
)

// What a header of version 2 says: its version and command, and the kind of the addresses.
const (
	proxyLocal = 0x20 // the load balancer itself, for a health check
	proxyFor   = 0x21
	proxyTCP4  = 0x11
	proxyTCP6  = 0x21
	proxyMost  = 4 << 10 // bytes behind the header's first 16
)

// startsProxyHeader reports whether a connection that starts with these bytes has a PROXY header. It needs len(proxyWord) of them.
func startsProxyHeader(first []byte) bool {
	start := string(first[:min(len(first), len(proxyWord))])
	return start == proxyWord || start == proxySignature[:len(proxyWord)]
}

// readProxy reads a header of either version, and nothing after it. The address is zero if the load balancer names no client.
func readProxy(r io.Reader) (client netip.AddrPort, err error) {
	first := make([]byte, len(proxyWord), proxyLineMost)
	if _, err = io.ReadFull(r, first); err == nil {
		if string(first) == proxyWord {
			client, err = readProxyLine(r, first)
		} else {
			client, err = readProxyBinary(r, first)
		}
	}
	if err != nil {
		return netip.AddrPort{}, fmt.Errorf("%w: %w", ErrProxy, err)
	}
	return client, nil
}

// readProxyLine reads the rest of a header of version 1: "PROXY TCP4 client server clientport serverport\r\n".
func readProxyLine(r io.Reader, line []byte) (client netip.AddrPort, err error) {
	for line[len(line)-1] != '\n' {
		if len(line) == proxyLineMost {
			return client, fmt.Errorf("a line of more than %d bytes", proxyLineMost)
		}
		line = append(line, 0)
		if _, err := io.ReadFull(r, line[len(line)-1:]); err != nil {
			return client, err
		}
	}
	text, ended := strings.CutSuffix(string(line), "\r\n")
	words := strings.Split(text, " ")
	if ended && words[1] == "UNKNOWN" {
		return client, nil
	}
	if ended && len(words) == 6 {
		ip, badIP := netip.ParseAddr(words[2])
		port, badPort := strconv.ParseUint(words[4], 10, 16)
		if badIP == nil && badPort == nil && ip.Zone() == "" && (words[1] == "TCP4" && ip.Is4() || words[1] == "TCP6" && ip.Is6()) {
			return netip.AddrPortFrom(ip, uint16(port)), nil
		}
	}
	return client, fmt.Errorf("%q", line)
}

// readProxyBinary reads the rest of a header of version 2.
func readProxyBinary(r io.Reader, first []byte) (client netip.AddrPort, err error) {
	var head [len(proxySignature) + 4]byte
	if _, err := io.ReadFull(r, head[copy(head[:], first):]); err != nil {
		return client, err
	}
	kind, family := head[len(proxySignature)], head[len(proxySignature)+1]
	size := int(binary.BigEndian.Uint16(head[len(head)-2:]))
	if string(head[:len(proxySignature)]) != proxySignature || kind != proxyLocal && kind != proxyFor || size > proxyMost {
		return client, fmt.Errorf("it starts with %x", head)
	}
	rest := make([]byte, size)
	if _, err := io.ReadFull(r, rest); err != nil {
		return client, err
	}
	// The client's address, ours, the client's port, ours. Extensions may follow.
	ip := map[byte]int{proxyTCP4: 4, proxyTCP6: 16}[family]
	switch {
	case kind == proxyLocal:
		return client, nil
	case ip == 0 || size < 2*ip+4:
		return client, fmt.Errorf("addresses of kind %#x in %d bytes", family, size)
	}
	from, _ := netip.AddrFromSlice(rest[:ip])
	return netip.AddrPortFrom(from, binary.BigEndian.Uint16(rest[2*ip:])), nil
}

// What an operator can get wrong about a proxy. Each is a message in the log.
const (
	logHeader    = "proxy refused: fix its PROXY header"
	logUntrusted = "proxy refused: add its address to proxies"
	logNoClient  = "proxy refused: have it set X-Forwarded-For, or send a PROXY header"
	logRequest   = "proxy refused: its TLS handshake or request failed"
	logUpgrade   = "proxy refused: have it use HTTP/1.1 and pass on the Upgrade and Connection headers"
	logOrigin    = "page behind a proxy refused: have the proxy pass on the Host header, or add the site to origins"
	logPlain     = "client refused: it needs TLS, unless its address is in proxies or plain_from"
	logIgnored   = "X-Forwarded-For is ignored: if this address is your proxy, add it to proxies"
	logTunnel    = "page behind a proxy refused: to play through a tunnel, add its site to origins"

	logPerAddress = "connection refused by per_address: if this address is a proxy's, add it to proxies; " +
		"if many players share it, raise the limit"
)

const (
	// proxyLogEvery is how often one message is logged for one address.
	proxyLogEvery = time.Minute
	// proxyLogMost is the most lines in that time about trusted proxies, and again about all other addresses. Anybody can cause the
	// latter, so they must neither fill the log nor hide the former.
	proxyLogMost = 16
)

// proxyLog logs the mistakes of proxies at a bounded rate. It is safe for concurrent use.
type proxyLog struct {
	log *slog.Logger // nil: nothing is logged

	mu sync.Mutex
	// Guarded by mu.
	since           time.Time
	trusted, others map[proxyLine]bool // logged since then
}

type proxyLine struct {
	peer    netip.Addr
	message string
}

// warn logs a message about the peer of a connection, unless that was done recently.
func (p *proxyLog) warn(c *tcpConn, message string, attrs ...any) {
	line := proxyLine{addressOf(c.TCPConn.RemoteAddr()), message}
	if p.log != nil && p.due(line, c.proxied, time.Now()) {
		p.log.Warn(message, append([]any{"remote", line.peer.String()}, attrs...)...)
	}
}

// due reports whether a line is to be logged now, and counts it if so.
func (p *proxyLog) due(line proxyLine, trusted bool, now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now.Sub(p.since) >= proxyLogEvery {
		p.since, p.trusted, p.others = now, map[proxyLine]bool{}, map[proxyLine]bool{}
	}
	logged := p.others
	if trusted {
		logged = p.trusted
	}
	if logged[line] || len(logged) == proxyLogMost {
		return false
	}
	logged[line] = true
	return true
}
