package clientagent

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// idler is a gallery whose client can rest, and can come back.
type idler struct {
	*gallery
	got []wire.Frame // since the last call of take
}

func newIdler(t *testing.T) *idler {
	x := &idler{gallery: newGallery(t)}
	x.u.reads |= wire.ReadsRest
	x.u.conn.keeps = true
	return x
}

// step handles a message for the zone and the session, and notes what the client gets.
func (x *idler) step(b wire.Body) []wire.Message {
	var out wire.Outbox
	m := wire.Message{To: []do.Channel{do.At(x.zone()), x.u.channel}, From: do.AI(avatarID(0)), Body: b}
	require.NoError(x.t, x.s.Step(m, &out))

	x.s.Flush(func(o *Out) {
		o.Written = true
		for b := o.Stream; len(b) > 0; {
			f, n, err := wire.NextFrame(b)
			require.NoError(x.t, err)
			x.got, b = append(x.got, f), b[n:]
		}
	})
	return out.Messages
}

// take returns the kinds of the frames that the client got, except acknowledgements.
func (x *idler) take() (kinds []wire.FrameType) {
	for _, f := range x.got {
		if f.FrameType() != wire.FrameServerHeartbeat {
			kinds = append(kinds, f.FrameType())
		}
	}
	x.got = nil
	return kinds
}

func (x *idler) wait(d time.Duration) {
	for ; d > 0; d -= 100 * time.Millisecond {
		x.step(&wire.Tick{Unix: x.s.now + int64(100*time.Millisecond)})
	}
}

func (x *idler) send(frames ...wire.Frame) {
	var b []byte
	for _, f := range frames {
		b = wire.AppendFrame(b, f)
	}
	x.step(&wire.SessionFrames{Session: x.u.id, Bytes: b})
}

// ping sends a heartbeat and a ping, and returns the rest that the pong grants.
func (x *idler) ping() time.Duration {
	x.got = nil
	x.send(&wire.ClientHeartbeat{Frames: x.u.conn.sent}, &wire.ClientPing{T1: 1})
	rest := x.got[0].(*wire.ClientPong).Rest
	require.Equal(x.t, []wire.FrameType{wire.FrameClientPong}, x.take())
	return time.Duration(rest) * time.Millisecond
}

// doze returns an idler that has just begun to rest.
func doze(t *testing.T) *idler {
	x := newIdler(t)
	x.wait(2 * time.Second)
	require.Equal(t, 4*time.Second, x.ping())
	return x
}

func (x *idler) talk() {
	x.version++
	x.step(&wire.Update{DO: avatarID(0), Version: do.Version{Inc: 1, N: x.version}, Fields: x.values(2)})
}

// silent asks for the client's presence, as an AI does.
func (x *idler) silent() time.Duration {
	for _, m := range x.step(&wire.GetNetworkAddress{Context: 1}) {
		if a, ok := m.Body.(*wire.NetworkAddress); ok {
			return time.Duration(a.Silent) * time.Millisecond
		}
	}
	require.FailNow(x.t, "no answer")
	return 0
}

func TestOnlyAQuietClientMayRest(t *testing.T) {
	for name, c := range map[string]struct {
		prepare func(*idler)
		rest    time.Duration
	}{
		"quiet":             {func(*idler) {}, 4 * time.Second},
		"released client":   {func(x *idler) { x.u.reads &^= wire.ReadsRest }, 0},
		"has just heard":    {(*idler).talk, 0},
		"no heartbeat":      {func(x *idler) { x.s.cfg.Heartbeat = -1 }, 4 * time.Second},
		"short heartbeat":   {func(x *idler) { x.s.cfg.Heartbeat = 9 * time.Second }, 3 * time.Second},
		"shorter heartbeat": {func(x *idler) { x.s.cfg.Heartbeat = 6 * time.Second }, 0},
		"no linger":         {func(x *idler) { x.s.cfg.Linger = -1 }, 4 * time.Second},
		"short linger":      {func(x *idler) { x.s.cfg.Linger = 9 * time.Second }, 3 * time.Second},
		"shorter linger":    {func(x *idler) { x.s.cfg.Linger = 5 * time.Second }, 0},
		"waits for a call":  {func(x *idler) { x.u.ask(request{deadline: 1 << 62}) }, 0},
		"waits for a zone": {func(x *idler) {
			x.send(&wire.ClientAddInterest{Handle: 2, Parent: x.zone().Parent, Zones: []do.Zone{21}})
			x.wait(1500 * time.Millisecond)
		}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			x := newIdler(t)
			x.wait(2 * time.Second)
			c.prepare(x)
			require.Equal(t, c.rest, x.ping())
		})
	}
}

func TestRestingClientGetsNothingAndIsNotAway(t *testing.T) {
	x := doze(t)
	for range 30 {
		x.wait(4 * time.Second)
		require.Empty(t, x.got)
		require.False(t, x.u.toldAway)
		require.Equal(t, 4*time.Second, x.ping())
	}
}

func TestRestingClientThatDiesIsAwayAfterSixSeconds(t *testing.T) {
	x := doze(t)
	x.wait(6 * time.Second)
	require.False(t, x.u.toldAway)

	x.wait(500 * time.Millisecond)
	require.True(t, x.u.toldAway)
	require.Equal(t, 6500*time.Millisecond, x.silent())
}

func TestSilentClientIsAwayWithoutLinger(t *testing.T) {
	for reads, away := range map[wire.Reads]bool{wire.ReadsToken: true, 0: false} {
		x := newIdler(t)
		x.s.cfg.Linger, x.u.conn.keeps, x.u.reads = -1, false, reads
		x.wait(6500 * time.Millisecond)
		require.Equal(t, away, x.u.toldAway)
	}
}

func TestOutputEndsARest(t *testing.T) {
	x := doze(t)
	x.wait(3900 * time.Millisecond)
	x.talk()
	require.Equal(t, []wire.FrameType{wire.FrameClientUpdates, wire.FrameClientProbe}, x.take())

	// The client is not held to blame for its rest, only for not answering the probe.
	for range 36 {
		x.wait(100 * time.Millisecond)
		x.talk()
		require.Equal(t, []wire.FrameType{wire.FrameClientUpdates}, x.take())
	}
	x.talk()
	require.Empty(t, x.take())
}

// Accounts take 2.5 s of silence for a client that has crashed.
func TestAskingForPresenceEndsARest(t *testing.T) {
	x := doze(t)
	x.wait(3 * time.Second)
	require.Zero(t, x.silent())
	require.Equal(t, []wire.FrameType{wire.FrameClientProbe}, x.take())

	x.wait(2500 * time.Millisecond)
	require.Equal(t, 2500*time.Millisecond, x.silent())
	require.Empty(t, x.take())

	x.send(&wire.ClientHeartbeat{Frames: x.u.conn.sent})
	x.wait(200 * time.Millisecond)
	require.Equal(t, 200*time.Millisecond, x.silent())
}

func TestHeartbeatThatEndsARestMayBeUnderWay(t *testing.T) {
	x := doze(t)
	x.wait(4200 * time.Millisecond)
	require.Equal(t, 200*time.Millisecond, x.silent())
	require.Empty(t, x.take())
}
