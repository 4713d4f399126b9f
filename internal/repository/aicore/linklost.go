package aicore

import (
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

var errLinkLost = fmt.Errorf("repository: %w", &wire.Error{Code: wire.CodeLinkLost})

// ownerChanged handles that a process has ended, or that partitions have a new owner. Messages to and from the old owner are
// lost: requests to it fail, objects of its partitions are in doubt until the new owner has said what it has, and watched
// zones are opened again.
func (a *AI) ownerChanged(b *wire.LinkLost) {
	if b.Dead && a.isWhole(b) {
		// The next daemon may have the world of this one: the objects are in doubt until it has said so.
		ended := *b
		ended.Dead, b = false, &ended
	}
	lost := func(w *repository.Write) bool { return lostWith(w, b) }
	if !b.Dead {
		a.reloads.doubtLinks(b)
	}
	a.reloads.doubtOtherStates(b, lost)
	a.reloads.withdraw(lost)
	a.Writes.Lose(errLinkLost, lost, func(w *repository.Waiter) bool { return b.Ends(w.To) })
	if len(b.Hosts) == 0 {
		return
	}
	a.Shards.Forget(b)
	a.askShards()
	if b.Holds(a.role.ai.ID) {
		a.role.claim()
	}
	a.lastWrites.linkLost(b)
	a.takeovers.lose()
	if b.Dead {
		a.reloads.endDead(b)
	}
	a.reloads.askHeld()
	a.reloads.ask(true)
	a.view.reopen()
}

// isWhole reports whether all partitions had the same end: that of the only daemon.
func (a *AI) isWhole(b *wire.LinkLost) bool {
	for p := range a.partitions + 1 { // there is partition 0, too
		if !b.Holds(do.NewID(do.Partition(p), 0, 0)) {
			return false
		}
	}
	return a.partitions > 0
}

// lostWith reports whether the write, or its answer, was lost with a link.
func lostWith(w *repository.Write, b *wire.LinkLost) bool {
	o := w.Lead()
	return o != nil && b.Ends(o.Channel())
}
