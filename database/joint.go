package database

import (
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// A bundle over several States is written in one transaction. Each State sends its part: everything of its rows that it does not know
// to be written. So of two parts that have the same row, the newer one counts.
//
// A State sends its parts without an answer again when it has moved, and when another database role takes over. For these, and for parts
// that never come, see rollcall.go.

// bundles are those whose parts are expected or have been written lately. The parts themselves are in the queue.
type bundles struct {
	known   map[bundleKey]*bundle
	written []*bundle      // in this order
	early   []wire.Message // parts that came before the schema was read
}

// bundle is one bundle over several States.
type bundle struct {
	key     bundleKey
	from    map[do.Channel]sent // States whose parts have come
	missing int                 // parts that have not
	unsure  bool                // its parts may have changes of bundles of which no part is here
	copied  bool                // copies have taken the place of the missing parts
	running bool                // a batch has it, or it is written
	refused bool                // its States do not do it: the one that decided has died before any of them heard so
	until   int64               // once it is written: when to forget it
}

// incomplete reports whether a request is a part that waits for other parts, or for a roll call.
func (r *request) incomplete() bool {
	return r.bundle != nil && (r.bundle.missing > 0 || r.bundle.unsure)
}

// awaited reports whether a State waits for the answer to a part. None waits for that to copies.
func (r *request) awaited() bool { return r.Context != 0 }

// sent says when a State sent its part.
type sent struct{ epoch, context uint32 }

// olderThan reports whether b is a newer part, and not the same one sent again.
func (p sent) olderThan(b *wire.DBWriteAll) bool {
	return b.Epoch() > p.epoch || b.Epoch() == p.epoch && b.Context > p.context
}

// bundleKey names a bundle over several States.
type bundleKey struct {
	decides do.Channel
	attempt uint32
}

const (
	// jointWait is how long bundles may wait for each other.
	jointWait = 15 * time.Second
	// answerCrosses is how long a written bundle is remembered. A State may send its part again while the answer is on its way. The
	// values in it are old by then.
	answerCrosses = 10 * time.Second
)

// joint is the waiting parts that have to be written together: those of one bundle, and those that have a row in common. With that,
// no two States can wait for each other, and a row that many bundles change is written once. A group of one State that has a row in
// common with them belongs to them, too.
type joint struct {
	into    *joint     // the joint that this one has become a part of
	parts   []*request // in order of arrival
	bundles bool       // there are parts of bundles among them
	stuck   bool       // one of its objects has another request before it
}

func (j *joint) root() *joint {
	for j.into != nil {
		j = j.into
	}
	return j
}

// awaits reports whether a joint waits for parts that have not come.
func (j *joint) awaits(now int64) bool {
	return now-j.parts[0].at < int64(jointWait) && slices.ContainsFunc(j.parts, (*request).incomplete)
}

// findJoints tells each waiting part, and each group, its joint.
func (q *queue) findJoints() {
	joints := map[any]*joint{} // by *bundle and by do.ID
	var parts []*request
	for _, r := range q.waiting {
		if r.all == nil {
			continue
		}
		parts = append(parts, r)
		r.joint = &joint{}
		unite := func(key any) {
			if j := joints[key]; j != nil && j.root() != r.joint.root() {
				r.joint.root().into = j.root()
			}
			joints[key] = r.joint
		}
		if r.bundle != nil {
			unite(r.bundle)
		}
		if r.with != nil {
			unite(r.with)
		}
		for id := range r.objects {
			unite(id)
		}
	}
	for _, r := range parts {
		r.joint = r.joint.root()
		r.joint.parts = append(r.joint.parts, r)
		r.joint.bundles = r.joint.bundles || r.bundle != nil
	}
}

// jointOf returns the joint with which a request is written, as of the last findJoints.
func (q *queue) jointOf(r *request, writes bool) *joint {
	if r.joint == nil || r.bundle == nil && (!writes || q.parts == 0 || !r.joint.bundles) {
		return nil
	}
	return r.joint
}

// newestOps returns, for each row of some parts, the operation that counts. One that changes nothing was sent again, after a later one.
func newestOps(parts []*request) map[do.ID]*Op {
	newest := map[do.ID]*Op{}
	for _, p := range parts {
		for i := range p.op.Parts {
			op := &p.op.Parts[i]
			if before := newest[op.ID]; before == nil || before.isEmpty() || !op.isEmpty() && op.replaces(before) {
				newest[op.ID] = op
			}
		}
	}
	return newest
}

func (op *Op) isEmpty() bool { return op.Fields.Len()+len(op.Unset) == 0 }

// replaces reports whether an operation counts instead of one that came before it.
func (op *Op) replaces(before *Op) bool {
	return op.Stamp > before.Stamp || op.Stamp == before.Stamp && (before.Copy || !op.Copy)
}

// mergeParts returns the operation that writes parts together.
func mergeParts(parts []*request) Op {
	all, newest := Op{Kind: OpGroup}, newestOps(parts)
	for _, p := range parts {
		for id := range p.objects {
			if op := newest[id]; op != nil {
				op.Expect = 0 // an attempt whose outcome is unknown may have changed it
				all.Parts = append(all.Parts, *op)
				delete(newest, id)
			}
		}
	}
	return all
}

// writePart takes one State's part of a bundle. While the database is away or takes no writes, the part waits, so that the State need
// not send it again.
func (s *State) writePart(m *wire.Message, b *wire.DBWriteAll, out *wire.Outbox) error {
	if s.schema == nil {
		s.bundles.early = append(s.bundles.early, *m)
		return nil
	}
	key := bundleKey{b.Decides, b.Attempt}
	w, came, before := s.bundles.known[key], false, sent{}
	if w != nil {
		before, came = w.from[m.From]
	}
	switch {
	case w != nil && w.refused:
		return s.fail(&request{Asker: wire.AskerOf(m)}, wire.CodeEpoch, "the other States know that its State is dead", out)
	case came && !before.olderThan(b): // sent again because there was no answer for long
		return nil
	}
	s.counters.Requests++
	r := &request{Asker: wire.AskerOf(m), at: s.now, round: s.roll.round, class: wire.AnyClass, all: b}
	ops, refusal := s.understandAll(b)
	if refusal != nil {
		return s.failWith(r, refusal, out) // the other parts wait for a roll call
	}
	switch {
	case w == nil:
		w = &bundle{key: key, from: map[do.Channel]sent{}, missing: int(b.Parts) - 1}
	case w.running: // the others are written without this part
		w = &bundle{key: key, from: w.from, copied: w.copied}
	case !came:
		w.missing--
	}
	s.bundles.known[key] = w
	w.from[m.From], w.unsure = sent{b.Epoch(), b.Context}, w.unsure || b.Unsure || s.roll.first && s.roll.rounds != 1
	s.roll.wanted = s.roll.wanted || b.Unsure
	for i := range ops {
		ops[i].Copy = w.copied // newer copies may be written by now
	}
	r.op, r.bundle = Op{Kind: OpGroup, Parts: ops}, w
	if old := s.queue.partOf(w, m.From); old != nil {
		_ = s.fail(old, wire.CodeEpoch, "its State has sent a newer one", out)
		r.at = old.at
		*old = *r
		return nil
	}
	s.queue.add(r)
	return nil
}

// partOf returns the waiting part of a State, if there is one.
func (q *queue) partOf(w *bundle, from do.Channel) *request {
	i := slices.IndexFunc(q.waiting, func(r *request) bool { return r.bundle == w && r.From == from && r.awaited() })
	if i < 0 {
		return nil
	}
	return q.waiting[i]
}

// withoutOld handles parts that were refused because one of them comes from an epoch that is over. The State of that one hears so, and its
// parts become copies. All are written after a roll call. It returns false if the refusal has another reason.
func (s *State) withoutOld(b *batch, r *request, res *wire.DBResult, out *wire.Outbox) bool {
	if res.Code != wire.CodeEpoch || len(res.Rows) != 1 {
		return false
	}
	id, old := res.Rows[0].DO, (*request)(nil)
	refused := newestOps(r.parts)[id]
	for _, p := range r.parts {
		for i := range p.op.Parts {
			if &p.op.Parts[i] == refused {
				old = p
			}
		}
	}
	if old == nil {
		return false
	}
	for _, p := range r.parts {
		if p.awaited() && p.From == old.From && p.all.Epoch() <= old.all.Epoch() {
			_ = s.failWith(p, &wire.Failed{DO: id, Code: res.Code, Text: res.Text}, out)
			if p.bundle == nil {
				continue // a part that depends on it has its values
			}
			p.disown()
			p.bundle.unsure, s.roll.wanted = true, true
		}
		p.at, p.round, p.with, p.heldFor = s.now, s.roll.round, r, wire.CodeOK
		if p.bundle != nil {
			p.bundle.running = false
		}
		b.again = append(b.again, p)
	}
	return true
}

// disown makes copies of the writes of a part. Another State may have their rows by now, so the epoch does not count.
func (r *request) disown() {
	r.Context = 0
	for i := range r.op.Parts {
		r.op.Parts[i].Epoch, r.op.Parts[i].Copy = 0, true
	}
}

// takeEarly takes the parts that came before the schema was read.
func (s *State) takeEarly(out *wire.Outbox) {
	early := s.bundles.early
	s.bundles.early = nil
	for i := range early {
		_ = s.Step(early[i], out) // the sender has its answer
	}
}

// tellHeld tells the senders of waiting parts why the database does not take them.
func (s *State) tellHeld(out *wire.Outbox) {
	if s.queue.parts == 0 || s.refusal.code == wire.CodeOK {
		return
	}
	for _, r := range s.queue.waiting {
		if r.bundle != nil && r.awaited() && r.heldFor != s.refusal.code {
			r.heldFor = s.refusal.code
			out.SendTo(r.From, service, &wire.DBHeld{Context: r.Context, Code: s.refusal.code, Text: s.refusal.text})
		}
	}
}

// putBack returns the parts of a batch to the queue, because the database is away or takes no writes.
func (b *batch) putBack(r *request) {
	for _, p := range r.parts {
		if p.heldFor = wire.CodeOK; p.bundle != nil {
			p.bundle.running = false
		}
	}
	b.again = append(b.again, r.parts...)
}

// end notes that a bundle is written, or refused for good.
func (s *bundles) end(w *bundle, now int64) {
	if until := now + int64(answerCrosses); w.until != until {
		w.until = until
		s.written = append(s.written, w)
	}
}

// forget forgets the bundles that were written long ago.
func (s *bundles) forget(now int64) {
	for len(s.written) > 0 && s.written[0].until <= now {
		if w := s.written[0]; s.known[w.key] == w {
			delete(s.known, w.key)
		}
		s.written = s.written[1:]
	}
}
