package stateserver

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/messagedirector/natsserver"
	"github.com/otpd/otpd/wire"
)

// pair is a shard whose owners and standbys each have a node of their own, on a real bus.
type pair struct {
	t     testing.TB
	bus   *messagedirector.Node
	hub   *messagedirector.Director
	cfg   Config
	names uint64

	node   *messagedirector.Node // of the owner
	server *Server
	ended  chan error
}

// spare is a standby on its node.
type spare struct {
	*Standby
	name     do.ID
	director *messagedirector.Director
	node     *messagedirector.Node
	cancel   context.CancelFunc
}

func newPair(t testing.TB, schema *do.Schema) *pair {
	p := &pair{t: t, cfg: Config{Instance: do.WellKnown(1), Partitions: []do.Partition{1}, Epoch: 1, Schema: schema, NoDatabase: true}}
	var err error
	p.hub, err = messagedirector.New(messagedirector.Config{})
	require.NoError(t, err)
	p.bus, err = p.hub.Serve(t.Context(), messagedirector.BusConfig{
		StartServer: natsserver.Start, NodeConfig: messagedirector.NodeConfig{Name: "hub", Lease: 10 * time.Second},
	})
	require.NoError(t, err)
	t.Cleanup(func() { _ = p.bus.Close(context.Background()) })
	d, node := p.connect()
	server, err := NewServer(p.cfg, d.Join("state"), Options{})
	require.NoError(t, err)
	require.NoError(t, server.participant.Sync(t.Context()))
	p.run(server, node)
	return p
}

func (p *pair) connect() (*messagedirector.Director, *messagedirector.Node) {
	d, err := messagedirector.New(messagedirector.Config{})
	require.NoError(p.t, err)
	node, err := d.Connect(p.t.Context(), p.bus.URL(), messagedirector.NodeConfig{Name: "daemon", Lease: 10 * time.Second, Replaceable: true})
	require.NoError(p.t, err)
	p.t.Cleanup(func() { _ = node.Close(context.Background()) }) // the test may have killed it
	return d, node
}

func (p *pair) run(server *Server, node *messagedirector.Node) {
	ended := make(chan error, 1)
	p.server, p.node, p.ended = server, node, ended
	go func() { ended <- server.Run(p.t.Context()) }()
}

// spare starts a standby that is not attached.
func (p *pair) spare() *spare {
	p.names++
	s := &spare{name: do.WellKnown(100 + p.names)}
	s.director, s.node = p.connect()
	s.Standby = NewStandby(s.name, Config{Partitions: p.cfg.Partitions, NoDatabase: true}, s.director.Join("standby"), nil)
	ctx, cancel := context.WithCancel(p.t.Context())
	s.cancel = cancel
	go func() { _ = s.Run(ctx) }() // Promote tells of an error
	require.NoError(p.t, s.participant.Sync(ctx))
	return s
}

// protect returns a complete standby.
func (p *pair) protect() *spare {
	s := p.spare()
	p.fill(s)
	return s
}

func (p *pair) fill(s *spare) {
	require.NoError(p.t, p.server.Attach(p.t.Context(), s.name))
	require.Eventually(p.t, func() bool {
		all := p.server.Standbys()
		return all[len(all)-1].Complete
	}, time.Minute, time.Millisecond)
}

func (p *pair) promote(s *spare) {
	server, err := s.Promote(p.cfg.Epoch, Options{})
	require.NoError(p.t, err)
	p.run(server, s.node)
}

func (p *pair) kill() {
	p.node.Abandon()
	require.Error(p.t, <-p.ended)
	p.cfg.Epoch++
}

// While two processes send all the time, a shard's owner is killed or swapped again and again. Every event is heard once and in order, every
// set is answered once, and nobody is told that the shard was lost.
func TestFailoverIsOnlyAPause(t *testing.T) {
	t.Parallel()
	schema := readSchema(t, "testdata/world.dc")
	avatar := schema.Class("Avatar")
	name, say, secret := avatar.FieldByName("Name"), avatar.FieldByName("Say"), avatar.FieldByName("Secret")
	p := newPair(t, schema)
	elsewhere, _ := p.connect()
	street := do.Location{Parent: do.NewID(1, 1, 1), Zone: 20}
	avatars := []do.ID{do.NewID(1, 1, 2), do.NewID(1, 1, 3)}
	ais := []*peer{newPeer(t, p.hub, do.AI(do.WellKnown(7))), newPeer(t, elsewhere, do.AI(do.WellKnown(8)))}
	ais[0].send(do.ObjectChannel(street.Parent), &wire.Create{DO: street.Parent, Fields: fields.EmptyMap()})
	for _, id := range avatars {
		ais[0].send(do.ObjectChannel(id), &wire.Create{Context: 1, DO: id, Class: 1, Location: street, Fields: fieldsOf(name, `"Flippy"`)})
		require.IsType(t, &wire.Done{}, ais[0].until(func(wire.Message) bool { return true }).Body)
	}
	watcher := newPeer(t, elsewhere, do.At(street))
	require.NoError(t, watcher.p.Sync(t.Context()))

	var senders sync.WaitGroup
	stop, sent := make(chan struct{}), make([]int, len(ais))
	for i, ai := range ais {
		senders.Go(func() {
			for id := avatars[i]; ; time.Sleep(500 * time.Microsecond) { // the test has to keep up
				sent[i]++
				ai.send(do.ObjectChannel(id), &wire.SetFields{DO: id, Fields: fieldsOf(say, fmt.Sprintf(`"%d"`, sent[i]))})
				ai.send(do.ObjectChannel(id), &wire.SetFields{Context: uint32(sent[i]), DO: id, Fields: fieldsOf(secret, fmt.Sprint(sent[i]))})
				select {
				case <-stop:
					return
				default:
				}
			}
		})
	}
	for round := range 6 {
		s := p.protect()
		if round%2 == 0 {
			p.kill()
			p.promote(s)
			continue
		}
		old, node := p.server, p.node
		require.NoError(t, old.Pause(t.Context(), s.name))
		require.NoError(t, old.Resume(t.Context()))
		require.NoError(t, old.Pause(t.Context(), s.name))
		ended := p.ended
		p.promote(s)
		old.Retire()
		require.ErrorIs(t, <-ended, ErrHandedOver)
		require.NoError(t, node.Close(t.Context()))
	}
	close(stop)
	senders.Wait()

	notLost := func(m wire.Message) {
		if b, ok := m.Body.(*wire.LinkLost); ok {
			require.Empty(t, b.Hosts)
		}
	}
	for i, ai := range ais {
		answered := 0
		ai.until(func(m wire.Message) bool {
			if notLost(m); is[*wire.Done](m) {
				answered++
				require.Equal(t, uint32(answered), m.Body.(*wire.Done).Context)
			}
			return answered == sent[i]
		})
	}
	heard := map[do.ID]int{}
	watcher.until(func(m wire.Message) bool {
		if notLost(m); is[*wire.Update](m) {
			u := m.Body.(*wire.Update)
			heard[u.DO]++
			require.Equal(t, fieldsOf(say, fmt.Sprintf(`"%d"`, heard[u.DO])), u.Fields)
		}
		return heard[avatars[0]] == sent[0] && heard[avatars[1]] == sent[1]
	})
}

// The loss of a shard is announced when its last standby has gone, too.
func TestShardIsLostWithItsLastStandby(t *testing.T) {
	t.Parallel()
	p := newPair(t, readSchema(t, "testdata/world.dc"))
	ai := newPeer(t, p.hub, do.AI(do.WellKnown(7)))
	s, owner := p.spare(), p.node.ID()
	p.kill()
	require.Empty(t, ai.until(is[*wire.LinkLost]).Body.(*wire.LinkLost).Hosts)
	_, err := s.Promote(2, Options{})
	require.ErrorIs(t, err, ErrIncomplete)
	s.cancel()
	lost := ai.until(is[*wire.LinkLost]).Body.(*wire.LinkLost)
	require.True(t, lost.Node == owner && lost.Dead && lost.Holds(do.NewID(1, 1, 1)), "%v", lost)
	require.True(t, lost.Ends(do.ControlOf(do.RoleStateServer, p.cfg.Instance)), "participants ask nothing of a dead coordinator")
}

// Outputs wait for a silent standby until it is detached.
func TestOutputsWaitForTheStandby(t *testing.T) {
	t.Parallel()
	p := newPair(t, readSchema(t, "testdata/world.dc"))
	ai := newPeer(t, p.hub, do.AI(do.WellKnown(7)))
	s := p.protect()
	s.node.Abandon()
	id := do.NewID(1, 1, 1)
	ai.send(do.ObjectChannel(id), &wire.Create{Context: 1, DO: id, Fields: fields.EmptyMap()})
	require.Eventually(t, func() bool {
		return p.server.Counters().Objects == 1 && p.server.Standbys()[0].Silent > 300*time.Millisecond
	}, time.Minute, time.Millisecond)
	_, err := ai.p.Inbox().Take(&ai.batch)
	require.NoError(t, err)
	for _, m := range ai.batch {
		require.False(t, is[*wire.Done](m))
	}
	require.NoError(t, p.server.Detach(t.Context(), s.name))
	ai.until(is[*wire.Done])
	require.ErrorIs(t, p.server.Pause(t.Context(), s.name), ErrIncomplete)
}
