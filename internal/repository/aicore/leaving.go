package aicore

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// announceLeaveHook tells one State, or all, that this AI wants to be asked. A process that waits for its role does so
// when it gets that.
func (a *AI) announceLeaveHook(to do.Channel) {
	if a.HasLeaveHook() && a.Shards.Answered() && (a.role.taken || !a.role.wanted()) {
		a.send(to, &wire.LeaveHook{Turn: a.role.turn})
	}
}

// receiveAskLeave lets an object leave. If it is not here yet, the State will ask again.
func (a *AI) receiveAskLeave(b *wire.AskLeave) {
	if o := a.Objects[b.DO]; o != nil && o.Runs && o.Version.Inc == b.Version.Inc {
		o.AskedToLeave()
	}
}
