package transport

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// jsonSession is a client of another library, and the agent's end of its connection.
type jsonSession struct {
	t      *testing.T
	client *websocket.Conn
	server *jsonConn
	frames *Reader
}

func newJSONSession(t *testing.T, query string) *jsonSession {
	schema, err := do.ParseSchema([]byte("dclass Room {\n  Say(string) clsend airecv;\n};\n"))
	require.NoError(t, err)
	l, _ := serveWeb(t, WebConfig{Plain: true, Schema: func() *do.Schema { return schema }}, nil)
	client, _, err := websocket.Dial(t.Context(), "ws://"+l.Addr().String()+JSONPath+query, nil)
	require.NoError(t, err)
	t.Cleanup(func() { _ = client.CloseNow() })
	server, err := l.Accept(t.Context())
	require.NoError(t, err)
	require.Equal(t, "websocket", Carrier(server))
	s := &jsonSession{t, client, server.(*jsonConn), NewReader(server, wire.MaxClientFrame)}
	sum := schema.Fingerprint()
	require.Equal(t, []wire.Frame{&wire.ClientHello{Version: strings.TrimPrefix(query, "?version="), Schema: sum[:], Meta: "JSON", Reads: wire.ReadsCaughtUp}}, s.next())
	return s
}

// next are the frames that come next.
func (s *jsonSession) next() (all []wire.Frame) {
	b, err := s.frames.Next()
	require.NoError(s.t, err)
	for len(b) > 0 {
		f, n, err := wire.NextFrame(b)
		require.NoError(s.t, err)
		all, b = append(all, f), b[n:]
	}
	return all
}

func (s *jsonSession) says(kind websocket.MessageType, pieces ...string) {
	w, err := s.client.Writer(s.t.Context(), kind)
	require.NoError(s.t, err)
	for _, piece := range pieces {
		_, err = w.Write([]byte(piece))
		require.NoError(s.t, err)
	}
	require.NoError(s.t, w.Close())
}

func (s *jsonSession) hears() string {
	_, text, err := s.client.Read(s.t.Context())
	require.NoError(s.t, err)
	return string(text)
}

// A client that knows nothing but WebSockets and JSON has all that the agent expects of clients: a hello, frames and heartbeats.
func TestSessionInJSON(t *testing.T) {
	s := newJSONSession(t, "?version=1.2")
	follow := []wire.Frame{&wire.ClientPing{T1: 7}}
	s.says(websocket.MessageText, `{"method":"Ping","message":{"t1":7}}`)
	require.Equal(t, follow, s.next())
	s.says(websocket.MessageText, `{"method":`, `"Ping","mess`, `age":{"t1":7}}`)
	require.Equal(t, follow, s.next())
	s.says(websocket.MessageBinary, `{"method":"Ping","message":{"t1":7}}`) // some libraries send nothing else
	require.Equal(t, follow, s.next())

	// The agent writes pieces of its stream, and several frames at once.
	out := wire.AppendFrame(nil, &wire.ClientEnter{Alias: 1, DO: do.WellKnown(7)})
	out = wire.AppendFrame(out, &wire.ClientLeave{Alias: 1, Reason: wire.LeaveMoved})
	require.False(t, s.server.TryWrite(out))
	for _, piece := range [][]byte{out[:3], out[3 : len(out)-1], out[len(out)-1:]} {
		n, err := s.server.Write(piece)
		require.NoError(t, err)
		require.Len(t, piece, n)
	}
	require.Equal(t, `{"method":"Enter","message":{"do":"#7","class":"Room"}}`, s.hears())
	require.Equal(t, `{"method":"Leave","message":{"do":"#7","reason":"moved"}}`, s.hears())

	s.server.beat()
	s.client.CloseRead(t.Context()) // it answers pings
	require.Equal(t, []wire.Frame{&wire.ClientHeartbeat{Frames: 2}}, s.next())
}

// Mistakes and long texts count as frames, so that the limits of the agent hold for them.
func TestMistakesInJSONHaveAPrice(t *testing.T) {
	s := newJSONSession(t, "")
	s.says(websocket.MessageText, "hello")
	require.Equal(t, []wire.Frame{&wire.ClientHeartbeat{}}, s.next())
	require.Equal(t, `{"error":{"code":25,"text":"no JSON at byte 1: invalid character 'h' looking for beginning of value"}}`, s.hears())
	s.says(websocket.MessageText, `{"method":"Disconnect"}`, strings.Repeat(" ", 3*jsonUnit))
	require.Equal(t, []wire.Frame{&wire.ClientHeartbeat{}, &wire.ClientHeartbeat{}, &wire.ClientHeartbeat{}, &wire.ClientDisconnect{}}, s.next())

	s.says(websocket.MessageText, strings.Repeat(" ", jsonMost+1))
	_, err := s.frames.Next()
	var closed *ClosedError
	require.ErrorAs(t, err, &closed)
	require.Equal(t, wire.ReasonOversized, closed.Reason)
	_, _, err = s.client.Read(t.Context())
	require.Equal(t, wsReason+websocket.StatusCode(wire.ReasonOversized), websocket.CloseStatus(err))
}

// A bug in the translation ends that session, and not the agent with all others.
func TestPanicInJSONEndsTheSession(t *testing.T) {
	s := newJSONSession(t, "")
	var logged strings.Builder
	s.server.log = slog.New(slog.NewTextHandler(&logged, nil))
	s.server.schema = func() *do.Schema { panic("a bug") }
	s.says(websocket.MessageText, "{}")
	_, err := s.frames.Next()
	var closed *ClosedError
	require.ErrorAs(t, err, &closed)
	require.Equal(t, &ClosedError{Reason: wire.ReasonInternal, Text: "internal error"}, closed)
	require.Contains(t, logged.String(), "a bug")
}

// A client in JSON is pinged often enough for a heartbeat that is shorter than the usual time between pings.
func TestJSONClientKeepsAShortHeartbeat(t *testing.T) {
	l, _ := serveWeb(t, WebConfig{Plain: true, Heartbeat: 300 * time.Millisecond, Schema: func() *do.Schema { return nil }}, nil)
	pinged := make(chan struct{})
	once := sync.OnceFunc(func() { close(pinged) })
	client, _, err := websocket.Dial(t.Context(), "ws://"+l.Addr().String()+JSONPath, &websocket.DialOptions{
		OnPingReceived: func(context.Context, []byte) bool { once(); return true },
	})
	require.NoError(t, err)
	defer func() { _ = client.CloseNow() }()
	server, err := l.Accept(t.Context())
	require.NoError(t, err)
	require.Equal(t, 100*time.Millisecond, server.(*jsonConn).every)
	client.CloseRead(t.Context())
	<-pinged
}

func TestLargeFrameInPiecesIsOneMessageInJSON(t *testing.T) {
	s := newJSONSession(t, "?version=1.2")
	s.client.SetReadLimit(-1)
	text := strings.Repeat("x", 60_000)
	stream := wire.AppendFrame(nil, &wire.ClientEject{Reason: wire.ReasonShutdown, Text: text})
	written := make(chan error, 1)
	go func() {
		var err error
		for ; len(stream) > 0 && err == nil; stream = stream[min(700, len(stream)):] {
			_, err = s.server.Write(stream[:min(700, len(stream))])
		}
		written <- err
	}()
	require.Contains(t, s.hears(), text)
	require.NoError(t, <-written)
}
