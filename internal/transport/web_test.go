package transport

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"
	"github.com/quic-go/webtransport-go"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/linktest"
	"github.com/otpd/otpd/internal/transport/proxyheader"
	"github.com/otpd/otpd/wire"
)

// serveWeb is serve for browsers, too.
func serveWeb(t testing.TB, web WebConfig, change func(*ListenConfig)) (Listener, tls.Certificate) {
	return serve(t, func(c *ListenConfig) {
		web.ReadProxyHeader = proxyheader.Read
		c.Web = &web
		if change != nil {
			change(c)
		}
	})
}

// dialWebTransport connects as a browser does, from a page of that origin, and opens no stream.
func dialWebTransport(t testing.TB, l Listener, cert tls.Certificate, origin string) (*http.Response, *webtransport.Session, *quic.Conn, error) {
	conf := quicConfig(0)
	conf.EnableStreamResetPartialDelivery = true
	conf.RequireStreamCreditRelease = true
	conf.MaxIncomingUniStreams = 3
	tlsConf := Pinned(Pin(cert))
	tlsConf.NextProtos = []string{http3.NextProtoH3}
	var conn *quic.Conn
	transport := &webtransport.Transport{TLSClientConfig: tlsConf, QUICConfig: conf}
	transport.DialAddr = func(ctx context.Context, addr string, tlsConf *tls.Config, cfg *quic.Config) (*quic.Conn, error) {
		var err error
		conn, err = quic.DialAddr(ctx, addr, tlsConf, cfg)
		if err == nil {
			t.Cleanup(func() { _ = conn.CloseWithError(0, "") })
		}
		return conn, err
	}
	t.Cleanup(func() { _ = transport.Close() })
	header := http.Header{}
	if origin != "" {
		header.Set("Origin", origin)
	}
	resp, session, err := transport.Dial(t.Context(), "https://"+l.Addr().String()+"/", header)
	return resp, session, conn, err
}

func webTransportPair(t testing.TB) (client, server Conn) {
	l, cert := serveWeb(t, WebConfig{}, nil)
	_, session, conn, err := dialWebTransport(t, l, cert, "https://127.0.0.1")
	require.NoError(t, err)
	stream, err := session.OpenStreamSync(t.Context())
	require.NoError(t, err)
	client = &webTransportConn{conn: conn, session: session, stream: stream}
	return client, meet(t, l, client)
}

// fromPage connects as a page of that origin does.
func fromPage(t testing.TB, l Listener, tlsConf *tls.Config, origin string) *webSocketConn {
	t.Helper()
	scheme := "ws://"
	if tlsConf != nil {
		scheme = "wss://"
	}
	c, err := dialWebSocket(t.Context(), scheme+l.Addr().String()+"/", DialConfig{TLS: tlsConf}, http.Header{"Origin": {origin}})
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close(0, "") })
	return c
}

func webSocketPair(t testing.TB, plain bool) (client, server Conn) {
	l, cert := serveWeb(t, WebConfig{Plain: plain}, nil)
	var tlsConf *tls.Config
	if !plain {
		tlsConf = Pinned(Pin(cert))
	}
	client = fromPage(t, l, tlsConf, "http://127.0.0.1")
	return client, meet(t, l, client)
}

// All carriers share a port number, and clients that existed before the browser client still connect.
func TestAllCarriersShareAPort(t *testing.T) {
	l, cert := serveWeb(t, WebConfig{}, nil)
	native, err := Dial(t.Context(), l.Addr().String(), DialConfig{TLS: Pinned(Pin(cert))})
	require.NoError(t, err)
	meet(t, l, native)
	meet(t, l, fromPage(t, l, Pinned(Pin(cert)), "https://127.0.0.1"))
	_, session, conn, err := dialWebTransport(t, l, cert, "")
	require.NoError(t, err)
	stream, err := session.OpenStreamSync(t.Context())
	require.NoError(t, err)
	meet(t, l, &webTransportConn{conn: conn, session: session, stream: stream})
}

func TestOrigins(t *testing.T) {
	for _, c := range []struct {
		origins      string
		plain        bool
		origin, host string
		want         bool
	}{
		{"", false, "https://play.example.com", "play.example.com:7198", true},
		{"", false, "https://Play.example.com:8443", "play.EXAMPLE.com", true},
		{"", false, "https://evil.example", "play.example.com:7198", false},
		{"", false, "http://localhost:5173", "play.example.com:7198", false},
		{"", false, "null", "play.example.com:7198", false},
		{"https://*.example.com", false, "https://www.example.com", "play.example.net", true},
		{"https://*.example.com", false, "http://www.example.com", "play.example.net", false},
		{"www.example.com", false, "http://www.example.com", "play.example.net", true},
		{"", true, "http://localhost:5173", "127.0.0.1:7198", true},
		{"", true, "http://[::1]:5173", "localhost:7198", true},
		{"", true, "http://evil.example:7198", "evil.example:7198", false}, // a name that was bent to this machine
	} {
		web := WebConfig{Plain: c.plain}
		if c.origins != "" {
			web.Origins = []string{c.origins}
		}
		require.Equal(t, c.want, web.allows(c.origin, c.host), "%+v", c)
	}
	for pattern, ok := range map[string]bool{"https://a.example": true, "*.example": true, "https://": false, "https://a.example/path": false, "[": false, "": false} {
		require.Equal(t, ok, CheckOrigin(pattern) == nil, pattern)
	}
}

// A page of another site is told so: by WebSocket with the reason's number, by WebTransport with a status.
func TestForeignOriginIsRefused(t *testing.T) {
	l, cert := serveWeb(t, WebConfig{}, nil)
	resp, _, _, err := dialWebTransport(t, l, cert, "https://evil.example")
	require.Error(t, err)
	require.Equal(t, http.StatusForbidden, resp.StatusCode)

	for origin, text := range map[string]string{
		"https://evil.example": "pages of https://evil.example may not connect",
		"null":                 "a page that was opened as a file may not connect",
	} {
		c := fromPage(t, l, Pinned(Pin(cert)), origin)
		_, err = c.Read(make([]byte, 1))
		var closed *ClosedError
		require.ErrorAs(t, err, &closed)
		require.Equal(t, wire.ReasonOrigin, closed.Reason)
		require.Contains(t, closed.Text, text)
	}
}

// Text where frames are due ends that connection with a reason.
func TestTextMessageEndsTheConnection(t *testing.T) {
	client, server := webSocketPair(t, true)
	require.NoError(t, client.(*webSocketConn).frame(wsText, []byte(`{"type":"hello"}`)))
	_, err := server.Read(make([]byte, 10))
	require.ErrorIs(t, err, net.ErrClosed)
	_, err = client.Read(make([]byte, 10))
	var closed *ClosedError
	require.ErrorAs(t, err, &closed)
	require.Equal(t, &ClosedError{Remote: true, Reason: wire.ReasonBadType, Text: "a text message: frames come in binary ones, and JSON goes to /json"}, closed)
}

// Messages are pieces of the stream: what one writes may come in many, or the other way round.
func TestMessagesAreCutAnywhere(t *testing.T) {
	client, server := webSocketPair(t, true)
	frames := sample()
	for _, b := range frames {
		_, err := client.Write([]byte{b})
		require.NoError(t, err)
	}
	got := make([]byte, len(frames))
	_, err := io.ReadFull(server, got)
	require.NoError(t, err)
	require.Equal(t, frames, got)
}

// What a client does not read waits with the agent, which can leave out what is old by then.
func TestLittleWaitsInTheSystem(t *testing.T) {
	if runtime.GOOS != "linux" {
		return // others have no such limit
	}
	client, server := webSocketPair(t, true)
	require.NoError(t, client.(*webSocketConn).below.(*turns).Conn.(*net.TCPConn).SetReadBuffer(32<<10))
	taken := 0
	require.NoError(t, server.(*webSocketConn).below.SetWriteDeadline(time.Now().Add(300*time.Millisecond)))
	for {
		n, err := server.Write(make([]byte, 1<<10))
		if taken += n; err != nil {
			break
		}
	}
	require.Less(t, taken, 500<<10)
}

// Connections without a session do not keep others out, whatever the carrier is.
func TestSilentWebConnectionsEnd(t *testing.T) {
	l, cert := serveWeb(t, WebConfig{Plain: true}, func(c *ListenConfig) { c.StreamTimeout = time.Millisecond })
	_, _, conn, err := dialWebTransport(t, l, cert, "")
	if err == nil {
		<-conn.Context().Done()
	}
	silent, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	defer silent.Close()
	_, err = io.ReadAll(silent)
	require.NoError(t, err)

	many, _ := serveWeb(t, WebConfig{Plain: true}, func(c *ListenConfig) { c.StreamTimeout, c.MaxPending = time.Hour, 2 })
	first, err := net.Dial("tcp", many.Addr().String())
	require.NoError(t, err)
	defer first.Close()
	for range 2 {
		c, err := net.Dial("tcp", many.Addr().String())
		require.NoError(t, err)
		defer c.Close()
	}
	_, err = io.ReadAll(first) // the oldest goes
	require.NoError(t, err)
	meet(t, many, fromPage(t, many, nil, "http://localhost"))
}

// Clients that begin a handshake and fall silent leave the places of those who work to others.
func TestHalfAHandshakeHasNoPlace(t *testing.T) {
	l, cert := serveWeb(t, WebConfig{}, func(c *ListenConfig) { c.StreamTimeout = time.Hour })
	for range 2*runtime.GOMAXPROCS(0) + 1 {
		c, err := net.Dial("tcp", l.Addr().String())
		require.NoError(t, err)
		defer c.Close()
		_, err = c.Write([]byte{tlsHandshake, 3, 1, 2, 0, 1})
		require.NoError(t, err)
	}
	meet(t, l, fromPage(t, l, Pinned(Pin(cert)), "http://127.0.0.1"))
}

func TestPagesAreServedBeside(t *testing.T) {
	l, _ := serveWeb(t, WebConfig{Plain: true, Pages: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("a page")) })}, nil)
	web := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := web.Get("http://" + l.Addr().String() + "/index.html")
	require.NoError(t, err)
	defer resp.Body.Close()
	got, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	require.Equal(t, "a page", string(got))
}

// Another program may have the port in TCP, which nobody needed before there were browsers.
func TestTakenPort(t *testing.T) {
	taken, err := net.Listen("tcp", linktest.FreeAddr(t))
	require.NoError(t, err)
	defer taken.Close()
	cert, err := DevCertificate(time.Now())
	require.NoError(t, err)
	var why error
	cfg := ListenConfig{Addr: taken.Addr().String(), TLS: Serving(cert), Web: &WebConfig{}}
	_, err = Listen(cfg)
	require.ErrorContains(t, err, "address already in use")
	cfg.Web.Taken = func(err error) { why = err }
	l, err := Listen(cfg)
	require.NoError(t, err)
	require.ErrorContains(t, why, "address already in use")
	c, err := Dial(t.Context(), l.Addr().String(), DialConfig{TLS: Pinned(Pin(cert))})
	require.NoError(t, err)
	meet(t, l, c)
	require.NoError(t, l.Close())
	require.True(t, strings.HasPrefix(l.Addr().String(), "127.0.0.1:"))
}

// What the system had no room for is sent as soon as the client reads, in order, even if nothing else is written.
func TestWebSocketKeepsWhatDidNotFit(t *testing.T) {
	for _, plain := range []bool{false, true} {
		client, server := webSocketPair(t, plain)
		sent, b := 0, make([]byte, 1<<10)
		next := func() []byte {
			for i := range b {
				b[i] = byte((sent + i) * 7 >> 3)
			}
			return b
		}
		for server.TryWrite(next()) {
			sent += len(b)
		}
		last := make(chan error, 1)
		go func() {
			_, err := server.Write(next())
			last <- err
		}()
		got := make([]byte, sent+len(b))
		_, err := io.ReadFull(client, got)
		require.NoError(t, err)
		require.NoError(t, <-last)
		for i := range got {
			if got[i] != byte(i*7>>3) {
				require.Equal(t, byte(i*7>>3), got[i], i)
			}
		}
	}
}
