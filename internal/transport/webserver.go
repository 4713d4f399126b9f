package transport

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/otpd/otpd/wire"
)

// webSockets is the TCP side of a listener: it makes connections of WebSockets, and has an HTTP server for everything else.
type webSockets struct {
	l        *listener
	tcp      *tcpArrivals
	conf     *tls.Config
	mistakes proxyLog
	browsers *handedOver    // the HTTP server for clients
	proxies  *handedOver    // the one for proxies, which keep idle connections for much longer
	visitors *httpConns     // the connections of both
	meeting  sync.WaitGroup // accept, and connections whose first request has not come

	open sync.WaitGroup // connections
	mu   sync.Mutex
	// Guarded by mu.
	conns  map[*webSocketConn]struct{}
	closed bool
}

// suitesOfTLS12 are for proxies and game engines that lack TLS 1.3. All have forward secrecy and authenticated encryption.
var suitesOfTLS12 = []uint16{
	tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
	tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384, tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,
	tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256, tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
}

// connKey finds the connection in the context of a request.
type connKey struct{}

func newWebSockets(l *listener, tcp *net.TCPListener) *webSockets {
	s := &webSockets{l: l, conns: map[*webSocketConn]struct{}{}}
	s.mistakes.log = l.cfg.Web.Log
	s.visitors = newHTTPConns()
	s.conf = l.tcpTLS()
	s.conf.NextProtos = []string{"http/1.1"}
	s.browsers, s.proxies = s.startHTTP(l.cfg.StreamTimeout), s.startHTTP(proxyIdleTime)
	s.tcp = &tcpArrivals{TCPListener: tcp, l: l}
	s.meeting.Go(s.accept)
	return s
}

// proxyIdleTime is longer than proxies keep an idle connection. If this side closed first, a request that crosses the
// close would get 502.
const proxyIdleTime = 2 * time.Hour

// startHTTP starts an HTTP server that closes connections after they have been idle for the given time.
func (s *webSockets) startHTTP(idle time.Duration) *handedOver {
	h := &handedOver{l: s.l, conns: make(chan net.Conn)}
	h.server = &http.Server{
		Handler:           s,
		ReadHeaderTimeout: s.l.cfg.StreamTimeout,
		ReadTimeout:       stallTime,
		ConnState:         s.visitors.follow,
		IdleTimeout:       idle,
		MaxHeaderBytes:    16 << 10,
		ErrorLog:          log.New(io.Discard, "", 0), // of clients that do not finish a handshake
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			return context.WithValue(ctx, connKey{}, belowOf(c))
		},
	}

	s.l.wg.Go(func() { _ = h.server.Serve(h) })
	return h
}

// tcpTLS returns the TLS configuration of a TCP port.
func (l *listener) tcpTLS() *tls.Config {
	conf := l.cfg.TLS.Clone()
	if l.cfg.Protocol == ALPN { // other servers have chosen their own
		conf.MinVersion, conf.CipherSuites = tls.VersionTLS12, suitesOfTLS12
	}
	conf.DynamicRecordSizingDisabled = true // each record is a system call
	l.gate.halved(conf)
	return conf
}

// ServeHTTP implements http.Handler.
func (s *webSockets) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	conn, _ := r.Context().Value(connKey{}).(*tcpConn)
	web := s.l.cfg.Web
	if web.Health != nil && !wantsUpgrade(r) && web.Health(w, r, conn.isServed(r)) {
		return
	}

	switch denied := s.admit(r, conn); {
	case denied != nil:
		w.Header().Set("Connection", "close")
		http.Error(w, denied.text, denied.status)
	case wantsUpgrade(r):
		s.takeOver(w, r, conn)
	case conn.proxied && web.ProxiedPages != nil:
		client, _ := conn.clientOf(r) // admit has checked it
		r = r.Clone(r.Context())
		r.RemoteAddr = client.String()
		web.ProxiedPages.ServeHTTP(w, r)
	case web.Pages != nil:
		if conn.proxied {
			r = r.Clone(r.Context())
			r.URL.Path, r.URL.RawPath = conn.pathOf(r), ""
		}
		web.Pages.ServeHTTP(w, r)
	default:
		http.NotFound(w, r)
	}
}

// wantsUpgrade reports whether a request asks for another protocol. Some libraries offer HTTP/2 with every request,
// and go on without it.
func wantsUpgrade(r *http.Request) bool {
	protocol := r.Header.Get("Upgrade")
	return (protocol != "" && protocol != "h2c") || r.Header.Get("Sec-WebSocket-Key") != ""
}

// denial is the answer to a request that is not served.
type denial struct {
	status int
	text   string
}

// admit checks that a request has TLS where it needs it, and that a proxy names its client. It returns nil if the request is served.
func (s *webSockets) admit(r *http.Request, c *tcpConn) *denial {
	if _, err := c.clientOf(r); err != nil {
		s.mistakes.warn(c, logNoClient, "err", err)
		return &denial{http.StatusBadRequest, err.Error()}
	}
	if c.proxied {
		return nil
	}
	web, peer := s.l.cfg.Web, c.RemoteAddr()
	forwarded := r.Header.Get("X-Forwarded-For") != ""
	if c.isServed(r) {
		if forwarded && !web.Tunnels {
			s.mistakes.warn(c, logIgnored)
		}
		return nil
	}
	status, text := http.StatusBadRequest, "an HTTP request to an HTTPS server: use https:// or wss://"
	if web.Plain {
		status, text = http.StatusForbidden, "in development only this machine is served: others need TLS, and the server a certificate"
	}
	text += fmt.Sprintf(". To serve %s without TLS, add it to proxies or plain_from", addressOf(peer))
	message := logPlain
	if forwarded {
		message = logUntrusted
	}
	s.mistakes.warn(c, message, "err", "a request without TLS")
	return &denial{status, text}
}

// isServed reports whether admit lets a request in.
func (c *tcpConn) isServed(r *http.Request) bool {
	if c.proxied {
		_, err := c.clientOf(r)
		return err == nil
	}

	web, peer := c.l.cfg.Web, c.RemoteAddr()
	return c.secure || (web.Plain && fromHere(peer)) || within(web.PlainFrom, addressOf(peer))
}

// pathOf returns the path that a request asks for. A proxy may serve the agent below a path, and need not remove that.
func (c *tcpConn) pathOf(r *http.Request) string {
	if !c.proxied {
		return r.URL.Path
	}
	return "/" + r.URL.Path[strings.LastIndexByte(r.URL.Path, '/')+1:]
}

// refusePage says why the page that made a request may not open a session; empty: it may.
func (s *webSockets) refusePage(r *http.Request, c *tcpConn) string {
	web := *s.l.cfg.Web
	if web.BesideProxy && !fromHere(c.RemoteAddr()) {
		web.Plain = false
	}
	why := web.refusal(r)
	if why != "" && c.proxied && web.Plain { // the proxy has the certificate, so pages of its host are the game's own
		web.Plain = false
		why = web.refusal(r)
	}
	if why != "" && (c.proxied || r.Header.Get("X-Forwarded-For") != "") {
		message := logOrigin
		if web.Tunnels && !c.proxied {
			message = logTunnel
		}
		origin, host := fmt.Sprintf("%.100s", r.Header.Get("Origin")), fmt.Sprintf("%.100s", r.Host)
		s.mistakes.warn(c, message, "origin", origin, "host", host)
	}
	return why
}

// takeOver takes a connection over from the HTTP server that asks for a WebSocket later than in its first request.
func (s *webSockets) takeOver(w http.ResponseWriter, r *http.Request, below *tcpConn) {
	if !asksForWebSocket(r) {
		if !below.announced && r.Header.Get("Upgrade") == "" { // only a proxy removes that header, and leaves the others
			s.mistakes.warn(below, logUpgrade)
		}
		w.Header().Set("Sec-WebSocket-Version", "13")
		http.Error(w, "no request for a WebSocket of version 13", http.StatusUpgradeRequired)
		return
	}
	conn, buffers, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	early, _ := buffers.Peek(buffers.Reader.Buffered())

	if room := s.l.arrive(below.arrival); room { // it waits for Accept like any other
		s.upgrade(conn.(*httpConn).Conn, early, r, below)
	}
}

// upgrade makes a connection of a request. A page that may not connect is let in to hear that: it would not see an HTTP status.
func (s *webSockets) upgrade(conn net.Conn, early []byte, r *http.Request, below *tcpConn) {
	below.met()
	below.client, _ = below.clientOf(r) // admit has checked it
	if err := acceptWebSocket(conn, r); err != nil {
		_ = conn.Close()
		return
	}
	_ = below.SetDeadline(time.Time{})
	c := &webSocketConn{conn: conn, below: below, early: early, in: wsReader{fromClient: true}}
	if below.prompt.begin(below.TCPConn); below.prompt.begun() {
		c.prompt = &below.prompt
	}
	c.ended = func() { s.forget(c) }
	c.page = r.Header.Get("Origin") != ""
	if !s.keep(c) {
		_ = conn.Close()
		return
	}
	if why := s.refusePage(r, below); why != "" {
		_ = c.Close(wire.ReasonOrigin, why)
		return
	}
	s.l.hasOpened(below.arrival)
	if below.pathOf(r) == JSONPath && s.l.cfg.Web.Schema != nil {
		if err := checkTag(r.URL.Query()); err != nil {
			_ = c.Close(wire.ReasonBadType, err.Error())
			return
		}
		s.l.give(below.arrival, newJSONConn(c, r.URL.Query(), s.l.cfg.Web))
		return
	}
	c.in.messages = s.l.cfg.Protocol != ALPN // other protocols may be text
	s.l.give(below.arrival, c)
}

// keep books a connection until it ends; false: the listener is closed.
func (s *webSockets) keep(c *webSocketConn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closed {
		s.open.Add(1)
		s.conns[c] = struct{}{}
	}
	return !s.closed
}

func (s *webSockets) forget(c *webSocketConn) {
	s.mu.Lock()
	delete(s.conns, c)
	s.mu.Unlock()
	s.open.Done()
}

// close ends all connections, and frees the port.
func (s *webSockets) close() error {
	err := s.tcp.Close()
	s.meeting.Wait()
	err = errors.Join(err, s.browsers.server.Close(), s.proxies.server.Close())
	s.mu.Lock()
	s.closed = true
	for c := range s.conns {
		_ = c.Close(wire.ReasonShutdown, "shutting down")
	}
	s.mu.Unlock()
	s.open.Wait()
	return err
}

// A client asks for a WebSocket in its first request, and thousands may do so at once. An HTTP server has buffers, timers and a second goroutine
// for each connection, which a WebSocket does not need, so it only gets the others.

// firstRequests are buffers for first requests. Longer ones are left to the HTTP server.
var firstRequests = sync.Pool{New: func() any { return bufio.NewReaderSize(nil, 2<<10) }}

// accept meets clients until the port is closed.
func (s *webSockets) accept() {
	s.tcp.each(func(c *tcpConn) { s.meeting.Go(func() { s.meet(c) }) })
}

// meet serves a client that asks for a WebSocket, and gives others to the HTTP server.
func (s *webSockets) meet(below *tcpConn) {
	below.allow(s.l.cfg.StreamTimeout)
	below.work = s.l.gate
	below.takeTurn()
	defer below.met()
	if err := below.greet(); err != nil {
		s.refuseHeader(below, err)
		return
	}
	conn, err := below.above(s.conf)
	if err != nil {
		_ = below.Close()
		return
	}
	if hungUp, _ := hasHungUp(below.TCPConn); hungUp && below.secure { // it cannot finish a handshake
		_ = below.Close()
		return
	}

	r, read, behind, err := firstRequest(conn)
	harmless := err == nil || errors.Is(err, io.EOF) || errors.Is(err, net.ErrClosed) || errors.Is(err, bufio.ErrBufferFull)
	if !harmless && below.proxied && !below.announced { // after a PROXY header, the mistake is the client's
		s.mistakes.warn(below, logRequest, "err", err)
	}
	var broken net.Error
	switch {
	case errors.Is(err, io.EOF), errors.As(err, &broken):
		_ = conn.Close()
	case err == nil && asksForWebSocket(r) && r.Body == http.NoBody && s.admit(r, below) == nil:
		s.upgrade(conn, behind, r, below)
	default:
		_ = below.SetDeadline(time.Time{})
		if len(read) > 0 {
			conn = &rereadConn{conn, read}
		}
		below.met()
		s.l.accepted(below.arrival)
		s.serverFor(below, r).give(s.visitors.add(conn, below.hangUp))
	}
}

// serverFor chooses the HTTP server by a connection's first request, which is nil if it was too long to look at.
func (s *webSockets) serverFor(c *tcpConn, first *http.Request) *handedOver {
	if c.proxied || (first != nil && first.Header.Get("X-Forwarded-For") != "") {
		return s.proxies
	}
	return s.browsers
}

// refuseHeader ends a connection whose first bytes did not come, or are a PROXY header that is invalid or not trusted.
func (s *webSockets) refuseHeader(c *tcpConn, err error) {
	defer c.Close()
	switch {
	case errors.Is(err, errUntrusted):
		s.mistakes.warn(c, logUntrusted, "err", err)
	case errors.Is(err, ErrProxy):
		s.mistakes.warn(c, logHeader, "err", err)
	default:
		return // a health check that only connects, for example
	}
	c.met()
	_, _ = io.WriteString(c, "HTTP/1.1 400 Bad Request\r\nConnection: close\r\nContent-Length: 0\r\n\r\n")
	// Closing with unread input would reset the connection, and the answer could be lost.
	_ = c.CloseWrite()
	_ = c.SetReadDeadline(time.Now().Add(lastWords))
	_, _ = io.Copy(io.Discard, c.TCPConn)
}

// firstRequest reads a request, and returns all that it has read, and what came behind it.
func firstRequest(conn net.Conn) (r *http.Request, read, behind []byte, err error) {
	in := firstRequests.Get().(*bufio.Reader)
	in.Reset(conn)
	defer func() {
		in.Reset(nil)
		firstRequests.Put(in)
	}()
	for err == nil && !bytes.Contains(read, []byte("\r\n\r\n")) {
		_, err = in.Peek(in.Buffered() + 1)
		read, _ = in.Peek(in.Buffered())
	}
	read = slices.Clone(read)
	if err == nil {
		r, err = http.ReadRequest(in)
		behind = read[len(read)-in.Buffered():]
	}
	return r, read, behind, err
}

// handedOver is the listener of an HTTP server.
type handedOver struct {
	server *http.Server
	l      *listener
	conns  chan net.Conn
}

func (h *handedOver) give(c net.Conn) {
	select {
	case h.conns <- c:
	case <-h.l.ctx.Done():
		_ = c.Close()
	}
}

// Accept implements net.Listener.
func (h *handedOver) Accept() (net.Conn, error) {
	select {
	case c := <-h.conns:
		return c, nil
	case <-h.l.ctx.Done():
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener. It ends with its listener.
func (h *handedOver) Close() error { return nil }

// Addr implements net.Listener.
func (h *handedOver) Addr() net.Addr { return h.l.Addr() }

// belowOf finds what carries a connection of the HTTP server.
func belowOf(c net.Conn) *tcpConn {
	switch c := c.(type) {
	case *tls.Conn:
		return belowOf(c.NetConn())
	case *httpConn:
		return belowOf(c.Conn)
	case *rereadConn:
		return belowOf(c.Conn)
	}
	return c.(*tcpConn)
}
