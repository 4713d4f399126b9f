package transport

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// officeProxy serves one connection. If greet returns true, it connects that to the agent, whatever host was asked for.
func officeProxy(t *testing.T, agent net.Addr, greet func(c net.Conn) bool) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	var serving sync.WaitGroup
	t.Cleanup(func() { _ = l.Close(); serving.Wait() })
	serving.Go(func() {
		near, err := l.Accept()
		if err != nil {
			return
		}
		defer near.Close()
		if !greet(near) {
			return
		}
		if far, err := net.Dial("tcp", agent.String()); err == nil {
			serving.Go(func() { _, _ = io.Copy(far, near); _ = far.Close() })
			_, _ = io.Copy(near, far)
		}
	})
	return l.Addr().String()
}

// setProxies sets the environment, in both spellings.
func setProxies(t *testing.T, proxy, except string) {
	t.Setenv("HTTPS_PROXY", proxy)
	t.Setenv("https_proxy", proxy)
	t.Setenv("NO_PROXY", except)
	t.Setenv("no_proxy", except)
}

// Loopback never goes through a proxy, so these tests dial 0.0.0.0, which is this machine too.
func TestWebSocketThroughHTTPSProxy(t *testing.T) {
	l, cert := serveWeb(t, WebConfig{}, nil)
	_, port, _ := net.SplitHostPort(l.Addr().String())
	addr, cfg := "0.0.0.0:"+port, DialConfig{TLS: Pinned(Pin(cert))}
	asked := make(chan string, 1)
	connect := func(c net.Conn) bool {
		r, err := http.ReadRequest(bufio.NewReader(c))
		if err != nil {
			return false
		}
		if r.Header.Get("Proxy-Authorization") != "Basic YW5uOnNlY3JldA==" {
			_, _ = io.WriteString(c, "HTTP/1.1 407 Proxy Authentication Required\r\n\r\n")
			return false
		}
		asked <- r.Method + " " + r.RequestURI
		_, err = io.WriteString(c, "HTTP/1.1 200 OK\r\n\r\n")
		return err == nil
	}
	socks := func(c net.Conn) bool { // RFC 1928, without authentication, to an IPv4 address
		request := make([]byte, 10)
		_, _ = io.ReadFull(c, request[:3])
		_, _ = c.Write([]byte{5, 0})
		_, _ = io.ReadFull(c, request)
		asked <- "SOCKS " + net.IP(request[4:8]).String()
		_, err := c.Write([]byte{5, 0, 0, 1, 0, 0, 0, 0, 0, 0})
		return err == nil
	}
	plays := func() {
		t.Helper()
		client, err := DialTLS(t.Context(), addr, cfg)
		require.NoError(t, err)
		meet(t, l, client)
		require.NoError(t, client.Close(0, ""))
	}
	setProxies(t, "http://ann:secret@"+officeProxy(t, l.Addr(), connect), "")
	plays()
	require.Len(t, asked, 1)
	require.Equal(t, "CONNECT "+addr, <-asked)

	setProxies(t, "socks5://"+officeProxy(t, l.Addr(), socks), "")
	plays()
	require.Len(t, asked, 1)
	require.Equal(t, "SOCKS 0.0.0.0", <-asked)

	setProxies(t, "http://ann:secret@"+officeProxy(t, l.Addr(), connect), "0.0.0.0")
	plays()
	require.Empty(t, asked)

	setProxies(t, "http://ann:wrong@"+officeProxy(t, l.Addr(), connect), "")
	_, err := DialTLS(t.Context(), addr, cfg)
	require.ErrorContains(t, err, "407 Proxy Authentication Required")
	require.NotContains(t, err.Error(), "wrong")
}

func TestParseURL(t *testing.T) {
	for addr, want := range map[string]string{
		"https://example.com/game":  "https://example.com/game/",
		"wss://example.com:8443":    "https://example.com:8443/",
		"ws://[::1]:7198/a/b/?k=1":  "http://[::1]:7198/a/b/?k=1",
		"quic://example.com:7198":   "",
		"https:///game":             "",
		"example.com:7198":          "",
		"https://example.com:https": "",
	} {
		if u, err := ParseURL(addr); want == "" {
			require.Error(t, err, addr)
		} else {
			require.NoError(t, err)
			require.Equal(t, want, u.String())
		}
	}
}
