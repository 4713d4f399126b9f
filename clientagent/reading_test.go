package clientagent

import (
	"net"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/wire"
)

// fakePackets stands for a listener that holds packets. A held packet is a function, which a release starts.
type fakePackets struct {
	on   atomic.Bool
	held chan func()
}

const fakeWait = 7 * time.Millisecond

func (f *fakePackets) Set(on bool) { f.on.Store(on) }

func (*fakePackets) Waited(net.Addr) time.Duration { return fakeWait }

func (f *fakePackets) Release() int {
	n := len(f.held)
	for range n {
		go (<-f.held)()
	}
	return n
}

// holdPackets gives the agent such a listener, and has it act as on several cores.
func (w *bubble) holdPackets() *fakePackets {
	f := &fakePackets{held: make(chan func(), 1000)}
	w.agent.carryOut(func() {
		w.agent.packets = f
		w.agent.reading.oneCore = func() bool { return false }
	})
	return f
}

func TestPacketsAreHeldOnlyDuringBeats(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *bubble) {
		f := w.holdPackets()
		for _, period := range []time.Duration{MaxBeat, 0, MaxBeat} {
			w.setBeat(period)
			synctest.Wait()
			require.Equal(t, period != 0, f.on.Load())
		}

		w.stop()
		synctest.Wait()
		require.False(t, f.on.Load(), "the last frames have to be acknowledged")
	})
}

// The gauge of slow links allows for one beat, so a packet must not wait in the listener and again in the agent.
func TestReleasedPacketsAreHandledInTheSameBeat(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *bubble) {
		f := w.holdPackets()
		p := w.join()
		w.setBeat(MaxBeat)
		beats := func() (n uint64) {
			synctest.Wait()
			w.agent.carryOut(func() { n = w.agent.state.stats.Beats })
			return n
		}

		before := beats()
		for i := range time.Duration(5) {
			f.held <- func() {
				time.Sleep((i + 1) * releaseQuiet / 2) // another core decrypts one packet after the other
				w.write(p.conn, &wire.ClientPing{})
			}
		}
		for range 5 {
			wait[*wire.ClientPong](p)
		}
		require.Equal(t, before+1, beats())
	})
}

func TestSteadyInputDoesNotProlongABeat(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *bubble) {
		f := w.holdPackets()
		p := w.join()
		var sent atomic.Int64
		for i := range time.Duration(100) {
			f.held <- func() {
				time.Sleep(i * releaseQuiet / 2)
				w.write(p.conn, &wire.ClientPing{})
				sent.Add(1)
			}
		}

		w.setBeat(MinBeat)
		wait[*wire.ClientPong](p)
		require.Less(t, sent.Load(), int64(100))
		time.Sleep(MaxBeat)
	})
}

// pingByDatagram returns the pong.
func (p *player) pingByDatagram() *wire.ClientPong {
	t := p.w.t
	ping := &wire.ClientPing{T1: p.w.agent.cfg.Director.Now().UnixNano()}
	require.NoError(t, p.conn.SendDatagram(wire.AppendFrame(nil, ping)))

	b, err := p.conn.ReceiveDatagram(t.Context())
	require.NoError(t, err)
	f, _, err := wire.NextFrame(b)
	require.NoError(t, err)
	return f.(*wire.ClientPong)
}

func TestPongCountsTheWaitForABeatAsTimeAtTheServer(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, w *bubble) {
		w.holdPackets()
		pong := w.join().pingByDatagram()
		require.Equal(t, fakeWait, time.Duration(pong.T3-pong.T2))
	})
}

// The agent ends while its listener holds packets.
func TestWorkersShareTheHeldPacketsOfTheirPort(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("packets are held only on Linux")
	}

	w := withPool(newWorld(t, nil), 2, nil)
	for _, a := range w.pool.Workers() {
		(&world{agent: a}).setBeat(4 * MinBeat)
	}

	for _, p := range w.regulars(2) {
		remote := &net.UDPAddr{IP: net.IP{127, 0, 0, 1}, Port: p.conn.LocalAddr().(*net.UDPAddr).Port}
		for held := false; !held; held = w.agent.packets.Waited(remote) > 0 { // a new connection is exempt
			w.write(p.conn, &wire.ClientPing{})
			wait[*wire.ClientPong](p.player)
		}
	}
}
