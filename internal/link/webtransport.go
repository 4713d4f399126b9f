package link

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"
	"github.com/quic-go/webtransport-go"

	"github.com/otpd/otpd/wire"
)

// allowWebTransport prepares a UDP port for browsers. The protocol in the handshake tells them apart; the limits, which come before it,
// hold for all: HTTP/3 needs one stream more of each client, and three that go one way.
func allowWebTransport(tlsConf *tls.Config, conf *quic.Config) {
	tlsConf.NextProtos = append(tlsConf.NextProtos, http3.NextProtoH3)
	conf.MaxIncomingStreams, conf.MaxIncomingUniStreams = 2, 3
	conf.EnableStreamResetPartialDelivery = true
}

// webTransport returns the server for the connections of browsers.
func (l *listener) webTransport() *webtransport.Server {
	return &webtransport.Server{
		H3: &http3.Server{Handler: http.HandlerFunc(l.upgrade), ConnContext: func(ctx context.Context, conn *quic.Conn) context.Context {
			l.mu.Lock()
			defer l.mu.Unlock()
			return context.WithValue(ctx, arrivalKey{}, l.conns[conn])
		}},
		CheckOrigin: func(*http.Request) bool { return true }, // upgrade has
	}
}

// arrivalKey finds the arrival in the context of a request.
type arrivalKey struct{}

// openWeb serves a browser's connection until it ends. It has as long for its stream as others.
func (l *listener) openWeb(a *arrival) {
	late := time.AfterFunc(l.cfg.StreamTimeout, func() {
		if l.hasOpened(a) {
			a.drop(wire.ReasonNoHello, noStream)
		}
	})
	defer late.Stop()
	_ = l.h3.ServeQUICConn(a.conn) // its error is the connection's
	l.accepted(a)
}

// upgrade makes a session of a browser's request, and waits for its stream.
func (l *listener) upgrade(w http.ResponseWriter, r *http.Request) {
	if why := l.cfg.Web.refusal(r); why != "" {
		http.Error(w, why, http.StatusForbidden)
		return
	}
	session, err := l.h3.Upgrade(w, r)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	a, _ := r.Context().Value(arrivalKey{}).(*arrival)
	stream, err := session.AcceptStream(session.Context())
	if err != nil || a == nil || !l.hasOpened(a) {
		return // the connection ends, or has a session
	}
	l.give(a, &webTransportConn{conn: a.conn, session: session, stream: stream})
}

// webTransportConn is a Conn over a browser's connection, its session and that one's first stream.
type webTransportConn struct {
	conn    *quic.Conn
	session *webtransport.Session
	stream  *webtransport.Stream
}

func (c *webTransportConn) Read(p []byte) (int, error) {
	n, err := c.stream.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		err = sessionError(err)
	}
	return n, err
}

func (c *webTransportConn) Write(p []byte) (int, error) {
	n, err := c.stream.Write(p)
	return n, sessionError(err)
}

// TryWrite takes nothing: the library has no way to tell whether a write would wait.
func (c *webTransportConn) TryWrite([]byte) bool { return false }

func (c *webTransportConn) Datagrams() bool { return true }

func (c *webTransportConn) SendDatagram(p []byte) error {
	if len(p) > MaxDatagram {
		return fmt.Errorf("link: send datagram of %d bytes: %w", len(p), ErrTooLarge)
	}
	return sessionError(c.session.SendDatagram(p))
}

func (c *webTransportConn) ReceiveDatagram(ctx context.Context) ([]byte, error) {
	b, err := c.session.ReceiveDatagram(ctx)
	return b, sessionError(err)
}

// lastWords is how long a browser may take to hear why its session ended and to close the connection itself.
const lastWords = 250 * time.Millisecond

// Close closes the session, whose number the page gets, and then the connection, of which it would only hear that it is lost.
func (c *webTransportConn) Close(reason wire.Reason, text string) error {
	err := c.session.CloseWithError(webtransport.SessionErrorCode(reason), text)
	time.AfterFunc(lastWords, func() { _ = c.conn.CloseWithError(quic.ApplicationErrorCode(http3.ErrCodeNoError), "") })
	return err
}

func (c *webTransportConn) RemoteAddr() net.Addr { return c.conn.RemoteAddr() }
func (c *webTransportConn) LocalAddr() net.Addr  { return c.conn.LocalAddr() }

// sessionError is closeError for a browser's session.
func sessionError(err error) error {
	var session *webtransport.SessionError
	if errors.As(err, &session) {
		return &ClosedError{Remote: session.Remote, Reason: wire.Reason(session.ErrorCode), Text: session.Message}
	}
	var below *http3.Error // the connection was closed just before
	if errors.As(err, &below) {
		return &ClosedError{Remote: below.Remote, Text: below.ErrorMessage}
	}
	var app *quic.ApplicationError
	if errors.As(err, &app) && app.ErrorCode == quic.ApplicationErrorCode(http3.ErrCodeNoError) {
		return &ClosedError{Remote: app.Remote, Text: app.ErrorMessage}
	}
	return closeError(err)
}
