package link

import (
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
)

// WebConfig lets browsers in: by WebTransport on the UDP port of QUIC, and by WebSocket on the same port number in TCP.
type WebConfig struct {
	// Origins are the sites whose pages may connect: scheme://host[:port], host[:port] or a pattern as of path.Match such as
	// https://*.example.com. Always allowed are those of the host that the page connects to, and, with Plain, of this machine. Who
	// names no origin is no page, and is let in.
	Origins []string
	// Plain serves TCP without TLS, and to this machine only: browsers take no self-signed certificate there.
	Plain bool
	// PlainFrom are further networks that are served without TLS.
	PlainFrom []netip.Prefix
	// Proxies are the trusted proxies and load balancers in front of the TCP port. They need no TLS, and must name each client: by a
	// PROXY header of version 1 or 2, or by X-Forwarded-For.
	Proxies []netip.Prefix
	// Log gets a warning when a proxy is refused, at a bounded rate. nil: nothing is logged.
	Log *slog.Logger
	// Pages answers what is no WebSocket. nil: 404.
	Pages http.Handler
	// Schema returns the agent's schema for clients that play in JSON, or nil until it is known. If it is not set, there are none.
	Schema func() *do.Schema
	// NoRelocate says that clients may not move objects, so that those in JSON are not moved from cell to cell of a grid.
	NoRelocate bool
	// Heartbeat is how long the agent lets a client be silent, so that clients in JSON are pinged in time. 0: for ever.
	Heartbeat time.Duration
	// NoWebSocket leaves the TCP port alone.
	NoWebSocket bool
	// Taken, if set, hears why the TCP port could not be had: there are no WebSockets then. nil: Listen fails.
	Taken func(error)
}

// refusal says why a request may not open a session; empty: it may.
func (c *WebConfig) refusal(r *http.Request) string {
	origin := r.Header.Get("Origin")
	if origin == "" || c.allows(origin, r.Host) {
		return ""
	}
	if origin == "null" { // a file, or a frame that hides where it is from
		return "a page that was opened as a file may not connect: open it from a web server"
	}
	return fmt.Sprintf("pages of %s may not connect: the server's origins do not name it", origin)
}

// allows reports whether pages of an origin may connect to host.
func (c *WebConfig) allows(origin, host string) bool {
	u, err := url.Parse(strings.ToLower(origin))
	if err != nil || u.Host == "" {
		return false // "null" among them
	}
	if c.Plain && loopback(u.Hostname()) || !c.Plain && u.Hostname() == hostname(host) {
		return true
	}
	return slices.ContainsFunc(c.Origins, func(pattern string) bool { return matchOrigin(pattern, u) })
}

// servesPlainLines reports whether a peer may send JSON lines without TLS.
func (c *WebConfig) servesPlainLines(peer net.Addr) bool {
	return fromHere(peer) || within(c.PlainFrom, addressOf(peer))
}

// hostname is a Host header without its port, in lower case.
func hostname(host string) string {
	u := url.URL{Host: strings.ToLower(host)}
	return u.Hostname()
}

// loopback reports whether a host, name or address, is this machine.
func loopback(host string) bool {
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || strings.HasSuffix(host, ".localhost") || err == nil && ip.Unmap().IsLoopback()
}

// fromHere reports whether a peer is on this machine.
func fromHere(addr net.Addr) bool {
	at, err := netip.ParseAddrPort(addr.String())
	return err == nil && at.Addr().Unmap().IsLoopback()
}
