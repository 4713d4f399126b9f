package clientagent

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// linkLost handles the loss of a process, or a new owner of partitions. Messages from and to the old owner are lost.
// Requests that only the old owner knew are answered as unknown. Everything that sessions see or own is asked for
// again, and they get all values again. Otherwise a writer would not learn its own value if a set with an unknown
// outcome was done.
func (s *State) linkLost(b *wire.LinkLost) {
	s.requests.linkLost(b)
	s.logouts.linkLost(b)
	s.waiting.loseAsked(b)
	s.askWhereAgain()
	if b.Dead {
		s.wills.disinherit(func(h heir) bool { return h.Daemon == b.Node })
	}
	if len(b.Hosts) == 0 {
		return
	}
	s.requests.linkLostLatest(b)
	s.deletions.repeat(b)
	if b.Dead {
		s.removeDead(b)
	}
	for _, o := range s.objects.sorted() {
		delete(s.objects.gaps, o.asked)
		o.asked = 0
	}
	for _, r := range slices.Clone(s.zones.all()) {
		switch {
		case r.users == 0: // only rules that were just cleared have used it
		case b.Dead && b.Holds(r.parent):
			s.zones.unask(r)
			s.zones.clear(r) // if the parent comes back, it wakes its children
		case r.known || r.asked != 0:
			s.zones.ask(r)
		}
	}
	s.watching.askAll(true)
	s.openings.reopen(func(*place) bool { return true })
	s.askHeld()
}

// removeDead removes the objects of dead States from all views, because they are no longer in memory.
func (s *State) removeDead(b *wire.LinkLost) {
	var parents []do.ID
	for l := range s.views.places {
		if b.Holds(l.Parent) && !slices.Contains(parents, l.Parent) {
			parents = append(parents, l.Parent)
		}
	}
	slices.SortFunc(parents, do.ID.Compare)
	for _, id := range parents {
		s.interests.closeBelow(id)
	}
	for _, o := range s.objects.sorted() {
		if b.Holds(o.id) {
			s.views.remove(o)
		}
	}
}

// askHeld asks the States for the owners of objects. They name objects that sessions may have been given. The agent also asks
// about each object that a session owns, because it may have been deleted.
func (s *State) askHeld() {
	if len(s.sessions.order) == 0 {
		return
	}
	ask := &wire.AskHeld{}
	for _, t := range s.sessions.order {
		ask.Owners = append(ask.Owners, t.channel)
	}
	s.out.SendTo(do.Control(do.RoleStateServer), s.self, ask)
	for _, o := range s.objects.sorted() {
		if o.owner != nil {
			s.views.askEntry(o)
		}
	}
}

// A promoted standby sends the last outputs of its shard again. An inbox drops those that it has had, but it cannot know what a session
// has heard at another agent. So each session knows that itself, and takes it along:
//
//   - of the messages to the session alone, the last stamps. Inboxes leave these messages to it.
//   - of the other messages about the objects that it sees or owns, the versions.

// heard has the last stamp from each owner of each shard. The owners are kept apart, because what one has kept for a moving session may come
// after the messages of its successor.
type heard []wire.Stamp

// repeats reports whether a stamp has come before. Otherwise it notes it.
func (h *heard) repeats(s wire.Stamp) bool {
	for i := len(*h) - 1; i >= 0; i-- {
		if last := &(*h)[i]; last.Sender == s.Sender && last.Number/wire.StampJump == s.Number/wire.StampJump {
			had := s.Number <= last.Number
			last.Number = max(last.Number, s.Number)
			return had
		}
	}
	*h = append(*h, s)
	return false
}

// passed reports whether a later message of the same shard has come.
func (h heard) passed(s wire.Stamp) bool {
	return slices.ContainsFunc(h, func(last wire.Stamp) bool { return last.Sender == s.Sender && last.Number > s.Number })
}

// repeated reports whether m is for one session, which has had it.
func (s *State) repeated(m *wire.Message) bool {
	if _, shard := m.Stamp.Shard(); !shard {
		return false
	}
	s.heard.repeats(m.Stamp)
	if !messagedirector.LeftToSession(m) {
		return false
	}
	t := s.sessions.byID[m.To[0].ID]
	return t != nil && t.heard.repeats(m.Stamp)
}

// had reports whether the session has heard of a version of an object at the agent before.
func (t *session) had(id do.ID, v do.Version) bool {
	last, ok := t.versions[id]
	return ok && v.Compare(last) <= 0
}

// ahead reports whether an entry in the current message is too old to be shown: the session has had its version at the agent before, or
// a later message of its shard, such as the answer to its own set. Either was before the session's opening was asked, which brings a newer entry.
func (t *session) ahead(e *wire.Entry) bool {
	return t.arriving && t.had(e.DO, e.Version) || t.heard.passed(t.env.stamp)
}

// ownerHad reports whether the object's owner has heard of a version at the agent before.
func (o *object) ownerHad(v do.Version) bool { return o.owner != nil && o.owner.t.had(o.id, v) }

// newToNobody reports whether the owner has heard of a version, and no other session here has heard of the object.
func (o *object) newToNobody(v do.Version) bool { return o.version.IsZero() && o.ownerHad(v) }

// leftOut returns the session that is not told of a change: the owner if it has heard of it, or else its sender, which may be nil.
func (o *object) leftOut(v do.Version, sender *session) *session {
	if o.ownerHad(v) {
		return o.owner.t
	}
	return sender
}

// published reports whether a message goes to a location. Then it still reaches an agent from which its session has departed, and
// overtakes those that wait for the next agent.
func published(m *wire.Message) bool {
	return slices.ContainsFunc(m.To, func(c do.Channel) bool { return c.Kind == do.KindLocation })
}

// later returns the later of two versions.
func later(a, b do.Version) do.Version {
	if a.Compare(b) < 0 {
		return b
	}
	return a
}
