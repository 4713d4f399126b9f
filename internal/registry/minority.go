package registry

import (
	"time"

	"github.com/otpd/otpd/do"
)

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
