package transport

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"
	"golang.org/x/net/http/httpproxy"
	"golang.org/x/net/proxy"

	"github.com/otpd/otpd/wire"
)

// DialConfig configures connections to an agent over QUIC.
type DialConfig struct {
	TLS         *tls.Config   // nil: the system's roots. ALPN and, if empty, ServerName are set. See Pinned for development
	IdleTimeout time.Duration // as in ListenConfig; the shorter one of both ends applies
	NoDatagrams bool          // for networks that drop or corrupt them, and for tests
	Protocol    string        // as in ListenConfig
	Tickets     *Tickets      // of the client's earlier connections to that agent; nil: there are none, and none are kept
}

// Dial connects to the agent at addr (host:port) and opens the session's stream. The agent notices the stream with the first
// Write. The connection has a UDP socket of its own.
func Dial(ctx context.Context, addr string, cfg DialConfig) (Conn, error) {
	return new(Dialer).Dial(ctx, addr, cfg)
}

// perSocket is how many connections share a UDP socket and its receive buffer.
const perSocket = 64

// Dialer makes connections that share UDP sockets, so that one reader receives for many. This saves time in a process with
// hundreds of sessions. The zero value is ready to use. A socket is closed with its last connection. Any goroutine may dial.
type Dialer struct {
	mu   sync.Mutex
	open []*socket // Guarded by mu. Sockets with room
}

// socket is one UDP socket with its connections.
type socket struct {
	d    *Dialer
	udp  *net.UDPConn
	tr   *quic.Transport
	uses int // Guarded by d.mu. Connections, including those that are being made
}

// Dial is the package's Dial over a shared socket.
func (d *Dialer) Dial(ctx context.Context, addr string, cfg DialConfig) (Conn, error) {
	c, err := d.dial(ctx, addr, cfg)
	if err != nil {
		return nil, fmt.Errorf("link: dial %s: %w", addr, dialError(err))
	}
	return c, nil
}

// dialError explains a time-out: UDP does not report that nobody listens.
func dialError(err error) error {
	var idle *quic.IdleTimeoutError
	var handshake *quic.HandshakeTimeoutError
	if errors.As(err, &idle) || errors.As(err, &handshake) {
		return fmt.Errorf("nobody answers: is the server up, and does UDP get there? %w", err)
	}
	return closeError(err)
}

func (d *Dialer) dial(ctx context.Context, addr string, cfg DialConfig) (Conn, error) {
	tlsConf := &tls.Config{MinVersion: tls.VersionTLS13}
	if cfg.TLS != nil {
		tlsConf = cfg.TLS.Clone()
	}
	tlsConf.NextProtos = []string{cmp.Or(cfg.Protocol, ALPN)}
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	tlsConf.ServerName = cmp.Or(tlsConf.ServerName, host)
	remote, err := resolve(ctx, host, port)
	if err != nil {
		return nil, err
	}
	s, err := d.socket()
	if err != nil {
		return nil, err
	}
	free := sync.OnceFunc(s.free)
	conf := quicConfig(cfg.IdleTimeout)
	conf.EnableDatagrams = !cfg.NoDatagrams
	conf.DisablePathMTUDiscovery = true // what a client sends is small, and looking for room for more costs eight packets
	returns := cfg.Tickets.offer(tlsConf, conf)
	conn, err := s.tr.Dial(ctx, remote, tlsConf, conf)
	if err == nil && returns && !conn.ConnectionState().TLS.DidResume {
		_ = conn.CloseWithError(quic.ApplicationErrorCode(wire.Reason(0)), "")
		refused(tlsConf)
		conn, err = s.tr.Dial(ctx, remote, tlsConf, conf)
	}
	if err != nil {
		free()
		return nil, err
	}
	stream, err := conn.OpenStreamSync(ctx)
	if err == nil && tlsConf.NextProtos[0] != ALPN {
		announce(conn)
	}
	if err != nil {
		_ = conn.CloseWithError(quic.ApplicationErrorCode(wire.Reason(0)), "")
		free()
		return nil, err
	}
	context.AfterFunc(conn.Context(), free)
	return newConn(conn, stream, free), nil
}

// announce lets the server know of the first stream before it has any bytes, so that the server can speak first. The end of a second stream
// opens all before it (RFC 9000, 3.2).
func announce(conn *quic.Conn) {
	if second, err := conn.OpenStream(); err == nil {
		_ = second.Close()
	}
}

// resolve is net.ResolveUDPAddr, which also prefers IPv4, with a context.
func resolve(ctx context.Context, host, service string) (*net.UDPAddr, error) {
	// The resolver would ask anyway, and could return its answer instead of the context's error.
	if err := ctx.Err(); err != nil {
		return nil, err
	}

	port, err := net.DefaultResolver.LookupPort(ctx, "udp", service)
	if err != nil {
		return nil, err
	}
	host = cmp.Or(host, "localhost")
	ips, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return nil, err
	}
	ip := ips[0]
	if i := slices.IndexFunc(ips, func(a netip.Addr) bool { return a.Unmap().Is4() }); i >= 0 {
		ip = ips[i]
	}
	return net.UDPAddrFromAddrPort(netip.AddrPortFrom(ip.Unmap(), uint16(port))), nil
}

// socket returns a socket with room and counts the use.
func (d *Dialer) socket() (*socket, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.open) == 0 {
		udp, err := net.ListenUDP("udp", nil)
		if err != nil {
			return nil, err
		}
		d.open = append(d.open, &socket{d: d, udp: udp, tr: &quic.Transport{Conn: udp}})
	}
	s := d.open[0]
	if s.uses++; s.uses == perSocket {
		d.open = d.open[1:]
	}
	return s, nil
}

// free ends one use of the socket.
func (s *socket) free() {
	d := s.d
	d.mu.Lock()
	if s.uses--; s.uses == perSocket-1 {
		d.open = append(d.open, s)
	}
	last := s.uses == 0
	if last {
		d.open = slices.DeleteFunc(d.open, func(o *socket) bool { return o == s })
	}
	d.mu.Unlock()
	if last {
		_ = s.tr.Close()
		_ = s.udp.Close()
	}
}

// How long QUIC has for itself before WebSocket is tried, too.
const (
	tcpAfter = time.Second
	// tcpAfterQUIC holds where the last connection was one of QUIC. After an outage thousands may come back, and a busy server shall not have
	// to greet each of them twice.
	tcpAfterQUIC = 4 * time.Second
)

// DialAny connects by QUIC, with d, and by WebSocket where UDP gets no answer: some networks block it. The first connection counts.
// A URL is dialed by WebSocket only.
func DialAny(ctx context.Context, d *Dialer, addr string, cfg DialConfig) (Conn, error) {
	if IsURL(addr) {
		return DialTLS(ctx, addr, cfg)
	}

	if a, ok := ctx.Value(attemptKey{}).(*Attempt); ok && a.Probe && cfg.Tickets.tcpAfter() > 0 {
		probing, cancel := context.WithCancel(ctx)
		defer cancel()
		go a.RunProbe(probing, addr)
	}

	conn, err := dialEither(ctx, cfg.Tickets.tcpAfter(),
		func(ctx context.Context) (Conn, error) { return d.Dial(ctx, addr, cfg) },
		func(ctx context.Context) (Conn, error) { return DialTLS(ctx, addr, cfg) })
	if err == nil {
		cfg.Tickets.carriedBy(Carrier(conn))
	}
	return conn, err
}

// DialTLS connects by WebSocket to the agent at addr, which is host:port or a URL. It uses TLS unless the scheme is http or ws.
func DialTLS(ctx context.Context, addr string, cfg DialConfig) (Conn, error) {
	if !IsURL(addr) {
		addr = "wss://" + addr
	}
	u, err := ParseURL(addr)
	if err != nil {
		return nil, fmt.Errorf("link: dial: %w", err)
	}
	conn, err := dialWebSocket(ctx, "ws"+strings.TrimPrefix(u.String(), "http"), cfg, nil)
	if err != nil {
		return nil, err // not a nil pointer in a Conn
	}
	return conn, nil
}

// dialEither dials by QUIC, and after a while or a failure by WebSocket as well.
func dialEither(ctx context.Context, after time.Duration, byQUIC, byTCP func(context.Context) (Conn, error)) (Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		conn Conn
		err  error
	}
	begin := func(dial func(context.Context) (Conn, error)) chan result {
		made := make(chan result, 1)
		go func() {
			conn, err := dial(ctx)
			made <- result{conn, err}
		}()
		return made
	}
	forget := func(made chan result) {
		if made != nil {
			go func() {
				if late := <-made; late.err == nil {
					_ = late.conn.Close(0, "")
				}
			}()
		}
	}
	timer := time.NewTimer(after)
	defer timer.Stop()
	quicMade, tcpMade := begin(byQUIC), chan result(nil)
	var quicErr, tcpErr error
	for quicErr == nil || tcpErr == nil {
		select {
		case r := <-quicMade:
			if r.err == nil || answered(r.err) {
				forget(tcpMade)
				return r.conn, r.err
			}
			quicErr, quicMade = r.err, nil
			timer.Reset(0)
		case r := <-tcpMade:
			if r.err == nil {
				forget(quicMade)
				return r.conn, nil
			}
			tcpErr, tcpMade = r.err, nil
		case <-timer.C:
			if tcpMade == nil && tcpErr == nil {
				tcpMade = begin(byTCP)
			}
		}
	}
	return nil, fmt.Errorf("%w; and by TCP: %w", quicErr, tcpErr)
}

// answered reports whether an attempt by QUIC failed by what the server said, or by its certificate. Then UDP gets there.
func answered(err error) bool {
	var transport *quic.TransportError
	var closed *ClosedError
	return errors.As(err, &transport) || errors.As(err, &closed) || errors.Is(err, ErrRefused)
}

// Tickets are what an agent has given a client for its next connection. They make that one cheaper for both: it needs no certificate, no
// signature, and no other proof of the client's address. Data still waits for the end of the handshake, because earlier data (0-RTT) could
// be sent again by others. They also remember what carried the last connection.
type Tickets struct {
	sessions  tls.ClientSessionCache // of QUIC
	web       tls.ClientSessionCache // of WebSocket
	addresses quic.TokenStore
	carrier   atomic.Pointer[string]
}

// NewTickets returns an empty set, for the connections of one session.
func NewTickets() *Tickets {
	return &Tickets{sessions: tls.NewLRUClientSessionCache(1), web: tls.NewLRUClientSessionCache(1), addresses: quic.NewLRUTokenStore(1, 1)}
}

// offer makes the next handshake of QUIC offer the tickets, and reports whether there is one of TLS.
func (t *Tickets) offer(tlsConf *tls.Config, conf *quic.Config) bool {
	if t == nil {
		return false
	}
	conf.TokenStore = t.addresses
	return offerFrom(t.sessions, tlsConf)
}

// offerWeb is offer for a WebSocket.
func (t *Tickets) offerWeb(tlsConf *tls.Config) bool { return t != nil && offerFrom(t.web, tlsConf) }

// offerFrom makes the next handshake offer the ticket that is kept there, if there is one. With it a key exchange on P-256 is enough: the new
// keys depend on those of the connection before, too, whose exchange a quantum computer does not break.
func offerFrom(sessions tls.ClientSessionCache, tlsConf *tls.Config) bool {
	tlsConf.ClientSessionCache = sessions
	if s, _ := sessions.Get(tlsConf.ServerName); s == nil {
		return false
	}
	tlsConf.CurvePreferences = []tls.CurveID{tls.CurveP256}
	return true
}

// refused forgets a ticket that the agent did not take, and what it gave on that connection. The next handshake is a whole one.
func refused(tlsConf *tls.Config) {
	tlsConf.ClientSessionCache.Put(tlsConf.ServerName, nil)
	tlsConf.CurvePreferences = nil
}

// carriedBy notes what the newest connection is carried by.
func (t *Tickets) carriedBy(carrier string) {
	if t != nil {
		t.carrier.Store(&carrier)
	}
}

// tcpAfter is how long QUIC has for itself.
func (t *Tickets) tcpAfter() time.Duration {
	var last *string
	if t != nil {
		last = t.carrier.Load()
	}
	switch {
	case last == nil:
		return tcpAfter
	case *last == "quic":
		return tcpAfterQUIC
	}
	return 0
}

// Networks that block UDP often allow TCP only through a proxy, which HTTPS_PROXY names.

// dialTCP connects to the host of an http or https URL, through the proxy that the environment names for it.
func dialTCP(ctx context.Context, to *url.URL) (net.Conn, error) {
	via, err := httpproxy.FromEnvironment().ProxyFunc()(to)
	if err != nil {
		return nil, err
	}
	if via == nil {
		return new(net.Dialer).DialContext(ctx, "tcp", HostPort(to))
	}
	conn, err := dialThrough(ctx, via, HostPort(to))
	if err != nil {
		return nil, fmt.Errorf("through the proxy %s: %w", via.Host, err)
	}
	return conn, nil
}

// HostPort returns the address of an http or https URL.
func HostPort(u *url.URL) string {
	port := "80"
	if u.Scheme == "https" {
		port = "443"
	}
	return net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), port))
}

// dialThrough connects to addr through an HTTP, HTTPS or SOCKS5 proxy.
func dialThrough(ctx context.Context, via *url.URL, addr string) (conn net.Conn, err error) {
	switch via.Scheme {
	case "http":
		conn, err = new(net.Dialer).DialContext(ctx, "tcp", HostPort(via))
	case "https":
		conn, err = new(tls.Dialer).DialContext(ctx, "tcp", HostPort(via))
	default:
		socks, err := proxy.FromURL(via, proxy.Direct)
		if err != nil {
			return nil, err
		}
		if socks, ok := socks.(proxy.ContextDialer); ok {
			return socks.DialContext(ctx, "tcp", addr)
		}
		return socks.Dial("tcp", addr)
	}
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	if err = openTunnel(conn, via.User, addr); !stop() {
		return nil, ctx.Err()
	}
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	return conn, nil
}

// tunnelAnswerMost is the most bytes in a proxy's answer.
const tunnelAnswerMost = 64 << 10

// openTunnel asks an HTTP proxy for a connection to addr (RFC 9110, 9.3.6).
func openTunnel(conn net.Conn, user *url.Userinfo, addr string) error {
	r := &http.Request{Method: http.MethodConnect, URL: &url.URL{Opaque: addr}, Host: addr, Header: http.Header{}}
	if user != nil {
		password, _ := user.Password()
		r.Header.Set("Proxy-Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(user.Username()+":"+password)))
	}
	if err := r.Write(conn); err != nil {
		return err
	}
	// The buffer cannot swallow bytes of the tunnel, because the client speaks first there.
	answer, err := http.ReadResponse(bufio.NewReader(io.LimitReader(conn, tunnelAnswerMost)), r)
	if err == nil && answer.StatusCode/100 != 2 {
		err = fmt.Errorf("CONNECT %s: %s", addr, answer.Status)
	}
	return err
}

// turns is a client's connection while both ends speak in turn. What the client writes leaves when it reads again, so that the end of the
// handshake and the request behind it are one packet, for which the server wakes up once.
type turns struct {
	net.Conn
	said []byte
	over bool // from when both speak at any time
}

// dialTurns connects to where a request goes.
func dialTurns(r *http.Request) (*turns, error) {
	conn, err := dialTCP(r.Context(), r.URL)
	if err == nil {
		NoteAccepted(r.Context())
	}
	return &turns{Conn: conn}, err
}

// Write implements net.Conn.
func (t *turns) Write(p []byte) (int, error) {
	if t.over {
		return t.Conn.Write(p)
	}
	t.said = append(t.said, p...)
	return len(p), nil
}

// Read implements net.Conn.
func (t *turns) Read(p []byte) (int, error) {
	if len(t.said) > 0 {
		said := t.said
		t.said = nil
		if _, err := t.Conn.Write(said); err != nil {
			return 0, err
		}
	}
	return t.Conn.Read(p)
}
