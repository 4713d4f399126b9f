package clientcore

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// asked reports whether a client has asked for a word on the stream, and with how many bytes.
func (x *clientTest) asked() (asks bool, size int) {
	b := x.c.TakeOutput().Stream
	for rest := b; len(rest) > 0; {
		f, n, err := wire.NextFrame(rest)
		require.NoError(x.t, err)
		rest = rest[n:]
		if _, ping := f.(*wire.ClientPing); ping {
			asks = true
		}
	}
	return asks, len(b)
}

// TestAgentThatIsNotHeardIsAsked: nothing else would show in a quiet zone that it died, until the connection ends.
func TestAgentThatIsNotHeardIsAsked(t *testing.T) {
	x := newClientTest(t)
	hear := func() {
		require.NoError(t, x.c.Receive(wire.AppendFrame(nil, &wire.ClientPong{}), true, x.now))
	}
	for range 20 { // until the clock is known well
		x.tick(coretest.Second / 5)
		hear()
	}
	x.asked()
	x.tick(2 * coretest.Second)
	asks, _ := x.asked()
	require.True(t, asks, "nothing for 2 s")
	require.Zero(t, x.c.SilentSince())
	hear()

	heard := x.now
	for range 4 {
		x.tick(coretest.Second)
	}
	require.Zero(t, x.c.SilentSince(), "the answer may take a while")
	x.tick(coretest.Second)
	require.Equal(t, heard, x.c.SilentSince())
	x.asked()
	x.tick(2 * coretest.Second)
	asks, _ = x.asked()
	require.True(t, asks, "it goes on, so that an agent that has started anew says so")
	hear()
	require.Zero(t, x.c.SilentSince())

	x.tick(60 * coretest.Second) // the game did not run
	require.Zero(t, x.c.SilentSince(), "it is asked first")
}

// TestCaughtUp: the game hears when it has the present view again, and what is missing.
func TestCaughtUp(t *testing.T) {
	x := newClientTest(t)
	x.feed(&wire.ClientCaughtUp{})
	require.Empty(t, x.Errs)
	x.feed(&wire.ClientCaughtUp{Missed: 3})
	require.Len(t, x.Errs, 1)
	require.ErrorContains(t, x.Errs[0], "3 events were missed")

	var missed []uint64
	x.c.Config.CaughtUp = func(_ context.Context, n uint64) error {
		missed = append(missed, n)
		return nil
	}
	x.feed(&wire.ClientCaughtUp{Missed: 7}, &wire.ClientCaughtUp{})
	require.Equal(t, []uint64{7, 0}, missed)
	require.Len(t, x.Errs, 1)
}

// TestDraining: the agent is told that the game wants to hear it, and the game hears until when it can go on, and where.
func TestDraining(t *testing.T) {
	x := newClientTest(t)
	x.feed(&wire.ClientDraining{Until: 7})
	require.Empty(t, x.Errs, "a game that does not care is not bothered")

	var heard []string
	x.c.Config.Draining = func(_ context.Context, until time.Time, to string) error {
		heard = append(heard, fmt.Sprint(until.IsZero(), " ", to))
		require.True(t, until.IsZero() || until.Equal(time.Unix(0, 7)))
		return nil
	}
	x.feed(&wire.ClientDraining{Until: 7, To: "two:7198"}, &wire.ClientDraining{})
	require.Equal(t, []string{"false two:7198", "true "}, heard)

	x.sent()
	x.c.hello(false)
	require.NotZero(t, x.sent()[0].(*wire.ClientHello).Reads&wire.ReadsDraining)
}
