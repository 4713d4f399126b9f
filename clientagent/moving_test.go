package clientagent

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// noted is a Listener that tells when it is closed. A real one ends all connections then.
type noted struct {
	*transport.Memory
	closed chan struct{}
}

func (c noted) Close() error {
	close(c.closed)
	return c.Memory.Close()
}

// An agent that has handed its sessions over ends when their clients have read where to go.
func TestAgentWaitsForClientsToFollow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, err := messagedirector.New(messagedirector.Config{})
		require.NoError(t, err)
		listener := noted{transport.NewMemory(transport.PipeConfig{}), make(chan struct{})}
		self, next := do.NewID(0, 9, 9), do.NewID(0, 9, 10)
		a, err := NewAgent(AgentConfig{Config: Config{Instance: self}, Director: d, Listener: listener})
		require.NoError(t, err)
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- a.Run(ctx) }()
		synctest.Wait()

		schema := readSchema(t, "testdata/world.dc")
		other := d.Join("the next agent")
		defer other.Leave()
		other.Route([]wire.Message{
			{To: []do.Channel{do.Control(do.RoleDirector)}, Body: &wire.AddChannels{Channels: []do.Channel{do.ControlOf(do.RoleClientAgent, next)}}},
			{To: []do.Channel{do.Control(do.RoleClientAgent)}, Body: &wire.SchemaRecord{Version: 1, Text: schema.Text(), Partitions: 4}},
		})
		synctest.Wait()

		conn, err := listener.Dial(ctx)
		require.NoError(t, err)
		sum := schema.Fingerprint()
		_, err = conn.Write(wire.AppendFrame(nil, &wire.ClientHello{Schema: sum[:], Reads: wire.ReadsAll | wire.ReadsToken | wire.ReadsMoving}))
		require.NoError(t, err)
		synctest.Wait()

		go func() { // the next agent takes all
			var batch []wire.Message
			for {
				if _, err := other.Inbox().Wait(ctx, &batch); err != nil {
					return
				}
				for _, m := range batch {
					if take, ok := m.Body.(*wire.TakeSessions); ok {
						other.Route([]wire.Message{{To: []do.Channel{m.From}, Body: &wire.Done{Context: take.Context}}})
					}
				}
			}
		}()
		a.carryOut(func() {
			a.step(wire.Message{Body: &wire.MoveSessions{To: do.ControlOf(do.RoleClientAgent, next), Addr: "next:1", Most: 1}})
		})
		require.NoError(t, a.handOver(ctx))
		time.Sleep(time.Second) // in this bubble: the client has been told, and does not read
		stop()
		synctest.Wait()
		select {
		case <-listener.closed:
			t.Error("the client cannot read any more where its session is")
		default:
		}

		r := transport.NewReader(conn, wire.MaxFrame)
		frames, err := r.Next()
		require.NoError(t, err)
		last := wire.AppendFrame(nil, &wire.ClientMoving{To: "next:1"})
		require.Equal(t, last, frames[len(frames)-len(last):])
		require.NoError(t, conn.Close(0, ""))
		require.NoError(t, <-ended)
	})
}

// agentWithSchema returns an agent's core, and what gives it messages of another agent.
func agentWithSchema(t *testing.T) (s *State, schema *do.Schema, step func(wire.Body) []wire.Message) {
	s, err := New(Config{Instance: do.NewID(0, 9, 9)})
	require.NoError(t, err)
	var out wire.Outbox
	step = func(b wire.Body) []wire.Message {
		out.Reset()
		require.NoError(t, s.Step(wire.Message{From: do.ControlOf(do.RoleClientAgent, do.NewID(0, 9, 8)), Body: b}, &out))
		return out.Messages
	}
	schema = readSchema(t, "testdata/world.dc")
	step(&wire.Tick{Unix: int64(time.Hour)})
	step(&wire.SchemaRecord{Version: 1, Text: schema.Text(), Partitions: 4})
	return s, schema, step
}

// welcomed is the stream of a session that has only been sent its welcome. A session that moves without a stream is adopted.
var welcomed = wire.StreamImage{Sent: 1, Acked: 1}

// A late answer to a request of which the client has heard that it has none is not taken for that to another one. And for a moment the
// client may use rights that it has lost before.
func TestMovedSessionGoesOnWithItsRequestsAndRights(t *testing.T) {
	s, _, step := agentWithSchema(t)
	step(&wire.TakeSessions{Context: 1, Sessions: []wire.SessionImage{{
		Session: do.NewID(0, 1, 1), State: wire.StateEstablished, Reads: wire.ReadsMoving, Stream: wire.StreamImage{Sent: 1, Acked: 1, LastAsked: 7},
	}}})
	c := s.sessions.order[0]
	require.True(t, c.excused(do.NewID(1, 1, 1)))
	step(&wire.Tick{Unix: int64(time.Hour + s.cfg.History)})
	require.False(t, c.excused(do.NewID(1, 1, 1)))
	require.EqualValues(t, 7, c.lastAsked)
	require.EqualValues(t, 7, s.moving.image(c).Stream.LastAsked)
}

// What was said in the name of a session has arrived everywhere before another agent speaks for it.
func TestSessionsFallSilentBeforeTheyMove(t *testing.T) {
	s, _, step := agentWithSchema(t)
	session, next := do.NewID(0, 1, 1), do.ControlOf(do.RoleClientAgent, do.NewID(0, 9, 10))
	step(&wire.TakeSessions{Context: 1, Sessions: []wire.SessionImage{{
		Session: session, State: wire.StateEstablished, Reads: wire.ReadsMoving, Stream: welcomed,
	}}})
	step(&wire.MoveSessions{To: next, Most: 1})
	for _, m := range step(&wire.SendSessions{}) {
		require.NotContains(t, m.To, next)
	}
	require.Nil(t, s.sessions.byID[session])
	require.True(t, s.HandsOver())

	sent := step(&wire.SendSessions{})
	require.Len(t, sent, 1)
	require.Equal(t, session, sent[0].Body.(*wire.TakeSessions).Sessions[0].Session)

	step(&wire.Tick{Unix: int64(time.Hour) + takeWithin + sweepEvery})
	require.False(t, s.HandsOver(), "the other agent does not answer")
	require.Empty(t, step(&wire.SendSessions{}))
}

// What went out of a player's view while his session was on its way leaves as soon as the rest of the view is there, and not some time later.
func TestMovedSessionLeavesAtOnceWhatIsGone(t *testing.T) {
	s, schema, step := agentWithSchema(t)
	step(&wire.TakeSessions{Context: 1, Sessions: []wire.SessionImage{{
		Session: do.NewID(0, 1, 1), State: wire.StateEstablished, Reads: wire.ReadsMoving, Stream: welcomed,
		Known: []wire.KnownImage{{Alias: 1, DO: do.NewID(1, 1, 1), Class: schema.Class("Avatar").Number(), Seen: true}},
	}}})
	require.Zero(t, s.sessions.order[0].known.n)
}

// A session has got an object while it was on its way. The agent that takes it has heard what became of the object since, for others, and
// the owner gets that, too.
func TestOwnedObjectChangedMeanwhile(t *testing.T) {
	s, schema, step := agentWithSchema(t)
	var images []wire.SessionImage
	for n := range uint64(2) {
		images = append(images, wire.SessionImage{Session: do.NewID(0, 1, n+1), State: wire.StateEstablished, Reads: wire.ReadsMoving, Stream: welcomed})
	}
	step(&wire.TakeSessions{Context: 1, Sessions: images})
	asked := func(n uint64, version uint32) *wire.AskHeld {
		var out wire.Outbox
		e := wire.Entry{DO: do.NewID(1, 1, 1), Class: schema.Class("Avatar").Number(), Version: do.Version{Inc: 1, N: version}, Owner: do.Session(do.NewID(0, 1, n))}
		require.NoError(t, s.Step(wire.Message{To: []do.Channel{e.Owner}, Body: &wire.EnterOwner{Entry: e}}, &out))
		if len(out.Messages) == 0 {
			return nil
		}
		return out.Messages[0].Body.(*wire.AskHeld)
	}
	require.Nil(t, asked(1, 5))
	both := []do.Channel{do.Session(do.NewID(0, 1, 2)), do.Session(do.NewID(0, 1, 1))}
	require.Equal(t, &wire.AskHeld{Owners: both, DOs: []do.ID{do.NewID(1, 1, 1)}}, asked(2, 4))
	require.Len(t, s.sessions.order[0].owned, 1, "it may be the other way round")
	require.Nil(t, asked(2, 5))
	require.Len(t, s.sessions.order[1].owned, 1)
	require.Equal(t, &wire.AskHeld{Owners: both[:1], DOs: []do.ID{do.NewID(1, 1, 1)}}, asked(2, 4))
}

// An object was deleted while its owner's session was on its way, and nobody told the agent that takes the session.
func TestOwnedObjectWentMeanwhile(t *testing.T) {
	s, schema, step := agentWithSchema(t)
	avatar := do.NewID(1, 1, 1)
	asked := &wire.AskEntries{}
	for _, m := range step(&wire.TakeSessions{Context: 1, Sessions: []wire.SessionImage{{
		Session: do.NewID(0, 1, 1), State: wire.StateEstablished, Reads: wire.ReadsMoving, Stream: welcomed,
		Known: []wire.KnownImage{{Alias: 1, DO: avatar, Class: schema.Class("Avatar").Number(), Owned: true, Location: do.Location{Parent: do.NewID(1, 1, 2), Zone: 1}}},
	}}}) {
		if b, ok := m.Body.(*wire.AskEntries); ok {
			asked = b
		}
	}
	require.True(t, s.objects.byID[avatar].ownedBy(s.sessions.order[0]))
	require.Equal(t, []do.ID{avatar}, asked.DOs)
	step(&wire.ZoneEntries{Context: asked.Context})
	require.Empty(t, s.sessions.order[0].owned)
}

// The first post-remove of the next agent cancels those of the agent before. Without one, the game would hear that a session which lives has
// ended with that agent.
func TestAgentWithoutSchemaTakesOverTheLastHook(t *testing.T) {
	s, err := New(Config{Instance: do.NewID(0, 9, 9)})
	require.NoError(t, err)
	session := do.NewID(0, 1, 1)
	last := &wire.AddPostRemove{Key: do.Session(session), Message: wire.Message{Body: &wire.SendFields{}}}
	var out wire.Outbox
	require.NoError(t, s.Step(wire.Message{Body: &wire.TakeSessions{Context: 1, Sessions: []wire.SessionImage{{
		Session: session, State: wire.StateEstablished, Hooked: true, Orders: []wire.Message{{Body: last}}, Stream: welcomed,
	}}}}, &out))
	require.Contains(t, out.Messages, wire.Message{To: []do.Channel{do.Control(do.RoleDirector)}, From: s.self, Body: last})
	require.Same(t, last, s.sessions.order[0].orders()[0].Body, "it may move on")
}
