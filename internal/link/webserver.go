package link

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/otpd/otpd/wire"
)

// webSockets is the TCP side of a listener: it makes connections of WebSockets, and has an HTTP server for everything else.
type webSockets struct {
	l       *listener
	tcp     *tcpArrivals
	conf    *tls.Config
	http    *http.Server
	others  handedOver     // connections for http
	meeting sync.WaitGroup // accept, and connections whose first request has not come

	open sync.WaitGroup // connections
	mu   sync.Mutex
	// Guarded by mu.
	conns  map[*webSocketConn]struct{}
	closed bool
}

// pageTimeout is how long one may take to get a page. It does not hold for WebSockets.
const pageTimeout = time.Minute

// connKey finds the connection in the context of a request.
type connKey struct{}

func newWebSockets(l *listener, tcp *net.TCPListener) *webSockets {
	s := &webSockets{l: l, conns: map[*webSocketConn]struct{}{}, others: handedOver{l: l, conns: make(chan net.Conn)}}
	s.http = &http.Server{
		Handler:           s,
		ReadHeaderTimeout: l.cfg.StreamTimeout,
		ReadTimeout:       pageTimeout,
		WriteTimeout:      pageTimeout,
		IdleTimeout:       l.cfg.StreamTimeout,
		MaxHeaderBytes:    16 << 10,
		ErrorLog:          log.New(io.Discard, "", 0), // of clients that do not finish a handshake
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			return context.WithValue(ctx, connKey{}, belowOf(c))
		},
	}
	s.conf = l.cfg.TLS.Clone()
	s.conf.NextProtos = []string{"http/1.1"}
	s.conf.DynamicRecordSizingDisabled = true // each record is a system call
	l.gate.halved(s.conf)
	l.wg.Go(func() { _ = s.http.Serve(&s.others) })
	s.tcp = &tcpArrivals{TCPListener: tcp, l: l}
	s.meeting.Go(s.accept)
	return s
}

// ServeHTTP implements http.Handler.
func (s *webSockets) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	conn, _ := r.Context().Value(connKey{}).(*tcpConn)
	web := s.l.cfg.Web
	switch {
	case !s.serves(conn):
		http.Error(w, "in development only this machine is served: others need TLS, and the server a certificate", http.StatusForbidden)
	case r.Header.Get("Upgrade") != "":
		s.takeOver(w, r, conn)
	case web.Pages != nil:
		web.Pages.ServeHTTP(w, r)
	default:
		http.NotFound(w, r)
	}
}

// serves reports whether a client has TLS where it needs it.
func (s *webSockets) serves(c *tcpConn) bool {
	return !s.l.cfg.Web.Plain || c.secure || fromHere(c.RemoteAddr())
}

// takeOver takes a connection over from the HTTP server that asks for a WebSocket later than in its first request.
func (s *webSockets) takeOver(w http.ResponseWriter, r *http.Request, below *tcpConn) {
	if !asksForWebSocket(r) {
		w.Header().Set("Sec-WebSocket-Version", "13")
		http.Error(w, "no request for a WebSocket of version 13", http.StatusUpgradeRequired)
		return
	}
	conn, buffers, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	early, _ := buffers.Peek(buffers.Reader.Buffered())
	s.upgrade(conn, early, r, below)
}

// upgrade makes a connection of a request. A page that may not connect is let in to hear that: it would not see an HTTP status.
func (s *webSockets) upgrade(conn net.Conn, early []byte, r *http.Request, below *tcpConn) {
	below.met()
	if err := acceptWebSocket(conn, r); err != nil {
		_ = conn.Close()
		return
	}
	_ = below.SetDeadline(time.Time{})
	c := &webSocketConn{conn: conn, below: below, early: early, in: wsReader{fromClient: true}}
	if either, ok := conn.(*eitherConn); ok {
		c.conn = either.above
	}
	if below.prompt.begin(below.TCPConn); below.prompt.begun() {
		c.prompt = &below.prompt
	}
	c.ended = func() { s.forget(c) }
	if !s.keep(c) {
		_ = conn.Close()
		return
	}
	if why := s.l.cfg.Web.refusal(r); why != "" {
		_ = c.Close(wire.ReasonOrigin, why)
		return
	}
	s.l.hasOpened(below.arrival)
	if r.URL.Path == JSONPath && s.l.cfg.Web.Schema != nil {
		s.l.give(below.arrival, newJSONConn(c, r, s.l.cfg.Web.Schema))
		return
	}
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
	err = errors.Join(err, s.http.Close())
	s.mu.Lock()
	s.closed = true
	for c := range s.conns {
		_ = c.Close(wire.ReasonShutdown, "shutting down")
	}
	s.mu.Unlock()
	s.open.Wait()
	return err
}

// closeTCP closes a listener that may be nil.
func closeTCP(l *net.TCPListener) error {
	if l == nil {
		return nil
	}
	return l.Close()
}
