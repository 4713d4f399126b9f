package clientagent

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// An heir takes the session of a dead agent like one that has moved, and whose client is away. But the streams are lost with that agent. So
// the heir loads the view into a new stream, and lets the client return when that is complete.

// adoption is how far the client of an adopted session has come.
type adoption uint8

const (
	adoptedNot    adoption = iota // the client counts the frames of this agent
	adoptedOwned                  // the objects that the session owns are being loaded
	adoptedUntold                 // the client has not returned yet
	adoptedTold                   // it has, but may not have heard the answer
)

// A will does not have the newest numbers of requests and of calls to the owner. The heir skips so many, so that late answers match nothing.
const (
	skipRequests = 1 << 28
	skipCalls    = 1 << 24
)

// adopt takes over the session of a dead agent.
func (m *moving) adopt(b *wire.AdoptSession) {
	s, i := m.state, b.Session
	if s.sessions.byID[i.Session] != nil || m.onItsWay(i.Session) {
		return // a will may be run twice, and that of a session which was taken back is void
	}
	if s.leaves() && len(s.wills.heirs) > 0 { // the session would end here
		s.out.SendTo(s.wills.heirsOf(i.Session)[0].channel, do.Session(i.Session), b)
		return
	}
	i.Stream.LastAsked, i.LastCall = i.Stream.LastAsked+skipRequests, i.LastCall+skipCalls
	i.Stream.Heard = s.heard
	t, channels := m.revive(&i)
	t.adopted = adoptedOwned
	for _, o := range t.owned {
		o.owner.awaited = true // a standby that takes over repeats events and calls which the client may have heard, before the entry
	}
	s.listen(channels...)
	s.tellSession(t)
	m.resumeView(t, &i)
	s.unasked = append(s.unasked, t.channel)
	s.stats.Adopted++
}

// askAdopted asks for objects that sessions were given while they had no agent, or whose entry was lost with a shard's owner while they moved.
// States search all their objects for the answer, so one question is for many sessions.
func (s *State) askAdopted() {
	if len(s.unasked) > 0 {
		s.out.SendTo(do.Control(do.RoleStateServer), s.self, &wire.AskHeld{Owners: s.unasked})
		s.unasked = nil
	}
}

// located reports whether the agent knows where the objects are that a session owns. A will does not say, so the interests that follow
// them are complete only if they are opened again then.
func (s *State) located(t *session) bool {
	if t.adopted != adoptedOwned {
		return true
	}
	if slices.ContainsFunc(t.owned, func(o *object) bool { return o.asked != 0 }) {
		return false
	}
	t.adopted = adoptedUntold
	for _, h := range slices.Clone(t.handles) {
		if h.follow != nil && h.op == nil && !t.closing.set {
			s.interests.follow(&operation{t: t, answered: true}, h.number, h.follow.id, h.follow.outer)
		}
	}
	return true
}

// admitSeekers answers the clients that wait for a session: its view is complete, or it has ended.
func (s *State) admitSeekers(t *session) {
	var waiting []*session
	s.seekers = slices.DeleteFunc(s.seekers, func(x *session) bool {
		if x.seeks.ask.Session == t.id && !x.closing.set {
			waiting = append(waiting, x)
			return true
		}
		return x.closing.set
	})
	for _, x := range waiting {
		if t.closing.set {
			x.eject(s.sessions.reasonFor(t.id))
		} else {
			s.comeBack(x, x.seeks.ask)
		}
	}
}

// kept returns the objects that the client has when it has read its stream.
func (t *session) kept() (all []wire.KeptObject) {
	for _, k := range t.known.sorted() {
		if k.told {
			all = append(all, wire.KeptObject{DO: k.o.id, Alias: k.o.alias, Seen: k.shownInView(), Owned: k.owned, Declared: k.declared})
		}
	}
	return all
}
