package link

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/wire"
)

// MaxDatagram is the most bytes in a datagram. Any network path carries that.
const MaxDatagram = transport.MaxDatagram

var (
	// ErrShutdown is returned by Read after the context of Serve has ended.
	ErrShutdown = errors.New("link: the server is shutting down")
	// ErrNoDatagrams is wrapped by errors of carriers that have no datagrams: all but QUIC and WebTransport.
	ErrNoDatagrams = transport.ErrNoDatagrams
)

// ClosedError says that the peer has closed the connection with a code. It matches net.ErrClosed.
type ClosedError struct {
	Code uint16
	Text string
}

func (e *ClosedError) Error() string {
	return fmt.Sprintf("link: closed by the peer: %d %s", e.Code, e.Text)
}

// Is makes every ClosedError a net.ErrClosed.
func (e *ClosedError) Is(target error) bool { return target == net.ErrClosed }

// maxCode is the highest code that a WebSocket can carry: its close code is 4000 more.
const maxCode = 999

// closeTime is how long Close waits for the peer.
const closeTime = 5 * time.Second

// longAgo is a deadline that interrupts at once.
var longAgo = time.Unix(1, 0)

// Conn is a connection over any carrier, and a net.Conn. Its methods can be called on any goroutine, and each Write stays in one piece.
type Conn struct {
	below     transport.Stream
	closeTime time.Duration
	reading   sync.Mutex
	writing   sync.Mutex

	mu sync.Mutex
	// Guarded by mu.
	readBy, writeBy   time.Time
	readErr, writeErr error // not nil: it is over, and the deadline below is not the user's any more
}

var _ net.Conn = (*Conn)(nil)

func newConn(below transport.Conn) *Conn {
	return &Conn{below: below.(transport.Stream), closeTime: closeTime}
}

// Read reads from the peer's stream. It returns io.EOF after the peer's Close, a *ClosedError after its CloseWithError, and
// os.ErrDeadlineExceeded after the deadline, which leaves the connection usable.
func (c *Conn) Read(p []byte) (int, error) {
	c.reading.Lock()
	defer c.reading.Unlock()
	if err := c.over(&c.readErr, &c.readBy); err != nil || len(p) == 0 {
		return 0, err
	}
	n, err := c.below.Read(p)
	if closed, ok := errors.AsType[*transport.ClosedError](err); ok && closed.Remote && closed.Reason == 0 &&
		c.Carrier() == "websocket" {
		err = io.EOF // its close frame comes behind all data
	}
	return n, c.explain(err, &c.readErr)
}

// Write writes all of p, and blocks while the peer does not read. If the deadline passes meanwhile, a connection over TLS or WebSocket cannot
// be written to again.
func (c *Conn) Write(p []byte) (int, error) {
	c.writing.Lock()
	defer c.writing.Unlock()
	if err := c.over(&c.writeErr, &c.writeBy); err != nil {
		return 0, err
	}
	n, err := c.below.Write(p)
	return n, c.explain(err, &c.writeErr)
}

// over returns why one direction cannot be used now, or nil.
func (c *Conn) over(ended *error, deadline *time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if *ended == nil && !deadline.IsZero() && !time.Now().Before(*deadline) {
		return os.ErrDeadlineExceeded
	}
	return *ended
}

// explain turns an error of a carrier into one of this package. ended is why this side has ended that direction.
func (c *Conn) explain(err error, ended *error) error {
	if err == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	closed, isClosed := errors.AsType[*transport.ClosedError](err)
	switch {
	case *ended != nil:
		return *ended
	case isClosed && closed.Remote:
		return &ClosedError{Code: uint16(closed.Reason), Text: closed.Text}
	case isClosed:
		return net.ErrClosed
	case errors.Is(err, os.ErrDeadlineExceeded):
		return os.ErrDeadlineExceeded
	}
	return err
}

// SetDeadline sets both deadlines, as in net.Conn. They do not apply to datagrams.
func (c *Conn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

// SetReadDeadline sets when pending and later reads fail. The zero time means never.
func (c *Conn) SetReadDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.readErr != nil {
		return c.readErr
	}
	c.readBy = t
	return c.below.SetReadDeadline(t)
}

// SetWriteDeadline sets when pending and later writes fail. The zero time means never.
func (c *Conn) SetWriteDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.writeErr != nil {
		return c.writeErr
	}
	c.writeBy = t
	return c.below.SetWriteDeadline(t)
}

// Deadlines returns the deadlines that were set last.
func (c *Conn) Deadlines() (read, write time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.readBy, c.writeBy
}

// shutDown ends pending and later reads.
func (c *Conn) shutDown() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.readErr == nil {
		c.readErr = ErrShutdown
		_ = c.below.SetReadDeadline(longAgo)
	}
}

// end interrupts pending reads and writes, and refuses later ones. It returns false if that was done before.
func (c *Conn) end() bool {
	c.mu.Lock()
	first := c.writeErr == nil
	if first {
		c.readErr, c.writeErr = net.ErrClosed, net.ErrClosed
		_ = c.below.SetReadDeadline(longAgo)
		_ = c.below.SetWriteDeadline(longAgo)
	}
	c.mu.Unlock()
	return first
}

// Close ends the connection in order: the peer reads what was written, and then io.EOF. Close waits up to 5 s for the peer to close its end.
// After that QUIC and WebTransport drop what the peer has not read, and the error says so. A second Close returns net.ErrClosed.
func (c *Conn) Close() error {
	if !c.end() {
		return net.ErrClosed
	}
	c.reading.Lock()
	defer c.reading.Unlock()
	c.writing.Lock()
	defer c.writing.Unlock()
	return c.below.Finish(time.Now().Add(c.closeTime))
}

// CloseWithError ends the connection without waiting. What the peer has not read may be lost. The peer's Read returns the code, from 1 to 999,
// and the text, of which a WebSocket carries 123 bytes; a browser sees 4000 + code there. TCP and TLS carry neither, and just end.
func (c *Conn) CloseWithError(code uint16, text string) error {
	if code < 1 || code > maxCode {
		return fmt.Errorf("link: close: code %d is not between 1 and %d", code, maxCode)
	}
	if !c.end() {
		return net.ErrClosed
	}
	c.writing.Lock()
	defer c.writing.Unlock()
	return c.below.Close(wire.Reason(code), text)
}

// RemoteAddr returns the peer's address, or the client's as a trusted proxy has named it.
func (c *Conn) RemoteAddr() net.Addr { return c.below.RemoteAddr() }

// LocalAddr returns this end's address.
func (c *Conn) LocalAddr() net.Addr { return c.below.LocalAddr() }

// Carrier returns "tcp", "tls", "websocket", "quic" or "webtransport".
func (c *Conn) Carrier() string { return transport.Carrier(c.below) }

// SyscallConn returns the socket, to get and set its options. Over QUIC and WebTransport, whose connections share a socket, the error wraps
// errors.ErrUnsupported: see Config.Control.
func (c *Conn) SyscallConn() (syscall.RawConn, error) {
	if socket := transport.Socket(c.below); socket != nil {
		return socket.SyscallConn()
	}
	return nil, fmt.Errorf("link: a connection over %s has no socket of its own: %w", c.Carrier(), errors.ErrUnsupported)
}

// SendDatagram sends at most MaxDatagram bytes, which may be lost or overtaken. It does not keep p.
func (c *Conn) SendDatagram(p []byte) error { return c.explain(c.below.SendDatagram(p), &c.writeErr) }

// ReceiveDatagram waits for the next datagram, which is the caller's.
func (c *Conn) ReceiveDatagram(ctx context.Context) ([]byte, error) {
	p, err := c.below.ReceiveDatagram(ctx)
	return p, c.explain(err, &c.readErr)
}

// Dial connects to a Listener. ctx limits only the connecting. conf may be nil for the system's roots; the first of its NextProtos is the
// protocol name of QUIC, as in Config. The address is one of:
//
//	tcp://host:port, tls://host:port
//	host:port                            QUIC, or WebSocket if UDP gets no answer within a second
//	quic://host:port                     QUIC only
//	wss://host:port, ws://host:port      WebSocket only, with or without TLS
func Dial(ctx context.Context, addr string, conf *tls.Config) (*Conn, error) {
	cfg := transport.DialConfig{TLS: conf, Protocol: protocolOf(conf)}
	var below transport.Conn
	var err error
	switch scheme, at, ok := strings.Cut(addr, "://"); {
	case !ok, scheme == "ws", scheme == "wss":
		below, err = transport.DialAny(ctx, new(transport.Dialer), addr, cfg)
	case scheme == "quic":
		below, err = transport.Dial(ctx, at, cfg)
	case scheme == "tcp":
		below, err = transport.DialBare(ctx, at, nil)
	case scheme == "tls":
		below, err = transport.DialBare(ctx, at, cmp.Or(conf, &tls.Config{MinVersion: tls.VersionTLS12}))
	default:
		err = fmt.Errorf("link: dial %s: want host:port, or tcp, tls, quic, ws or wss before ://", addr)
	}
	if err != nil {
		return nil, err
	}
	return newConn(below), nil
}

// DevCertificate returns a server's configuration with a new self-signed certificate for this machine and the given hosts, and its SHA-256,
// by which [Pinned] and a browser's serverCertificateHashes recognize it. It is valid for about 12 days, since browsers accept no more than 14.
func DevCertificate(hosts ...string) (conf *tls.Config, pin [32]byte, err error) {
	cert, err := transport.DevCertificate(time.Now(), append([]string{"localhost", "127.0.0.1", "::1"}, hosts...)...)
	if err != nil {
		return nil, pin, fmt.Errorf("link: make a certificate: %w", err)
	}
	return &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{cert}}, transport.Pin(cert), nil
}

// Pinned returns a client's configuration that accepts the certificate with that SHA-256 while it is valid, regardless of its names.
func Pinned(pin [32]byte) *tls.Config { return transport.Pinned(pin) }
