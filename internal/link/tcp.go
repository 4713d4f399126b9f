package link

import (
	"errors"
	"net"
	"time"

	"github.com/otpd/otpd/wire"
)

// tcpArrivals books the connections that it accepts, until they are sessions.
type tcpArrivals struct {
	*net.TCPListener
	l *listener
}

// aliveEvery lets a connection whose client is gone end about as soon as one of QUIC.
const aliveEvery = 10 * time.Second

// Accept waits for the next one.
func (t *tcpArrivals) Accept() (*tcpConn, error) {
	for {
		c, err := t.AcceptTCP()
		if err != nil {
			return nil, err
		}
		_ = c.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: aliveEvery, Interval: aliveEvery, Count: 2})
		keepLittle(c)
		conn := &tcpConn{TCPConn: c, l: t.l, proxied: within(t.l.cfg.Web.Proxies, addressOf(c.RemoteAddr()))}
		conn.arrival = &arrival{drop: func(wire.Reason, string) { _ = conn.hangUp() }}
		if t.l.arrive(conn.arrival) {
			return conn, nil
		}
	}
}

// acceptAgain is when to look again if the system has no room for another connection.
const acceptAgain = 10 * time.Millisecond

// each calls meet for each connection, until the port is closed.
func (t *tcpArrivals) each(meet func(*tcpConn)) {
	defer t.l.dropTCP()
	for {
		c, err := t.Accept()
		switch {
		case err == nil:
			t.l.gate.admit()
			meet(c)
		case errors.Is(err, net.ErrClosed):
			return
		default:
			time.Sleep(acceptAgain)
		}
	}
}

// tcpConn is a connection over TCP with its place among the arrivals.
type tcpConn struct {
	prompt promptWrites // begun when it carries a WebSocket

	*net.TCPConn
	l       *listener
	arrival *arrival

	proxied bool // the peer is a trusted proxy

	// Set before the connection is a WebSocket.
	secure    bool     // it has TLS
	announced bool     // it started with a PROXY header
	client    net.Addr // as the proxy says; nil: the peer itself

	peeked []byte // Owned by the reader. What was read to find out about the PROXY protocol and TLS, and is read again

	work *gate // has a place for this one until its first request has come. Then nil
}

// met ends what begin has begun, for good.
func (c *tcpConn) met() {
	if c.work != nil {
		c.work.rest()
		c.work = nil
	}
}

// Read implements net.Conn.
func (c *tcpConn) Read(p []byte) (int, error) {
	if len(c.peeked) > 0 {
		return takeFrom(&c.peeked, p), nil
	}
	if c.prompt.polled() {
		return c.prompt.Read(p)
	}
	c.work.rest()
	defer c.work.begin()
	return c.TCPConn.Read(p)
}

// Write implements net.Conn.
func (c *tcpConn) Write(p []byte) (int, error) {
	if c.prompt.begun() {
		return c.prompt.Write(p)
	}
	c.work.rest()
	defer c.work.begin()
	return c.TCPConn.Write(p)
}

// Close implements net.Conn.
func (c *tcpConn) Close() error {
	c.l.accepted(c.arrival)
	return c.hangUp()
}

// hangUp closes the connection, whether or not it is among the arrivals.
func (c *tcpConn) hangUp() error {
	c.prompt.close()
	return c.TCPConn.Close()
}
