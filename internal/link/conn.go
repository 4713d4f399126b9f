package link

import (
	"context"
	"errors"
	"fmt"
	"net"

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
