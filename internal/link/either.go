package link

import (
	"crypto/tls"
	"io"
	"net"
	"sync"
)

// eitherConn is a connection with or without TLS. Browsers refuse a self-signed certificate over TCP, so pages of this machine do without.
// Clients in Go pin it. The first Read finds out which it is. If that fails, the server answers without.
type eitherConn struct {
	*tcpConn
	conf *tls.Config

	begun sync.Once
	above io.ReadWriter // Set by begun
	err   error         // Set by begun
}

// firstRead has room for what a client of ours begins with.
const firstRead = 512

// tlsHandshake is the first byte of a connection with TLS (RFC 8446, 5.1). No HTTP request begins with it.
const tlsHandshake = 0x16

func (c *eitherConn) begin() {
	c.above = c.tcpConn
	first := make([]byte, firstRead)
	n := 0
	if n, c.err = io.ReadAtLeast(c.tcpConn, first, 1); c.err != nil {
		return
	}
	c.peeked = first[:n]
	if c.tcpConn.secure = first[0] == tlsHandshake; c.tcpConn.secure {
		c.above = tls.Server(c.tcpConn, c.conf)
	}
}

// Read implements net.Conn.
func (c *eitherConn) Read(p []byte) (int, error) {
	c.begun.Do(c.begin)
	if c.err != nil {
		return 0, c.err
	}
	return c.above.Read(p)
}

// Write implements net.Conn.
func (c *eitherConn) Write(p []byte) (int, error) { return c.above.Write(p) }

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
