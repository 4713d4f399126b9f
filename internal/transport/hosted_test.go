package transport

import (
	"bufio"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestIdleConnectionOfAProxyOutlivesThatOfABrowser(t *testing.T) {
	web := WebConfig{Plain: true, Pages: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})}
	l, _ := serveWeb(t, web, func(c *ListenConfig) { c.StreamTimeout = 3 * time.Second })
	dial := func() net.Conn {
		conn, err := net.Dial("tcp", l.Addr().String())
		require.NoError(t, err)
		t.Cleanup(func() { _ = conn.Close() })
		require.NoError(t, conn.SetDeadline(time.Now().Add(time.Minute)))
		return conn
	}
	ask := func(conn net.Conn, header string) {
		_, err := io.WriteString(conn, "GET / HTTP/1.1\r\nHost: a\r\n"+header+"\r\n")
		require.NoError(t, err)
		answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
		require.NoError(t, err)
		require.NoError(t, answer.Body.Close())
	}
	const forwarded = "X-Forwarded-For: 192.0.2.9\r\n"

	proxy := dial()
	ask(proxy, forwarded)
	browser := dial()
	ask(browser, "")

	_, err := browser.Read(make([]byte, 1))
	require.ErrorIs(t, err, io.EOF)
	ask(proxy, forwarded)
}

func TestRefusalByAddressIsLoggedOnce(t *testing.T) {
	var log logged
	limit := PerAddress{Log: slog.New(slog.NewTextHandler(&log, nil))}
	limit.SetLimit(1)

	for i := range 5 {
		_, conn := Pipe(PipeConfig{})
		_, admitted := limit.Admit(conn)
		require.Equal(t, i == 0, admitted)
	}

	require.Equal(t, 1, strings.Count(log.String(), logPerAddress), log.String())
}
