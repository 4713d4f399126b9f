package link

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/quic-go/quic-go"
	"github.com/quic-go/webtransport-go"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"
	"golang.org/x/net/nettest"

	"github.com/otpd/otpd/internal/rig/linktest"
	"github.com/otpd/otpd/internal/transport"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// server listens on all carriers.
type server struct {
	*Listener
	t      *testing.T
	pinned *tls.Config
	addrs  map[string]string // for Dial, by carrier
	stop   func() error      // ends Serve in order, and returns its error
}

func listen(t *testing.T, cfg Config) *server {
	conf, pin, err := DevCertificate()
	require.NoError(t, err)
	if cfg.TLS, cfg.Dev = conf, true; cfg.Addrs == nil {
		cfg.Addrs = []string{"tcp://127.0.0.1:0", "tls://127.0.0.1:0", "127.0.0.1:0"}
	}
	l, err := Listen(cfg)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, l.Close()) })
	at := l.Addrs()
	return &server{Listener: l, t: t, pinned: Pinned(pin), addrs: map[string]string{
		"tcp": at[0], "tls": at[1], "quic": "quic://" + at[2], "websocket": "wss://" + at[2],
	}}
}

func (s *server) serve(handle func(context.Context, *Conn)) *server {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error)
	go func() { ended <- s.Serve(ctx, handle) }()
	s.stop = sync.OnceValue(func() error { cancel(); return <-ended })
	s.t.Cleanup(func() { assert.NoError(s.t, s.stop()) })
	return s
}

func (s *server) dial(carrier string) *Conn {
	c, err := Dial(s.t.Context(), s.addrs[carrier], s.pinned)
	require.NoError(s.t, err)
	require.Equal(s.t, carrier, c.Carrier())
	require.NoError(s.t, c.SetDeadline(time.Now().Add(time.Minute)))
	s.t.Cleanup(func() { _ = c.CloseWithError(1, "the test is over") })
	return c
}

// pair returns both ends of a connection.
func pair(t *testing.T, carrier string) (client, served *Conn) {
	conns := make(chan *Conn)
	s := listen(t, Config{}).serve(func(ctx context.Context, c *Conn) {
		conns <- c
		<-ctx.Done()
	})
	return s.dial(carrier), <-conns
}

func eachCarrier(t *testing.T, test func(t *testing.T, carrier string)) {
	for _, carrier := range []string{"tcp", "tls", "quic", "websocket"} {
		t.Run(carrier, func(t *testing.T) {
			t.Parallel()
			test(t, carrier)
		})
	}
}

func echo(_ context.Context, c *Conn) { _, _ = io.Copy(c, c) }

func echoes(t *testing.T, c io.ReadWriter) {
	t.Helper()
	_, err := io.WriteString(c, "hello")
	require.NoError(t, err)
	got := make([]byte, 5)
	_, err = io.ReadFull(c, got)
	require.NoError(t, err)
	require.Equal(t, "hello", string(got))
}

// endsWith requires that a connection ends without data, and with a code if its carrier has codes.
func endsWith(t *testing.T, c *Conn, code uint16) {
	t.Helper()
	n, err := c.Read(make([]byte, 1))
	require.Zero(t, n)
	if carrier := c.Carrier(); carrier == "tcp" || carrier == "tls" {
		require.ErrorIs(t, err, io.EOF)
		return
	}
	var closed *ClosedError
	require.ErrorAs(t, err, &closed)
	require.Equal(t, code, closed.Code)
}

// L1 to L3, L6, L13 to L16: one function serves lines and raw bytes at several addresses, and may speak first.
func TestOneFunctionServesAllCarriers(t *testing.T) {
	s := listen(t, Config{}).serve(func(_ context.Context, c *Conn) {
		fmt.Fprintln(c, c.Carrier(), c.RemoteAddr())
		in := bufio.NewReader(c)
		var n int
		line, _ := in.ReadString('\n')
		_, _ = fmt.Sscan(line, &n)
		raw := make([]byte, n)
		_, _ = io.ReadFull(in, raw)
		_, _ = c.Write(append(raw, 0))
	})
	for carrier := range s.addrs {
		c := s.dial(carrier)
		in := bufio.NewReader(c)
		greeting, err := in.ReadString('\n')
		require.NoError(t, err, carrier)
		_, port, _ := net.SplitHostPort(c.LocalAddr().String())
		require.Equal(t, carrier+" 127.0.0.1:"+port+"\n", greeting)
		_, err = io.WriteString(c, "3\n\xff\n\x01 and more")
		require.NoError(t, err)
		rest, err := io.ReadAll(in)
		require.NoError(t, err, carrier)
		require.Equal(t, "\xff\n\x01\x00", string(rest), carrier)
		require.NoError(t, c.Close(), carrier)
	}
	c, err := Dial(t.Context(), s.Addrs()[2], s.pinned)
	require.NoError(t, err)
	require.NoError(t, c.CloseWithError(1, ""))
}

// Go's own suite for a net.Conn. It goes on writing after a timeout, which TLS and WebSockets cannot.
func TestConnIsANetConn(t *testing.T) {
	for _, carrier := range []string{"tcp", "quic"} {
		t.Run(carrier, func(t *testing.T) {
			t.Parallel()
			nettest.TestConn(t, func() (c1, c2 net.Conn, stop func(), err error) {
				client, served := pair(t, carrier)
				client.closeTime = time.Second // one case waits for Close while the other end stays open
				return client, served, func() {
					_ = client.CloseWithError(1, "")
					_ = served.CloseWithError(1, "")
				}, client.SetDeadline(time.Time{})
			})
		})
	}
}

// L8: everything that was written before Close arrives, also if the writer has not read its own input.
func TestCloseDeliversWhatWasWritten(t *testing.T) {
	much := make([]byte, 1<<20)
	_, _ = rand.Read(much)
	eachCarrier(t, func(t *testing.T, carrier string) {
		for _, serverWrites := range []bool{true, false} {
			from, to := pair(t, carrier)
			if serverWrites {
				from, to = to, from
			}
			_, err := io.WriteString(to, "never read")
			require.NoError(t, err)
			closed := make(chan error)
			go func() {
				_, _ = from.Write(much)
				closed <- from.Close()
			}()
			got, err := io.ReadAll(to)
			require.NoError(t, err)
			require.True(t, bytes.Equal(much, got), "%d of %d bytes", len(got), len(much))
			require.NoError(t, to.Close())
			require.NoError(t, <-closed)
			_, err = from.Read(got)
			require.ErrorIs(t, err, net.ErrClosed)
		}
	})
}

func TestCloseWithErrorTellsWhy(t *testing.T) {
	eachCarrier(t, func(t *testing.T, carrier string) {
		client, served := pair(t, carrier)
		require.EqualError(t, served.CloseWithError(1000, ""), "link: close: code 1000 is not between 1 and 999")
		require.NoError(t, served.CloseWithError(777, "go away"))
		endsWith(t, client, 777)
	})
}

// L10, L11.
func TestDeadlines(t *testing.T) {
	eachCarrier(t, func(t *testing.T, carrier string) {
		client, served := pair(t, carrier)
		soon := time.Now().Add(20 * time.Millisecond)
		require.NoError(t, served.SetReadDeadline(soon))
		read, write := served.Deadlines()
		require.Equal(t, [2]time.Time{soon, {}}, [2]time.Time{read, write})
		_, err := served.Read(make([]byte, 1))
		require.Equal(t, os.ErrDeadlineExceeded, err)

		require.NoError(t, served.SetReadDeadline(time.Time{}))
		echoes(t, struct {
			io.Reader
			io.Writer
		}{served, client})

		require.NoError(t, served.SetWriteDeadline(time.Now().Add(100*time.Millisecond)))
		for err = nil; err == nil; {
			_, err = served.Write(make([]byte, 64<<10)) // the client does not read
		}
		require.Equal(t, os.ErrDeadlineExceeded, err)
		require.NoError(t, served.CloseWithError(1, "not for the stream"))
		got, _ := io.ReadAll(client)
		require.Empty(t, bytes.Trim(got, "\x00"), "nothing else is taken for data")
	})
}

func TestDatagrams(t *testing.T) {
	client, served := pair(t, "quic")
	require.NoError(t, client.SendDatagram([]byte("ping")))
	got, err := served.ReceiveDatagram(t.Context())
	require.NoError(t, err)
	require.Equal(t, "ping", string(got))
	require.ErrorContains(t, client.SendDatagram(make([]byte, MaxDatagram+1)), "too large")
	client, _ = pair(t, "tcp")
	require.ErrorIs(t, client.SendDatagram(got), ErrNoDatagrams)
}

// Clients of other libraries connect as browsers do.
func TestBrowsersAreServed(t *testing.T) {
	s := listen(t, Config{Origins: []string{"https://game.example"}}).serve(echo)
	from := func(origin string) *websocket.Conn {
		ws, _, err := websocket.Dial(t.Context(), "ws://"+s.Addrs()[2], &websocket.DialOptions{HTTPHeader: http.Header{"Origin": {origin}}})
		require.NoError(t, err)
		t.Cleanup(func() { _ = ws.CloseNow() })
		return ws
	}
	ws := from("https://game.example")
	require.NoError(t, ws.Write(t.Context(), websocket.MessageText, []byte("text")))
	_, got, err := ws.Read(t.Context())
	require.NoError(t, err)
	require.Equal(t, "text", string(got))
	_, _, err = from("https://other.example").Read(t.Context())
	require.EqualValues(t, 4349, websocket.CloseStatus(err))

	conf := s.pinned.Clone()
	conf.NextProtos = []string{"h3"}
	dialer := &webtransport.Transport{
		TLSClientConfig: conf,
		QUICConfig: &quic.Config{
			EnableDatagrams: true, EnableStreamResetPartialDelivery: true, RequireStreamCreditRelease: true,
		},
	}
	defer dialer.Close()
	_, session, err := dialer.Dial(t.Context(), "https://"+s.Addrs()[2]+"/", nil)
	require.NoError(t, err)
	defer session.CloseWithError(0, "")
	stream, err := session.OpenStream()
	require.NoError(t, err)
	much := bytes.Repeat([]byte("x"), 200<<10)
	go func() {
		_, _ = stream.Write(much)
		_ = stream.Close() // it still reads
	}()
	got, err = io.ReadAll(stream)
	require.NoError(t, err)
	require.Len(t, got, len(much))
}

func TestLimitByAddress(t *testing.T) {
	eachCarrier(t, func(t *testing.T, carrier string) {
		s := listen(t, Config{PerAddress: 1}).serve(echo)
		first := s.dial("tcp")
		echoes(t, first)
		endsWith(t, s.dial(carrier), 1)
		require.NoError(t, first.Close())
		require.Eventually(t, func() bool {
			c := s.dial(carrier)
			_, _ = c.Write([]byte{1})
			_, err := c.Read(make([]byte, 1))
			return err == nil
		}, time.Minute, time.Millisecond, "its place is free again")
	})
}

// L12.
func TestPendingConnectionsAreBounded(t *testing.T) {
	s := listen(t, Config{MaxPending: 2})
	first, second := s.dial("tcp"), s.dial("tcp")
	endsWith(t, s.dial("tcp"), 1)
	s.serve(echo)
	echoes(t, first)
	echoes(t, second)
	require.NoError(t, errors.Join(first.Close(), second.Close()))
}

func TestProxyNamesItsClient(t *testing.T) {
	s := listen(t, Config{Proxies: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}, Log: slog.New(slog.DiscardHandler)})
	s.serve(func(_ context.Context, c *Conn) { fmt.Fprint(c, c.RemoteAddr()) })
	for header, want := range map[string]string{"PROXY TCP4 198.51.100.7 127.0.0.1 4000 7000\r\n": "198.51.100.7:4000", "no header at all": ""} {
		c := s.dial("tcp")
		_, err := io.WriteString(c, header)
		require.NoError(t, err)
		got, _ := io.ReadAll(c)
		require.Equal(t, want, string(got))
	}
}

func TestPanicEndsOneConnection(t *testing.T) {
	var log bytes.Buffer
	s := listen(t, Config{Log: slog.New(slog.NewTextHandler(&log, nil))}).serve(func(ctx context.Context, c *Conn) {
		if c.Carrier() == "quic" {
			panic("a bug")
		}
		echo(ctx, c)
	})
	other := s.dial("tcp")
	endsWith(t, s.dial("quic"), 348)
	echoes(t, other)
	require.NoError(t, other.Close())
	require.NoError(t, s.stop())
	require.Contains(t, log.String(), "a bug")
	require.Contains(t, log.String(), "TestPanicEndsOneConnection")
}

func TestServeEndsInOrder(t *testing.T) {
	eachCarrier(t, func(t *testing.T, carrier string) {
		told, release := make(chan error), make(chan struct{})
		addrs := []string{"tcp://" + linktest.FreeAddr(t), "tls://" + linktest.FreeAddr(t), linktest.FreeAddr(t)}
		s := listen(t, Config{Addrs: addrs, Grace: time.Hour}).serve(func(_ context.Context, c *Conn) {
			_, err := io.Copy(c, c)
			told <- err
			<-release
			fmt.Fprint(c, "goodbye")
		})
		c := s.dial(carrier)
		echoes(t, c)
		stopped := make(chan error)
		go func() { stopped <- s.stop() }()
		require.ErrorIs(t, <-told, ErrShutdown)
		endsWith(t, s.dial(carrier), 155)
		close(release)
		last, err := io.ReadAll(c)
		require.NoError(t, err)
		require.Equal(t, "goodbye", string(last))
		require.NoError(t, c.Close())
		require.NoError(t, <-stopped)

		again, err := Listen(Config{Addrs: s.Addrs(), TLS: s.cfg.TLS})
		require.NoError(t, err, "the ports are free")
		require.NoError(t, again.Close())
		require.ErrorIs(t, again.Serve(t.Context(), echo), net.ErrClosed)
	})
}

// endsInAccept is a listener whose connections arrive just as the context of Serve ends.
type endsInAccept struct {
	transport.Listener
	end context.CancelFunc
}

func (l endsInAccept) Accept(ctx context.Context) (transport.Conn, error) {
	defer l.end()
	return l.Listener.Accept(ctx)
}

func TestServeRefusesAConnectionThatComesAsItEnds(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	s := listen(t, Config{})
	s.below = endsInAccept{s.below, cancel}

	ended := make(chan error, 1)
	go func() { ended <- s.Serve(ctx, func(context.Context, *Conn) { t.Error("a handler has run") }) }()
	endsWith(t, s.dial("quic"), 155)
	require.NoError(t, <-ended)
}

func TestGraceEndsAHandlerThatIsStuck(t *testing.T) {
	eachCarrier(t, func(t *testing.T, carrier string) {
		s := listen(t, Config{Grace: time.Millisecond}).serve(func(_ context.Context, c *Conn) {
			for err := error(nil); err == nil; {
				_, err = c.Write(make([]byte, 64<<10))
			}
		})
		_, err := s.dial(carrier).Read(make([]byte, 1))
		require.NoError(t, err)
		require.NoError(t, s.stop())
	})
}

func TestListenSaysWhatIsWrong(t *testing.T) {
	taken := listen(t, Config{}).Addrs()[0]
	for want, cfg := range map[string]Config{
		"no address":               {},
		"no TLS certificate":       {Addrs: []string{"tcp://127.0.0.1:0", "127.0.0.1:0"}},
		"is not a host:port, tcp:": {Addrs: []string{"udp://127.0.0.1:0"}},
		"not a number up to 65535": {Addrs: []string{"tcp://127.0.0.1:70000"}},
		"address already in use":   {Addrs: []string{"tcp://127.0.0.1:0", taken}},
		"negative":                 {Addrs: []string{"tcp://127.0.0.1:0"}, PerAddress: -1},
		"is no origin":             {Addrs: []string{"tcp://127.0.0.1:0"}, Origins: []string{"wss://game.example"}},
	} {
		_, err := Listen(cfg)
		require.ErrorContains(t, err, want)
	}
	_, err := Dial(t.Context(), strings.Replace(taken, "tcp", "udp", 1), nil)
	require.ErrorContains(t, err, "want host:port, or tcp")
}
