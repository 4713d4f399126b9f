package transport

import (
	"bufio"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Whoever asks for a WebSocket gets it, in the first request or in a later one, however long it is, and with what came right behind it.
func TestWebSocketIsAskedForInAnyRequest(t *testing.T) {
	const head = "GET / HTTP/1.1\r\nHost: localhost\r\n"
	ask := func(more string) string {
		return head + more + "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: eA==\r\n\r\n"
	}
	frames := string(appendWSFrame(nil, wsBinary, sample(), new([4]byte)))
	for name, c := range map[string]struct {
		said     string
		statuses []int
	}{
		"first":             {ask("") + frames, []int{101}},
		"long":              {ask("Cookie: "+strings.Repeat("a", 5000)+"\r\n") + frames, []int{101}},
		"behind a page":     {head + "\r\n" + ask("") + frames, []int{404, 101}},
		"of another kind":   {strings.Replace(ask(""), "Version: 13", "Version: 12", 1), []int{426}},
		"no request":        {"hello\r\n\r\n", []int{400}},
		"without a header":  {"GET / HTTP/1.1\r\n\r\n", []int{400}},
		"longer than ready": {head + strings.Repeat("A: "+strings.Repeat("a", 1000)+"\r\n", 30) + "\r\n", []int{431}},
	} {
		for _, plain := range []bool{false, true} {
			l, cert := serveWeb(t, WebConfig{Plain: plain}, nil)
			conn, err := net.Dial("tcp", l.Addr().String())
			require.NoError(t, err)
			defer conn.Close()
			if !plain {
				conn = tls.Client(conn, Pinned(Pin(cert)))
			}
			_, err = conn.Write([]byte(c.said))
			require.NoError(t, err)
			in := bufio.NewReader(conn)
			for _, want := range c.statuses {
				got, err := http.ReadResponse(in, nil)
				require.NoError(t, err, name)
				require.Equal(t, want, got.StatusCode, name)
				_, _ = io.Copy(io.Discard, got.Body)
				if want == http.StatusSwitchingProtocols {
					server, err := l.Accept(t.Context())
					require.NoError(t, err)
					came := make([]byte, len(sample()))
					_, err = io.ReadFull(server, came)
					require.NoError(t, err)
					require.Equal(t, sample(), came, name)
				}
			}
		}
	}
}

// Who forgot TLS is told so.
func TestRequestWithoutTLSIsAnswered(t *testing.T) {
	l, _ := serveWeb(t, WebConfig{}, nil)
	resp, err := http.Get("http://" + l.Addr().String())
	require.NoError(t, err)
	defer resp.Body.Close()
	said, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	require.Contains(t, string(said), "HTTP request to an HTTPS server")
}
