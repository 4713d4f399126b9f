package transport

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/coder/websocket"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/wire"
)

// wsPieces takes b in pieces of a size, and returns the stream and the control frames.
func wsPieces(t testing.TB, b []byte, size int, fromClient bool) (stream []byte, controls []string) {
	r := wsReader{fromClient: fromClient}
	for len(b) > 0 {
		piece := bytes.Clone(b[:min(size, len(b))])
		b = b[len(piece):]
		for len(piece) > 0 {
			got, rest, kind, err := r.take(piece)
			require.NoError(t, err)
			stream = append(stream, got...)
			if kind != 0 {
				controls = append(controls, string(r.control))
			}
			piece = rest
		}
	}
	return stream, controls
}

// However the network cuts them, frames of all sizes give their stream, with control frames between them.
func TestWebSocketFrames(t *testing.T) {
	for _, masked := range []bool{false, true} {
		var sent, want []byte
		random := rand.New(rand.NewPCG(1, 2))
		for _, size := range []int{0, 1, 3, 125, 126, 1000, 0xffff, 0x10000} {
			p := make([]byte, size)
			for i := range p {
				p[i] = byte(random.Uint32())
			}
			var mask *[4]byte
			if masked {
				mask = &[4]byte{1, 2, 3, 4}
			}
			want = append(want, p...)
			sent = appendWSFrame(sent, wsBinary, p, mask)
			sent = appendWSFrame(sent, wsPing, []byte("still there?"), mask)
			sent = appendWSFrame(sent, wsPong, nil, mask)
		}
		for _, size := range []int{1, 2, 7, 128, 1 << 10, len(sent)} {
			stream, controls := wsPieces(t, sent, size, masked)
			require.True(t, bytes.Equal(want, stream), "pieces of %d bytes, masked: %v", size, masked)
			require.Len(t, controls, 16)
			require.Equal(t, []string{"still there?", ""}, controls[:2])
		}
	}
}

func TestWebSocketFramesThatAreRefused(t *testing.T) {
	for name, b := range map[string][]byte{
		"without a mask":          {wsFinal | wsBinary, 1, 'a'},
		"with reserved bits":      {wsFinal | wsBinary | 0x40, wsMasked | 1},
		"text":                    {wsFinal | wsText, wsMasked | 1},
		"an unknown kind":         {wsFinal | 0xb, wsMasked | 1},
		"a close in parts":        {wsClose, wsMasked | 1},
		"a long ping":             {wsFinal | wsPing, wsMasked | 126, 0, 126},
		"more than anybody sends": {wsFinal | wsBinary, wsMasked | 127, 0xff, 0, 0, 0, 0, 0, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			r := wsReader{fromClient: true}
			_, _, _, err := r.take(append(bytes.Clone(b), make([]byte, 4)...))
			require.Error(t, err)
		})
	}
}

// A server of another library echoes, pings, and closes with a reason.
func TestWebSocketToAnotherServer(t *testing.T) {
	long := bytes.Repeat([]byte{7}, 30_000)
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ws, err := websocket.Accept(w, r, nil)
		if err != nil {
			return
		}
		var all, b []byte
		for len(all) < len(long) && err == nil {
			_, b, err = ws.Read(r.Context())
			all = append(all, b...)
		}
		if err == nil {
			err = ws.Write(r.Context(), websocket.MessageBinary, all)
		}
		if err == nil {
			err = ws.Ping(ws.CloseRead(r.Context()))
		}
		if err != nil {
			t.Error(err)
		}
		_ = ws.Close(wsReason+websocket.StatusCode(wire.ReasonSlow), "it does not read")
	}))
	defer other.Close()
	c, err := DialWebSocket(t.Context(), "ws"+strings.TrimPrefix(other.URL, "http"), nil)
	require.NoError(t, err)
	_, err = c.Write(long)
	require.NoError(t, err)
	got := make([]byte, len(long))
	_, err = io.ReadFull(c, got)
	require.NoError(t, err)
	require.Equal(t, long, got)
	_, err = c.Read(got)
	require.Equal(t, &ClosedError{Remote: true, Reason: wire.ReasonSlow, Text: "it does not read"}, err)
}

// A client of another library, as browsers are, pings and says goodbye.
func TestWebSocketFromAnotherClient(t *testing.T) {
	l, _ := serveWeb(t, WebConfig{Plain: true}, nil)
	ws, _, err := websocket.Dial(t.Context(), "ws://"+l.Addr().String(), nil)
	require.NoError(t, err)
	defer func() { _ = ws.CloseNow() }()
	ws.SetReadLimit(-1)
	require.NoError(t, ws.Write(t.Context(), websocket.MessageBinary, hello()))
	server, err := l.Accept(t.Context())
	require.NoError(t, err)
	got := make([]byte, len(hello()))
	_, err = io.ReadFull(server, got)
	require.NoError(t, err)
	require.Equal(t, hello(), got)
	long := bytes.Repeat([]byte{7}, 70_000)
	_, err = server.Write(long)
	require.NoError(t, err)
	for want := range slices.Chunk(long, smallestPiece) {
		_, b, err := ws.Read(t.Context())
		require.NoError(t, err)
		require.Equal(t, want, b)
	}

	ended := make(chan error, 1)
	go func() {
		_, err := server.Read(got)
		ended <- err
	}()
	require.NoError(t, ws.Ping(ws.CloseRead(t.Context())))
	require.NoError(t, ws.Close(websocket.StatusNormalClosure, Goodbye))
	require.Equal(t, &ClosedError{Remote: true, Text: Goodbye}, <-ended)
}

// A reason that does not fit is cut between two characters: browsers take no others.
func TestLongReasonByWebSocket(t *testing.T) {
	l, _ := serveWeb(t, WebConfig{Plain: true}, nil)
	client, err := DialWebSocket(t.Context(), "ws://"+l.Addr().String(), nil)
	require.NoError(t, err)
	_, err = client.Write(hello())
	require.NoError(t, err)
	server, err := l.Accept(t.Context())
	require.NoError(t, err)
	require.NoError(t, server.Close(wire.ReasonKicked, "ab"+strings.Repeat("雪", 50)))
	_, err = client.Read(make([]byte, 1))
	require.Equal(t, &ClosedError{Remote: true, Reason: wire.ReasonKicked, Text: "ab" + strings.Repeat("雪", 40)}, err)
}

// Whatever comes, nothing panics, and the stream is never longer than what came.
func FuzzWebSocketFrames(f *testing.F) {
	f.Add(appendWSFrame(nil, wsBinary, hello(), &[4]byte{1, 2, 3, 4}), 3)
	f.Add(appendWSFrame(nil, wsClose, []byte{3, 232}, &[4]byte{1, 2, 3, 4}), 100)
	f.Fuzz(func(t *testing.T, b []byte, size int) {
		r := wsReader{fromClient: true}
		for piece := range slices.Chunk(b, max(1, size)) {
			for rest := bytes.Clone(piece); len(rest) > 0; {
				stream, left, _, err := r.take(rest)
				if err != nil {
					return
				}
				require.LessOrEqual(t, len(stream)+len(left), len(rest))
				require.LessOrEqual(t, len(r.control), wsControlMax)
				rest = left
			}
		}
	})
}
