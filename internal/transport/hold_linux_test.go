package transport

import (
	"net"
	"os"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/ipv4"
)

// stopClock gives a holder a clock that only the returned function advances, and a timer that does not fire.
func stopClock(h *holder) (advance func(time.Duration)) {
	h.mu.Lock()
	defer h.mu.Unlock()

	var passed atomic.Int64
	begin := time.Now().AddDate(-1, 0, 0) // so the kernel's timestamps are in the future, and do not count
	h.now = func() time.Time { return begin.Add(time.Duration(passed.Load())) }
	h.patience = time.Hour
	return func(d time.Duration) { passed.Add(int64(d)) }
}

// holdTest reads a holder as quic-go does. One worker beats, and one player has been connected for a while.
type holdTest struct {
	*testing.T
	h                *holder
	beat             *Beat
	player, stranger *net.UDPConn
	disconnect       func()
	advance          func(time.Duration)
	passed           chan string
	failed           chan error
}

func newHoldTest(t *testing.T) *holdTest {
	x := &holdTest{T: t, player: localUDP(t), stranger: localUDP(t)}
	x.passed, x.failed = make(chan string, 2*holdPackets), make(chan error, 1)
	var err error
	x.h, err = newHolder(localUDP(t), t.Context().Done())
	require.NoError(t, err)
	t.Cleanup(func() { _ = x.h.Close() })

	x.advance = stopClock(x.h)
	x.disconnect = x.h.connect(x.player.LocalAddr())
	x.advance(promptFor)
	x.beat = newBeat([]*holder{x.h})
	x.beat.Set(true)

	go x.read()
	return x
}

func (x *holdTest) read() {
	ms := make([]ipv4.Message, 8)
	buffers := make([][64]byte, len(ms))
	for i := range ms {
		ms[i].Buffers = [][]byte{buffers[i][:]}
	}

	for {
		n, err := x.h.ReadBatch(ms, 0)
		if n == 0 || err != nil {
			x.failed <- err
			return
		}
		for i := range n {
			x.passed <- string(buffers[i][:ms[i].N])
		}
	}
}

func (x *holdTest) send(from *net.UDPConn, packets ...string) {
	for _, p := range packets {
		_, err := from.WriteTo([]byte(p), x.h.LocalAddr())
		require.NoError(x, err)
	}
}

func (x *holdTest) expect(packets ...string) {
	x.Helper()
	for _, want := range packets {
		select {
		case got := <-x.passed:
			require.Equal(x, want, got)
		case <-time.After(time.Minute):
			x.Fatalf("%q was not passed on", want)
		}
	}
}

// hold sends packets of the player, and checks that a later one of a stranger overtakes them.
func (x *holdTest) hold(packets ...string) {
	x.Helper()
	x.send(x.player, packets...)
	x.send(x.stranger, "stranger")
	x.expect("stranger")
}

// pass checks that a packet of the player needs no beat.
func (x *holdTest) pass(packet string) {
	x.Helper()
	x.send(x.player, packet)
	x.expect(packet)
}

func numbered(n int) (packets []string) {
	for i := range n {
		packets = append(packets, strconv.Itoa(i))
	}
	return packets
}

func TestPacketsWaitForTheBeat(t *testing.T) {
	x := newHoldTest(t)
	for n := range holdEach + 1 {
		x.hold(numbered(n)...)
		require.Equal(t, n, x.beat.Release())
		require.Len(t, x.passed, n)
		x.expect(numbered(n)...)
	}
}

func TestHandshakesAndNewConnectionsNeedNoBeat(t *testing.T) {
	x := newHoldTest(t)
	x.hold("old")
	x.pass("\xc0 has a long header")
	x.pass("")

	x.h.connect(x.player.LocalAddr())
	x.send(x.player, "new")
	x.expect("old", "new")
	x.pass("still new")

	x.advance(promptFor)
	x.hold("settled")
}

func TestAddressIsForgottenWithItsLastConnection(t *testing.T) {
	x := newHoldTest(t)
	x.h.connect(x.player.LocalAddr())()
	x.advance(promptFor)
	x.hold("connected")

	x.disconnect()
	x.pass("gone")
}

func TestPacketsWaitOnlyWhileAllWorkersBeat(t *testing.T) {
	x := newHoldTest(t)
	other := newBeat([]*holder{x.h})
	x.pass("one is idle")

	other.Set(true)
	other.Set(true)
	x.hold("both beat")
	require.Equal(t, 1, other.Release())
	x.expect("both beat")
	require.Equal(t, 1, x.beat.Release(), "the packet may be for either worker")

	x.hold("last")
	other.Set(false)
	x.expect("last")
	x.pass("idle again")
}

func TestPacketsDoNotWaitForAStalledWorker(t *testing.T) {
	x := newHoldTest(t)
	x.h.mu.Lock()
	x.h.patience = 0
	x.h.mu.Unlock()

	x.pass("first")
	x.pass("second")
}

func TestBulkTransferNeedsNoBeat(t *testing.T) {
	x := newHoldTest(t)
	x.send(x.player, numbered(holdEach+1)...)
	x.expect(numbered(holdEach + 1)...)
	x.pass("more")
}

func TestHeldPacketsAreLimitedAndNeedNoRoomInTheKernel(t *testing.T) {
	x := newHoldTest(t)
	require.NoError(t, x.h.SetReadBuffer(16<<10))
	for range holdPackets {
		x.h.connect(x.player.LocalAddr())
	}
	x.advance(promptFor)

	all := numbered(holdPackets)
	for _, p := range all[:holdPackets-1] {
		x.hold(p)
	}
	x.send(x.player, all[holdPackets-1])
	x.expect(all...)
}

func TestWaitIsThatOfTheNewestPacket(t *testing.T) {
	x := newHoldTest(t)
	release := func() {
		x.hold("older")
		x.advance(10 * time.Millisecond)
		x.hold("newer")
		x.advance(20 * time.Millisecond)
		x.beat.Release()
		x.expect("older", "newer")
		require.Equal(t, 20*time.Millisecond, x.beat.Waited(x.player.LocalAddr()))
	}

	release()
	require.Zero(t, x.beat.Waited(x.stranger.LocalAddr()))
	x.advance(holdMax)
	require.Zero(t, x.beat.Waited(x.player.LocalAddr()), "the client may have another address by now")

	release()
	x.beat.Set(false)
	x.pass("prompt")
	require.Zero(t, x.beat.Waited(x.player.LocalAddr()))
}

// quic-go stops its reader by a deadline.
func TestBeatDoesNotUndoADeadline(t *testing.T) {
	for range 50 {
		x := newHoldTest(t)
		x.hold("held")
		go x.beat.Release()
		require.NoError(t, x.h.SetReadDeadline(time.Now()))
		require.ErrorIs(t, <-x.failed, os.ErrDeadlineExceeded)
	}
}

func TestQUICAndWebTransportWorkInBeats(t *testing.T) {
	for name, dial := range map[string]func(t *testing.T) (Listener, Conn){
		"IPv4": func(t *testing.T) (Listener, Conn) { return dialAt(t, "127.0.0.1:0") },
		"IPv6": func(t *testing.T) (Listener, Conn) { return dialAt(t, "[::1]:0") },
		"WebTransport": func(t *testing.T) (Listener, Conn) {
			l, cert := serveWeb(t, WebConfig{}, nil)
			_, session, conn, err := dialWebTransport(t, l, cert, "")
			require.NoError(t, err)
			stream, err := session.OpenStreamSync(t.Context())
			require.NoError(t, err)
			return l, &webTransportConn{conn: conn, session: session, stream: stream}
		},
	} {
		t.Run(name, func(t *testing.T) {
			l, client := dial(t)
			server := meet(t, l, client)
			beat := NewBeat(l)
			advance := stopClock(beat.sockets[0])
			beat.Set(true)

			for released := 0; released == 0; {
				advance(promptFor)
				require.NoError(t, client.SendDatagram([]byte("step")))
				got := make(chan []byte, 1)
				go func() {
					b, _ := server.ReceiveDatagram(t.Context())
					got <- b
				}()

				for len(got) == 0 {
					released += beat.Release()
				}
				require.Equal(t, "step", string(<-got))
			}

			require.NoError(t, client.SendDatagram([]byte("held while the listener closes")))
			require.NoError(t, l.(*listener).quics[0].tr.Close())
			beat.Release()
		})
	}
}

func dialAt(t *testing.T, addr string) (Listener, Conn) {
	probe, err := net.ListenPacket("udp", addr)
	if err != nil && addr[0] == '[' {
		t.Skip("this machine has no IPv6:", err)
	}
	require.NoError(t, err)
	require.NoError(t, probe.Close())

	l, cert := serve(t, func(c *ListenConfig) { c.Addr = addr })
	client, err := Dial(t.Context(), l.Addr().String(), DialConfig{TLS: Pinned(Pin(cert))})
	require.NoError(t, err)
	return l, client
}

// fallAsleep brings so much traffic that the holder stops waking for packets. It sleeps for an hour then.
func (x *holdTest) fallAsleep() {
	x.Helper()
	x.h.mu.Lock()
	x.h.intervals.length = time.Hour
	x.h.intervals.began = x.h.now()
	x.h.mu.Unlock()

	x.hold(numbered(sleepAbove + 1)...)
	x.advance(time.Hour)
	x.beat.Release()
	x.expect(numbered(sleepAbove + 1)...)
	x.awaitSleep(true)
}

func (x *holdTest) awaitSleep(want bool) {
	x.Helper()
	require.Eventually(x, func() bool {
		x.h.mu.Lock()
		defer x.h.mu.Unlock()
		return x.h.intervals.asleep == want
	}, time.Minute, time.Millisecond)
}

// shortenSleep gives the intervals their real length again.
func (x *holdTest) shortenSleep() {
	x.h.mu.Lock()
	x.h.intervals.length = readEvery
	x.h.mu.Unlock()
	x.beat.Release()
}

func TestPacketsWakeNobodyWhileManyAreHeld(t *testing.T) {
	x := newHoldTest(t)
	x.fallAsleep()

	for range 3 {
		x.send(x.player, "first")
		x.send(x.stranger, "second") // it would overtake, if the holder woke for it
		require.Equal(t, 2, x.beat.Release())
		x.expect("first", "second")
	}
}

func TestHandshakeNeedsNoBeatWhileTheHolderSleeps(t *testing.T) {
	x := newHoldTest(t)
	x.fallAsleep()
	x.shortenSleep()

	x.hold(numbered(holdEach)...) // more than one read takes
	x.pass("\xc0 has a long header")
}

func TestSleepEndsWithTheTraffic(t *testing.T) {
	x := newHoldTest(t)
	x.fallAsleep()
	x.shortenSleep()

	x.advance(readEvery)
	x.awaitSleep(false)
	x.hold("wakes the holder")
}

func TestSleepEndsWithTheBeat(t *testing.T) {
	x := newHoldTest(t)
	x.fallAsleep()

	x.send(x.player, "in the kernel")
	x.beat.Set(false)
	x.expect("in the kernel")
	x.pass("prompt")
}

func TestSleepEndsWithADeadline(t *testing.T) {
	for _, after := range []time.Duration{0, 5 * time.Millisecond} {
		x := newHoldTest(t)
		x.fallAsleep()
		require.NoError(t, x.h.SetReadDeadline(time.Now().Add(after)))
		require.ErrorIs(t, <-x.failed, os.ErrDeadlineExceeded)
	}
}

func TestSleepEndsWithTheSocket(t *testing.T) {
	x := newHoldTest(t)
	x.fallAsleep()
	require.NoError(t, x.h.Close())
	require.ErrorIs(t, <-x.failed, net.ErrClosed)
}

// eachRead runs a test for both ways in which packets leave the kernel while the holder sleeps. Its read function
// returns when so many packets have been passed on.
func eachRead(t *testing.T, test func(x *holdTest, read func(packets int))) {
	t.Run("by the beat", func(t *testing.T) {
		x := newHoldTest(t)
		x.fallAsleep()
		test(x, func(packets int) { require.Equal(t, packets, x.beat.Release()) })
	})

	t.Run("between beats", func(t *testing.T) {
		x := newHoldTest(t)
		x.fallAsleep()
		test(x, func(packets int) {
			require.Eventually(t, func() bool {
				x.h.mu.Lock()
				defer x.h.mu.Unlock()
				_ = x.h.interrupt() // as the end of a sleep does
				return len(x.h.held) == packets
			}, time.Minute, time.Millisecond)
			x.beat.Release()
		})
	})
}

func TestSleepGoesOnWithTheTraffic(t *testing.T) {
	eachRead(t, func(x *holdTest, read func(int)) {
		x.send(x.player, numbered(sleepAbove+1)...)
		read(sleepAbove + 1)

		x.advance(time.Hour)
		x.beat.Release()
		require.Eventually(x, func() bool {
			x.h.mu.Lock()
			defer x.h.mu.Unlock()
			return x.h.intervals.asleep && x.h.intervals.began.Equal(x.h.now())
		}, time.Minute, time.Millisecond)
	})
}

func TestWaitIncludesTheTimeInTheKernel(t *testing.T) {
	const wait = 7 * time.Millisecond
	eachRead(t, func(x *holdTest, read func(int)) {
		x.h.mu.Lock()
		x.h.intervals.began = time.Now() // the clock is about to jump to the present
		x.h.mu.Unlock()
		x.advance(time.Since(x.h.now()))
		require.Zero(x, x.beat.Waited(x.player.LocalAddr()))

		// The kernel turns its timestamps on a moment after it was asked to.
		for end := time.Now().Add(time.Minute); x.beat.Waited(x.player.LocalAddr()) < wait; {
			require.True(x, time.Now().Before(end), "the wait in the kernel does not count")
			time.Sleep(wait) // so that the real clock catches up

			x.send(x.player, "ping")
			x.advance(time.Since(x.h.now()) + wait)
			read(1)
			x.expect("ping")
		}
	})
}

func TestSleepNeedsRoomInTheKernelForEachConnection(t *testing.T) {
	x := newHoldTest(t)
	x.fallAsleep()
	require.NoError(t, x.h.SetReadBuffer(10*packetCharge)) // which the kernel doubles
	for range 10 {
		x.h.connect(x.player.LocalAddr())
	}

	x.send(x.player, numbered(sleepAbove+1)...)
	x.advance(time.Hour)
	x.beat.Release()
	x.expect(numbered(sleepAbove + 1)...)
	x.awaitSleep(false)

	x.disconnect()
	x.fallAsleep()
}
