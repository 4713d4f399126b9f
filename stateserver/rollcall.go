package stateserver

import (
	"slices"

	"github.com/otpd/otpd/wire"
)

// rollCall is an AskParts of the database role that waits for bundles. They may have been decided elsewhere, so that a part is yet to
// come from here. It is in no image, since the question is repeated.
type rollCall struct {
	asked    wire.AskParts
	promises []*promise
}

// partsAsked handles AskParts. What this State has yet to decide begins again, since it may wait for a write that waits for the roll call.
func (js *joints) partsAsked(b *wire.AskParts, out *wire.Outbox) {
	for _, j := range js.all {
		if j.share != nil && j.share.block.until == untilDecided && slices.ContainsFunc(j.bundle().Ops, setsFields) {
			js.postpone(j, out)
		}
	}
	if slices.ContainsFunc(js.rollCalls, func(c rollCall) bool { return c.asked == *b }) {
		return
	}
	js.rollCalls = slices.DeleteFunc(js.rollCalls, func(c rollCall) bool { return c.asked.Round != b.Round })
	if b.New { // word that the one before is gone may come later
		js.state.rows.partsUnheard()
	}
	c := rollCall{asked: *b}
	for _, p := range js.openPromises {
		if !p.over && p.share.stores && p.share.block.until == untilDecided {
			c.promises = append(c.promises, p)
		}
	}
	js.rollCalls = append(js.rollCalls, c)
}

// answerRollCalls answers those whose bundles are decided, or can only be decided by the database role.
func (js *joints) answerRollCalls(out *wire.Outbox) {
	open := func(p *promise) bool { return !p.over && !p.asksDatabase() }
	js.rollCalls = slices.DeleteFunc(js.rollCalls, func(c rollCall) bool {
		if slices.ContainsFunc(c.promises, open) {
			return false
		}
		js.state.rows.partsAgain(out)
		for _, p := range c.promises {
			if p.asksDatabase() {
				js.askAbout(p, out)
			}
		}
		out.SendTo(database, js.self, &wire.PartsSent{Round: c.asked.Round, Partition: c.asked.Partition})
		return true
	})
}

func setsFields(op wire.Op) bool { return op.Kind == wire.OpSet || op.Kind == wire.OpUnset }
