package aicore

import (
	"errors"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// leaveProtocol is the first bus protocol whose States ask an AI before a player's object leaves.
const leaveProtocol = 5

var errNoLeaveHook = errors.New("repository: this daemon is too old to run OnBeforeLeave at a logout: upgrade it")

// announceLeaveHook tells one State, or all, that this AI wants to be asked. A process that waits for its role does so
// when it gets that.
func (a *AI) announceLeaveHook(to do.Channel) {
	switch {
	case !a.HasLeaveHook() || (a.role.wanted() && !a.role.taken):
	case a.Shards.Since(leaveProtocol):
		a.send(to, &wire.LeaveHook{Turn: a.role.turn})
	case a.Shards.Before(leaveProtocol) && !a.warnedOfLeaveHook:
		a.warnedOfLeaveHook = true
		a.Report(errNoLeaveHook)
	}
}

// receiveAskLeave lets an object leave. If it is not here yet, the State will ask again.
func (a *AI) receiveAskLeave(b *wire.AskLeave) {
	if o := a.Objects[b.DO]; o != nil && o.Runs && o.Version.Inc == b.Version.Inc {
		o.AskedToLeave()
	}
}

// forDaemon leaves out of a game's own message what an older daemon could not decode.
func (a *AI) forDaemon(b wire.Body) wire.Body {
	deletion, ok := b.(*wire.DeleteRAM)
	if !ok || !deletion.Logout || a.Shards.Since(leaveProtocol) {
		return b
	}

	older := *deletion
	older.Logout = false
	return &older
}
