package clientagent

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// recorder is the old agent's part of a handover. The session has left the tables, so no order reaches it, and it says
// nothing. But it keeps its view, so the usual rules decide what it may see by the rights that it had.
type recorder struct {
	until  int64
	missed []wire.Message // entries and updates as the client may see them, and messages to its groups
}

// startRecorder takes the place of forget for a session whose image was just made.
func (s *State) startRecorder(t *session) {
	for _, c := range t.opened {
		s.need(c)
	}
	for _, o := range t.owned {
		s.requests.repeatInput(t, o, o.route) // the loan may have ended, and only the next agent would hear of it
	}
	s.detach(t)

	t.recorder = &recorder{until: s.now + handoverTime}
	t.reads &^= wire.ReadsHeirs // its will is the next agent's
	t.objects = nil
	s.leaveCarrier(t)
	s.handovers.recorders = append(s.handovers.recorders, t)
}

// stopRecorder forgets the rest of a session, if there is any, and returns what it has recorded.
func (s *State) stopRecorder(id do.ID) []wire.Message {
	h := &s.handovers
	i := slices.IndexFunc(h.recorders, func(t *session) bool { return t.id == id })
	if i < 0 {
		return nil
	}
	t := h.recorders[i]
	h.recorders = slices.Delete(h.recorders, i, i+1)

	t.ended = true
	s.views.forgetSession(t)
	s.interests.abandonInterests(t)
	s.openings.forgetQuestions(t)
	s.unlisten(t.opened...)
	return t.recorder.missed
}

func (t *session) record(from do.Channel, b wire.Body) {
	t.recorder.missed = append(t.recorder.missed, wire.Message{To: []do.Channel{t.channel}, From: from, Body: b})
}

// recordSeen records an entry or an update, behind what the next agent needs in order to check the session's rights.
func (zs *zones) recordSeen(k *knownObject, b wire.Body) {
	if zs.schema.secrets || (k.o.class != nil && k.o.class.Marks().Has(fields.PartyID)) {
		k.t.record(do.Channel{}, zs.secrecyOf(k.o))
	}
	k.t.record(do.Channel{}, b)
}

// recordEntry records that an object is shown.
func (vs *views) recordEntry(k *knownObject, e *wire.Entry) {
	if !k.owned {
		entry := *e
		entry.Fields = slices.Clone(k.shown(e))
		vs.zones.recordSeen(k, &wire.EnterLocation{Entry: entry})
	}
}

// recordUpdate records what viewers hear of an update. An owner's part waits for the next agent anyway.
func (fo *fanout) recordUpdate(m *wire.Message, o *object, u *wire.Update) {
	for _, t := range fo.handovers.recorders {
		k := t.known.get(o.alias)
		if k == nil || k.view < 0 || m.From == t.channel {
			continue
		}
		if part := partOf(o.class, u, fo.zones.relationFor(k, u)&^fields.Owns); part.Fields.Len() > 0 {
			fo.zones.recordSeen(k, part)
		}
	}
}

// partOf returns a copy of an update with the fields that a relation is told, except for latest ones.
func partOf(class *do.Class, u *wire.Update, r fields.Relation) *wire.Update {
	told := u.Fields.Filter(func(n fields.Number) bool {
		f := class.Field(n)
		return f != nil && f.Keywords.ToldTo(r) && !f.Keywords.Has(fields.Latest)
	})
	return &wire.Update{DO: u.DO, Version: u.Version, Fields: slices.Clone(told)}
}

// recordForGroups records a message to all clients, or to a channel that sessions have opened.
func (h *handovers) recordForGroups(m *wire.Message) {
	for _, t := range h.recorders {
		if t.inGroupOf(m) {
			t.record(m.From, m.Body)
		}
	}
}

// inGroupOf reports whether a message reaches the session by a channel that does not move with it.
func (t *session) inGroupOf(m *wire.Message) bool {
	return !slices.Contains(m.To, t.channel) && slices.ContainsFunc(m.To, func(c do.Channel) bool {
		return c.Kind == do.KindAllClients || slices.Contains(t.opened, c)
	})
}
