package clientagent

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/wire"
)

// tab is a gallery whose client is in a browser, which reads everything at once and answers pings.
type tab struct {
	*gallery
	move func() wire.Message
	mute bool // not even pongs arrive
}

// newTab returns one whose client has acknowledged twice, with so much time in between.
func newTab(t *testing.T, pace time.Duration) *tab {
	b := &tab{gallery: newGallery(t)}
	b.move = movement(b.s, true)
	b.beat()
	b.run(pace, time.Second, nil)
	b.beat()
	return b
}

func (b *tab) beat() []wire.Message {
	return b.step(&wire.SessionFrames{Session: b.u.id, Bytes: wire.AppendFrame(nil, &wire.ClientHeartbeat{Frames: b.u.conn.sent})})
}

// run lets time pass in steps, in each of which f changes the world. It returns how many messages the client got.
func (b *tab) run(d, step time.Duration, f func()) (messages int) {
	for ; d > 0; d -= step {
		before := b.u.conn.bytesOut
		b.step(&wire.Tick{Unix: b.s.now + int64(step)})
		if !b.mute {
			b.step(&wire.SessionFrames{Session: b.u.id})
		}
		if f != nil {
			f()
		}
		if b.u.conn.bytesOut > before {
			messages++
		}
		b.read(b.u.conn.pending)
	}
	return messages
}

func (b *tab) walk() {
	require.NoError(b.t, b.s.Step(b.move(), new(wire.Outbox)))
	b.s.Flush(func(*Out) {})
}

func (b *tab) talk() {
	b.version = b.s.objects.byID[avatarID(0)].version.N
	b.update(10)
}

func TestClientThatStopsAcknowledgingIsPaused(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*tab)
		most   int // messages, of which 300 come before the client is overdue
	}{
		"positions":    {(*tab).walk, 300 + overdueHold},
		"small values": {(*tab).talk, 300 + overduePause},
		"large values": {func(b *tab) { b.update(50_000) }, 300 + 21},
	} {
		t.Run(name, func(t *testing.T) {
			b := newTab(t, 2*time.Second)
			change := func() { c.change(b) }
			require.Equal(t, c.most, b.run(time.Minute, 20*time.Millisecond, change))
			require.Zero(t, b.run(10*time.Minute, time.Second, change))
			require.True(t, b.u.conn.paused)
			require.False(t, b.u.closing.set || b.u.ended, "the session goes on")
			require.Equal(t, uint64(1), b.s.stats.Pauses)

			asked := b.beat()
			require.False(t, b.u.conn.paused)
			require.Len(t, asked, 1)
			require.IsType(t, new(wire.GetZonesObjects), asked[0].Body, "the view is shown again")
		})
	}
}

func TestGameThatLoadsALevelMissesNothing(t *testing.T) {
	b := newTab(t, 2*time.Second)
	b.run(25*time.Second, 50*time.Millisecond, b.walk)
	require.Zero(t, b.run(time.Second, 50*time.Millisecond, b.walk))
	require.Equal(t, 1, b.run(time.Second, time.Second, b.talk))
	before := b.u.conn.bytesOut
	b.beat()
	require.Greater(t, b.u.conn.bytesOut, before, "the newest position")
	require.Zero(t, b.s.stats.Pauses)
}

func TestClientThatAcknowledgesRarelyIsNotPaused(t *testing.T) {
	b := newTab(t, time.Minute)
	require.Equal(t, 1200, b.run(time.Minute, 50*time.Millisecond, b.walk))

	b = newTab(t, 2*time.Second) // and then its timers stop, but it answers what arrives
	for range 3 {
		b.run(5*time.Minute, time.Second, nil)
		require.Equal(t, 10, b.run(500*time.Millisecond, 50*time.Millisecond, b.talk))
		b.beat()
	}
	require.Zero(t, b.s.stats.Pauses)
}

// newMute returns a client that can return to its session, and is not heard from now on.
func newMute(t *testing.T) *tab {
	b := newTab(t, 2*time.Second)
	b.u.conn.keeps, b.mute = true, true
	b.s.cfg.Linger = time.Second
	return b
}

func TestClientThatIsNotHeardHearsNothing(t *testing.T) {
	const step = 100 * time.Millisecond
	for name, change := range map[string]func(*tab){
		"values":    (*tab).talk,
		"positions": (*tab).walk,
		"datagrams": func(b *tab) { b.u.conn.datagrams = true; b.walk() },
	} {
		t.Run(name, func(t *testing.T) {
			b := newMute(t)
			change := func() { change(b) }
			require.Equal(t, 35, b.run(3500*time.Millisecond, step, change))
			sent := b.u.conn.sent
			require.Equal(t, 1, b.run(step, step, change))
			require.Greater(t, b.u.conn.sent, sent, "the last output is on the stream, and a hidden tab answers it")
			require.Zero(t, b.run(25*time.Second, step, change))

			before := b.u.conn.bytesOut // it was loading a level
			b.beat()
			require.Greater(t, b.u.conn.bytesOut, before)
			require.Zero(t, b.u.conn.waiting()-b.u.conn.pending)
			require.Zero(t, b.s.stats.Pauses+b.s.stats.Away+b.s.stats.Missed)
			require.Equal(t, 10, b.run(time.Second, step, change))
		})
	}
}

// The first heartbeat is due 2 s after a client has logged in, or has followed its session to another agent.
func TestClientThatIsNotHeardBeforeItsFirstHeartbeatHearsNothing(t *testing.T) {
	const step = 100 * time.Millisecond
	b := &tab{gallery: newGallery(t), mute: true}
	b.u.conn.keeps, b.s.cfg.Linger = true, time.Second
	require.Equal(t, 36, b.run(3600*time.Millisecond, step, b.talk))
	require.Zero(t, b.run(10*time.Second, step, b.talk))
	b.beat()
	require.Equal(t, 10, b.run(time.Second, step, b.talk))
}

func TestOutputWaitsForAnUnheardClientOnlyIfThatIsHarmless(t *testing.T) {
	b := newMute(t)
	b.run(time.Minute, time.Second, nil)
	require.Equal(t, 3, b.run(3*time.Second, time.Second, b.talk), "after a long silence")

	b = newMute(t)
	b.u.conn.keeps = false
	require.Equal(t, 10, b.run(10*time.Second, time.Second, b.talk), "it cannot return")

	b = newMute(t)
	b.run(4*time.Second, time.Second, b.talk)
	require.Equal(t, 1, b.run(time.Second, 100*time.Millisecond, func() { b.update(60_000) }), "half of the backlog")
	require.False(t, b.u.conn.paused)

	b = newMute(t)
	b.run(5*time.Second, time.Second, b.talk)
	require.Equal(t, 1, b.run(time.Second, time.Second, func() { b.step(&wire.SessionFrames{Session: b.u.id}) }), "a browser answers a ping")
}

func TestFrameThatArrivesSlowlyIsAnswered(t *testing.T) {
	b := newMute(t)
	part := func() {
		b.step(&wire.SessionFrames{Session: b.u.id, Bytes: wire.AppendFrame(nil, &wire.ClientHeartbeat{})})
	}
	require.Equal(t, 50, b.run(10*time.Second, 100*time.Millisecond, part))
}
