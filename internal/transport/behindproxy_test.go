package transport

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
)

// logged is a log that tests can read.
type logged struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *logged) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *logged) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// What a listener with a certificate makes of the requests of proxies, and of clients that pose as one.
func TestRequestsThroughProxies(t *testing.T) {
	const (
		key      = "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n"
		get      = "GET /game/ HTTP/1.1\r\nHost: example.com\r\n"
		upgrade  = get + key + "Upgrade: websocket\r\n"
		line     = "PROXY TCP4 192.0.2.7 192.0.2.8 4711 443\r\n"
		forwards = "X-Forwarded-For: 192.0.2.9\r\n"
	)
	here := []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32"), netip.MustParsePrefix("10.0.0.0/8")}
	trusted, docker, direct := WebConfig{Proxies: here}, WebConfig{PlainFrom: here}, WebConfig{}
	noCert := WebConfig{Proxies: here, Plain: true}
	beside := WebConfig{Proxies: here, Plain: true, BesideProxy: true}
	const localPage = upgrade + "Origin: http://localhost:5173\r\n"
	for name, c := range map[string]struct {
		web     WebConfig
		request string
		status  int
		client  string // empty: no session
		log     string
	}{
		"forwarded":                    {trusted, upgrade + forwards, 101, "192.0.2.9:", ""},
		"the client's own claim":       {trusted, upgrade + "X-Forwarded-For: 10.1.1.1, nonsense, 192.0.2.9\r\n", 101, "192.0.2.9:", ""},
		"its claim in another line":    {trusted, upgrade + "X-Forwarded-For: 192.0.2.1\r\n" + forwards, 101, "192.0.2.9:", ""},
		"a chain of proxies":           {trusted, upgrade + "X-Forwarded-For: 192.0.2.1, [2001:db8::7]:4711, 10.0.0.2\r\n", 101, "[2001:db8::7]:4711", ""},
		"version 1":                    {trusted, line + upgrade, 101, "192.0.2.7:4711", ""},
		"a claim behind version 1":     {trusted, line + upgrade + forwards, 101, "192.0.2.7:4711", ""},
		"a claim behind UNKNOWN":       {trusted, "PROXY UNKNOWN\r\n" + upgrade + forwards, 101, "127.0.0.1:", ""},
		"a page of the proxy's host":   {noCert, upgrade + forwards + "Origin: https://example.com\r\n", 101, "192.0.2.9:", ""},
		"a page of another host":       {noCert, upgrade + forwards + "Origin: https://example.org\r\n", 101, "", logOrigin},
		"a developer beside a proxy":   {beside, localPage, 101, "127.0.0.1:", ""},
		"a stranger's localhost":       {beside, localPage + forwards, 101, "", logOrigin},
		"no address, beside a proxy":   {beside, upgrade + "X-Forwarded-For: unknown\r\n", 400, "", logNoClient},
		"a path that was not removed":  {trusted, "GET /game/page HTTP/1.1\r\nHost: a\r\n" + forwards, 200, "", ""},
		"no client":                    {trusted, upgrade, 400, "", logNoClient},
		"no address":                   {trusted, upgrade + "X-Forwarded-For: unknown\r\n", 400, "", logNoClient},
		"a broken header":              {trusted, "PROXY TCP4 here\r\n" + upgrade, 400, "", logHeader},
		"no request":                   {trusted, "how are you\r\n", 400, "", logRequest},
		"no Upgrade":                   {trusted, get + key + forwards, 426, "", logUpgrade},
		"an untrusted header":          {direct, line + upgrade, 400, "", logUntrusted},
		"an untrusted proxy":           {direct, upgrade + forwards, 400, "", logUntrusted},
		"no TLS":                       {direct, upgrade, 400, "", logPlain},
		"a network that needs no TLS":  {docker, upgrade, 101, "127.0.0.1:", ""},
		"a claim from such a network":  {docker, upgrade + forwards, 101, "127.0.0.1:", logIgnored},
		"a header from such a network": {docker, line + upgrade, 400, "", logUntrusted},
	} {
		t.Run(name, func(t *testing.T) {
			var log logged
			pages := http.NewServeMux()
			pages.HandleFunc("/page", func(http.ResponseWriter, *http.Request) {})
			c.web.Log, c.web.Pages = slog.New(slog.NewTextHandler(&log, nil)), pages
			l, _ := serveWeb(t, c.web, func(c *ListenConfig) { c.StreamTimeout = time.Minute })
			for range 2 {
				conn, err := net.Dial("tcp", l.Addr().String())
				require.NoError(t, err)
				defer conn.Close()
				_, err = io.WriteString(conn, c.request+"\r\n")
				require.NoError(t, err)
				in := bufio.NewReader(conn)
				answer, err := http.ReadResponse(in, nil)
				require.NoError(t, err)
				require.Equal(t, c.status, answer.StatusCode)
				if c.client != "" {
					server, err := l.Accept(t.Context())
					require.NoError(t, err)
					require.Contains(t, server.RemoteAddr().String(), c.client)
				} else if c.status == http.StatusSwitchingProtocols {
					first, err := in.ReadByte()
					require.NoError(t, err)
					require.EqualValues(t, wsFinal|wsClose, first)
				}
			}
			require.Contains(t, log.String(), c.log)
			require.Equal(t, min(len(c.log), 1), strings.Count(log.String(), "\n"), log.String())
		})
	}
}

// A load balancer passes TLS on after its header, and the path of JSON may have a prefix.
func TestTLS12BehindAPROXYHeader(t *testing.T) {
	l, cert := serveWeb(t, WebConfig{Proxies: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}, Schema: func() *do.Schema { return nil }}, nil)
	below, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	defer below.Close()
	from := netip.MustParseAddrPort("192.0.2.7:4711")
	conf := Pinned(Pin(cert))
	conf.MinVersion, conf.MaxVersion = tls.VersionTLS12, tls.VersionTLS12
	turns := &turns{Conn: below, said: proxyHeader(proxyFor, proxyTCP4, from)}
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://example.com/game"+JSONPath, nil)
	require.NoError(t, err)
	require.NoError(t, (&webSocketConn{conn: tls.Client(turns, conf), below: turns, client: true}).ask(r))
	server, err := l.Accept(t.Context())
	require.NoError(t, err)
	require.IsType(t, &jsonConn{}, server)
	require.Equal(t, from.String(), server.RemoteAddr().String())
}

func TestStrangersNeitherFillTheLogNorHideAProxy(t *testing.T) {
	var log proxyLog
	now, lines := time.Now(), 0
	for i := range byte(200) {
		if log.due(proxyLine{netip.AddrFrom4([4]byte{192, 0, 2, i}), logUntrusted}, false, now) {
			lines++
		}
	}
	require.Equal(t, proxyLogMost, lines)
	proxy := proxyLine{netip.MustParseAddr("10.0.0.1"), logNoClient}
	require.True(t, log.due(proxy, true, now))
	require.False(t, log.due(proxy, true, now.Add(proxyLogEvery-1)))
	require.True(t, log.due(proxy, true, now.Add(proxyLogEvery)))
}

// Whatever a client claims, the address that the proxy has appended counts.
func FuzzForwardedFor(f *testing.F) {
	f.Add("10.0.0.1, [::1%a]:7")
	f.Fuzz(func(t *testing.T, claim string) {
		proxies := []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}
		client, err := ForwardedFor([]string{claim + ", 192.0.2.9"}, proxies)
		require.NoError(t, err)
		require.Equal(t, "192.0.2.9:0", client.String())
		if client, err = ForwardedFor([]string{claim}, proxies); err == nil {
			require.True(t, client.IsValid() && client.Addr().Zone() == "")
		}
	})
}
