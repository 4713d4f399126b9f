package clientagent

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// operation opens, changes or closes an interest. It is answered by exactly one DONE.
type operation struct {
	t        *session
	h        *handle
	context  uint32     // the client's context
	asker    do.Channel // the member of the cluster that has asked; zero if the client did
	askerCtx uint32
	waits    int // number of openings that have to end before the answer
	answered bool
	anew     bool // belongs to no interest, and shows a resumed session its whole view
}

// ended reports whether nobody waits for the operation. Those of a session that has come from another agent may have been answered there,
// and go on until their interest is loaded again.
func (op *operation) ended() bool { return op.answered && (op.h == nil || op.h.op != op) }

// finish answers an operation. A paused client gets the answer after it was shown its view.
func (op *operation) finish(code wire.Code, text string) {
	switch {
	case op.anew:
		op.caughtUp()
		return
	case code == 0 && op.t.conn.paused:
		op.answerAsker(op.h.number)
		return
	}
	if op.h.op == op {
		op.h.op = nil
	}
	if op.t.arriving {
		op.t.env.loaded = append(op.t.env.loaded, op.t)
	}
	op.answer(op.h.number, code, text)
}

// answer sends DONE to the member of the cluster that has asked, and to the client (rule 108).
func (op *operation) answer(number uint16, code wire.Code, text string) {
	if op.answered {
		return
	}
	op.answered = true
	op.t.env.stats.InterestsDone++
	op.answerAsker(number)
	op.t.conn.send(&wire.ClientInterestDone{Context: op.context, Handle: number, Code: code, Text: text})
}

// answerAsker sends DONE to the member of the cluster that has asked, if there is one.
func (op *operation) answerAsker(number uint16) {
	if !op.asker.IsZero() {
		op.t.changeWill()
		op.t.env.acknowledge(op.asker, op.t.channel, &wire.SessionInterestDone{Context: op.askerCtx, Handle: number})
		op.asker = do.Channel{}
	}
}

// caughtUp ends what interests.resume began: the client was shown its whole view.
func (op *operation) caughtUp() {
	t := op.t
	if op.answered || t.conn.paused {
		return // paused again
	}
	op.answered = true
	for _, h := range slices.Clone(t.handles) {
		if h.op != nil && h.op.waits == 0 {
			h.op.finish(0, "")
		}
	}
	if t.catchingUp = false; !t.arriving {
		t.sendHeldReplies()
	}
	if t.reads&wire.ReadsCaughtUp != 0 {
		t.conn.send(&wire.ClientCaughtUp{Missed: t.missed})
	}
	t.missed = 0
}

// supersede answers the operation of an interest before the next one begins (rule 116).
func (h *handle) supersede() {
	if h.op != nil {
		h.op.finish(wire.CodeClosed, "superseded")
	}
}
