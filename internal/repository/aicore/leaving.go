package aicore

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// announceLeaveHook tells one State, or all, that this AI has OnBeforeLeave. A process that waits for its role does so
// when it gets that.
func (a *AI) announceLeaveHook(to do.Channel) {
	if a.HasLeaveHook() && a.Shards.Answered() && (a.role.taken || !a.role.wanted()) {
		a.send(to, &wire.LeaveHook{Turn: a.role.turn})
	}
}

// receiveAskLeave lets an object leave. If it is not here yet, the State will ask again.
func (a *AI) receiveAskLeave(from do.Channel, b *wire.AskLeave) {
	if o := a.Objects[b.DO]; o != nil && o.Runs && o.Version.Inc == b.Version.Inc {
		o.AskedToLeave(from)
	}
}

// receiveBarrier answers when this process has handled what a session has sent before.
func (a *AI) receiveBarrier(b *wire.Call) {
	in := &repository.Incoming{Context: b.Context, Caller: b.Caller, ID: b.DO, Field: b.Field}
	a.AfterRequests(b.Caller, a.Objects[b.DO], func() {
		reply := wire.CallReply{Context: in.Context, DO: in.ID, Field: in.Field}
		if a.uberdogs[in.ID] != nil {
			a.AnswerCall(in, reply)
			return
		}

		o := a.Objects[in.ID]
		if o == nil || !o.Runs { // the State then asks the next AI, which may have been passed the session's requests
			o, reply.Code = a.Absent(in.ID), wire.CodeNoObject
		}
		a.Writes.EmitReply(nil, in, reply, o)
	})
}

// noteRemoval is called with each request that a handler makes.
func (a *AI) noteRemoval(request wire.Body) {
	switch request.(type) {
	case *wire.DeleteRAM, *wire.Unload:
		a.NoteRemoval(request.Facts().DO)
	}
}
