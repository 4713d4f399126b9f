package link

import (
	"crypto/tls"
	"io"
	"net"
)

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
