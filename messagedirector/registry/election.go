package registry

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
)

const (
	// Silence is how long a daemon may hear nothing of the registrar before it claims the registry.
	Silence = time.Second
	// Patience is how long the leader may be silent towards the arbiter.
	Patience = 1500 * time.Millisecond
	// ArbiterTime is how long the arbiter may take for a Verdict.
	ArbiterTime = time.Second

	// patienceBeaten is Patience for a daemon that has lost the registry to one that it does not hear. A busy machine must not let it
	// have that back, and declare all others dead.
	patienceBeaten = 4 * Patience
	// patienceClosed is Patience with a leader whose port is closed. A firewall can do that, too, so it is more than holdEvery.
	patienceClosed = Patience / 3
	holdEvery      = Patience / 6
	claimEvery     = Silence / 4
	voteTime       = 2 * ArbiterTime
)

// election is what a daemon knows of the arbiter.
type election struct {
	arbiter  bool
	question Output        // that is open
	posed    time.Duration // when the last one was
	held     time.Duration // when the last one was posed that confirmed this daemon
	back     time.Duration // no daemon is declared dead before: one lease after this one was last cut off, as from the arbiter
	lost     uint64        // the last election after which another daemon replaced this one
	refused  time.Duration // since when the arbiter knows of a leader that this daemon does not hear; 0: it does not
}

// Leads returns the election that this daemon has won, 0 if it does not lead.
func (k *Keeper) Leads() (election uint64) {
	if isDeputy(k.keeps) {
		return 0
	}
	return electionOf(k.keeps)
}

// beaten reports whether another daemon has taken the registry from this one, which has not heard it since.
func (k *Keeper) beaten() bool { return k.lost != 0 && k.lost >= electionOf(k.term) }

// confirmed reports whether this daemon leads, and the arbiter has said so lately.
func (k *Keeper) confirmed() bool { return k.Leads() != 0 && (!k.arbiter || k.now-k.held < Patience) }

// margin returns by how many the living daemons of which something is true outnumber the others.
func (k *Keeper) margin(is func(*node) bool) (margin int) {
	for _, n := range k.nodes {
		switch {
		case !n.Daemon || n.State != Alive || k.view.Links[n.Node].Left:
		case is(n):
			margin++
		default:
			margin--
		}
	}
	return margin
}

// quorum reports whether something is true of most daemons. Half of them are enough for a daemon that has a shard to serve.
func (k *Keeper) quorum(is func(*node) bool) bool {
	margin := k.margin(is)
	return margin > 0 || margin == 0 && k.view.Hosts
}

func (k *Keeper) votes(n *node) bool { return k.now < n.voted }

func (k *Keeper) count(v Vote) {
	switch n := k.find(v.Node); {
	case n != nil && n.State != Alive:
	case v.Against == k.own.Node:
		k.emit(End{ErrDead})
	case n != nil && v.Against.IsZero():
		n.voted = k.now + voteTime
	}
}

// succeeds reports whether the registrar has left or its port is closed, and this is the oldest of the other daemons.
// If all claimed at that moment, they would take the registry from each other.
func (k *Keeper) succeeds() bool {
	link := k.view.Links[k.holder]
	ended := link.Closed || (link.Left && !link.Connected) // while it is connected, it may still hold the registry
	return ended && !slices.ContainsFunc(k.nodes, func(n *node) bool {
		return n.Daemon && n.State == Alive && k.connected(n) && n.Epoch < k.own.Epoch
	})
}

// elect decides whether this daemon is the registrar, and asks the arbiter.
func (k *Keeper) elect() {
	if !k.arbiter {
		return
	}
	closed := k.succeeds()
	silent := k.keeps == 0 && (closed || k.Silent() >= Silence)
	olderVoter := func(n *node) bool { return n.State == Alive && k.votes(n) && n.Epoch < k.own.Epoch }
	switch deputy := (k.term + 1) | 1; {
	case k.keeps != 0 && k.now >= k.grace && !k.confirmed() && !k.quorum(k.renews):
		k.keeps = 0 // so that processes look for another daemon
	case !silent:
		k.refused = 0
	case k.votes(k.own) && k.quorum(k.votes) && !slices.ContainsFunc(k.nodes, olderVoter) && electionOf(afterDeputy(deputy)) == electionOf(k.term):
		k.keep(deputy)
	case k.refused != 0 && k.now-k.refused >= k.lease && !k.view.Hosts:
		k.emit(End{fmt.Errorf("another daemon leads, and does not answer: %w", ErrCut)})
	}
	switch since := k.now - k.posed; {
	case k.question != nil:
	case k.Leads() != 0 && since >= holdEvery:
		k.pose(k.hold())
	case k.Leads() != 0 || since < claimEvery && !closed || since < claimEvery/3 || !silent && !isDeputy(k.term):
	case k.beaten():
		k.pose(Claim{Patience: patienceBeaten})
	case closed:
		k.pose(Claim{patienceClosed, !k.listed})
	default:
		k.pose(Claim{Patience, !k.listed})
	}
}

func (k *Keeper) pose(question Output) {
	k.question, k.posed = question, k.now
	k.emit(question)
}

func (k *Keeper) verdict(v Verdict) {
	hold, holds := k.question.(Hold)
	k.question = nil
	switch {
	case v.Err != nil:
		k.back, k.refused = k.now+k.lease, 0
		if k.keeps == 0 && k.Silent() >= Silence && k.listed {
			k.own.voted = k.now + voteTime
			k.emit(Vote{Node: k.own.Node})
		}
	case v.Election == 0:
		k.resign()
		k.lost = max(k.lost, hold.Election)
		k.refused = cmp.Or(k.refused, k.now)
	case holds:
		k.held = k.posed
		k.bar(hold.Bars)
	case v.Election >= electionOf(k.term): // else the arbiter has gone back, or this answer is late
		if k.held = k.posed; k.Silent() > k.lease*5/6 || k.beaten() { // it may be dead for a majority, which needs time to take the registry back
			k.back = k.now + k.lease
		}
		last, heard := k.find(k.holder), k.heard
		if k.keep(max(v.Election<<deputyBits, afterDeputy(k.term))); last != nil { // it alone did not need another registrar to renew
			last.lapses = heard + k.lease
		}

		// Daemons that go on claiming because they have not heard of this one could make a majority against it.
		k.emit(Change{Position: k.at, Record: k.own.Record})
	}
}

// yield ends this node's term as the registrar because there is another one, and reports whether it has. A leader that the arbiter
// confirms outbids a deputy instead.
func (k *Keeper) yield(term uint64) bool {
	if next := afterDeputy(term); k.confirmed() && isDeputy(term) && electionOf(next) == k.Leads() {
		k.keep(next)
		return false
	}
	if electionOf(term) > electionOf(k.keeps) {
		k.lost = electionOf(k.keeps)
	}
	k.resign()
	return true
}

// A leader cannot tell daemons that have died from daemons that it is cut off from, and that are about to replace it. If both sides
// declared the other dead, the old leader's side could win a shard's row and then be dropped with the only copy. So the arbiter puts a
// death and an election in one order, and a leader in the minority lets the election come first.

// outvoteTime is how long daemons that have stopped hearing the leader may need to replace it.
const outvoteTime = Silence + claimEvery + ArbiterTime

// minority is whether most daemons are out of touch with this one.
type minority struct {
	unheard  bool          // they do not renew their leases
	unlinked bool          // they have no connection. If only this daemon is deaf, that comes later, and they hear it until then
	outvoted time.Duration // by when they have a leader of their own, if they live
}

func (k *Keeper) noteMinority() {
	unheard, unlinked := k.margin(k.renews) < 0, k.margin(k.connected) < 0
	if !k.unlinked && (unlinked || unheard && !k.unheard) {
		k.outvoted = k.now + outvoteTime
	}
	k.unheard, k.unlinked = unheard, unlinked
}

// mayBeOutvoted reports whether most daemons may be electing another leader.
func (k *Keeper) mayBeOutvoted() bool { return (k.unheard || k.unlinked) && k.now < k.outvoted }

// barred reports whether the arbiter keeps a daemon from elections, so that it can be declared dead. If not, the arbiter is asked to.
func (k *Keeper) barred(n *node) bool {
	if !k.arbiter || k.now < n.barred {
		return true
	}
	if n.accused = true; k.question == nil {
		k.pose(k.hold())
	}
	return false
}

// hold returns the leader's next question. The dead are named each time, because a bar runs out and they may only be cut off.
func (k *Keeper) hold() Hold {
	h := Hold{Election: k.Leads()}
	for _, n := range k.nodes {
		if n.accused || n.Daemon && n.State == Dead {
			h.Bars = append(h.Bars, n.Node)
		}
		n.accused = false
	}
	return h
}

// bar notes that the arbiter has barred daemons.
func (k *Keeper) bar(daemons []do.ID) {
	for _, id := range daemons {
		if n := k.find(id); n != nil {
			n.barred = k.posed + Patience
		}
	}
}
