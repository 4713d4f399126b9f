package clientagent

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// linkLost handles the loss of a process, or a new owner of partitions. Messages from and to the old owner are lost.
// Requests that only the old owner knew are answered as unknown. Everything that sessions see or own is asked for
// again, and they get all values again. Otherwise a writer would not learn its own value if a set with an unknown
// outcome was done.
func (s *State) linkLost(b *wire.LinkLost) {
	s.requests.linkLost(b)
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
	for _, r := range s.zones.all() {
		switch {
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
