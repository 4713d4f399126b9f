package stateserver

import (
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/sys/agenda"
	"github.com/otpd/otpd/wire"
)

// A call succeeds only when the database has its stored changes. The State applies the bundle and answers the AI as
// usual, and holds only the reply. While the database is known to take no writes, it refuses such a bundle instead.

// storedBy calls yield with the class of each step that changes something stored: see persist.AtOnce and
// persist.MovesAtOnce. The steps must not be applied yet, and those of other States are left out.
func (s *State) storedBy(ops []wire.Op, yield func(*class)) {
	for i := range ops {
		op := &ops[i]
		if op.Kind == wire.OpCreate {
			if k := s.class(op.Class); k != nil && k.persistent && s.mine(op.DO) {
				yield(k)
			}
		} else if o := s.objects[op.DO]; o != nil && o.row() != nil && o.isStoredBy(op) {
			yield(o.class)
		}
	}
}

// isStoredBy reports whether a step changes something stored of an object that has a row.
func (o *object) isStoredBy(op *wire.Op) bool {
	switch op.Kind {
	case wire.OpSet, wire.OpUnset:
		return o.class.storesAtOnce(op.Fields)
	case wire.OpMove:
		return persist.MovesAtOnce(o.class.Class, o.location(), op.Location)
	case wire.OpDelete:
		return o.class.persistent
	}
	return false
}

// storesAtOnce reports whether a set has a field of which the database keeps each change.
func (k *class) storesAtOnce(set fields.Map) bool {
	for n := range set.Numbers() {
		if f := k.Field(n); f != nil && persist.AtOnce(f) {
			return true
		}
	}
	return false
}

// confirms reports whether a bundle changes something stored in this State, and somebody will be told that it has
// succeeded. The refusal is not nil if that answer could not be given in time.
func (s *State) confirms(b *wire.Bundle) (confirms bool, refusal *wire.Failed) {
	if len(b.Ops) < 2 {
		return false, nil
	}

	reply := &b.Ops[len(b.Ops)-1]
	if reply.Kind != wire.OpReply || reply.Reply.Code != wire.CodeOK {
		return false, nil
	}
	if c := s.calls.open[callKey{reply.Caller, reply.Reply.Context}]; c != nil && c.set != nil {
		return false, nil // a set under review is answered like any other set
	}

	s.storedBy(b.Ops, func(k *class) {
		confirms = true
		if refusal == nil && !reply.Final { // a refusal would leave a handler that has had an effect half done
			refusal = s.rows.mayConfirm(k.number)
		}
	})
	return confirms, refusal
}

// mayConfirm returns why a change of a class's row would not be written soon, or nil.
func (rs *rows) mayConfirm(class uint32) *wire.Failed {
	code, text := rs.mayCommit(class)
	switch {
	case code == wire.CodeOverload:
		return refused(code, text)
	case code != wire.CodeOK:
		return refused(code, "") // the database's own words are not for players
	case rs.isAway():
		return refused(wire.CodeAway, "")
	}
	return nil
}

// isAway reports whether the database is known to be away. A database role that moves is soon back, and so may be one
// whose answer was lost.
func (rs *rows) isAway() bool {
	if rs.now < rs.awayUntil || (rs.away.code == wire.CodeAway && rs.away.text != wire.NoDatabaseRole) {
		return true
	}

	_, behind := rs.lag()
	return rs.away.code != wire.CodeOK && behind >= int64(rs.cfg.AnswerTimeout)
}

// outageLasts is for how long a State believes the database role that the database is away. The role repeats that
// each second.
const outageLasts = int64(2500 * time.Millisecond)

// heardOfOutage handles the news that the database role sends to all States: a Failed while the database is away, and
// a Done when it is back. So a State knows of an outage before it has had anything to write.
func (rs *rows) heardOfOutage(b wire.Body) {
	if _, away := b.(*wire.Failed); away {
		rs.awayUntil = rs.now + outageLasts
		return
	}

	rs.awayUntil = 0
	rs.away = retry{}
}

// heldReply is the answer to a call whose changes are applied, and wait for the database.
type heldReply struct {
	agenda.Entry
	commit
	reply wire.CallReply
	rows  []*rowWriter // those whose images have it
}

func newHeldReply(caller do.Channel, reply wire.CallReply) *heldReply {
	h := &heldReply{reply: reply}
	h.commit = commit{request: request{From: caller, Context: reply.Context}, held: h}
	return h
}

// holdReply sends a reply when the database has all that some writers have gathered, or else an unknown outcome.
func (rs *rows) holdReply(h *heldReply, deadline int64, writers []*rowWriter, out *wire.Outbox) {
	rs.replies.Add(deadline, h)
	rs.commit(&h.commit, out, writers...)
	rs.lastCaller = h.From
}

// notStored is the text of a call whose changes are applied, and which cannot be confirmed.
const notStored = "its changes are applied, but the database has not stored them"

// release sends a held reply. The changes cannot be taken back, so no failure is a refusal.
func (rs *rows) release(h *heldReply, code wire.Code, out *wire.Outbox) {
	rs.replies.Remove(h)

	reply := h.reply
	if code != wire.CodeOK {
		reply.Code, reply.Text, reply.Result = wire.CodeUnknown, notStored, nil
		for _, w := range h.rows {
			rs.note(w.id)
		}
	}
	out.SendTo(h.From, rs.speaker(reply.DO), &reply)
}

// expireReplies gives up the replies whose calls have run out of time.
func (rs *rows) expireReplies(out *wire.Outbox) {
	for rs.replies.Due(rs.now) {
		rs.answer(&rs.replies.First().commit, 0, wire.CodeTimeout, "", out)
	}
}

// Replies let a busy database rest between two batches, so that it writes many calls together.
const (
	restFactor  = 10                           // a batch and the rest after it take so many times as long as the batch
	longestRest = int64(10 * time.Millisecond) // from the start of a batch, whatever Config.WriteInterval is
	fullBatch   = 64                           // so many replies wait for no rest
)

// expedite has the changes of a row written soon, for a reply. The database gets no rest if a handler waits for that
// reply, or if nobody else has called since the same caller's last call.
func (rs *rows) expedite(h *heldReply, w *rowWriter) {
	if w.group == nil {
		return
	}

	rs.awaited++
	if h.From.Kind != do.KindSession || h.From == rs.lastCaller || rs.awaited >= fullBatch {
		rs.urgent = true
	}
}

// noteRest is called when a batch has been answered.
func (rs *rows) noteRest(b *batch) {
	rs.restsUntil = b.sent + min(restFactor*(rs.now-b.sent), longestRest)
}
