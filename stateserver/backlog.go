package stateserver

import (
	"maps"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// backlog has the objects that an AI has asked for and not got yet. It gets them a page at a time, and asks for each page when the one
// before begins to arrive. So no more than two pages are on their way, however large the world or slow the link.
//
// An entry has the values of the moment at which it is sent. The AI ignores updates that come before it. A successor of this State has no
// backlog, and begins again.
type backlog struct {
	context uint32 // of the WakeAI, which may be repeated
	left    []do.ID
	next    uint32 // the page that the AI was told to ask for; 0: it was not
	done    bool
	unasked bool // the State has made it, and has yet to send the first page
}

const (
	// pageBytes is about the size of a page. Each entry counts with its values and entryBytes.
	pageBytes  = 256 << 10
	entryBytes = 128
	// restoredAtOnce is how many objects of the world file come back for one page. Each with a row is a request to the database.
	restoredAtOnce = 1024
)

// sendPage answers a request for a page of the objects that an AI runs or owns. After the last page it reports true instead of answering.
func (s *State) sendPage(m *wire.Message, ai do.Channel, context, page uint32, out *wire.Outbox) (done bool) {
	b := s.backlogs[ai]
	if b == nil || page == wire.FirstPage && (context == 0 || context != b.context) {
		s.fresh = nil // their entries may be in the backlog before
		b = &backlog{context: context, left: s.held(ai, map[do.Channel]bool{ai: true})}
		s.backlogs[ai] = b
	}
	if b.next != 0 && b.next != page { // a repetition, or about an earlier backlog
		s.stateDone(m, context, nil, out)
		return false
	}
	if len(b.left) == 0 && s.restorer.late(ai) == nil {
		s.restorer.restore(ai, restoredAtOnce, out)
	}
	if s.waitsForLate(m, ai) {
		return false
	}
	n := 0
	for bytes := 0; n < len(b.left) && bytes < pageBytes; n++ {
		if o := s.objects[b.left[n]]; o != nil {
			bytes += entryBytes + len(o.values)
		}
	}
	ids := b.left[:n]
	if b.context, b.left, b.next = context, b.left[n:], 0; len(b.left)+len(s.restorer.byAI[ai]) > 0 {
		b.next = max(s.newContext(), wire.FirstPage+1)
		out.SendTo(m.From, s.self, &wire.StateDone{Context: context, Next: b.next})
	}
	for _, id := range ids {
		if o := s.objects[id]; o != nil {
			s.resend(o, ai, o.owner() == ai && o.ai != ai, out) // EnterAI names the owner, too
		}
	}
	if b.done = b.next == 0; b.done {
		if b.left = nil; context == 0 {
			delete(s.backlogs, ai)
		}
	}
	return b.done
}

// addToBacklog has an object sent with a page, although the AI has not asked for it.
func (e *env) addToBacklog(ai do.Channel, id do.ID) {
	b := e.backlogs[ai]
	if b == nil || b.done {
		b = &backlog{unasked: true}
		e.backlogs[ai] = b
	}

	if n := len(b.left); n == 0 || b.left[n-1] != id {
		b.left = append(b.left, id)
	}
}

// offerBacklog sends the first page of a backlog that addToBacklog has made. The AI then asks for the others.
func (s *State) offerBacklog(ai do.Channel, out *wire.Outbox) {
	if b := s.backlogs[ai]; b != nil && b.unasked {
		b.unasked = false
		ask := &wire.AskHeld{AI: ai, Page: wire.FirstPage + 1}
		s.sendPage(&wire.Message{To: []do.Channel{s.self}, From: ai, Body: ask}, ai, 0, ask.Page, out)
	}
}

// unansweredOf returns the writes of an AI that wait here, or whose transactions this State coordinates, in the order
// of their contexts. The entries of their objects may lack what they change, and their writer gets no updates for that.
func (s *State) unansweredOf(ai do.Channel) (list []wire.UnansweredWrite) {
	objects := make(map[uint32][]do.ID)
	add := func(m *wire.Message) {
		context := m.Body.Facts().Asked()
		if m.From == ai && context != 0 && objects[context] == nil && isWrite(m.Body.Type()) {
			objects[context] = concerns(m)
		}
	}

	for _, l := range s.waits.lines {
		for _, w := range l.queue {
			add(&w.Message)
		}
		switch b := l.block; {
		case b == nil:
		case b.held != nil:
			add(&b.held.message)
		case b.move != nil && !b.move.held:
			add(&b.move.message)
		}
	}
	for _, t := range s.coordinator.open {
		if t.Prepare.Writer == ai && t.Asked != 0 {
			objects[t.Asked] = objectsOf(&t.Prepare)
		}
	}

	for _, context := range slices.Sorted(maps.Keys(objects)) {
		list = append(list, wire.UnansweredWrite{Context: context, DOs: objects[context]})
	}
	return list
}

// backlogged adds an object that has just come back from the world file to the backlog of its AI, and reports whether there is one.
func (e *env) backlogged(o *object) bool {
	b := e.backlogs[o.ai]
	if b == nil || b.done {
		return false
	}
	b.left = append(b.left, o.id)
	return true
}

// askHeld sends objects again to owners and an AI that may have missed something.
func (s *State) askHeld(m *wire.Message, b *wire.AskHeld, out *wire.Outbox) {
	if b.Page != 0 && !b.AI.IsZero() {
		if s.sendPage(m, b.AI, 0, b.Page, out) {
			out.SendTo(m.From, s.self, &wire.StateDone{Partitions: s.cfg.Partitions})
		}
		return
	}
	owners := make(map[do.Channel]bool, len(b.Owners))
	for _, c := range b.Owners {
		owners[c] = !c.IsZero()
	}
	ids := b.DOs
	if len(ids) == 0 {
		ids = s.held(b.AI, owners)
	}
	for _, id := range ids {
		if o := s.objects[id]; o != nil {
			s.resend(o, b.AI, owners[o.owner()], out)
		}
	}
}

// held returns the objects of an AI, which may be zero, and of some owners, except for those whose entries this Step has sent.
func (w *world) held(ai do.Channel, owners map[do.Channel]bool) (ids []do.ID) {
	if len(w.fresh) >= len(w.objects) {
		return nil
	}
	for id, o := range w.objects {
		if _, fresh := w.fresh[id]; !fresh && (owners[o.owner()] || o.ai == ai && !ai.IsZero()) {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, do.ID.Compare)
	return ids
}

// resend sends an object to an AI if that runs it, and to its owner if asked to.
func (s *State) resend(o *object, ai do.Channel, toOwner bool, out *wire.Outbox) {
	if s.note(o.id); o.ai == ai && !ai.IsZero() {
		s.paging.enterAI(o, out)
	}
	if toOwner {
		out.SendTo(o.owner(), o.channel(), &wire.EnterOwner{Entry: o.entry(ownerView)})
	}
}
