package stateserver

import (
	"cmp"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/ledger"
	"github.com/otpd/otpd/wire"
)

// causes knows who has asked for the changes that the State is making, and begins their notes for the ledger.
type causes struct {
	env   *env
	calls *calls

	wanted   bool  // the schema has a ledger
	last     int64 // the time of the last note
	present  origin
	accounts recent[do.Channel, do.ID] // of sessions. An event reaches its handler without the account
}

// origin is a request, with what the notes of its changes have in common. Most requests never need that.
type origin struct {
	sender  do.Channel
	request wire.Body
	call    *call // that it answers; nil if it is not known

	shared wire.Note // with Tx, By and With; Tx is 0 until the first note
}

// turnTo is called when the State turns to a request.
func (cs *causes) turnTo(sender do.Channel, request wire.Body) {
	if _, bundle := request.(*wire.Bundle); bundle && request == cs.present.request {
		return // it has been checked, and is applied now
	}

	cs.present = cs.originOf(sender, request)
	if set, ok := request.(*wire.SetFields); ok && sender.Kind == do.KindSession && len(set.By) > 0 {
		cs.accounts.add(sender, set.By[0].Account, cs.env.now)
	}
}

// originOf has to be called while the call that a request answers is still open.
func (cs *causes) originOf(sender do.Channel, request wire.Body) origin {
	o := origin{sender: sender, request: request}
	if b, ok := request.(*wire.Bundle); ok && len(b.By) == 0 && len(b.Ops) > 0 {
		if last := &b.Ops[len(b.Ops)-1]; last.Kind == wire.OpReply {
			o.call = cs.calls.open[callKey{last.Caller, last.Reply.Context}]
		}
	}
	return o
}

// originOfPart returns the origin of a two-phase commit, which is the same in all participants.
func originOfPart(p *wire.Prepare) origin {
	o := origin{shared: wire.Note{Tx: ledger.Hash(p.Tx, 0), By: wire.CauseOf(&p.Bundle)}}
	for i := range p.Parts {
		o.involve(p.Parts[i].DO)
	}
	o.involveAll(&p.Bundle)
	return o
}

// involveParts gives the notes of a DBTransact all of its objects. A participant only keeps its own parts.
func involveParts(notes []wire.Note, p *wire.Prepare) {
	if len(notes) == 0 || len(p.Parts) == 0 {
		return
	}

	with := originOfPart(p).shared.With
	for i := range notes {
		notes[i].With = with
	}
}

// causeOf returns the cause that a request names, completed by what the State knows.
func (cs *causes) causeOf(o *origin) wire.Cause {
	cause := wire.CauseOf(o.request)
	switch b := o.request.(type) {
	case *wire.SetEach:
		cause.Handler = byTick
	case *wire.DeleteChildren:
		if b.Context == 0 { // the parent's State has sent it
			cause.Handler = cmp.Or(cause.Handler, withParent)
		}
	case *wire.Bundle:
		if isReset(b) {
			cause.Handler = cmp.Or(cause.Handler, "zone reset")
		}
	}

	if c := o.call; c != nil && c.field() != nil {
		cause.Handler = c.object.class.Name() + "." + c.field().Name
		cause.Caller, cause.Account = c.key.caller, c.asked.Account
	}
	if cause.Handler == "" {
		cause.Caller = o.sender
	}
	if account, known := cs.accounts.get(cause.Caller, cs.env.now); known {
		cause.Account = cmp.Or(cause.Account, account)
	}
	return cause
}

// byTick stands for the handler of the sets in a SetEach, which has no room for their causes.
const byTick = "tick"

// withParent stands for the handler of a deletion that follows from what happened to the object's parent.
const withParent = "by way of its parent"

// note begins a note about a change that a request makes now.
func (cs *causes) note(o *origin, kind wire.NoteKind, id do.ID, at do.Location) wire.Note {
	cs.last = max(cs.last+1, cs.env.now)
	if o.shared.Tx == 0 {
		o.shared.Tx = ledger.Hash(cs.env.cfg.Instance, uint64(cs.last)^uint64(cs.env.cfg.Epoch)<<40)
		o.shared.By = cs.causeOf(o)
		switch b := o.request.(type) {
		case *wire.Bundle:
			o.involveAll(b)
		case *wire.DeleteRAM:
			o.involve(b.DO)
		case *wire.DeleteChildren:
			o.involve(b.Parent)
		}
	}

	note := o.shared
	note.DO, note.Kind, note.Time, note.At = id, kind, cs.last, at
	if _, separate := o.request.(*wire.SetEach); separate {
		o.shared.Tx = 0
	}
	return note
}

// involveAll adds the objects of a bundle. Those of a reset have nothing to do with each other.
func (o *origin) involveAll(b *wire.Bundle) {
	if isReset(b) {
		return
	}

	for i := range b.Ops {
		if b.Ops[i].Kind != wire.OpZone {
			o.involve(b.Ops[i].DO)
		}
	}
	for i := range b.Rows {
		o.involve(b.Rows[i].DO)
	}
}

func (o *origin) involve(id do.ID) {
	if with := o.shared.With; len(with) <= ledger.MaxOthers && !id.IsZero() && !slices.Contains(with, id) {
		o.shared.With = append(with, id)
	}
}

// explain returns the notes for a write that the database does for one request. o is nil if it is not in memory.
func (cs *causes) explain(m *wire.Message, id do.ID, o *object) []wire.Note {
	if !cs.wanted {
		return nil
	}

	from := cs.originOf(m.From, m.Body)
	return cs.appendWhole(nil, &from, id, o)
}

// appendWhole appends the note for all that a write changes in a row, unless that is known to have no ledger.
func (cs *causes) appendWhole(notes []wire.Note, from *origin, id do.ID, o *object) []wire.Note {
	switch {
	case o == nil:
		return append(notes, cs.note(from, wire.NoteWhole, id, do.Location{}))
	case o.class.hasLedger:
		return append(notes, cs.note(from, wire.NoteWhole, id, o.location()))
	}
	return notes
}

// explain returns the notes for this State's rows in a recorded transaction.
func (ps *participant) explain(p *part) (notes []wire.Note) {
	if !ps.causes.wanted {
		return nil
	}

	from := originOfPart(&p.Prepare)
	for _, id := range p.ids {
		notes = ps.causes.appendWhole(notes, &from, id, ps.world.objects[id])
	}
	return notes
}

// field returns what was called, or the first field of a set under review. It is nil if the object is not known.
func (c *call) field() *do.Field {
	if c.object.class == nil {
		return nil
	}
	if c.set != nil {
		for n := range c.set.Fields.Numbers() {
			return c.object.class.Field(n)
		}
	}
	return c.object.class.Field(c.asked.Field)
}
