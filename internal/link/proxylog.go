package link

import (
	"log/slog"
	"net/netip"
	"sync"
	"time"
)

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
