package clientagent

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// gallery is an agent with the default backlog, and one session that reads only when it is told to.
type gallery struct {
	t       *testing.T
	s       *State
	u       *session
	version uint32 // of the avatar that the session sees
}

func newGallery(t *testing.T) *gallery {
	s, ids := fanned(t, 1)
	s.cfg.Backlog, s.output.backlog = 1<<20, 1<<20
	g := &gallery{t: t, s: s, u: s.sessions.byID[ids[0]], version: 1}
	g.read(g.u.conn.pending)
	return g
}

// step handles a message as if it came for the zone, and flushes.
func (g *gallery) step(b wire.Body) []wire.Message {
	var out wire.Outbox
	require.NoError(g.t, g.s.Step(wire.Message{To: []do.Channel{do.At(g.zone())}, From: do.AI(avatarID(0)), Body: b}, &out))
	g.s.Flush(func(*Out) {})
	return out.Messages
}

func (g *gallery) zone() do.Location { return do.Location{Parent: do.NewID(1, 1, 1), Zone: 20} }

func (g *gallery) read(n int) []wire.Message {
	return g.step(&wire.SessionDrained{Session: g.u.id, Pending: uint32(max(0, g.u.conn.pending-n))})
}

// values returns fields of about n bytes. The agent does not check what States send.
func (g *gallery) values(n int) fields.Map {
	class, half := g.s.schema.current.Class("Avatar"), fields.AppendString(nil, strings.Repeat("x", n/2))
	return fields.MapOf(fields.Pair{Number: class.FieldByName("Name").Number, Value: half}, fields.Pair{Number: class.FieldByName("Motto").Number, Value: half})
}

func (g *gallery) update(n int) {
	g.version++
	g.step(&wire.Update{DO: avatarID(0), Version: do.Version{Inc: 1, N: g.version}, Fields: g.values(n)})
}

func (g *gallery) entry(i, n int) wire.Entry {
	return wire.Entry{
		DO: avatarID(i), Class: g.s.schema.current.Class("Avatar").Number(), Version: do.Version{Inc: 1, N: g.version}, Location: g.zone(), Fields: g.values(n),
	}
}

func TestLargeFramesForASilentClientAreBounded(t *testing.T) {
	const size = 1_200_000
	for name, round := range map[string]func(g *gallery, i int){
		"updates": func(g *gallery, _ int) { g.update(size) },
		"objects that come and go": func(g *gallery, i int) {
			e := g.entry(1+i, size)
			g.step(&wire.EnterLocation{Entry: e})
			g.step(&wire.Deleted{DO: e.DO, Version: do.Version{Inc: 1, N: 2}})
		},
	} {
		g := newGallery(t)
		round(g, 0)
		require.False(t, g.u.conn.paused, name)
		for i := range 20 {
			round(g, 1+i)
		}
		require.True(t, g.u.conn.paused, name)
		require.False(t, g.u.ended, name)
		require.Less(t, g.u.conn.waiting(), 8<<20, name)
	}
}

// Updates take half of the client's link, so twice the backlog piles up while it reads its view.
func TestSlowClientCatchesUpWithALargeViewAfterOnePause(t *testing.T) {
	g := newGallery(t)
	for !g.u.conn.paused {
		g.update(50_000)
	}
	for _, m := range g.read(g.u.conn.pending) {
		if ask, ok := m.Body.(*wire.GetZonesObjects); ok {
			g.step(&wire.ZonesObjects{Context: ask.Context, Parent: ask.Parent, Last: true, Entries: []wire.Entry{g.entry(0, 2e6), g.entry(1, 2e6)}})
		}
	}
	require.Greater(t, g.u.conn.pending, int(4e6))
	for g.u.conn.pending > 0 {
		g.update(50_000)
		g.read(100_000)
	}
	require.EqualValues(t, 1, g.s.Stats().Pauses)
	require.Zero(t, g.u.conn.allowed)
}

func TestClientCanComeBackToAViewAboveWhatIsKeptOtherwise(t *testing.T) {
	g := newGallery(t)
	g.u.conn.keeps = true
	for i := range 10 {
		g.step(&wire.EnterLocation{Entry: g.entry(1+i, 2e6)})
	}
	g.read(g.u.conn.pending)
	g.update(10)
	require.True(t, g.u.conn.keeps)

	for range 20 {
		g.update(1e6)
		g.read(g.u.conn.pending)
	}
	require.False(t, g.u.conn.keeps, "it never acknowledges")
}
