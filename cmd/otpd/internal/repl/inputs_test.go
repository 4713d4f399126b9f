package repl

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/wire"
)

// driver is a player who has logged in, over a path that the test can cut.
type driver struct {
	*player
	t       *testing.T
	session *session
	cut     func(bool)
}

func newDriver(t *testing.T) *driver {
	at, cut := newWorld(t).relayed("websocket")
	s := dial(t, at, func(string) {})
	require.NoError(t, s.lines(t.Context(), strings.NewReader("timeout 1m\n"+login)))
	return &driver{player: s.peer.(*player), t: t, session: s, cut: cut}
}

// start runs a command in the background.
func (d *driver) start(line string) <-chan error {
	done := make(chan error, 1)
	go func() { done <- d.session.lines(d.t.Context(), strings.NewReader(line)) }()
	return done
}

// until waits for a condition of the player.
func (d *driver) until(holds func() bool) {
	require.Eventually(d.t, func() (ok bool) {
		d.run(func() { ok = holds() })
		return ok
	}, time.Minute, time.Millisecond)
}

func TestARefusedInputIsNotSentAgain(t *testing.T) {
	d := newDriver(t)
	d.cut(true)
	done := d.start(`input me.Stick {"X":1} 1h`)
	d.until(func() bool { return d.made > 0 })

	var err error
	d.run(func() {
		for context := range d.core.Requests.Open {
			refusal := wire.AppendFrame(nil, &wire.ClientRefused{Context: context, Code: wire.CodeRate, Text: "wait"})
			err = d.core.Receive(refusal, false, d.loop.Now())
		}
	})
	require.NoError(t, err)
	require.ErrorContains(t, <-done, "wait")

	var steered int
	d.run(func() { steered = len(d.steering) })
	require.Zero(t, steered)
}

func TestAnInputEndsThoughNothingIsConfirmed(t *testing.T) {
	d := newDriver(t)
	done := d.start(`input me.Stick {"X":1} 2s`)
	d.until(func() bool { return d.made > 0 && len(d.core.Requests.Open) == 0 })

	d.cut(true)
	require.NoError(t, <-done)
}
