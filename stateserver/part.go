package stateserver

import (
	"bytes"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// What a bundle over several States sets in rows must be written together, too. Each State sends its part at once, and the database
// role writes all parts together. A part includes all earlier changes of its rows, and of the rows that belong to them, that the
// database may not have yet. So it need not wait for writes that are on their way, and it has no later changes.

// sendPart sends what there is to write of the rows in which a bundle over several States has set something. It returns the copies for the
// other States.
func (rs *rows) sendPart(sh *share, parts uint32, writers []*rowWriter, out *wire.Outbox) []wire.DBWrite {
	members, rest := together(writers, maxGroup/int(parts))
	for g, left := range rest { // those for which there was no room stay together
		g.members = left
	}
	g := &group{members: members, copies: newestCopies(sh.copies, rs.earlierCopies(members))}
	all := &wire.DBWriteAll{Decides: sh.key.decides, Attempt: sh.key.context, Parts: parts, Unsure: sh.promise != nil && sh.promise.alone}
	rs.postGroup(g, &dbRequest{group: g, part: all}, all, out)
	if !rs.cfg.Cluster {
		return nil
	}
	g.copies = newerCopies(g.copies, all.Writes)
	all.Copies = g.copies
	return slices.Concat(all.Writes, g.copies)
}

// together returns some writers and all others whose rows belong to theirs, at most so many, and what is left of the groups of those.
func together(writers []*rowWriter, most int) (all []*rowWriter, rest map[*group][]*rowWriter) {
	seen := map[*rowWriter]bool{}
	add := func(writers []*rowWriter) {
		for _, w := range writers {
			if w != nil && !seen[w] && w.pending() && len(all) < most {
				seen[w] = true
				all = append(all, w)
			}
		}
	}
	add(writers)
	groups := map[*group]bool{nil: true}
	for i := 0; i < len(all); i++ {
		for _, g := range [...]*group{all[i].group, all[i].flight} {
			if !groups[g] {
				groups[g] = true
				add(g.members)
			}
		}
	}
	rest = map[*group][]*rowWriter{}
	for g := range groups {
		if g != nil {
			rest[g] = slices.DeleteFunc(slices.Clone(g.members), func(w *rowWriter) bool { return seen[w] && w.group == g })
		}
	}
	return all, rest
}

// overlay is older values with newer ones over them. It may be the memory of newer.
func overlay(older, newer []fields.Pair) []fields.Pair {
	if len(older) == 0 {
		return newer
	}
	all := slices.Clone(newer)
	for _, p := range older {
		if i, found := search(all, p.Number); !found {
			all = slices.Insert(all, i, p)
		}
	}
	return all
}

// partHeld is called when the database does not take a part for now.
func (rs *rows) partHeld(b *wire.DBHeld, out *wire.Outbox) {
	r := rs.requests[b.Context]
	if r == nil || r.part == nil {
		return
	}
	for _, w := range r.group.members {
		if w.request == r.context {
			rs.notTaken(w, b.Code, b.Text, out)
		}
	}
}

// partLeft is the part to send again, without the values of rows of which a later message with newer values was sent. These become copies,
// since that message may not arrive.
func (r *dbRequest) partLeft() *wire.DBWriteAll {
	left := *r.part
	left.Unsure, left.Writes = true, slices.Clone(left.Writes)
	var replaced []wire.DBWrite
	for i, w := range r.group.members {
		set := &left.Writes[i]
		if w.request == r.context {
			continue
		}
		if set.Stamp != 0 {
			replaced = append(replaced, *set)
		}
		set.Fields, set.Delete, set.Stamp = nil, nil, 0
	}
	left.Copies = newestCopies(left.Copies, replaced)
	return &left
}

// partsUnheard notes that no database role has the parts without an answer.
func (rs *rows) partsUnheard() {
	rs.unheard = nil
	for _, context := range rs.sent {
		if r := rs.requests[context]; r != nil && r.part != nil {
			r.unheard = true
			rs.unheard = append(rs.unheard, r)
		}
	}
}

// partsAgain sends the parts that no database role has.
func (rs *rows) partsAgain(out *wire.Outbox) {
	for _, r := range rs.unheard {
		if r.unheard = false; rs.requests[r.context] == r {
			out.SendTo(database, rs.self, r.partLeft())
		}
	}
	rs.unheard = nil
}

// superseded notes that a later message than the part with a row's changes is about to be sent.
func (rs *rows) superseded(w *rowWriter) {
	if w.flight != nil {
		rs.note(w.flight.members[0].id)
	}
}

// openParts adds the parts without an answer to the images of their first rows.
func (rs *rows) openParts(add func(do.ID, wire.Message)) {
	for _, context := range rs.sent {
		if r := rs.requests[context]; r != nil && r.part != nil {
			add(r.group.members[0].id, wire.Message{To: []do.Channel{database}, From: rs.self, Body: r.partLeft()})
		}
	}
}

// goOnWithPart goes on with a part that the State before has sent. It is sent again: the database role may be another one by now, and it
// refuses what came in another epoch.
func (rs *rows) goOnWithPart(part *wire.DBWriteAll) {
	r := &dbRequest{at: rs.now, context: part.Context, group: &group{copies: part.Copies}, part: part, unheard: true}
	rs.unheard = append(rs.unheard, r)
	if part.Epoch() == rs.cfg.Epoch {
		rs.requests[r.context] = r
		rs.sent = append(rs.sent, r.context)
	} else {
		renewed := *part
		renewed.Writes = slices.Clone(part.Writes)
		for i := range renewed.Writes {
			renewed.Writes[i].Epoch = rs.cfg.Epoch
		}
		r.part = &renewed
		renewed.Context = rs.ask(r)
	}
	for i := range part.Writes {
		set := &part.Writes[i]
		w := rs.all[set.DO]
		if w == nil {
			w = &rowWriter{id: set.DO, class: set.Class, gone: true}
		}
		w.turn++
		r.group.members, r.group.turns = append(r.group.members, w), append(r.group.turns, w.turn)
		if set.Fields.Len()+len(set.Delete) == 0 {
			continue // a later message has its changes
		}
		w.request, w.flight, w.inFlight = r.context, r.group, pairsOf(set.Fields, set.Delete)
		w.dirty = slices.DeleteFunc(w.dirty, func(p fields.Pair) bool {
			i, found := search(w.inFlight, p.Number)
			return found && bytes.Equal(w.inFlight[i].Value, p.Value) && (p.Value == nil) == (w.inFlight[i].Value == nil)
		})
	}
}
