package clientcore

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/wire"
)

const ms = time.Millisecond

// quietTest is a client in a world where nothing happens, with an agent that answers its pings.
type quietTest struct {
	*clientTest
	rest time.Duration // that the agent grants
	dead bool          // it answers nothing
	ping int64         // T1 of the last ping on the stream
}

// newQuietTest returns one whose first pings are over, and whose last ping has just been answered.
func newQuietTest(t *testing.T, rest time.Duration) *quietTest {
	x := &quietTest{clientTest: newClientTest(t), rest: rest}
	x.run(10 * time.Second)
	for len(x.run(100*ms)) == 0 {
	}
	return x
}

// run lets time pass, and returns when the client sent packets.
func (x *quietTest) run(d time.Duration) (packets []time.Duration) {
	for passed := 100 * ms; passed <= d; passed += 100 * ms {
		x.tick(int64(100 * ms))
		out := x.c.TakeOutput()
		if len(out.Stream) > 0 {
			packets = append(packets, passed)
			x.answer(out.Stream, false)
		}
		for _, b := range out.Datagrams {
			packets = append(packets, passed)
			x.answer(b, true)
		}
	}
	return packets
}

func (x *quietTest) answer(b []byte, datagram bool) {
	for len(b) > 0 && !x.dead {
		f, n, err := wire.NextFrame(b)
		require.NoError(x.t, err)
		b = b[n:]

		if ping, ok := f.(*wire.ClientPing); ok {
			pong := &wire.ClientPong{T1: ping.T1, T2: x.now, T3: x.now}
			if !datagram {
				x.ping, pong.Rest = ping.T1, uint32(x.rest.Milliseconds())
			}
			require.NoError(x.t, x.c.Receive(wire.AppendFrame(nil, pong), datagram, x.now))
		}
	}
}

func TestQuietClientSendsOnePacketInEachRest(t *testing.T) {
	for _, heir := range []bool{false, true} {
		x := newQuietTest(t, 4*time.Second)
		x.c.link.hasHeir = heir
		require.Equal(t, []time.Duration{4000 * ms, 8000 * ms, 12000 * ms, 16000 * ms}, x.run(16*time.Second))
		require.Zero(t, x.c.SilentSince())
	}
}

func TestQuietClientOfAReleasedAgentKeepsItsPace(t *testing.T) {
	x := newQuietTest(t, 0)
	require.Equal(t, []time.Duration{2000 * ms, 4000 * ms, 6000 * ms, 8000 * ms}, x.run(8*time.Second))
}

func TestClientThatHearsMuchStillAsksForTheTime(t *testing.T) {
	x := newQuietTest(t, 0)
	pings := 0
	for range 200 {
		x.feed(&wire.ServerHeartbeat{})
		x.tick(int64(100 * ms))
		for _, b := range x.c.TakeOutput().Datagrams {
			pings++
			x.answer(b, true)
		}
	}
	require.InDelta(t, 4, pings, 1)
}

func TestProbeEndsARest(t *testing.T) {
	x := newQuietTest(t, 4*time.Second)
	x.run(500 * ms)
	x.feed(&wire.ClientProbe{})
	require.Equal(t, []time.Duration{100 * ms, 2000 * ms, 6000 * ms}, x.run(7*time.Second))
}

// A pong may be repeated on the next connection, whose agent knows nothing of the rest.
func TestRestForAnEarlierHeartbeatIsIgnored(t *testing.T) {
	x := newQuietTest(t, 0)
	x.feed(&wire.ClientProbe{})
	require.Len(t, x.run(100*ms), 1)

	x.feed(&wire.ClientPong{T1: x.ping, T2: x.now, T3: x.now, Rest: 4000})
	require.Equal(t, []time.Duration{1900 * ms}, x.run(3*time.Second))
}

func TestRestingClientNoticesADeadAgent(t *testing.T) {
	t.Run("within a second if it acts", func(t *testing.T) {
		x := newQuietTest(t, 4*time.Second)
		x.dead = true
		x.c.link.send(&wire.ClientRemoveInterest{Handle: 1})
		x.run(1100 * ms)
		require.True(t, x.c.link.doubtful)
	})

	for name, rest := range map[string]time.Duration{"in a rest": 4 * time.Second, "after its last rest": 0} {
		t.Run("after five seconds if it does not act "+name, func(t *testing.T) {
			x := newQuietTest(t, 4*time.Second)
			x.rest = rest
			x.run(4 * time.Second)

			heard := x.now
			x.dead = true
			x.run(4900 * ms)
			require.Zero(t, x.c.SilentSince())

			x.run(100 * ms)
			require.Equal(t, heard, x.c.SilentSince())
			require.True(t, x.c.link.doubtful)
		})
	}
}

func TestConnectionIsToldOfARest(t *testing.T) {
	x := newQuietTest(t, 4*time.Second)
	x.run(time.Second)
	require.Equal(t, 3*time.Second, x.c.TakeOutput().Rest)

	x.feed(&wire.ClientProbe{})
	require.Zero(t, x.c.TakeOutput().Rest)
}
