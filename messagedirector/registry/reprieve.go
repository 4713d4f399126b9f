package registry

import (
	"slices"
	"time"
)

// ReprieveTime is how long the leader waits for a silent daemon that has the only copy of a shard.
const ReprieveTime = 30 * time.Second

// reprieve puts off the death of a daemon that may only be stalled. A death is final, and would cost the shard's
// memory. A daemon that wakes in time goes on with all of its objects and sessions.
type reprieve struct {
	inTouch  time.Duration // when the daemon last had a connection and a fresh lease
	excused  time.Duration // a lease after it last lacked one of them: its other connections need time to come back
	reported bool          // Reprieved was emitted for the present silence
}

// noteSilence records which daemons are out of touch.
func (k *Keeper) noteSilence() {
	for _, n := range k.nodes {
		if !k.connected(n) || !k.renews(n) {
			n.excused = k.now + k.lease
			continue
		}

		n.inTouch = k.now
		if k.now >= n.excused {
			n.reported = false
		}
	}
}

// reprieves reports whether the registrar refuses a request because it declares a daemon dead that is worth waiting
// for. It emits Reprieved the first time.
func (k *Keeper) reprieves(q Request) bool {
	n, link := k.find(q.Record.Node), k.view.Links[q.Record.Node]
	switch {
	case n == nil || n.State != Alive || q.Record.State != Dead:
		return false
	case !link.OnlyCopy || link.Closed || link.Unreachable || k.restarted(n):
		return false
	case k.now >= n.excused || k.now-n.inTouch >= ReprieveTime:
		return false
	}

	if !n.reported {
		n.reported = true
		k.emit(Reprieved{n.Record})
	}
	return true
}

// restarted reports whether a later daemon has the address of n. An open port then says nothing about n.
func (k *Keeper) restarted(n *node) bool {
	succeeds := func(o *node) bool { return o.Bus == n.Bus && o.Epoch > n.Epoch }
	return n.Bus != "" && slices.ContainsFunc(k.nodes, succeeds)
}
