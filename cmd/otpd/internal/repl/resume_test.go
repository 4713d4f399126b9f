package repl

import (
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/linktest"
)

// relayed returns a way to the world that the test can cut.
func (w *world) relayed(carrier string) (at Server, cut func(bool)) {
	udp, tcp := linktest.NewRelays(w.t, w.Addr())
	at = w.server()
	at.Addr = udp.Addr()
	at.Carrier = carrier
	return at, func(cut bool) {
		udp.Cut(cut)
		tcp.Cut(cut)
	}
}

// operate runs a script as an AI.
func (w *world) operate(script string) {
	w.t.Helper()
	out, err := w.run(Config{Join: "file:" + w.file(w.JoinURL())}, "timeout 1m\n"+script)
	require.NoError(w.t, err, out)
}

// awaitOrder logs in, and waits until the test sets the mood of the statue.
const awaitOrder = "timeout 1m\n" + login + `open #2 1
	set me.Mood "waiting"
	expect #3.Mood "go"
`

// awaitPlayer returns when a player has set its mood to "waiting".
func (w *world) awaitPlayer() {
	w.t.Helper()
	require.Eventually(w.t, func() bool { return w.gate.last.Load() != nil }, time.Minute, 10*time.Millisecond)
	w.operate("expect " + w.gate.last.Load().String() + `.Mood "waiting"`)
}

func TestASessionOutlivesItsConnection(t *testing.T) {
	const script = awaitOrder + "call me.Pay 3\nexpect me.Gold 7\ninput me.Stick {\"X\":1} 60ms\nexpect me.Body.X 3"
	players := map[string]func(w *world, at Server) error{
		"repl": func(w *world, at Server) error {
			return Run(w.t.Context(), Config{Server: at, Script: w.file(script), Out: io.Discard})
		},
		"bot": func(w *world, at Server) error {
			return Bots(w.t.Context(), BotsConfig{Server: at, Script: w.file(script), Count: 1, Out: io.Discard})
		},
	}
	for name, play := range players {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			at, cut := w.relayed("websocket")
			done := make(chan error, 1)
			go func() { done <- play(w, at) }()
			w.awaitPlayer()

			cut(true)
			w.operate(`set #3.Mood "go"`)
			cut(false)
			require.NoError(t, <-done)
			require.EqualValues(t, 1, w.gate.entered.Load())
		})
	}
}

func TestABotThatLosesItsSessionFailsTheRun(t *testing.T) {
	w := newWorld(t, "--linger=1s")
	at, cut := w.relayed("websocket")
	var out strings.Builder
	done := make(chan error, 1)
	cfg := BotsConfig{Server: at, Script: w.file(awaitOrder), Count: 1, Out: &out}
	go func() { done <- Bots(t.Context(), cfg) }()
	w.awaitPlayer()

	cut(true)
	require.Eventually(t, func() bool {
		_, err := w.run(Config{Join: "file:" + w.file(w.JoinURL())}, "get "+w.gate.last.Load().String())
		return err != nil || len(done) > 0
	}, time.Minute, 100*time.Millisecond, "the session ends")
	cut(false)

	require.EqualError(t, <-done, "1 of 1 bots failed")
	require.Contains(t, out.String(), "the session has ended")
	require.Contains(t, out.String(), "1 lost\n")
	require.EqualValues(t, 1, w.gate.entered.Load(), "the bot does not log in again")
}

func TestABotWithoutAConnectionAtTheEndFailsTheRun(t *testing.T) {
	for _, c := range []struct {
		name, carrier, script string
		outage                time.Duration
	}{
		{"closed", "websocket", "sleep 1h", 1500 * time.Millisecond},
		{"silent", "quic", "sleep 1h", 14 * time.Second},
		{"inputs", "quic", `input me.Stick {"X":1} 1h`, 4 * time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t)
			at, cut := w.relayed(c.carrier)
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			done := make(chan error, 1)
			script := w.file("timeout 1m\n" + login + "set me.Mood \"waiting\"\n" + c.script)
			go func() { done <- Bots(ctx, BotsConfig{Server: at, Script: script, Count: 1, Out: io.Discard}) }()
			w.awaitPlayer()

			cut(true)
			time.AfterFunc(c.outage, stop)
			require.EqualError(t, <-done, "1 of 1 bots lost their sessions")
		})
	}
}
