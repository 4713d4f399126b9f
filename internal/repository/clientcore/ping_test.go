package clientcore

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/wire"
)

// When thousands log in at once, pings that are merely late must not add to the agent's work.
func TestPingOnTheStreamIsNotRepeatedWhileItsAnswerIsLate(t *testing.T) {
	for _, datagrams := range []bool{true, false} {
		x := &quietTest{clientTest: newClientTest(t), dead: true}
		link := x.c.link
		link.datagrams = datagrams

		// Something arrives all the time, so the client asks for no sign of life.
		run := func(d time.Duration) (pings int) {
			before := link.pings
			for range d / (100 * ms) {
				x.feed(&wire.ServerHeartbeat{})
				x.run(100 * ms)
			}
			return link.pings - before
		}

		require.Equal(t, 1, run(4*time.Second), "the first ping may be lost")
		require.Equal(t, 1, run(4*time.Second), "the agent may have dropped the second")

		x.dead = false
		x.feed(&wire.ClientPong{T1: link.pinged, T2: x.now, T3: x.now})
		require.Equal(t, 2, run(time.Second), "the rest of the first five")
	}
}

func TestFirstPingsEndEarlyOnASteadyLink(t *testing.T) {
	for name, test := range map[string]struct {
		trips []time.Duration
		pings int
	}{
		"steady":           {[]time.Duration{40 * ms, 40 * ms, 40 * ms, 40 * ms, 40 * ms}, 3},
		"local":            {[]time.Duration{0, 0, 0, 0, 0}, 3},
		"a slow beginning": {[]time.Duration{90 * ms, 40 * ms, 40 * ms, 40 * ms, 40 * ms}, 4},
		"jitter":           {[]time.Duration{40 * ms, 42 * ms, 40 * ms, 42 * ms, 40 * ms}, 5},
	} {
		x := newClientTest(t)
		link := x.c.link

		pings := 0
		for ; link.pinged != 0; pings++ {
			sent, trip := link.pinged, int64(test.trips[pings])
			x.tick(trip)
			x.feed(&wire.ClientPong{T1: sent, T2: sent, T3: sent})
			x.tick(pingSoon - trip)
		}
		require.Equal(t, test.pings, pings, name)
	}
}
