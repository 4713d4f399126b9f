package stateserver

import (
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/rules/bypass"
	"github.com/otpd/otpd/wire"
)

// loans has the objects whose AIs send their steps straight to the agents. This file begins and ends loans, and
// reports.go handles what happens in between. "The bypass" in docs/development/consistency.md has the rules.
type loans struct {
	*env
	sets  *fieldSets
	waits *waits

	all     map[do.ID]*loan
	sweepAt int64

	batch   bypass.Batch // the reports of the present message
	batchAt int          // its index in the outbox
}

// loan lets an AI show values of one field that the State does not have yet. Their serials are at most bypass.MaxAhead
// ahead of the object's.
type loan struct {
	o      *object
	ai     do.Channel
	field  fields.Number
	number uint32 // as the AI has chosen it
	stage  loanStage
	paced  bool // as in wire.Set

	reported uint16 // the serial of the last report; 0: there was none
	silent   uint8  // sweeps since the last report, or since the recall
	routed   bool   // the owner's agent was told to send inputs to the AI, and has sent none here since

	blocks []*block // hold messages until the loan ends
}

// loanStage says how near a loan is to its end. It only rises.
type loanStage uint8

const (
	loanOpen      loanStage = iota
	loanRecalled            // the AI was asked to return it. Its reports still count
	loanOvertaken           // also, the State has used serials that steps may have, so viewers may have missed these
)

const (
	loanSweepEvery = int64(500 * time.Millisecond)
	// maxLoanSilence is after how many sweeps a loan is revoked. Unlike time, sweeps do not pass while the State
	// stalls.
	maxLoanSilence = 7
	// maxLentDepth limits the search among an object's ancestors, which each report repeats.
	maxLentDepth = 16
)

// loan returns the object's loan, or nil.
func (o *object) loan() *loan {
	if o.extra == nil {
		return nil
	}
	return o.extra.loan
}

// allows is the rule for which steps may bypass the State. It is asked before a loan begins, and at each report.
// paced is as in wire.Set.
func (ls *loans) allows(o *object, ai do.Channel, f *do.Field, paced bool) bool {
	switch {
	case f != o.class.lendable:
		return false
	case o.ai != ai, len(ls.resting) > 0 && ls.resting[ai] != nil: // the AI is being replaced
		return false
	case o.class.amongHidden && (!paced || o.mayBeHidden()): // level 6 allows a loan without paced
		return false
	}
	return o.place != nil && !o.hasWatchers() // steps go only to the location
}

// mayBeHidden reports whether an update can hide the object, which a step could overtake. That is so if the object or
// an ancestor has a hidden field, whatever its value, or if this State lacks an ancestor.
func (o *object) mayBeHidden() bool {
	for range maxLentDepth {
		if o.class.Marks().Has(fields.Hidden) {
			return true
		}
		if o.place == nil {
			return false
		}

		f := o.place.family
		if f.parent == nil { // games use well-known ids as roots without creating them
			return f.foreign || !f.id.IsWellKnown()
		}
		o = f.parent
	}
	return true
}

// answer completes the answer to an applied set that asks for a loan.
func (ls *loans) answer(done *wire.SetDone, o *object, ai do.Channel, set *wire.Set, out *wire.Outbox) {
	done.Lent = ls.lend(o, ai, set, out)
	if done.Lent && set.Paced {
		done.ReportEvery = uint16(ls.cfg.ReportInterval.Milliseconds())
	}
}

// lend reports whether it grants the loan that an applied set asks for. An AI also asks for a loan that it has, when it
// has lost track of the object's serial.
func (ls *loans) lend(o *object, ai do.Channel, set *wire.Set, out *wire.Outbox) bool {
	f, _ := fieldset.Lone(o.class.Class, set.Fields)
	switch l := o.loan(); {
	case f == nil, !ls.allows(o, ai, f, set.Paced):
		return false
	case l == nil && ls.isCarriedOff(o):
		return false
	case l == nil:
		ls.add(&loan{o: o, ai: ai, field: f.Number, number: set.Borrow, paced: set.Paced})
		return true
	case l.stage != loanOpen:
		return false
	case l.number != set.Borrow: // its return was lost with a link
		ls.revoke(l, out)
		return false
	default:
		l.silent = 0
		return true
	}
}

func (ls *loans) add(l *loan) *loan {
	ls.all[l.o.id] = l
	l.o.more().loan = l
	ls.note(l.o.id)
	return l
}

// recall asks the AI to return a loan, which may be nil.
func (ls *loans) recall(l *loan, stage loanStage, out *wire.Outbox) {
	if l == nil {
		return
	}

	if l.stage == loanOpen {
		l.silent = 0
		out.SendTo(l.ai, l.o.channel(), &wire.RecallLoan{DO: l.o.id})
	}
	l.stage = max(l.stage, stage)
}

// holdFor blocks a lent object until its loan has ended, if a message is about to change who runs or steers it. So the
// next AI or owner begins with all steps and inputs.
func (ls *loans) holdFor(m *wire.Message, out *wire.Outbox) {
	switch m.Body.(type) {
	case *wire.SetAI, *wire.ClaimObject, *wire.SetOwner:
	case *wire.DeleteFields: // from a session, it ends that session's inputs
		if m.From.Kind != do.KindSession {
			return
		}
	default:
		return
	}

	id := m.Body.Facts().DO
	if l := ls.all[id]; l != nil && ls.waits.lines[id] == nil {
		b := &block{ids: []do.ID{id}, until: untilReturned}
		ls.waits.block(b)
		ls.await(l, b, out)
	}
}

// await recalls a loan, and has a block last until it has ended.
func (ls *loans) await(l *loan, b *block, out *wire.Outbox) {
	ls.recall(l, loanRecalled, out)
	l.blocks = append(l.blocks, b)
	b.loans++
}

// holds reports whether messages wait until an object's loan ends. Reports and the return pass its line then, unless
// the object is blocked for another reason.
func (ls *loans) holds(id do.ID) bool {
	l, b := ls.all[id], ls.waits.blockOf(id)
	return l != nil && len(l.blocks) > 0 && (b == nil || b.until == untilReturned)
}

// returned ends a loan at its AI's word.
func (ls *loans) returned(from do.Channel, b *wire.ReturnLoan, out *wire.Outbox) {
	l := ls.all[b.DO]
	if l == nil || l.ai != from {
		return
	}

	o := l.o
	c, code, _ := ls.sets.check(o.class, b.Inputs)
	if code == wire.CodeOK && c.onlyInputs() && !bypass.Older(c.found[0].value, o.value(c.found[0].field.Slot)) {
		ls.sets.apply(o, b.Inputs, c, o.owner(), true, out)
	}

	ls.end(l, out)
	if l.stage == loanOvertaken || b.Loan != l.number || b.Serial != l.reported {
		ls.correct(l, out)
	}
}

// revoke ends a loan without waiting for its AI, and takes back the steps that were not reported. l may be nil.
func (ls *loans) revoke(l *loan, out *wire.Outbox) {
	if l != nil {
		ls.recall(l, loanRecalled, out)
		ls.end(l, out)
		ls.correct(l, out)
	}
}

// revokeAll revokes the loans for which gone returns true.
func (ls *loans) revokeAll(gone func(*loan) bool, out *wire.Outbox) {
	var ids []do.ID
	for id, l := range ls.all {
		if gone(l) {
			ids = append(ids, id)
		}
	}

	for _, id := range distinct(ids) {
		ls.revoke(ls.all[id], out)
	}
}

// end forgets a loan, and has the owner's inputs come to the State again.
func (ls *loans) end(l *loan, out *wire.Outbox) {
	o := l.o
	ls.forget(l)

	if input, _ := o.class.Inputs(); input != nil && o.owner().Kind == do.KindSession {
		out.SendTo(o.owner(), o.channel(), &wire.RouteInputs{DO: o.id, Last: bypass.LastInput(o.value(input.Slot))})
	}
}

// forget removes a loan, which may be nil, and tells nobody.
func (ls *loans) forget(l *loan) {
	if l == nil {
		return
	}

	delete(ls.all, l.o.id)
	l.o.extra.loan = nil
	ls.note(l.o.id)
	for _, b := range l.blocks {
		b.loans--
		if b.loans == 0 {
			ls.waits.unblock(b)
		}
	}
}

// correct publishes the field of a loan that has ended, with a serial that is newer than that of any step.
func (ls *loans) correct(l *loan, out *wire.Outbox) {
	o := l.o
	f := o.class.Field(l.field)
	if f == nil || o.value(f.Slot) == nil {
		return
	}

	set := fields.MapOf(fields.Pair{Number: f.Number, Value: slices.Clone(o.value(f.Slot))})
	c := checked{n: 1, any: f.Keywords, to: fieldset.Audience(f), latest: true, skips: bypass.MaxAhead}
	ls.sets.announce(o, set, c, o.channel(), l.ai, out)
}

// sweep revokes the loans of AIs that have fallen silent. Reports that wait in an object's line are no silence.
func (ls *loans) sweep(out *wire.Outbox) {
	if len(ls.all) == 0 || ls.now < ls.sweepAt {
		return
	}

	ls.sweepAt = ls.now + loanSweepEvery
	for id, l := range ls.all {
		if !ls.waits.busy(id) || ls.holds(id) {
			l.silent++
		}
	}
	ls.revokeAll(func(l *loan) bool { return l.silent >= maxLoanSilence }, out)
}

// appendOpen adds a loan to its object's image, as the message that a successor has to send.
func (ls *loans) appendOpen(img *wire.Image) {
	if l := ls.all[img.Entry.DO]; l != nil {
		img.Open = append(img.Open, wire.Message{
			To: []do.Channel{l.ai}, From: l.o.channel(), Body: &wire.RecallLoan{DO: l.o.id},
		})
	}
}

// goOnWith recalls a loan of the State before. It counts as overtaken, because that State's last updates may be lost.
func (ls *loans) goOnWith(o *object, ai do.Channel, out *wire.Outbox) {
	if o == nil {
		return
	}

	if f := bypass.Field(o.class.Class); f != nil {
		ls.recall(ls.add(&loan{o: o, ai: ai, field: f.Number}), loanOvertaken, out)
	}
}
