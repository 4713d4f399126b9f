package transport

import (
	"bytes"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// polledPair is a WebSocket whose server's end is polled.
type polledPair struct {
	client, server Conn
	polled         *Polled
	frames         chan []byte
	ended          chan error
}

func runPoller(t *testing.T) *Poller {
	p, err := NewPoller()
	require.NoError(t, err)
	var wg sync.WaitGroup
	wg.Go(func() {
		for err := error(nil); err == nil; {
			_, err = p.Poll()
		}
	})
	t.Cleanup(func() {
		p.Close()
		wg.Wait()
	})
	return p
}

func newPolledPair(t *testing.T, p *Poller, plain bool) *polledPair {
	x := &polledPair{frames: make(chan []byte, 1<<12), ended: make(chan error, 1)}
	x.client, x.server = webSocketPair(t, plain)
	x.polled = p.Add(x.server, wire.MaxClientFrame, func(frames []byte, err error) {
		if err != nil {
			x.ended <- err
		} else {
			x.frames <- frames
		}
	})
	require.NotNil(t, x.polled)
	return x
}

// expect waits until the poller has passed on want, and skips what the connection was opened with.
func (x *polledPair) expect(t *testing.T, want []byte) {
	t.Helper()
	for got := []byte(nil); !bytes.HasSuffix(got, want); {
		got = append(got, <-x.frames...)
	}
}

func (x *polledPair) send(t *testing.T, size int) []byte {
	frame := fields.AppendBin([]byte{0x91}, bytes.Repeat([]byte{byte(size)}, size))
	_, err := x.client.Write(frame)
	require.NoError(t, err)
	return frame
}

func TestPollerReadsFramesOfAnySize(t *testing.T) {
	p := runPoller(t)
	for _, plain := range []bool{false, true} {
		x := newPolledPair(t, p, plain)
		var all []byte
		for _, size := range []int{1, readChunk, pollMost, 60_000, 2} {
			all = append(all, x.send(t, size)...)
		}
		require.NoError(t, x.client.Close(0, Goodbye))
		x.expect(t, all)
		var closed *ClosedError
		require.ErrorAs(t, <-x.ended, &closed)
		require.True(t, closed.Goodbye())
	}
}

func TestPollerReportsEachEnd(t *testing.T) {
	p := runPoller(t)
	cut, closed := newPolledPair(t, p, false), newPolledPair(t, p, false)
	last := cut.send(t, 3)
	require.NoError(t, cut.client.(*webSocketConn).below.Close())
	cut.expect(t, last)
	require.ErrorIs(t, <-cut.ended, io.EOF)

	closed.polled.Pause()
	require.NoError(t, closed.server.Close(wire.ReasonFull, "full"))
	require.ErrorIs(t, <-closed.ended, net.ErrClosed)
	_, err := io.Copy(io.Discard, closed.client)
	require.Equal(t, &ClosedError{Remote: true, Reason: wire.ReasonFull, Text: "full"}, err)
}

func TestPausedConnectionIsNotRead(t *testing.T) {
	p := runPoller(t)
	paused, other := newPolledPair(t, p, false), newPolledPair(t, p, false)
	paused.expect(t, paused.send(t, 1))
	other.expect(t, other.send(t, 1)) // the first turn of paused is over
	paused.polled.Pause()
	waits := paused.send(t, 2)
	for size := range 3 {
		other.expect(t, other.send(t, 2+size))
	}
	require.Empty(t, paused.frames)
	paused.polled.Resume()
	paused.expect(t, waits)
}

// A peer that does not read blocks its own writer, and neither its pings nor that keep the poller from others.
func TestPolledPeerThatDoesNotReadHoldsNobodyUp(t *testing.T) {
	p := runPoller(t)
	deaf := newPolledPair(t, p, false)
	for deaf.server.TryWrite(make([]byte, writeOnce/2)) {
	}
	const size = 16 << 20
	written := make(chan error)
	go func() {
		_, err := deaf.server.Write(make([]byte, size))
		written <- err
	}()
	for range 3 {
		require.NoError(t, deaf.client.(*webSocketConn).frame(wsPing, nil))
	}
	deaf.expect(t, deaf.send(t, 1))
	go func() { _, _ = io.Copy(io.Discard, deaf.client) }()
	require.NoError(t, <-written)
}

// A frame that comes while the poller falls asleep must wake it: no other may follow for a long time.
func TestPollerMissesNoFrame(t *testing.T) {
	x := newPolledPair(t, runPoller(t), true)
	x.expect(t, x.send(t, 1))
	for i := range 20_000 {
		x.send(t, 1)
		for spins := 0; len(x.frames) == 0 && spins < 100_000; spins++ { // so that the next one comes at once
		}
		select {
		case <-x.frames:
		case <-time.After(10 * time.Second):
			require.Fail(t, "not read", "frame %d", i)
		}
	}
}

// A browser sends TLS records of 16 KiB, of which TLS shows nothing before their end.
func TestPollerReportsPartsOfARecord(t *testing.T) {
	x := newPolledPair(t, runPoller(t), false)
	x.expect(t, x.send(t, 1))
	_, err := x.client.(*webSocketConn).below.Write([]byte{23, 3, 3, 0x40, 0, 1, 2, 3}) // RFC 8446, 5.2
	require.NoError(t, err)
	require.Nil(t, <-x.frames)
}
