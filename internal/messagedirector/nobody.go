package messagedirector

import (
	"math"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// Nobody returns the answer to a request that no participant receives, if the sender would otherwise wait for its deadline:
// requests to a session or to the sessions of an account, calls to the owner of an object, calls to an UberDOG, requests to the database
// role while it moves, and the question who has a role. An agent listens as long as the session lives, and a process as long
// as it serves. All other requests go to channels where somebody listens, or will again.
func Nobody(m *wire.Message) (answer wire.Message, ok bool) {
	if len(m.To) != 1 || m.From.IsZero() {
		return answer, false
	}
	switch m.To[0].Kind {
	case do.KindSession, do.KindAccount:
		if b, ok := m.Body.(*wire.Call); ok {
			return ownerGone(m.To[0], b), true
		}
		context := m.Body.Facts().Asked()
		if context == 0 {
			return answer, false
		}
		answer.Body = &wire.Failed{Context: context, Of: m.Body.Type(), Code: wire.CodeGone, Text: "no such session"}
	case do.KindUberDOG:
		b, ok := m.Body.(*wire.Call)
		if !ok {
			return answer, false
		}
		answer.Body = &wire.CallReply{Context: b.Context, DO: b.DO, Field: b.Field, Code: wire.CodeNoAI, Text: "no process serves this UberDOG"}
	case do.KindAI:
		b, ok := m.Body.(*wire.TakeRole)
		if !ok {
			return answer, false
		}
		answer.Body = &wire.Failed{Context: b.Context, Of: b.Type(), Code: wire.CodeNoAI}
	case do.KindControl:
		context := m.Body.Facts().Asked()
		if context == 0 || m.To[0] != databaseRole {
			return answer, false
		}
		answer.Body = &wire.Failed{Context: context, Of: m.Body.Type(), Code: wire.CodeAway, Text: wire.NoDatabaseRole}
	default:
		return answer, false
	}
	answer.To, answer.From = []do.Channel{m.From}, do.Control(do.RoleDirector)
	return answer, true
}

// Unserved returns what becomes of an event or call to an UberDOG that nobody serves: a state server keeps it if another process is
// about to take the place of the one that did.
func (t *Table) Unserved(m *wire.Message) (kept wire.Message, ok bool) {
	if len(m.To) != 1 || m.To[0].Kind != do.KindUberDOG || m.From.IsZero() || len(t.exact.lookup(m.To[0])) > 0 {
		return kept, false
	}
	id := m.To[0].ID
	return wire.Message{To: []do.Channel{do.ObjectChannel(id)}, From: m.From, Body: &wire.Unserved{UberDOG: id, Message: *m}}, true
}

// keep gives a message to whoever keeps it, on this node or another one. False: nobody does.
func (s *sending) keep(m *wire.Message) bool {
	kept, ok := s.router.table.Unserved(m)
	if !ok {
		return false
	}
	local, stamped := s.router.local, s.stamped
	s.router.local, s.stamped = false, false
	defer func() { s.router.local, s.stamped = local, stamped }()
	return s.send(&kept, nil)
}

// nobody answers the sender of a message that no participant receives, if Nobody has an answer and nobody keeps the message.
func (s *sending) nobody(m *wire.Message, sender *Member) {
	if s.keep(m) {
		return
	}
	if answer, ok := Nobody(m); ok && sender.inbox.put(&answer, baseWeight, &s.clock, nil) {
		s.overflow = append(s.overflow, sender)
	}
}

// ownerGone is the owner's answer to a call. The State of the object passes it on.
func ownerGone(owner do.Channel, b *wire.Call) wire.Message {
	reply := wire.CallReply{Context: b.Context, DO: b.DO, Field: b.Field, Code: wire.CodeGone, Text: "the owner's session ended"}
	return wire.Message{To: []do.Channel{do.ObjectChannel(b.DO)}, From: owner, Body: &wire.Bundle{
		DO: b.DO, Ops: []wire.Op{{Kind: wire.OpReply, DO: b.DO, Reply: reply, Caller: b.Caller}},
	}}
}

// A request to the database role gets one answer, or its sender hears LinkLost, wherever the role moves meanwhile:
//
//   - It has one receiver, also while a node knows of two that have the role.
//   - The role answers all that it gets until it unsubscribes, and its director all that comes later.
//   - A node that has had the role owes these answers until it says goodbye, after it has confirmed that all requests have arrived. If it
//     ends in any other way, LinkLost names the role, even if that has a successor.

var databaseRole = do.Control(do.RoleDatabase)

// followDatabase notes that a peer has taken the database role, or asks one that has given it up to confirm the last requests. Called under
// the director's mu, after the table was changed: no more requests are routed there.
func (n *Node) followDatabase(p *peer, s *wire.BusSubscribe) {
	switch {
	case slices.Contains(s.AddChannels, databaseRole):
		p.owes = math.MaxUint64
	case slices.Contains(s.RemoveChannels, databaseRole):
		n.syncs++
		p.owes = n.syncs
		p.queue(&wire.BusSync{Number: n.syncs})
	}
}
