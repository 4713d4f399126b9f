package messagedirector

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

func cell(parent, zone int) do.Channel {
	return do.At(do.Location{Parent: do.NewID(1, 1, uint64(parent)), Zone: do.Zone(zone)})
}

func unsubscribe(channels ...do.Channel) wire.Message {
	return control(&wire.RemoveChannels{Channels: channels})
}

func stepAt(c do.Channel) wire.Message {
	return wire.Message{To: []do.Channel{c}, Body: &wire.Steps{Steps: []wire.Step{{Serial: 1}}}}
}

func (n *meshNode) endPeriod() { n.director.still(n.node.endPeriod) }

func TestOnlySendersHearOfAChangeOfCell(t *testing.T) {
	w := newMesh(t, 1, 5)
	agent, host, standby := w.nodes[0], w.nodes[1], w.nodes[2]
	game, bystander := w.nodes[3], w.nodes[4]
	hosting(host.Participant)
	standby.route(subscribe(wire.StandbyChannel(1)))
	hears := func(n *meshNode, parent int) bool {
		view := []do.Channel{cell(parent, 1), do.Children(cell(parent, 1).ID)}
		return w.packetsTo(n, func() { agent.route(subscribe(view...), unsubscribe(view...)) }) > 0
	}

	for range 3 {
		game.route(stepAt(cell(1, 9)))
		for _, n := range w.nodes {
			n.endPeriod()
		}

		require.True(t, hears(host, 1))
		require.True(t, hears(standby, 1))
		require.True(t, hears(game, 1))
		require.False(t, hears(game, 2), "another map")
		require.False(t, hears(bystander, 1))
	}

	standby.route(unsubscribe(wire.StandbyChannel(1)))
	standby.endPeriod()
	game.endPeriod()
	require.False(t, hears(standby, 1), "it has resigned")
	require.False(t, hears(game, 1), "its map is quiet")
}

func TestStepsGoOnlyToTheirViewers(t *testing.T) {
	w := newMesh(t, 1, 3)
	game, agent, bystander := w.nodes[0], w.nodes[1], w.nodes[2]
	agent.Participant.ReadSteps()
	agent.route(subscribe(cell(1, 1)))
	step := func() { game.route(stepAt(cell(1, 1))) }
	w.packetsTo(agent, step) // the first one is missed

	require.Zero(t, w.packetsTo(bystander, step))
	require.Len(t, received(t, agent.Participant), 1)

	game.endPeriod()
	game.endPeriod()
	w.settle()
	agent.route(unsubscribe(cell(1, 1)))
	w.packetsTo(agent, step)
	require.Zero(t, w.packetsTo(agent, step), "the agent has left while the game did not follow")
}

func TestAnyNodeReachesALocationWithItsFirstMessage(t *testing.T) {
	w := newMesh(t, 1, 3)
	tool, agent, bystander := w.nodes[0], w.nodes[1], w.nodes[2]
	agent.route(subscribe(zone20))

	require.NotZero(t, w.packetsTo(bystander, func() { tool.route(digest(1, zone20)) }), "it may have subscribed")
	require.Zero(t, w.packetsTo(bystander, func() { tool.route(digest(2, zone20)) }))
	require.Equal(t, []int{1, 2}, numbers(received(t, agent.Participant)))
	require.Empty(t, received(t, bystander.Participant))
}

// opening is a node's subscription to a cell.
type opening struct {
	cell    do.Channel
	context uint32
	open    bool  // it is acknowledged
	owed    []int // what the shard has published there since, and has not arrived
}

// town is a mesh in which each node watches one cell after the other, and one of them has the shard.
type town struct {
	*mesh
	owner    *meshNode
	openings map[*meshNode]*opening
	count    int // of contexts and publications
	checked  int
}

func (w *town) anyCell() do.Channel { return cell(w.rand.IntN(3), w.rand.IntN(2)) }

// other returns a living node that may get the shard.
func (w *town) other() *meshNode {
	for {
		if n := w.nodes[w.rand.IntN(len(w.nodes))]; !n.dead && n != w.owner {
			return n
		}
	}
}

// publish has the shard send an update or a report to a cell.
func (w *town) publish() {
	w.count++
	m := wire.Message{To: []do.Channel{w.anyCell()}, Body: &wire.Update{Serial: uint16(w.count)}}
	if w.rand.IntN(2) == 0 {
		m.Body = &wire.Steps{Steps: []wire.Step{{Serial: uint16(w.count)}}, Stored: true}
	}
	w.owner.route(m)

	for n, o := range w.openings {
		if n != w.owner && !n.dead && o.open && o.cell == m.To[0] {
			o.owed = append(o.owed, w.count)
		}
	}
}

func (w *town) read() {
	for n, o := range w.openings {
		for _, m := range received(w.t, n.Participant) {
			switch b := m.Body.(type) {
			case *wire.ChannelsAdded:
				o.open = o.open || b.Context == o.context
			case *wire.Update:
				if i := slices.Index(o.owed, int(b.Serial)); i >= 0 {
					o.owed = slices.Delete(o.owed, i, i+1)
					w.checked++
				}
			}
		}
	}
}

// play has nodes change cells, send steps and end periods, while some packets arrive.
func (w *town) play() {
	for _, n := range w.nodes {
		switch o, dice := w.openings[n], w.rand.IntN(12); {
		case n.dead:
		case dice == 0:
			n.route(stepAt(w.anyCell()))
		case dice < 3:
			n.endPeriod()
		case dice < 5 && (o == nil || (o.open && len(o.owed) == 0)):
			if o != nil {
				n.route(unsubscribe(o.cell))
			}
			w.count++
			o = &opening{cell: w.anyCell(), context: uint32(w.count)}
			w.openings[n] = o
			n.route(control(&wire.AddChannels{Context: o.context, Channels: []do.Channel{o.cell}}))
		}
	}

	w.stir()
	w.read()
	w.publish()
}

// protect returns a new standby, once all nodes have acknowledged it.
func (w *town) protect() *meshNode {
	n := w.other()
	n.route(subscribe(wire.StandbyChannel(1)))
	number := n.node.number
	for slices.ContainsFunc(n.node.peers, func(p *peer) bool { return p.acked < number }) {
		w.play()
	}
	return n
}

// hearOwner delivers all that the owner has sent.
func (w *town) hearOwner() {
	for _, l := range w.links {
		for more := l.from == w.owner; more; {
			more = w.carry(l)
		}
	}
}

// killOwner first delivers what the owner has published, which a standby would send again.
func (w *town) killOwner() {
	w.hearOwner()
	w.kill(w.owner)
	delete(w.openings, w.owner)
}

func (w *town) host(n *meshNode) {
	w.owner = n
	hosting(n.Participant)
	n.route(unsubscribe(wire.StandbyChannel(1)))
	for range 6 {
		w.publish()
	}
}

// Once an opening is acknowledged, its node gets all that the shard publishes there, wherever the shard is by then.
func TestOpeningsStayExactAmongManyNodes(t *testing.T) {
	for seed := range uint64(4) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			w := &town{mesh: newMesh(t, seed, 24), openings: map[*meshNode]*opening{}}
			w.host(w.other())
			w.hearOwner() // an opening waits only for the hosts that its node knows

			move := func() {
				standby := w.protect()
				w.owner.route(control(&wire.RemoveRanges{Ranges: rangesOf([]do.Partition{1})}))
				w.host(standby)
			}
			failOver := func() {
				standby := w.protect()
				w.killOwner()
				w.host(standby)
			}
			restart := func() {
				w.settle() // an opening that overlaps the restart is repeated after LinkLost
				w.killOwner()
				w.host(w.other())
				w.settle()
			}
			for _, change := range []func(){move, failOver, restart, failOver, move, move, restart} {
				for range 10 {
					w.play()
				}
				change()
			}

			w.read()
			for _, o := range w.openings {
				require.True(t, o.open)
				require.Empty(t, o.owed)
			}
			require.Greater(t, w.checked, 100)
		})
	}
}
