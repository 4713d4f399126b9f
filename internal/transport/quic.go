package transport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/otpd/otpd/wire"
)

// quicConfig is the configuration of both ends. The windows are far below quic-go's defaults (512 KB initially, at most 6 and 15
// MB), because a game client has little in flight and an agent has thousands of clients.
func quicConfig(idle time.Duration) *quic.Config {
	idle = cmp.Or(idle, 30*time.Second)
	return &quic.Config{
		// The least that QUIC requires of a path. Larger packets are often lost in tunnels. The real size is probed once the
		// connection is open.
		InitialPacketSize:              1200,
		HandshakeIdleTimeout:           5 * time.Second,
		MaxIdleTimeout:                 idle,
		KeepAlivePeriod:                idle / 3,
		InitialStreamReceiveWindow:     64 << 10,
		MaxStreamReceiveWindow:         512 << 10,
		InitialConnectionReceiveWindow: 96 << 10,
		MaxConnectionReceiveWindow:     768 << 10,
		MaxIncomingStreams:             -1,
		MaxIncomingUniStreams:          -1,
		EnableDatagrams:                true,
	}
}

// quicConn is a Conn over one QUIC connection and its only stream.
type quicConn struct {
	conn      *quic.Conn
	stream    *quic.Stream
	done      func() // releases the socket of a client's connection; nil for an agent's
	datagrams bool   // negotiated in the handshake, which is complete when the stream opens
}

func newConn(conn *quic.Conn, stream *quic.Stream, done func()) *quicConn {
	s := conn.ConnectionState().SupportsDatagrams
	return &quicConn{conn: conn, stream: stream, done: done, datagrams: s.Local && s.Remote}
}

func (c *quicConn) Read(p []byte) (int, error) {
	n, err := c.stream.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		err = closeError(err)
	}
	return n, err
}

func (c *quicConn) Write(p []byte) (int, error) {
	n, err := c.stream.Write(p)
	return n, closeError(err)
}

// TryWrite writes as much as the peer's window allows.
func (c *quicConn) TryWrite(p []byte) bool {
	return !errors.Is(c.stream.TryWriteAll(p), quic.ErrWouldBlock)
}

func (c *quicConn) Datagrams() bool { return c.datagrams }

func (c *quicConn) SendDatagram(p []byte) error {
	if len(p) > MaxDatagram {
		return fmt.Errorf("link: send datagram of %d bytes: %w", len(p), ErrTooLarge)
	}
	if !c.Datagrams() {
		return fmt.Errorf("link: send datagram: %w", ErrNoDatagrams)
	}
	return closeError(c.conn.SendDatagram(p))
}

func (c *quicConn) ReceiveDatagram(ctx context.Context) ([]byte, error) {
	b, err := c.conn.ReceiveDatagram(ctx)
	return b, closeError(err)
}

func (c *quicConn) Close(reason wire.Reason, text string) error {
	err := c.conn.CloseWithError(quic.ApplicationErrorCode(reason), text)
	if c.done != nil {
		c.done()
	}
	return err
}

func (c *quicConn) RemoteAddr() net.Addr { return c.conn.RemoteAddr() }
func (c *quicConn) LocalAddr() net.Addr  { return c.conn.LocalAddr() }

// closeError converts an orderly close by either end to a ClosedError. It returns other errors unchanged.
func closeError(err error) error {
	if err == nil {
		return nil
	}
	var transport *quic.TransportError
	if errors.As(err, &transport) && transport.Remote && transport.ErrorCode == quic.ConnectionRefused {
		return fmt.Errorf("%w: %w", ErrRefused, err)
	}
	var app *quic.ApplicationError
	if !errors.As(err, &app) {
		return err
	}
	return &ClosedError{Remote: app.Remote, Reason: wire.Reason(app.ErrorCode), Text: app.ErrorMessage}
}
