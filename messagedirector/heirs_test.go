package messagedirector

import (
	"math/rand/v2"
	"slices"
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

// confirms asks whether the will is safe, and reports whether the answer comes when the agent's patience has run out.
func (w *family) confirms() bool {
	return w.confirmsAfter(func() { w.agent.node.leaveBehind(w.agent.node.number) })
}

func (w *family) confirmsAtOnce() bool { return w.confirmsAfter(func() {}) }

func (w *family) confirmsAfter(meanwhile func()) bool {
	context := w.rand.Uint32() | 1
	w.agent.route(control(&wire.AddChannels{Context: context, Wills: []do.Channel{w.session}}))
	w.settle()
	meanwhile()

	return slices.ContainsFunc(received(w.t, w.agent.Participant), func(m wire.Message) bool {
		return m.Body.Facts().Context == context
	})
}

func (w *family) end() {
	w.agent.route(unsubscribe(w.session), control(&wire.ClearPostRemoves{Key: w.session}))
	w.settle()
}

func TestWhomAnOrderWaitsFor(t *testing.T) {
	for name, change := range map[string]func(*family){
		"an heir":                 func(w *family) { w.second.deaf = true },
		"a host":                  func(w *family) { hosting(w.bystander.Participant); w.settle() },
		"all, for other heirs":    func(w *family) { w.heirs = w.heirs[1:]; w.write(1) },
		"all, if no heir is left": func(w *family) { w.kill(w.first); w.kill(w.second) },
		"all, for a kick":         (*family).end,
	} {
		t.Run(name, func(t *testing.T) {
			w := newFamily(t)
			w.bystander.deaf = true
			w.write(1)
			require.True(t, w.confirms(), "a login does not wait for a bystander")

			change(w)
			require.False(t, w.confirms())

			w.second.deaf = false
			w.bystander.deaf = false
			require.True(t, w.confirms())
		})
	}
}

func TestLoginsWaitOnlyOnceForEachPauseOfABystander(t *testing.T) {
	w := newFamily(t)
	w.write(1)

	for range 2 {
		w.bystander.deaf = true
		require.False(t, w.confirmsAtOnce(), "its game may be about to use the session")
		require.True(t, w.confirms())
		require.True(t, w.confirmsAtOnce())

		w.bystander.deaf = false
		w.settle()
	}
}

func TestSessionIsAdoptedOnceThoughTheLeaderNeverHeardOfIt(t *testing.T) {
	w := newFamily(t)
	w.link(w.agent, w.leader).stalled = true
	w.write(1)
	w.write(2)
	require.True(t, w.confirms())

	w.execute(w.agent)
	require.Equal(t, []int{2}, w.adoptions(w.first))
	require.Empty(t, w.adoptions(w.second))

	w.execute(w.first)
	require.Equal(t, []int{2}, w.adoptions(w.second))
}

func TestHeirThatIsBehindBringsNoSessionBack(t *testing.T) {
	w := newFamily(t)
	w.write(1)
	w.link(w.agent, w.first).stalled = true
	w.end()

	w.execute(w.agent)
	require.Empty(t, w.adoptions(w.first))
}

// The agent's daemon is declared dead but still runs, and the heirs have not heard of that from the registry.
func TestNoOrderIsAcknowledgedAfterTheWillWasRun(t *testing.T) {
	w := newFamily(t)
	w.write(1)
	w.leader.bury(w.agent)
	w.leader.node.execute(w.agent.node.id, "agent")
	w.settle()

	w.write(2)
	require.False(t, w.confirms())
}

func TestKickReachesALoginOfWhichItsDaemonHasNotHeard(t *testing.T) {
	w, account := newFamily(t), do.Account(do.NewID(1, 1, 2))
	w.link(w.agent, w.bystander).stalled = true
	w.agent.route(subscribe(w.session, account))
	w.settle()
	kicks := func(by *meshNode, to do.Channel, reason wire.Reason) int {
		by.route(wire.Message{To: []do.Channel{to}, Body: &wire.Eject{Reason: reason}})
		w.settle()
		return len(received(t, w.agent.Participant))
	}

	require.Equal(t, 1, kicks(w.bystander, account, wire.ReasonKicked))
	require.Equal(t, 1, kicks(w.bystander, w.session, wire.ReasonLoggedInElsewhere))
	require.Equal(t, 1, kicks(w.leader, account, wire.ReasonKicked), "from a daemon that has heard")
	require.Zero(t, kicks(w.bystander, account, wire.ReasonLoggedInElsewhere), "each login sends this")
}

// Links stall and recover at random, while the session changes its interests and its heirs. Then its agent dies.
func TestOneHeirAdoptsAllThatWasAcknowledged(t *testing.T) {
	for seed := range uint64(200) {
		w := newFamily(t)
		w.rand = rand.New(rand.NewPCG(seed, 0))
		others := w.nodes[1:]
		acknowledged := 0
		for i := range 1 + w.rand.IntN(6) {
			l := w.link(w.agent, others[w.rand.IntN(len(others))])
			l.stalled = !l.stalled
			if w.rand.IntN(4) == 0 {
				order := w.rand.Perm(len(others))
				w.heirs = []*meshNode{others[order[0]], others[order[1]]}
			}

			w.write(i + 1)
			if w.confirms() {
				acknowledged = i + 1
			}
		}

		w.execute(w.agent)
		var adopted []int
		for _, n := range others {
			adopted = append(adopted, w.adoptions(n)...)
		}
		require.Len(t, adopted, 1, "seed %d", seed)
		require.GreaterOrEqual(t, adopted[0], acknowledged, "seed %d", seed)
	}
}
