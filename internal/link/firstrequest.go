package link

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"
)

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
	_ = below.SetDeadline(time.Now().Add(s.l.cfg.StreamTimeout))
	below.work = s.l.gate
	below.work.begin()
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
		s.others.give(conn)
	}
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

// handedOver is the listener of the HTTP server.
type handedOver struct {
	l     *listener
	conns chan net.Conn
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
	case *rereadConn:
		return belowOf(c.Conn)
	}
	return c.(*tcpConn)
}
