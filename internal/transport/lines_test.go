package transport

import (
	"bytes"
	"encoding/json"
	"io"
	"net"
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
)

// Passwords go over these lines, so the rule for WebSockets without TLS holds for them, too.
func TestWhoIsServedJSONLinesWithoutTLS(t *testing.T) {
	web := &WebConfig{PlainFrom: []netip.Prefix{netip.MustParsePrefix("198.51.100.0/24")}}
	for peer, served := range map[string]bool{"127.0.0.1:1": true, "[::1]:1": true, "198.51.100.7:1": true, "203.0.113.7:1": false} {
		require.Equal(t, served, web.servesPlainLines(net.TCPAddrFromAddrPort(netip.MustParseAddrPort(peer))), peer)
	}
}

// As of echo, piped into nc.
func TestLastLineNeedsNoNewline(t *testing.T) {
	l, _ := serveWeb(t, WebConfig{Schema: func() *do.Schema { return nil }}, func(c *ListenConfig) { c.Addr = "tcp://127.0.0.1:0?resume" })
	client, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	_, err = io.WriteString(client, `{"method":"Hello","message":{"version":"last"}}`)
	require.NoError(t, err)
	require.NoError(t, client.Close())
	server, err := l.Accept(t.Context())
	require.NoError(t, err)
	frames, err := io.ReadAll(server)
	require.NoError(t, err)
	require.Contains(t, string(frames), "last")
}

// Only the name of one member at the top changes.
func FuzzRenameMember(f *testing.F) {
	for _, seed := range []string{`{"type":1}`, `{"a":{"type":1}, "typ\u0065" : "\"type\""}`, `["type"]`, `{"a":1,"type"`, `{"types":1}`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		got := renameMember(text, "type", "method")
		var before, after map[string]json.RawMessage
		if json.Unmarshal(text, &before) != nil || before["method"] != nil || before["type"] == nil {
			require.Equal(t, json.Valid(text), json.Valid(got))
			return
		}
		require.NoError(t, json.Unmarshal(got, &after))
		if after["type"] == nil { // else it was there twice
			require.True(t, bytes.Equal(before["type"], after["method"]))
			require.Len(t, after, len(before))
		}
		require.NotNil(t, after["method"])
	})
}

func FuzzParseEndpoints(f *testing.F) {
	f.Add(":7198, tcp://[::1]:7200?resume&tag=op,tls://example.com:0")
	f.Add("tcp://:1?resume=?")
	f.Fuzz(func(t *testing.T, text string) {
		if all, err := ParseEndpoints(text); err == nil {
			again, err := ParseEndpoints(JoinEndpoints(all))
			require.NoError(t, err)
			require.Equal(t, all, again)
		}
	})
}
