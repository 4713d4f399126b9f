package transport

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"slices"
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
	err = c.readProxy()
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

// startsProxyHeader reports whether a connection that starts with these bytes has a PROXY header. It needs len(proxyWord) of them.
func startsProxyHeader(first []byte) bool {
	start := string(first[:min(len(first), len(proxyWord))])
	return start == proxyWord || start == proxySignature[:len(proxyWord)]
}

// readProxy reads a PROXY header, and notes the client that it names. What has arrived after the header is read again.
func (c *tcpConn) readProxy() error {
	in := bufio.NewReaderSize(c, firstRead)
	if _, err := in.Peek(1); err != nil {
		return fmt.Errorf("%w: %w", ErrProxy, err)
	}
	first := buffered(in)

	client, err := c.l.cfg.Web.ReadProxyHeader(in)
	if err != nil {
		return fmt.Errorf("%w: it starts with %q: %w", ErrProxy, headerStart(first), err)
	}

	if client.IsValid() {
		c.client = net.TCPAddrFromAddrPort(client)
	}
	c.peeked = slices.Concat(buffered(in), c.peeked)
	return nil
}

// buffered returns a copy of the bytes that are waiting in a reader's buffer.
func buffered(in *bufio.Reader) []byte {
	waiting, _ := in.Peek(in.Buffered()) // it cannot fail
	return bytes.Clone(waiting)
}

// headerStart returns the part of a connection's first bytes that may be logged. The rest may have a client's secrets.
func headerStart(first []byte) []byte {
	if !bytes.HasPrefix(first, []byte(proxyWord)) {
		return first[:min(len(first), len(proxySignature)+4)] // the fixed part of version 2
	}
	line, _, _ := bytes.Cut(first[:min(len(first), proxyLineMost)], []byte("\n"))
	return line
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
