package transport

import (
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/stretchr/testify/require"
)

func acceptPage(t *testing.T, header http.Header) *webSocketConn {
	l, _ := serveWeb(t, WebConfig{Plain: true}, nil)
	ws, _, err := websocket.Dial(t.Context(), "ws://"+l.Addr().String(), &websocket.DialOptions{HTTPHeader: header})
	require.NoError(t, err)
	t.Cleanup(func() { _ = ws.CloseNow() })
	require.NoError(t, ws.Write(t.Context(), websocket.MessageBinary, hello()))
	ws.CloseRead(t.Context()) // answers pings

	server, err := l.Accept(t.Context())
	require.NoError(t, err)
	return server.(*webSocketConn)
}

func TestRestingPageIsPingedAfterItsRest(t *testing.T) {
	const rest = 100 * time.Millisecond
	page, began := acceptPage(t, http.Header{"Origin": {"http://localhost"}}), time.Now()

	var answered time.Time
	LetPageRest(page, rest)
	PingPage(page, time.Millisecond, func() {
		answered = time.Now()
		_ = page.Close(0, "")
	})
	_, _ = io.ReadAll(page)
	require.GreaterOrEqual(t, answered.Sub(began), rest+restSlack)
}

// A page that sends nothing shows by its pongs that it is there. A client that is no page has to send its own
// heartbeats.
func TestQuietPageIsPinged(t *testing.T) {
	program := acceptPage(t, nil)
	PingPage(program, time.Millisecond, func() {})
	require.Nil(t, program.pings)

	page := acceptPage(t, http.Header{"Origin": {"http://localhost"}})
	pongs := 0
	PingPage(page, time.Millisecond, func() {
		if pongs++; pongs == 3 {
			_ = page.Close(0, "")
		}
	})
	stream, _ := io.ReadAll(page)
	require.Equal(t, hello(), stream)
	require.Equal(t, 3, pongs)

	page.pings.asked.Store(false)
	page.pings.heard(0, wsPong)
	require.Equal(t, 3, pongs, "a pong without a ping")
}
