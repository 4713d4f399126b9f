package transport

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/wire"
)

// barePort accepts the connections of a tcp:// or tls:// endpoint. Nothing is read that the application could need, so the server can speak
// first.
type barePort struct {
	l        *listener
	at       Endpoint
	tcp      *tcpArrivals
	conf     *tls.Config // nil for tcp://
	mistakes proxyLog
}

func (l *listener) serveBare(b boundEndpoint) {
	p := &barePort{l: l, at: b.Endpoint, tcp: &tcpArrivals{TCPListener: b.tcp, l: l, plain: b.Scheme == "tcp"}}
	p.mistakes.log = l.cfg.Web.Log
	if b.Scheme == "tls" {
		p.conf = l.tcpTLS()
	}
	context.AfterFunc(l.ctx, func() { _ = b.tcp.Close() })
	l.wg.Go(func() {
		p.tcp.each(func(c *tcpConn) {
			if p.conf == nil && !c.proxied { // it has nothing more to do, so no newcomer takes its place
				l.hasOpened(c.arrival)
			}
			l.wg.Go(func() { p.meet(c) })
		})
	})
}

// meet passes a connection to Accept after its handshake.
func (p *barePort) meet(below *tcpConn) {
	conn, err := p.handshake(below)
	if err != nil {
		_ = below.Close()
		return
	}
	l, web := p.l, p.l.cfg.Web
	life, ended := context.WithCancel(l.ctx)
	bare := &bareConn{conn: conn, below: below, ended: ended, gone: make(chan struct{})}
	var c Conn = bare
	if web.Schema != nil {
		c = newLineConn(bare, p.at.options(), web)
	}
	l.wg.Add(1)
	context.AfterFunc(life, func() {
		defer l.wg.Done()
		_ = c.Close(wire.ReasonShutdown, "shutting down")
		<-bare.gone
	})
	peer := below.RemoteAddr()
	if web.Schema != nil && p.conf == nil && !below.proxied && !web.servesPlainLines(peer) {
		p.mistakes.warn(below, logPlain, "err", "JSON lines without TLS")
		_ = c.Close(wire.ReasonOrigin, fmt.Sprintf("to serve %s without TLS, add it to proxies or plain_from", addressOf(peer)))
		return
	}
	l.hasOpened(below.arrival)
	l.give(below.arrival, c)
}

// handshake reads the PROXY header of a trusted proxy, and then does the TLS handshake if the endpoint has TLS.
func (p *barePort) handshake(below *tcpConn) (net.Conn, error) {
	below.allow(p.l.cfg.StreamTimeout)
	defer func() { _ = below.SetDeadline(time.Time{}) }()
	if below.proxied {
		if err := below.readProxy(); err != nil {
			if !errors.Is(err, io.EOF) { // a health check only connects
				p.mistakes.warn(below, logHeader, "err", err)
			}
			return nil, err
		}
	}
	if p.conf == nil {
		return below, nil
	}
	below.work = p.l.gate
	below.takeTurn()
	defer below.met()
	conn := tls.Server(below, p.conf)
	return conn, conn.Handshake()
}

// DialBare connects to host:port by TCP, with TLS unless conf is nil.
func DialBare(ctx context.Context, addr string, conf *tls.Config) (Stream, error) {
	below, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("link: %w", err)
	}
	c := &bareConn{conn: below, below: below.(*net.TCPConn), gone: make(chan struct{}), ended: func() {}}
	if conf == nil {
		return c, nil
	}
	host, _, _ := net.SplitHostPort(addr) // it was dialed
	conf = conf.Clone()
	conf.ServerName = cmp.Or(conf.ServerName, host)
	secure := tls.Client(below, conf)
	if err := secure.HandshakeContext(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("link: dial %s: %w", addr, err), below.Close())
	}
	c.conn = secure
	return c, nil
}

// bareConn is a Conn over TCP or TLS without any framing. It cannot tell the peer a reason.
type bareConn struct {
	conn  net.Conn // with TLS, if there is any
	below interface {
		net.Conn
		CloseWrite() error
	}
	closed atomic.Pointer[ClosedError]
	ended  func()        // called when it starts to close
	gone   chan struct{} // closed when the socket is
}

func (c *bareConn) Read(p []byte) (int, error) {
	if closed := c.closed.Load(); closed != nil {
		return 0, closed
	}
	n, err := c.conn.Read(p)
	if closed := c.closed.Load(); closed != nil {
		return 0, closed
	}
	return n, err
}

func (c *bareConn) Write(p []byte) (int, error) {
	if closed := c.closed.Load(); closed != nil {
		return 0, closed
	}
	return c.conn.Write(p)
}

// TryWrite takes nothing: package net cannot tell whether a write would wait.
func (c *bareConn) TryWrite([]byte) bool { return false }

func (c *bareConn) Datagrams() bool { return false }

func (c *bareConn) SendDatagram([]byte) error {
	return fmt.Errorf("link: send datagram: %w", ErrNoDatagrams)
}

func (c *bareConn) ReceiveDatagram(context.Context) ([]byte, error) {
	return nil, fmt.Errorf("link: receive datagram: %w", ErrNoDatagrams)
}

// Close does not wait for the peer.
func (c *bareConn) Close(reason wire.Reason, text string) error {
	c.close(&ClosedError{Reason: reason, Text: text}, nil)
	return nil
}

// close ends the connection with a last message, which may be nil.
func (c *bareConn) close(why *ClosedError, last []byte) {
	if c.closed.CompareAndSwap(nil, why) {
		go c.finish(last, time.Now().Add(lastWords))
	}
}

// Finish implements Stream.
func (c *bareConn) Finish(deadline time.Time) error {
	if c.closed.CompareAndSwap(nil, &ClosedError{}) {
		c.finish(nil, deadline)
	}
	return nil
}

// finish reads until the peer has closed, too. Closing with unread input would reset the connection, and output could be lost.
func (c *bareConn) finish(last []byte, deadline time.Time) {
	defer close(c.gone)
	c.ended()
	// A timer and no deadline, because TLS sets its own.
	cut := time.AfterFunc(time.Until(deadline), func() { _ = c.below.Close() })
	defer cut.Stop()
	_ = c.below.SetDeadline(time.Time{})
	if len(last) > 0 {
		_, _ = c.conn.Write(last)
	}
	if secure, ok := c.conn.(*tls.Conn); ok {
		_ = secure.CloseWrite()
	}
	_ = c.below.CloseWrite()
	_, _ = io.Copy(io.Discard, struct{ io.Reader }{c.below})
	_ = c.below.Close()
}

func (c *bareConn) SetReadDeadline(t time.Time) error  { return c.below.SetReadDeadline(t) }
func (c *bareConn) SetWriteDeadline(t time.Time) error { return c.below.SetWriteDeadline(t) }
func (c *bareConn) RemoteAddr() net.Addr               { return c.below.RemoteAddr() }
func (c *bareConn) LocalAddr() net.Addr                { return c.below.LocalAddr() }

func (c *bareConn) carrier() string {
	if _, secure := c.conn.(*tls.Conn); secure {
		return "tls"
	}
	return "tcp"
}

// firstRead has room for what a client of ours begins with.
const firstRead = 512

// tlsHandshake is the first byte of a connection with TLS (RFC 8446, 5.1). No HTTP request begins with it.
const tlsHandshake = 0x16

// above returns the connection that carries HTTP, which has TLS if the peer starts with it. Proxies that end TLS come without, and so do pages
// in development, because browsers refuse a self-signed certificate over TCP.
func (c *tcpConn) above(conf *tls.Config) (net.Conn, error) {
	if len(c.peeked) == 0 { // only a PROXY header has come
		first := make([]byte, firstRead)
		n, err := io.ReadAtLeast(c, first, 1)
		if err != nil {
			return nil, err
		}
		c.peeked = first[:n]
	}
	if c.secure = c.peeked[0] == tlsHandshake; c.secure {
		return tls.Server(c, conf), nil
	}
	return c, nil
}

// rereadConn is a connection of which some bytes were read, and are read again.
type rereadConn struct {
	net.Conn
	again []byte
}

// Read implements net.Conn.
func (c *rereadConn) Read(p []byte) (int, error) {
	if len(c.again) == 0 {
		return c.Conn.Read(p)
	}
	return takeFrom(&c.again, p), nil
}

// takeFrom moves the first bytes of a buffer to p, and lets go of the buffer when it is empty.
func takeFrom(buf *[]byte, p []byte) int {
	n := copy(p, *buf)
	if *buf = (*buf)[n:]; len(*buf) == 0 {
		*buf = nil
	}
	return n
}
