package compat

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/wire"
)

// An AI of 0.6.0 does not say what its slow ticks move. While one runs, today's clients go on measuring that.
func TestIntervalsAreIncompleteBesideAReleasedAI(t *testing.T) {
	tier.Integration(t)
	t.Parallel()

	w := &world{t: t}
	w.serve(must(t, checkout), t.TempDir(), nil)
	w.game = start(t, must(t, releaseOf(t, "a3b2e087").built).program("game"), "ai", w.join)
	w.game.says("the world stands\n")

	conn, err := transport.DialWebSocket(t.Context(), "ws://"+w.addr, nil)
	require.NoError(t, err)
	var welcomed, complete atomic.Bool
	go greet(conn, func(f wire.Frame) {
		switch f := f.(type) {
		case *wire.ClientWelcome:
			welcomed.Store(true)
		case *wire.ClientIntervals:
			complete.Store(f.Complete)
		}
	})
	w.daemon.until("the session", welcomed.Load)
	require.Never(t, complete.Load, time.Second, 10*time.Millisecond)

	w.game.end()
	w.daemon.until("the agent to say that it knows all intervals", complete.Load)
	w.daemon.end()
}

func releaseOf(t *testing.T, commit string) *release {
	for _, r := range releases {
		if strings.HasPrefix(r.commit, commit) {
			return r
		}
	}
	t.Fatalf("%s is no release", commit)
	return nil
}

// greet opens a session with any schema, and passes on its frames until the connection ends.
func greet(conn transport.Conn, hear func(wire.Frame)) {
	hello := &wire.ClientHello{Schema: make([]byte, 32), Reads: wire.ReadsTiming}
	_, err := conn.Write(wire.AppendFrame(nil, hello))

	var received []byte
	for buffer := make([]byte, 4096); err == nil; {
		var n int
		n, err = conn.Read(buffer)
		received = append(received, buffer[:n]...)

		for f, n, cut := wire.NextFrame(received); cut == nil; f, n, cut = wire.NextFrame(received) {
			received = received[n:]
			hear(f)
			if _, differs := f.(*wire.ClientSchema); differs {
				hello.Early = true
				_, err = conn.Write(wire.AppendFrame(nil, hello))
			}
		}
	}
}
