package link

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"
	"time"
)

// Stream is a Conn with what the public package needs for a net.Conn. The connections of all network carriers are Streams.
type Stream interface {
	Conn
	SetReadDeadline(t time.Time) error
	SetWriteDeadline(t time.Time) error
	// Finish closes the connection after what was written, and waits until the peer has closed it too, or for the deadline. It drops
	// what the peer sends meanwhile. No Read or Write may be running.
	Finish(deadline time.Time) error
}

// Socket returns the socket of a connection over TCP, and else nil.
func Socket(c Conn) syscall.Conn {
	var below net.Conn
	switch c := c.(type) {
	case *bareConn:
		below = c.below
	case *webSocketConn:
		below = c.below
	}
	if t, ok := below.(*turns); ok {
		below = t.Conn
	}
	socket, _ := below.(syscall.Conn)
	return socket
}

func (c *quicConn) SetReadDeadline(t time.Time) error { return c.stream.SetReadDeadline(t) }

func (c *quicConn) SetWriteDeadline(t time.Time) error { return c.stream.SetWriteDeadline(t) }

func (c *webTransportConn) SetReadDeadline(t time.Time) error { return c.stream.SetReadDeadline(t) }

func (c *webTransportConn) SetWriteDeadline(t time.Time) error { return c.stream.SetWriteDeadline(t) }
func (c *webSocketConn) SetReadDeadline(t time.Time) error     { return c.below.SetReadDeadline(t) }
func (c *webSocketConn) SetWriteDeadline(t time.Time) error    { return c.below.SetWriteDeadline(t) }

// Finish implements Stream. Closing a QUIC connection drops what the peer has not read, so the client closes it, once the server's stream has
// ended: a server ends that only when it reads no more, whereas a client may end its own early.
func (c *quicConn) Finish(deadline time.Time) error {
	var closed context.Context
	if c.done == nil {
		closed = c.conn.Context()
	}
	return errors.Join(finishStream(c.stream, closed, deadline), c.Close(0, ""))
}

// Finish implements Stream, as for QUIC.
func (c *webTransportConn) Finish(deadline time.Time) error {
	err := finishStream(c.stream, c.session.Context(), deadline)
	_ = c.Close(0, "") // it fails if the browser was first
	return err
}

// errUnconfirmed says that the peer has not closed its end in time.
var errUnconfirmed = fmt.Errorf("link: close: the peer may not have read everything: %w", context.DeadlineExceeded)

// finishStream ends a stream of QUIC. It waits for the end of the peer's stream, and then for closed, unless that is nil.
func finishStream(s interface {
	io.ReadCloser
	SetDeadline(time.Time) error
}, closed context.Context, deadline time.Time,
) error {
	_ = s.SetDeadline(deadline)
	_ = s.Close()
	_, err := io.Copy(io.Discard, s)
	if err == nil && closed != nil {
		wait, cancel := context.WithDeadline(closed, deadline)
		defer cancel()
		<-wait.Done()
	}
	if !time.Now().Before(deadline) {
		return errUnconfirmed
	}
	return nil
}

// Finish implements Stream.
func (c *webSocketConn) Finish(deadline time.Time) error {
	if why := new(ClosedError); c.closed.CompareAndSwap(nil, why) {
		c.goodbye(why, wsNormal, deadline)
	}
	return nil
}
