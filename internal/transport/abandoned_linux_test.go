package transport

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// leaver closes its side of a connection after its first write.
type leaver struct{ *net.TCPConn }

func (l leaver) Read([]byte) (int, error) { return 0, io.EOF }

func (l leaver) Write(p []byte) (int, error) {
	n, err := l.TCPConn.Write(p)
	if err != nil {
		return n, err
	}
	return n, l.CloseWrite()
}

func TestNoHandshakeForClientsThatHaveLeft(t *testing.T) {
	var hellos atomic.Int32
	l, cert := serveWeb(t, WebConfig{Plain: true}, func(c *ListenConfig) {
		c.Places = make(Places, 1)
		c.TLS.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
			hellos.Add(1)
			return nil, nil
		}
	})
	dial := func() leaver {
		conn, err := net.Dial("tcp", l.Addr().String())
		require.NoError(t, err)
		t.Cleanup(func() { _ = conn.Close() })
		return leaver{conn.(*net.TCPConn)}
	}

	busy := l.(*listener).gate
	busy.begin()
	var gone []leaver
	for i := range 10 {
		gone = append(gone, dial())
		_ = tls.Client(gone[i], Pinned(Pin(cert))).Handshake() // ends after the hello
	}
	plain := dial()
	_, err := io.WriteString(plain, "GET / HTTP/1.0\r\n\r\n")
	busy.rest()
	require.NoError(t, err)

	for _, c := range gone {
		_, _ = io.Copy(io.Discard, c.TCPConn) // until it is closed or reset
	}
	require.Zero(t, hellos.Load())

	answer, _ := io.ReadAll(plain.TCPConn)
	require.Contains(t, string(answer), "404", "a request without TLS is complete, and gets its answer")
}

// The sockets of a server that has paused are bound, and nobody reads them.
func TestAttemptSeesThatItsServerIsOnlyBusy(t *testing.T) {
	for name, carrier := range map[string]string{"own socket": "websocket", "probe": "quic"} {
		t.Run(name, func(t *testing.T) {
			cfg := ListenConfig{Addr: "127.0.0.1:0", Web: &WebConfig{}}
			sockets, err := cfg.Bind()
			require.NoError(t, err)
			defer sockets.Close()

			tickets := NewTickets()
			tickets.carriedBy(carrier)
			attempt := &Attempt{Probe: true}
			ctx, cancel := context.WithCancel(attempt.Context(t.Context()))
			defer cancel()
			ended := make(chan error, 1)
			go func() {
				_, err := DialAny(ctx, new(Dialer), sockets[0].addr().String(), DialConfig{Tickets: tickets})
				ended <- err
			}()

			require.Eventually(t, attempt.Accepted, time.Minute, time.Millisecond)
			cancel()
			require.Error(t, <-ended)
		})
	}
}
