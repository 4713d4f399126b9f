package transport

import (
	"crypto/tls"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// A client that comes back saves both ends the certificate. An agent that does not know its ticket, because it was restarted, gets a whole
// handshake, with the key exchange of one.
func TestTicketsShortenTheNextHandshake(t *testing.T) {
	for name, dial := range map[string]func(Listener, DialConfig) tls.ConnectionState{
		"quic": func(l Listener, cfg DialConfig) tls.ConnectionState {
			c, err := Dial(t.Context(), l.Addr().String(), cfg)
			require.NoError(t, err)
			require.Eventually(t, func() bool {
				s, _ := cfg.Tickets.sessions.Get("127.0.0.1")
				return s != nil
			}, time.Minute, time.Millisecond)
			state := c.(*quicConn).conn.ConnectionState()
			require.False(t, state.Used0RTT)
			require.NoError(t, c.Close(0, ""))
			return state.TLS
		},
		"websocket": func(l Listener, cfg DialConfig) tls.ConnectionState { // the answer to its first request brings the ticket
			c, err := DialTLS(t.Context(), l.Addr().String(), cfg)
			require.NoError(t, err)
			require.NoError(t, c.Close(0, ""))
			return c.(*webSocketConn).conn.(*tls.Conn).ConnectionState()
		},
	} {
		t.Run(name, func(t *testing.T) {
			l, cert := serveWeb(t, WebConfig{}, nil)
			cfg := DialConfig{TLS: Pinned(Pin(cert)), Tickets: NewTickets()}
			first, second := dial(l, cfg), dial(l, cfg)
			require.False(t, first.DidResume)
			require.True(t, second.DidResume)
			require.Equal(t, tls.CurveP256, second.CurveID)

			restarted, err := Listen(ListenConfig{Addr: "127.0.0.1:0", TLS: Serving(cert), Web: &WebConfig{}})
			require.NoError(t, err)
			defer func() { require.NoError(t, restarted.Close()) }()
			other := dial(restarted, cfg)
			require.False(t, other.DidResume)
			require.Equal(t, first.CurveID, other.CurveID)
			require.True(t, dial(restarted, cfg).DidResume)
		})
	}
}
