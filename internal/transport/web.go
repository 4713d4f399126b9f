package transport

import (
	"bufio"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"
	"github.com/quic-go/webtransport-go"
	"golang.org/x/net/idna"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/sys/authority"
	"github.com/otpd/otpd/wire"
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
	// ReadProxyHeader is proxyheader.Read, which Proxies needs. It is passed in so that clients do not link it.
	ReadProxyHeader func(*bufio.Reader) (netip.AddrPort, error)
	// BesideProxy is for a server with Plain that both its developer and a public proxy may reach. This machine need
	// not name a client although it is in Proxies, and a page on a forwarded client's localhost counts as foreign.
	BesideProxy bool
	// Log gets a warning when a proxy is refused, at a bounded rate, and the panics of JSON sessions. nil: nothing is
	// logged.
	Log *slog.Logger
	// Pages answers what is no WebSocket. nil: 404.
	Pages http.Handler
	// ProxiedPages takes the place of Pages for requests through Proxies. Their path may begin with a prefix of the
	// proxy, and their RemoteAddr is the client's. nil: Pages gets the last segment of the path.
	ProxiedPages http.Handler
	// Health sees each HTTP request first, and reports whether it has answered it as a health check. Those often lack
	// TLS or a client's address; admitted says whether the request could go on to Pages.
	Health func(w http.ResponseWriter, r *http.Request, admitted bool) bool
	// Tunnels says that a forwarded request most likely comes through a developer's tunnel. It changes only the advice
	// in the log.
	Tunnels bool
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

// defaultPorts are the ports that browsers leave out of an origin.
var defaultPorts = map[string]string{"http": "80", "https": "443"}

// matchOrigin reports whether a page's origin, in lower case, matches one of WebConfig.Origins.
func matchOrigin(pattern string, origin *url.URL) bool {
	pattern, err := normalOrigin(pattern)
	if err != nil {
		return false
	}
	spellings := []string{origin.Host}
	if port := defaultPorts[origin.Scheme]; port != "" && origin.Port() == "" {
		spellings = append(spellings, origin.Host+":"+port)
	}
	for _, s := range spellings {
		if strings.Contains(pattern, "://") {
			s = origin.Scheme + "://" + s
		}
		// The brackets of an IPv6 address would be a character class in a pattern.
		if ok, _ := path.Match(pattern, s); ok || pattern == s {
			return true
		}
	}
	return false
}

// CheckOrigin says what is wrong with one of Origins.
func CheckOrigin(pattern string) error {
	if _, err := normalOrigin(pattern); err != nil {
		return fmt.Errorf("%q %w", pattern, err)
	}
	return nil
}

// normalOrigin spells a pattern as browsers spell origins: in lower case, with international names in punycode.
func normalOrigin(pattern string) (string, error) {
	pattern = strings.ToLower(pattern)
	if _, err := path.Match(pattern, ""); err != nil {
		return "", fmt.Errorf("is no pattern: %w", err)
	}
	scheme, host := "", pattern
	if i := strings.Index(pattern, "://"); i >= 0 {
		scheme, host = pattern[:i+len("://")], pattern[i+len("://"):]
	}
	switch {
	case pattern == "null" || scheme == "file://":
		return "", errors.New("cannot be allowed, because any site can pose as a file: open the page from a web server")
	case scheme == "ws://" || scheme == "wss://":
		return "", errors.New("is no origin: name the site of the page, as https://host")
	case strings.ContainsAny(pattern, "${}%"):
		return "", errors.New(`is no origin: write a variable as "${NAME}", which is expanded only in the configuration file`)
	case host == "" || strings.ContainsAny(host, "/ @#;\"'"):
		return "", errors.New("is no origin: want https://host")
	}
	port := ""
	if i := strings.LastIndexByte(host, ':'); i > strings.LastIndexByte(host, ']') {
		host, port = host[:i], host[i:]
		if n, err := strconv.ParseUint(port[1:], 10, 16); err == nil {
			port = ":" + strconv.FormatUint(n, 10)
		} else if !strings.ContainsAny(port, "*?[") {
			return "", errors.New("is no origin: its port is not a number up to 65535")
		}
	}
	labels := strings.Split(host, ".")
	for i, label := range labels {
		if !strings.ContainsFunc(label, func(r rune) bool { return r > unicode.MaxASCII }) {
			continue
		}
		var err error
		if labels[i], err = idna.Lookup.ToASCII(label); err != nil {
			return "", fmt.Errorf("is no origin: %w", err)
		}
	}
	return scheme + strings.Join(labels, ".") + port, nil
}

// allowWebTransport prepares a UDP port for browsers. The protocol in the handshake tells them apart; the limits, which come before it,
// hold for all: HTTP/3 needs one stream more of each client, and three that go one way.
func allowWebTransport(tlsConf *tls.Config, conf *quic.Config) {
	tlsConf.NextProtos = append(tlsConf.NextProtos, http3.NextProtoH3)
	conf.MaxIncomingStreams, conf.MaxIncomingUniStreams = 2, 3
	conf.EnableStreamResetPartialDelivery = true
	conf.RequireStreamCreditRelease = true // or the WebTransport server refuses each connection
}

// noSessionLimit is the highest limit for streams that a WebTransport session can announce.
const noSessionLimit = 1 << 60

// webTransport returns the server for the connections of browsers.
func (l *listener) webTransport() *webtransport.Server {
	return &webtransport.Server{
		H3: &http3.Server{Handler: http.HandlerFunc(l.upgrade), ConnContext: func(ctx context.Context, conn *quic.Conn) context.Context {
			l.mu.Lock()
			defer l.mu.Unlock()
			return context.WithValue(ctx, arrivalKey{}, l.conns[conn])
		}},
		CheckOrigin: func(*http.Request) bool { return true }, // upgrade has
		// Safari refuses a server that announces no limits (webtransport-go, issue 355). Those of QUIC still hold.
		Config: &webtransport.Config{
			MaxIncomingStreams:    noSessionLimit,
			MaxIncomingUniStreams: noSessionLimit,
			MaxIncomingData:       noSessionLimit,
		},
	}
}

// arrivalKey finds the arrival in the context of a request.
type arrivalKey struct{}

// openWeb serves a browser's connection until it ends. It has as long for its stream as others.
func (l *listener) openWeb(a *arrival) {
	late := time.AfterFunc(l.cfg.StreamTimeout, func() {
		if l.hasOpened(a) {
			a.drop(wire.ReasonNoHello, noStream)
		}
	})
	defer late.Stop()
	_ = l.h3.ServeQUICConn(a.conn) // its error is the connection's
	l.accepted(a)
}

// upgrade makes a session of a browser's request, and waits for its stream.
func (l *listener) upgrade(w http.ResponseWriter, r *http.Request) {
	if why := l.cfg.Web.refusal(r); why != "" {
		http.Error(w, why, http.StatusForbidden)
		return
	}
	session, err := l.h3.Upgrade(w, r)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	a, _ := r.Context().Value(arrivalKey{}).(*arrival)
	stream, err := session.AcceptStream(session.Context())
	if err != nil || a == nil || !l.hasOpened(a) {
		return // the connection ends, or has a session
	}
	l.give(a, &webTransportConn{conn: a.conn, session: session, stream: stream})
}

// webTransportConn is a Conn over a browser's connection, its session and that one's first stream.
type webTransportConn struct {
	conn    *quic.Conn
	session *webtransport.Session
	stream  *webtransport.Stream
}

func (c *webTransportConn) Read(p []byte) (int, error) {
	n, err := c.stream.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		err = sessionError(err)
	}
	return n, err
}

func (c *webTransportConn) Write(p []byte) (int, error) {
	n, err := c.stream.Write(p)
	return n, sessionError(err)
}

// TryWrite takes nothing: the library has no way to tell whether a write would wait.
func (c *webTransportConn) TryWrite([]byte) bool { return false }

func (c *webTransportConn) Datagrams() bool { return true }

func (c *webTransportConn) SendDatagram(p []byte) error {
	if len(p) > MaxDatagram {
		return fmt.Errorf("link: send datagram of %d bytes: %w", len(p), ErrTooLarge)
	}
	return sessionError(c.session.SendDatagram(p))
}

func (c *webTransportConn) ReceiveDatagram(ctx context.Context) ([]byte, error) {
	b, err := c.session.ReceiveDatagram(ctx)
	return b, sessionError(err)
}

// lastWords is how long a browser may take to hear why its session ended and to close the connection itself.
const lastWords = 250 * time.Millisecond

// Close closes the session, whose number the page gets, and then the connection, of which it would only hear that it is lost.
func (c *webTransportConn) Close(reason wire.Reason, text string) error {
	err := c.session.CloseWithError(webtransport.SessionErrorCode(reason), text)
	time.AfterFunc(lastWords, func() { _ = c.conn.CloseWithError(quic.ApplicationErrorCode(http3.ErrCodeNoError), "") })
	return err
}

func (c *webTransportConn) RemoteAddr() net.Addr { return c.conn.RemoteAddr() }
func (c *webTransportConn) LocalAddr() net.Addr  { return c.conn.LocalAddr() }

// sessionError is closeError for a browser's session.
func sessionError(err error) error {
	var session *webtransport.SessionError
	if errors.As(err, &session) {
		return &ClosedError{Remote: session.Remote, Reason: wire.Reason(session.ErrorCode), Text: session.Message}
	}
	var below *http3.Error // the connection was closed just before
	if errors.As(err, &below) {
		return &ClosedError{Remote: below.Remote, Text: below.ErrorMessage}
	}
	var app *quic.ApplicationError
	if errors.As(err, &app) && app.ErrorCode == quic.ApplicationErrorCode(http3.ErrCodeNoError) {
		return &ClosedError{Remote: app.Remote, Text: app.ErrorMessage}
	}
	return closeError(err)
}

// DevLifetime is how long a development certificate is valid. Browsers accept a pinned one for at most 14 days.
const DevLifetime = 13 * 24 * time.Hour

// ErrPin is returned when a server's certificate is not the pinned one.
var ErrPin = authority.ErrPin

// DevCertificate makes a self-signed certificate for hosts, given as names or addresses, valid from half a day ago. It is for development
// only: clients must pin it.
func DevCertificate(now time.Time, hosts ...string) (tls.Certificate, error) {
	return authority.SelfSigned(now, DevLifetime, hosts...)
}

// Pin returns the SHA-256 of a certificate, by which a client can recognise it.
func Pin(cert tls.Certificate) [sha256.Size]byte {
	if len(cert.Certificate) == 0 {
		return [sha256.Size]byte{}
	}
	return sha256.Sum256(cert.Certificate[0])
}

// Serving returns the TLS configuration of an agent with that certificate.
func Serving(cert tls.Certificate) *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{cert}}
}

// Pinned returns the TLS configuration of a client that accepts the certificate with that pin, and those that it has signed, regardless of
// their names, while they are valid.
func Pinned(pin [sha256.Size]byte) *tls.Config { return authority.Pinned(pin) }
