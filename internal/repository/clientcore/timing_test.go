package clientcore

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

func TestEntryEndsAnIntervalAndANewSessionKnowsNone(t *testing.T) {
	x := newClientTest(t)
	x.c.Config.Login = func(context.Context) error { return nil }
	o := x.c.Objects[x.enter(1, 1, false, "Name", "Flippy").ID()]
	require.False(t, x.c.KnowsIntervals())

	x.feed(&wire.ClientIntervals{Complete: true, Interval: 400, Aliases: []uint32{77, 1}})
	require.True(t, x.c.KnowsIntervals())
	require.EqualValues(t, 400, o.Timing.Interval)

	x.enter(1, 1, false, "Name", "Flippy")
	require.Zero(t, o.Timing.Interval)

	x.feed(&wire.ClientEject{Reason: wire.ReasonInternal})
	x.c.Connected(true, x.now)
	x.feed(&wire.ClientWelcome{Session: do.NewID(1, 1, 8), Partitions: 4})
	require.False(t, x.c.KnowsIntervals(), "this daemon may be an older one")
}
