package transport

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/transport/proxyheader"
	"github.com/otpd/otpd/wire"
)

// What a header of version 2 says: its version and command, and the kind of the addresses.
const (
	proxyLocal = 0x20 // the load balancer itself, for a health check
	proxyFor   = 0x21
	proxyTCP4  = 0x11
	proxyTCP6  = 0x21
)

// readProxy reads the header from a connection that sends these bytes and breaks. rest is what the next reader gets.
func readProxy(sent []byte) (client netip.AddrPort, rest []byte, err error) {
	c := &tcpConn{
		TCPConn: new(net.TCPConn), // its Read fails
		l:       &listener{cfg: ListenConfig{Web: &WebConfig{ReadProxyHeader: proxyheader.Read}}},
		peeked:  sent,
	}
	err = c.readProxy()
	if c.client != nil {
		client = c.client.(*net.TCPAddr).AddrPort()
	}
	return client, c.peeked, err
}

// proxyHeader is what a load balancer sends for a client.
func proxyHeader(kind, family byte, from netip.AddrPort, more ...byte) []byte {
	ip := from.Addr().AsSlice()
	body := append(append([]byte{}, ip...), ip...)
	body = binary.BigEndian.AppendUint16(body, from.Port())
	body = append(binary.BigEndian.AppendUint16(body, 443), more...)
	return append(binary.BigEndian.AppendUint16(append([]byte(proxySignature), kind, family), uint16(len(body))), body...)
}

func TestProxyHeader(t *testing.T) {
	four, six := netip.MustParseAddrPort("192.0.2.7:4711"), netip.MustParseAddrPort("[2001:db8::7]:4711")
	extended := func(n int) []byte { return proxyHeader(proxyFor, proxyTCP4, four, make([]byte, n)...) }
	for name, c := range map[string]struct {
		in   []byte
		want netip.AddrPort
		ok   bool
	}{
		"IPv4":                    {proxyHeader(proxyFor, proxyTCP4, four), four, true},
		"IPv6, and more":          {proxyHeader(proxyFor, proxyTCP6, six, 4, 0, 1, 0), six, true},
		"a health check":          {proxyHeader(proxyLocal, 0, four), netip.AddrPort{}, true},
		"another version":         {proxyHeader(0x31, proxyTCP4, four), netip.AddrPort{}, false},
		"a Unix socket":           {proxyHeader(proxyFor, 0x31, four), netip.AddrPort{}, false},
		"UDP":                     {proxyHeader(proxyFor, 0x12, four), netip.AddrPort{}, false},
		"long extensions":         {extended(4084), four, true},
		"too long":                {extended(4085), netip.AddrPort{}, false},
		"too short":               {proxyHeader(proxyFor, proxyTCP6, four), netip.AddrPort{}, false},
		"version 1":               {[]byte("PROXY TCP4 192.0.2.7 192.0.2.8 4711 443\r\n"), four, true},
		"from a chained nginx":    {[]byte("PROXY TCP6 2001:db8::7 192.0.2.8 4711 443\r\n"), six, true},
		"version 1, IPv6":         {[]byte("PROXY TCP6 2001:db8::7 2001:db8::8 4711 443\r\n"), six, true},
		"version 1, no client":    {[]byte("PROXY UNKNOWN\r\n"), netip.AddrPort{}, true},
		"version 1, wrong family": {[]byte("PROXY TCP4 2001:db8::7 192.0.2.8 4711 443\r\n"), netip.AddrPort{}, false},
		"version 1, wrong port":   {[]byte("PROXY TCP4 192.0.2.7 192.0.2.8 70000 443\r\n"), netip.AddrPort{}, false},
		"version 1, too long":     {[]byte("PROXY UNKNOWN " + strings.Repeat("x", 100) + "\r\n"), netip.AddrPort{}, false},
		"no header at all":        {[]byte("GET / HTTP/1.1\r\nHost: a\r\n\r\n"), netip.AddrPort{}, false},
	} {
		t.Run(name, func(t *testing.T) {
			request := "GET /" + strings.Repeat("x", 2*firstRead)
			got, rest, err := readProxy(append(c.in, request...))
			if !c.ok {
				require.ErrorIs(t, err, ErrProxy)
				return
			}
			require.NoError(t, err)
			require.Equal(t, c.want, got)
			require.Equal(t, request, string(rest))
			for n := range len(c.in) {
				_, _, err := readProxy(c.in[:n])
				require.ErrorIs(t, err, ErrProxy)
			}
		})
	}
}

func TestAnInvalidProxyHeaderIsQuotedWithoutTheRequest(t *testing.T) {
	for sent, want := range map[string]string{
		"PROXY TCP4 here\r\nGET /?secret": `"PROXY TCP4 here\r"`,
		"GET / HTTP/1.1\r\nsecret":        `"GET / HTTP/1.1\r\n"`,
	} {
		_, _, err := readProxy([]byte(sent))
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), "secret")
	}
}

// A player behind a load balancer has its own address, and nobody else can say that he has another.
func TestPlayerBehindALoadBalancer(t *testing.T) {
	from := netip.MustParseAddrPort("127.0.0.99:4711")
	through := func(l Listener) (net.Conn, error) {
		c, err := net.Dial("tcp", l.Addr().String())
		if err == nil {
			_, err = c.Write(proxyHeader(proxyFor, proxyTCP4, from))
		}
		return c, err
	}
	l, _ := serveWeb(t, WebConfig{Plain: true, Proxies: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}}, func(c *ListenConfig) { c.StreamTimeout = time.Minute })
	web := &http.Client{Transport: &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return through(l) }}}
	ws, _, err := websocket.Dial(t.Context(), "ws://"+l.Addr().String(), &websocket.DialOptions{HTTPClient: web})
	require.NoError(t, err)
	defer func() { _ = ws.CloseNow() }()
	require.NoError(t, ws.Write(t.Context(), websocket.MessageBinary, wire.AppendFrame(nil, &wire.ClientHello{})))
	server, err := l.Accept(t.Context())
	require.NoError(t, err)
	require.Equal(t, from.String(), server.RemoteAddr().String())

	// One that says nothing of a client is not served, and one that is not trusted not believed.
	bare, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	defer bare.Close()
	_, err = bare.Write([]byte("GET / HTTP/1.1\r\nHost: a\r\n\r\n"))
	require.NoError(t, err)
	answer, _ := io.ReadAll(bare)
	require.Contains(t, string(answer), "400 Bad Request")
	l, _ = serveWeb(t, WebConfig{Plain: true}, nil)
	liar, err := through(l)
	require.NoError(t, err)
	defer liar.Close()
	answer, _ = io.ReadAll(liar)
	require.Contains(t, string(answer), "400 Bad Request")
}

func FuzzProxyHeader(f *testing.F) {
	f.Add(proxyHeader(proxyFor, proxyTCP4, netip.MustParseAddrPort("192.0.2.7:4711")))
	f.Add(proxyHeader(proxyFor, proxyTCP6, netip.MustParseAddrPort("[2001:db8::7]:4711"), 4, 0, 1, 0))
	f.Add([]byte("PROXY TCP4 192.0.2.7 192.0.2.8 4711 443\r\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		if _, _, err := readProxy(b); err != nil {
			require.ErrorIs(t, err, ErrProxy)
		}
	})
}
