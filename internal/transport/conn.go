package transport

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"
	"time"

	"github.com/otpd/otpd/wire"
)

// ALPN is the protocol name in the TLS handshake of version 1 of the client link.
const ALPN = "otp/1"

// MaxDatagram is the most bytes of frames in one datagram. With headers they fit a QUIC packet of 1,200 bytes, which any path
// carries (RFC 9000, 14).
const MaxDatagram = 1150

// Goodbye is the text with which a client closes a connection when its session shall end with it. Its last frame says so, too, and
// may not arrive.
const Goodbye = "goodbye"

// Conn is one end of a client link. See the package's rules for who may call what.
type Conn interface {
	// Read reads from the peer's stream. It returns io.EOF when the peer has ended its stream, and a ClosedError when the
	// connection was closed with a reason.
	Read(p []byte) (n int, err error)
	// Write writes whole frames. It blocks while the peer's window is full, until Close.
	Write(p []byte) (n int, err error)
	// TryWrite writes whole frames if that is possible without blocking. If it returns false, nothing was written, and the caller
	// uses Write. It buffers more than Write before it returns false, so the caller should call Write now and then. Read returns
	// the error that ended the connection.
	TryWrite(p []byte) bool
	// Datagrams reports whether both ends can send datagrams.
	Datagrams() bool
	// SendDatagram sends p, which has at most MaxDatagram bytes. It may get lost without notice. It does not keep p.
	SendDatagram(p []byte) error
	// ReceiveDatagram waits for the next datagram.
	ReceiveDatagram(ctx context.Context) ([]byte, error)
	// Close ends the connection and tells the peer the reason; 0 is a goodbye. Only the first call counts.
	Close(reason wire.Reason, text string) error
	RemoteAddr() net.Addr
	LocalAddr() net.Addr
}

// Carrier names what carries a connection: "quic", "webtransport", "websocket", "tcp", "tls", or "" for others.
func Carrier(c Conn) string {
	switch c := c.(type) {
	case *bareConn:
		return c.carrier()
	case *lineConn:
		return c.carrier()
	case *quicConn:
		return "quic"
	case *webTransportConn:
		return "webtransport"
	case *webSocketConn, *jsonConn:
		return "websocket"
	}
	return ""
}

// OverTCP reports whether a carrier runs over TCP.
func OverTCP(carrier string) bool {
	return carrier == "websocket" || carrier == "tcp" || carrier == "tls"
}

// Listener accepts the connections of clients.
type Listener interface {
	// Accept waits for the next connection with an open stream. It returns net.ErrClosed after Close.
	Accept(ctx context.Context) (Conn, error)
	Addr() net.Addr
	// Close stops accepting, ends all open connections, and frees the port.
	Close() error
}

// ClosedError says that one end has closed the connection, and why.
type ClosedError struct {
	Remote bool // the peer has closed it
	Reason wire.Reason
	Text   string
}

func (e *ClosedError) Error() string {
	who := "here"
	if e.Remote {
		who = "by the peer"
	}
	return fmt.Sprintf("link: closed %s: %d %s", who, uint16(e.Reason), e.Text)
}

// Goodbye reports whether the client closed the connection to end its session.
func (e *ClosedError) Goodbye() bool { return e.Remote && e.Reason == 0 && e.Text == Goodbye }

// Is makes every ClosedError a net.ErrClosed.
func (e *ClosedError) Is(target error) bool { return target == net.ErrClosed }

var (
	// ErrNoDatagrams is returned if the carrier or the peer has no datagrams.
	ErrNoDatagrams = errors.New("no datagrams on this connection")
	// ErrRefused is returned if the server has no room for another connection now: try again.
	ErrRefused = errors.New("connection refused for now")
	// ErrTooLarge is returned for a datagram of more than MaxDatagram bytes.
	ErrTooLarge = errors.New("datagram too large")
	// ErrFrameSize is returned by a Reader for a frame that exceeds its limit.
	ErrFrameSize = errors.New("frame too long")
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

// RoundTrip returns the smoothed round-trip time that QUIC or TCP has measured, or 0 if it is unknown. That of TCP is known only on Linux.
// Behind a proxy that ends TCP, it is the time to the proxy. c may be nil.
func RoundTrip(c Conn) time.Duration {
	switch c := c.(type) {
	case *quicConn:
		return c.conn.ConnectionStats().SmoothedRTT
	case *webTransportConn:
		return c.conn.ConnectionStats().SmoothedRTT
	case *jsonConn:
		return tcpRoundTrip(c.webSocketConn)
	case *lineConn:
		return tcpRoundTrip(c.bareConn)
	}
	return tcpRoundTrip(c)
}
