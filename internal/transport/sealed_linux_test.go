package transport

import (
	"bytes"
	"io"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

func requireStream(t *testing.T, c Conn, want []byte) {
	t.Helper()
	got := make([]byte, len(want))
	_, err := io.ReadFull(c, got)
	require.NoError(t, err)
	require.Equal(t, want, got)
}

// TLS numbers its records, so the client fails if one overtakes another.
func TestNothingOvertakesSealedRecords(t *testing.T) {
	client, server := webSocketPair(t, false)
	ws := server.(*webSocketConn)

	require.True(t, ws.trySeal(wsBinary, []byte("a")))
	require.NotEmpty(t, ws.prompt.rest, "it waits for sendSealed")
	require.True(t, ws.tryFrame(wsPong, nil))

	require.True(t, ws.trySeal(wsBinary, []byte("b")))
	_, err := server.Write([]byte("c"))
	require.NoError(t, err)

	require.True(t, ws.trySeal(wsBinary, []byte("d")))
	require.NoError(t, server.Close(wire.ReasonKicked, ""))
	requireStream(t, client, []byte("abcd"))

	_, err = client.Read(make([]byte, 64))
	var closed *ClosedError
	require.ErrorAs(t, err, &closed)
	require.Equal(t, wire.ReasonKicked, closed.Reason)
	ws.sendSealed()
}

// The connections share buffers, and one of them keeps its buffer for long.
func TestWritesGoOnBesideAPeerThatDoesNotRead(t *testing.T) {
	deaf, toDeaf := webSocketPair(t, false)
	other, toOther := webSocketPair(t, false)
	var taken []byte

	for i, refused := 0, 0; refused < 10; i++ {
		require.Less(t, i, 10_000, "the output piles up")
		if p := bytes.Repeat([]byte{byte(i)}, 5000); toDeaf.TryWrite(p) {
			taken = append(taken, p...)
		} else {
			refused++
		}

		p := bytes.Repeat([]byte{^byte(i)}, 5000)
		require.True(t, toOther.TryWrite(p))
		requireStream(t, other, p)
	}
	requireStream(t, deaf, taken)
}

func TestCorkedWritesUseTheirBuffersAgain(t *testing.T) {
	client, server := webSocketPair(t, true)
	w, socket := server.(*webSocketConn).prompt, client.(*webSocketConn).below
	p := make([]byte, 1000)

	// The result is rounded down, which allows for the buffers that a pool drops under the race detector.
	require.Zero(t, testing.AllocsPerRun(200, func() {
		w.cork()
		_, _ = w.Write(p)
		w.uncork()
		w.send()
		_, _ = io.ReadFull(socket, p)
	}))
}

// A caller that polls once in a beat must not need a beat for each turn's worth of a large frame.
func TestPollNowAsksForMoreUntilALargeFrameIsRead(t *testing.T) {
	p, err := NewPoller()
	require.NoError(t, err)
	defer p.Close()
	x := newPolledPair(t, p, false)

	_, err = p.PollNow() // a new connection gets an extra turn
	require.NoError(t, err)

	frame := fields.AppendString(fields.AppendArrayHeader(nil, 1), string(make([]byte, 7*pollMost)))
	_, err = x.client.Write(frame)
	require.NoError(t, err)
	for queued := 0; queued < len(frame); {
		queued, err = unix.IoctlGetInt(int(x.polled.conn.prompt.fd), unix.SIOCINQ)
		require.NoError(t, err)
	}

	for more := true; more; {
		more, err = p.PollNow()
		require.NoError(t, err)
	}

	var got []byte
	for len(x.frames) > 0 {
		got = append(got, <-x.frames...)
	}
	require.True(t, bytes.HasSuffix(got, frame))
}
