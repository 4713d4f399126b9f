package clientagent

import "github.com/otpd/otpd/wire"

// Replies to the agent's own requests. The context says which part has sent the request.

// channelsAdded handles the acknowledgement of a subscription.
func (s *State) channelsAdded(b *wire.ChannelsAdded) {
	s.zones.subscribed(b.Context)
	s.openings.subscribed(b.Context)
	s.confirmed(b.Context)
}

// zoneEntries handles entries of objects that the agent has asked for.
func (s *State) zoneEntries(b *wire.ZoneEntries) {
	if o := s.objects.gaps[b.Context]; o != nil {
		if o.owner != nil && o.owner.t.arriving {
			s.loaded = append(s.loaded, o.owner.t)
		}
		s.views.answeredGap(o, b)
	} else if r := s.zones.asks[b.Context]; r != nil {
		s.zones.answered(r, b.Entries)
		s.watching.answered(r.parent, b)
	} else {
		s.openings.entries(b)
	}
}

// failed handles the refusal of a request of a client or of the agent. If the client's session has ended, it is
// ignored.
func (s *State) failed(m *wire.Message, b *wire.Failed) {
	if t := s.sessions.addressed(m.To); t != nil {
		if t.seeks.context != 0 && t.seeks.context == b.Context {
			s.sought(m, b.Context, "")
			return
		}
		s.requests.refused(t, b)
		return
	}
	switch b.Of {
	case wire.TypeGetZonesObjects:
		s.failedOpening(b)
	case wire.TypeAskEntries:
		s.zoneEntries(&wire.ZoneEntries{Context: b.Context})
	}
}

// failedOpening ends an opening because the parent does not exist (rule 83).
func (s *State) failedOpening(b *wire.Failed) {
	s.openings.questionDone(b.Context)
	o := s.openings.byContext[b.Context]
	if o == nil {
		return
	}
	s.openings.setAbsent(o, b.Code == wire.CodeNoParent)
	s.openings.loaded(o, b.Code, b.Text)
	if o.place != nil && (b.Code == wire.CodeNoParent || b.Code == wire.CodeNoObject) {
		s.interests.closeBelow(o.parent)
	}
}
