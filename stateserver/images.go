package stateserver

import (
	"maps"
	"math"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/ledger"
	"github.com/otpd/otpd/wire"
)

// Images makes the images of a State, by which another State can go on where this one ends: see wire.Replica. They may only be asked for
// between two Steps. To take them in is Step's business.
type Images struct {
	state *State

	serves  bool                     // after Start
	partial bool                     // a Replica is awaited without which the State knows only a part
	open    map[do.ID][]wire.Message // of images that were taken in, until the State serves
	turns   map[do.ID][]wire.Turn    // the same
	answers waitingAnswers           // while goOnWithOpen runs
	unsure  map[do.ID]*wire.Message  // the same: see block.unanswered
	out     *wire.Outbox             // for subscriptions that an image needs; before Start they are not sent
	scale   wire.Scale
}

// changes are the ids about which there is something new since the last Replica.
type changes struct {
	known []do.ID // since before Follow, and not returned yet
	ids   []do.ID
	noted map[do.ID]struct{}

	stepped *changes // the objects that have made plain steps: see Journal. It is nil in the log's cursors
}

// note remembers that something about id has changed, if somebody wants to know.
func (e *env) note(id do.ID) {
	if e.changed != nil {
		e.changed.add(id)
	}
	if e.unlogged != nil {
		e.unlogged.add(id)
	}
}

// left is how much Changes has still to return.
func (c *changes) left() int { return len(c.known) + len(c.ids) }

func (c *changes) add(id do.ID) {
	if _, had := c.noted[id]; !had {
		c.noted[id] = struct{}{}
		c.ids = append(c.ids, id)
	}
}

// Follow has the State note what changes, for Changes. At first that is everything that the State knows, besides the
// changes that an earlier Follow has noted.
func (im *Images) Follow() {
	if im.state.changed == nil {
		stepped := &changes{noted: make(map[do.ID]struct{})}
		im.state.changed = &changes{noted: make(map[do.ID]struct{}), stepped: stepped}
	}
	im.state.changed.known = distinct(im.known())
}

// Unfollow ends what Follow has begun.
func (im *Images) Unfollow() { im.state.changed = nil }

// Changes returns what has changed and was not returned yet, at most so many ids. nil: nothing has.
func (im *Images) Changes(most int) *wire.Replica {
	c := im.state.changed
	if c == nil {
		return nil
	}

	c.addSteps()
	if c.left() == 0 {
		return nil
	}
	return im.advance(c, most)
}

// advance moves a cursor over at most so many ids, and returns their images.
func (im *Images) advance(c *changes, most int) *wire.Replica {
	n := min(most, len(c.known))
	known, ids := c.known[:n:n], c.ids[:min(most-n, len(c.ids))]
	for _, id := range ids {
		delete(c.noted, id)
	}
	r := im.replica(append(known, ids...))
	c.known, c.ids = c.known[n:], slices.Delete(c.ids, 0, len(ids))
	return r
}

// All returns everything that the State knows.
func (im *Images) All() *wire.Replica { return im.replica(distinct(im.known())) }

// known returns the ids about which the State knows something, in no order, and some more than once.
func (im *Images) known() []do.ID {
	s := im.state
	ids := make([]do.ID, 0, len(s.objects)+len(s.away)+len(s.rows.all)+len(s.restorer.pending))
	ids = slices.AppendSeq(ids, maps.Keys(s.objects))
	ids = slices.AppendSeq(ids, maps.Keys(s.away))
	ids = slices.AppendSeq(ids, maps.Keys(s.rows.all))
	ids = slices.AppendSeq(ids, maps.Keys(s.waits.lines))
	ids = slices.AppendSeq(ids, maps.Keys(s.moves.expected))
	ids = slices.AppendSeq(ids, maps.Keys(s.remotes.awaited))
	ids = slices.AppendSeq(ids, maps.Keys(s.restorer.pending))
	ids = slices.AppendSeq(ids, maps.Keys(s.closures.byObject))
	ids = slices.AppendSeq(ids, maps.Keys(im.open))
	ids = slices.AppendSeq(ids, maps.Keys(s.paging.byID))
	ids = s.departures.appendKnown(ids)
	ids = s.handBacks.appendKnown(ids)
	ids = s.passes.appendKnown(ids)
	ids = s.kept.appendKnown(ids)
	ids = im.appendRoleIDs(ids)
	ids = append(ids, s.refusals.order...)
	ids = append(ids, s.participant.committed.ring...)
	return slices.AppendSeq(ids, maps.Keys(im.others()))
}

// distinct sorts ids, and returns each once.
func distinct(ids []do.ID) []do.ID {
	slices.SortFunc(ids, do.ID.Compare)
	return slices.Compact(ids)
}

func (im *Images) replica(ids []do.ID) *wire.Replica {
	r, _ := im.replicaWithin(ids, math.MaxInt)
	return r
}

// replicaWithin returns the images of the first ids, until they weigh so many bytes, and the other ids.
func (im *Images) replicaWithin(ids []do.ID, bytes int) (r *wire.Replica, rest []do.ID) {
	s := im.state
	r = &wire.Replica{
		Partitions: s.cfg.Partitions, Epoch: s.cfg.Epoch, Instance: s.cfg.Instance, Asked: s.contexts, Lives: s.lives,
		Images: make([]wire.Image, 0, len(ids)),
	}
	others := im.others()
	var buf []byte // of many entries
	for i, id := range ids {
		if bytes <= 0 {
			return r, ids[i:]
		}
		r.Images = append(r.Images, wire.Image{})
		img := &r.Images[len(r.Images)-1]
		buf = im.fill(img, id, buf)
		img.Open = append(img.Open, others[id]...)
		im.appendOpenRole(img)
		bytes -= im.weigh(r.Images[len(r.Images)-1:])
		if img.Is == 0 && len(img.Row)+len(img.Open) == 0 {
			r.Images = r.Images[:len(r.Images)-1]
			r.Gone = append(r.Gone, id)
		}
	}
	return r, nil
}

// weigh returns about how many bytes the values and messages in some images have.
func (im *Images) weigh(images []wire.Image) (bytes int) {
	for i := range images {
		img := &images[i]
		if bytes += len(img.Entry.Fields); len(img.Row) > 0 {
			bytes += len(img.Row[0].Fields)
			for j := range img.Row[0].Notes {
				bytes += ledger.Weight(&img.Row[0].Notes[j])
			}
		}
		for j := range img.Open {
			bytes += im.scale.Weigh(img.Open[j].Body)
		}
	}
	return bytes
}

// fill makes the image of an id. It appends the values to buf, and returns that.
func (im *Images) fill(img *wire.Image, id do.ID, buf []byte) []byte {
	s := im.state
	img.Entry.DO = id
	if c := s.away[id]; c != nil {
		img.Is |= wire.ImageChild
		img.Entry.Class, img.Entry.Version, img.Entry.Location = c.class, c.version, c.place.loc
	}
	if pending := s.restorer.pending[id]; pending != nil {
		*img = *pending
	}
	o := s.objects[id]
	if o != nil {
		buf = o.fillEntry(&img.Entry, o.roomForFields(buf), aiView)
		img.Is |= o.facts()
		if s.loose.all[id] != nil {
			img.Is |= wire.ImageLoose
		}
		img.Arrived = o.arrived
		if o.extra != nil {
			img.Writer, img.Written = o.extra.by, slices.Clone(o.extra.writes)
		}
	}
	if _, expects := s.moves.expected[id]; expects {
		img.Is |= wire.ImageExpects
	}
	if w := s.rows.all[id]; w != nil {
		img.Row = []wire.RowImage{im.row(w)}
		for _, c := range w.commits {
			if m := c.message(); m.Body != nil {
				img.Open = append(img.Open, m)
			}
		}
	}
	for _, t := range im.turns[id] {
		img.Turns = append(img.Turns, wire.Turn{Message: t.Message + uint32(len(img.Open)), Turn: t.Turn})
	}
	img.Open = append(img.Open, im.open[id]...)
	im.appendOpen(img, o)
	return buf
}

// imageChunk is the size up to which the buffers for the values of images grow.
const imageChunk = 256 << 10

// roomForFields returns buf, or a new buffer if the object's values do not fit. The earlier images keep the old one, so
// it need not be copied.
func (o *object) roomForFields(buf []byte) []byte {
	_, size := o.measureFields(o.class.seen[aiView])
	if size += mapHeader; size <= cap(buf)-len(buf) {
		return buf
	}
	return make([]byte, 0, max(size, min(2*cap(buf), imageChunk)))
}

// facts are what is true of an object.
func (o *object) facts() wire.ImageIs {
	is := wire.ImageAlive
	for _, f := range [...]struct {
		true bool
		is   wire.ImageIs
	}{{o.explicit, wire.ImageExplicit}, {o.entered, wire.ImageEntered}, {o.watched, wire.ImageWatched}} {
		if f.true {
			is |= f.is
		}
	}
	return is
}

// row is what is known of a row. What is on its way to the database may not arrive there.
func (im *Images) row(w *rowWriter) wire.RowImage {
	r := wire.RowImage{Class: w.class, Row: w.row, Parent: w.parent, Notes: w.notes.image()}
	unwritten := overlay(overlay(w.inFlight, w.dirty), w.postponed())
	if b := im.state.waits.blockOf(w.id); b != nil && b.held != nil && !b.held.dropped && b.held.object.id == w.id && b.until != untilDrained {
		// The database may have a unique value that is not accepted yet. A successor puts back what there was.
		unwritten = overlay(unwritten, b.held.before())
	}
	r.Fields, r.Delete = split(unwritten)
	return r
}

// What is known of AIs and UberDOGs is in the images of their ids. What is kept for them has images of its own.

// appendRoleIDs adds the ids about which appendOpenRole knows something.
func (im *Images) appendRoleIDs(ids []do.ID) []do.ID {
	s := im.state
	for ai := range s.resting {
		ids = append(ids, ai.ID)
	}
	for ai := range s.turns {
		ids = append(ids, ai.ID)
	}
	for ai, x := range s.roles.all {
		if x.vacant || !x.process.IsZero() {
			ids = append(ids, ai.ID)
		}
	}
	return slices.AppendSeq(ids, maps.Keys(s.roles.uberdogs))
}

// appendOpenRole adds what is known of the image's id as an AI between two processes, as a role, or as an UberDOG.
func (im *Images) appendOpenRole(img *wire.Image) {
	s, id := im.state, img.Entry.DO
	ai := do.AI(id)
	add := func(from do.Channel, b wire.Body) {
		img.Open = append(img.Open, wire.Message{To: []do.Channel{s.self}, From: from, Body: b})
	}

	if r := s.resting[ai]; r != nil {
		add(s.self, &wire.RestAI{AI: ai, Gone: r.gone})
	}
	if turn, known := s.turns[ai]; known {
		add(s.self, &wire.WakeAI{AI: ai, Turn: turn})
	}

	switch x := s.roles.all[ai]; {
	case x == nil:
	case !x.process.IsZero():
		add(x.process, &wire.TakeRole{Role: ai, Turn: x.turn, Joins: x.joins})
		for _, r := range x.next {
			add(r.From, &wire.TakeRole{Role: ai, Context: r.Context, Joins: r.joins, Rank: r.rank})
		}
	case x.vacant: // otherwise its process is not known, and those that wait ask again
		leave := &wire.LeaveRole{Role: ai, Grace: -1}
		if slices.Contains(s.roles.ends.All(), x) {
			leave.Grace = s.roles.ends.At(x)
		}
		add(s.self, leave)
	}

	if d := s.roles.uberdogs[id]; d != nil {
		serve := &wire.ServeUberDOG{UberDOG: id}
		if d.role != nil {
			serve.Role = d.role.ai
		}
		if d.served {
			serve.Context = 1
		}
		add(s.self, serve)
	}
}

// goOnWithRole takes over what appendOpenRole has added.
func (s *State) goOnWithRole(m *wire.Message) {
	rs := &s.roles
	switch b := m.Body.(type) {
	case *wire.RestAI:
		s.resting[b.AI] = &rest{gone: b.Gone}
	case *wire.WakeAI:
		s.turns[b.AI] = b.Turn
	case *wire.TakeRole:
		if x := rs.of(b.Role); x.process.IsZero() {
			x.process, x.turn, x.joins = m.From, b.Turn, b.Joins
		} else {
			x.next = append(x.next, candidateOf(m, b))
		}
	case *wire.LeaveRole:
		x := rs.of(b.Role)
		x.seat.passed = true
		if x.vacant = true; b.Grace >= 0 {
			rs.ends.Add(b.Grace, x)
		}
	case *wire.ServeUberDOG:
		d := &uberdog{served: b.Context != 0}
		if !b.Role.IsZero() {
			d.role = rs.of(b.Role)
		}
		rs.uberdogs[b.UberDOG] = d
	}
}
