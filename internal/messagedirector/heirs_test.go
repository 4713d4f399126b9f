package messagedirector

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// family is a mesh with one session, whose will names two heirs.
type family struct {
	*mesh
	agent, first, second, leader, bystander *meshNode

	session do.Channel
	heirs   []*meshNode
}

func (n *meshNode) agentChannel() do.Channel { return do.ControlOf(do.RoleClientAgent, n.node.id) }

func newFamily(t *testing.T) *family {
	w := newMesh(t, 1, 5)
	for _, n := range w.nodes {
		n.route(subscribe(n.agentChannel()))
	}
	w.settle()

	return &family{
		mesh: w, agent: w.nodes[0], first: w.nodes[1], second: w.nodes[2], leader: w.nodes[3], bystander: w.nodes[4],
		session: do.Session(do.NewID(0, 1, 1)), heirs: w.nodes[1:3],
	}
}

// write replaces the will by one with a number of interests.
func (w *family) write(interests int, otherwise ...wire.Message) {
	image := wire.SessionImage{Session: w.session.ID, Interests: make([]wire.InterestImage, interests)}
	will := wire.Message{From: w.session, Body: &wire.AdoptSession{Session: image, Otherwise: otherwise}}
	for _, n := range w.heirs {
		will.To = append(will.To, n.agentChannel())
	}
	will.To = append(will.To, w.agent.agentChannel())

	w.agent.route(subscribe(w.session), control(&wire.AddPostRemove{Key: w.session, Message: will}))
	w.settle()
}

// execute kills a node, and has the leader run its will. The registry's news of that overtakes the messages.
func (w *family) execute(victim *meshNode) {
	w.kill(victim)
	w.leader.node.execute(victim.node.id, "victim")
	for _, n := range w.nodes {
		delete(n.node.estates, victim.node.id)
	}
	w.settle()
}

// adoptions returns the number of interests of each will that a node was given.
func (w *family) adoptions(n *meshNode) (interests []int) {
	for _, m := range received(w.t, n.Participant) {
		if will, ok := m.Body.(*wire.AdoptSession); ok {
			interests = append(interests, len(will.Session.Interests))
		}
	}
	return interests
}

func TestOnlyHeirsHearOfNewInterests(t *testing.T) {
	w := newFamily(t)
	w.write(1)
	require.Zero(t, w.packetsTo(w.leader, func() { w.write(2) }))

	w.execute(w.agent)
	require.Equal(t, []int{2}, w.adoptions(w.first))
	require.Empty(t, w.adoptions(w.second))

	w.execute(w.first) // before it has written a will of its own
	require.Equal(t, []int{2}, w.adoptions(w.second))
}

func TestHeirThatIsBehindTakesTheWillThatItIsSent(t *testing.T) {
	w := newFamily(t)
	w.write(1)
	w.link(w.agent, w.first).stalled = true
	w.write(2, digest(1, zone20))

	w.execute(w.agent)
	require.Equal(t, []int{2}, w.adoptions(w.first))
}

func TestSessionWithoutLivingHeirsEndsByItsLastWill(t *testing.T) {
	w := newFamily(t)
	w.write(1, digest(1, w.bystander.agentChannel()))
	w.write(1, digest(2, w.bystander.agentChannel()))

	w.kill(w.first)
	w.kill(w.second)
	w.execute(w.agent)
	got := received(t, w.bystander.Participant)
	require.Equal(t, 2, number(got[len(got)-1]))
}
