package stateserver

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// Remains are what is left of a world whose States have all ended: their Replicas, in the order in which they were made. The zero value
// is ready to use.
type Remains struct {
	// Outcome reads the outcome record of a transaction in the database, and aborts the transaction if there is none. It is needed only for
	// a world of several States that ended during a commit. If it is nil, only the rows have the changes of such a transaction.
	Outcome func(tx do.ID) (committed bool, err error)

	states map[do.Partition][]do.Partition // all partitions of the State that had one; a shard of a cluster is loaded without the others
	images map[do.ID]*wire.Image
	epoch  uint32
	open   bool // something was under way
}

// Add takes in a Replica, which must not change any more.
func (r *Remains) Add(b *wire.Replica) {
	if r.images == nil {
		r.images, r.states = make(map[do.ID]*wire.Image, len(b.Images)), make(map[do.Partition][]do.Partition)
	}
	for _, p := range b.Partitions {
		r.states[p] = b.Partitions
	}
	r.epoch = b.Epoch
	for _, id := range b.Gone {
		if slices.Contains(b.Partitions, id.Partition()) {
			delete(r.images, id)
		}
	}
	for i := range b.Images {
		// A State also knows children that are in others.
		if id := b.Images[i].Entry.DO; slices.Contains(b.Partitions, id.Partition()) {
			r.images[id] = &b.Images[i]
			r.open = r.open || len(b.Images[i].Open) > 0
		}
	}
}

// Asleep returns the images from which the States of a new world restore it (wire.ImageAsleep). If the old one was killed, its sessions
// had no time to take their objects with them: these are left out, and what is below them.
// So are objects that still waited for OnBeforeLeave.
func (r *Remains) Asleep(schema *do.Schema, killed bool) (*wire.Replica, error) {
	if err := r.finishCommits(schema); err != nil {
		return nil, err
	}
	var gone []do.ID
	for id, img := range r.images {
		ofSession := killed && img.Entry.Owner.Kind == do.KindSession
		if img.Is.Has(wire.ImageAlive) && (ofSession || departs(img)) {
			gone = append(gone, id)
		}
	}
	r.end(gone)
	b := &wire.Replica{Epoch: r.epoch, Images: make([]wire.Image, 0, len(r.images))}
	for _, id := range sortedIDs(r.images) {
		if img := restorable(r.images[id], schema); img.Is != 0 || len(img.Row)+len(img.Open) > 0 {
			b.Images = append(b.Images, img)
		}
	}
	return b, nil
}

// end takes objects out of memory, with all that is below them. What they have to write stays.
func (r *Remains) end(gone []do.ID) {
	below := make(map[do.ID][]do.ID)
	for id, img := range r.images {
		if img.Is&(wire.ImageAlive|wire.ImageAsleep) == 0 || img.Entry.Location.IsZero() {
			continue
		}
		parent := img.Entry.Location.Parent
		below[parent] = append(below[parent], id)
		if p := r.images[parent]; r.states[parent.Partition()] != nil && (p == nil || p.Is&(wire.ImageAlive|wire.ImageAsleep) == 0) {
			gone = append(gone, id) // its State had not heard yet that it went with its parent
		}
	}
	for len(gone) > 0 {
		id := gone[len(gone)-1]
		gone = gone[:len(gone)-1]
		if img := r.images[id]; img.Is != 0 {
			ended := *img
			ended.Is = 0
			r.images[id] = &ended
			gone = append(gone, below[id]...)
		}
	}
}

// restorable returns the image of an object that waits for its AI. The row of a stored object may be newer than its image, so that the object gets
// its db fields from there.
func restorable(img *wire.Image, schema *do.Schema) wire.Image {
	a := wire.Image{Entry: wire.Entry{DO: img.Entry.DO}, Row: img.Row}
	if len(img.Row) > 0 && img.Row[0].Fields.Len()+len(img.Row[0].Delete) == 0 && img.Is&(wire.ImageAlive|wire.ImageAsleep) == 0 {
		a.Row = nil
	}
	for _, m := range img.Open { // the creatures of a zone come back, too, so OnZoneWake must not run again
		if z, ok := m.Body.(*wire.ZoneState); ok && z.Hooked {
			a.Open = append(a.Open, m)
		}
	}
	if isOnDemand(img, schema) {
		a.Open = append(a.Open, onDemandMark())
	}
	if img.Is.Has(wire.ImageAsleep) {
		a.Entry, a.Is = img.Entry, img.Is
	}
	if !img.Is.Has(wire.ImageAlive) {
		return a
	}
	a.Entry, a.Is = img.Entry, img.Is&wire.ImageExplicit|wire.ImageAsleep
	if class := schema.ByNumber(a.Entry.Class); len(a.Row) > 0 && class != nil {
		a.Entry.Fields = a.Entry.Fields.Filter(func(n fields.Number) bool {
			f := class.Field(n)
			return f != nil && !f.Keywords.Has(fields.DB)
		})
	}
	return a
}

// finishCommits does the prepared parts of transactions that were committed.
func (r *Remains) finishCommits(schema *do.Schema) error {
	if !r.open {
		return nil
	}
	committed := make(map[attempt]bool)
	var prepared []wire.Message
	for _, id := range sortedIDs(r.images) {
		for _, m := range r.images[id].Open {
			switch b := m.Body.(type) {
			case *wire.OpenTransaction:
				committed[attempt{m.From, b.Prepare.Context}] = b.Committed
			case *wire.Decision:
				committed[attempt{m.From, b.Context}] = b.Committed
			case *wire.Prepare:
				// The previous release has neither Held nor Tx, and repeats the message for each of its recipients.
				if (b.Held || b.Tx.IsZero()) && m.To[0].ID == id && len(b.Bundle.Ops) > 0 {
					prepared = append(prepared, m)
				}
			}
		}
	}
	for _, m := range prepared {
		b := m.Body.(*wire.Prepare)
		commit, err := committed[attempt{m.From, b.Context}], error(nil)
		if !commit && b.Recorded && r.Outcome != nil {
			commit, err = r.Outcome(b.Tx)
		}
		if commit && err == nil {
			err = r.finish(&m, schema)
		}
		if err != nil {
			return fmt.Errorf("stateserver: finish transaction %s: %w", b.Tx, err)
		}
	}
	return nil
}

// finish commits a prepared part, on a State that has nothing else.
func (r *Remains) finish(m *wire.Message, schema *do.Schema) error {
	partitions := r.states[m.To[0].ID.Partition()]
	s, err := New(Config{Instance: do.WellKnown(1), Partitions: partitions, Epoch: r.epoch, Schema: schema})
	if err != nil {
		return err
	}
	before := &wire.Replica{}
	for _, id := range slices.DeleteFunc(objectsOf(m.Body.(*wire.Prepare)), func(id do.ID) bool { return !s.mine(id) }) {
		if img := r.images[id]; img != nil {
			closed := *img
			closed.Open = nil
			before.Images = append(before.Images, closed)
		}
		delete(r.images, id)
	}
	var out wire.Outbox
	if err := s.Step(wire.Message{Body: before}, &out); err != nil {
		return err
	}
	p := s.participant.resume(m)
	s.causes.last = max(s.causes.last, p.Tx.UnixMilli()*int64(time.Millisecond)) // this State has no clock
	s.participant.commit(p, nil, &out)
	r.Add(s.images.replica(p.ids))
	return nil
}

// restorer restores the objects of a daemon that has ended. Until then nobody sees them. An object is restored when the AI that ran it is there
// again: before that, another process may make the same world anew, and it would be there twice.
type restorer struct {
	state *State

	pending map[do.ID]*wire.Image
	byAI    map[do.Channel][]do.ID // those that are no longer pending are ignored
	loading map[do.ID]*wire.Image  // on their way into the world
	until   int64                  // when the pending ones are dropped
}

// restoreTimeout is how long objects wait for their AI.
const restoreTimeout = time.Hour

// add takes in an object that waits for its AI.
func (re *restorer) add(img *wire.Image) {
	if re.pending == nil {
		re.pending, re.byAI, re.loading = make(map[do.ID]*wire.Image), make(map[do.Channel][]do.ID), make(map[do.ID]*wire.Image)
	}
	re.until = re.state.now + int64(restoreTimeout)
	re.state.note(img.Entry.DO)
	re.pending[img.Entry.DO] = img
	re.byAI[img.Entry.AI] = append(re.byAI[img.Entry.AI], img.Entry.DO)
}

// awaits reports whether an object is still to come back.
func (re *restorer) awaits(id do.ID) bool { return re.pending[id] != nil || re.loading[id] != nil }

// drop forgets an object, because its id has another life.
func (re *restorer) drop(id do.ID) {
	if re.pending[id] != nil {
		delete(re.pending, id)
		re.state.note(id)
	}
}

// dropAll forgets the objects of an AI that will not come back.
func (re *restorer) dropAll(ai do.Channel) {
	for _, id := range re.byAI[ai] {
		re.drop(id)
	}
	delete(re.byAI, ai)
}

// expire forgets what has waited for too long.
func (re *restorer) expire() {
	maps.DeleteFunc(re.loading, func(id do.ID, _ *wire.Image) bool { return !re.state.waits.busy(id) }) // they were refused
	if len(re.byAI) > 0 && re.state.now >= re.until {
		for ai := range re.byAI {
			re.dropAll(ai)
		}
	}
	if len(re.byAI) == 0 {
		re.until = 0
	}
}

// hear restores the objects of an AI that is there again: it asks for what it ran. If it asks for pages, they are restored with these.
func (re *restorer) hear(m *wire.Message, out *wire.Outbox) {
	switch b := m.Body.(type) {
	case *wire.WakeAI:
		if b.Page == 0 {
			re.restore(b.AI, math.MaxInt, out)
		}
	case *wire.AskHeld:
		if b.Page == 0 && len(b.DOs) == 0 {
			re.restore(b.AI, math.MaxInt, out)
		}
	case *wire.GetAll:
		if img := re.pending[b.DO]; img != nil && img.Entry.AI == m.From && re.comes(b.DO) {
			re.load(img, out)
		} else if img != nil && img.Entry.AI == m.From {
			re.restore(m.From, math.MaxInt, out)
		}
	}
}

// comes reports whether an object will be restored with a later page.
func (re *restorer) comes(id do.ID) bool {
	img := re.pending[id]
	return img != nil && re.state.backlogs[img.Entry.AI] != nil
}

// restore begins to restore the next objects of an AI.
func (re *restorer) restore(ai do.Channel, most int, out *wire.Outbox) {
	ids := re.byAI[ai]
	if delete(re.byAI, ai); len(ids) > most {
		ids, re.byAI[ai] = ids[:most], ids[most:]
	}
	for _, id := range ids {
		if img := re.pending[id]; img != nil && img.Entry.AI == ai {
			re.load(img, out)
		}
	}
}

// load has an object created, or loaded if it has a row: that may be newer.
func (re *restorer) load(img *wire.Image, out *wire.Outbox) {
	e := &img.Entry
	re.drop(e.DO)
	re.loading[e.DO] = img
	m := wire.Message{To: []do.Channel{do.ObjectChannel(e.DO)}, From: cmp.Or(e.AI, re.state.self)}
	if len(img.Row) > 0 {
		m.Body = &wire.Activate{DO: e.DO, Class: e.Class, Location: e.Location, AI: e.AI, Owner: e.Owner, Fields: e.Fields}
	} else {
		m.Body = &wire.Create{DO: e.DO, Class: e.Class, Location: e.Location, AI: e.AI, Owner: e.Owner, Fields: e.Fields}
	}
	_ = re.state.step(&m, out)
	if re.state.relieve != nil && len(out.Messages) >= routeAt {
		re.state.relieve()
	}
}

// restored gives an object that comes back the version that it had, so that its AI goes on with it. It returns false for a new life.
func (re *restorer) restored(o *object) bool {
	re.drop(o.id)
	img := re.loading[o.id]
	if img == nil {
		return false
	}
	delete(re.loading, o.id)
	if len(img.Open) > 0 { // see markOnDemand
		re.state.autoDeletes.keptEarly.add(o.id, struct{}{}, re.state.now)
	}
	if re.state.fresh == nil { // its row was loaded
		re.state.fresh = make(map[do.ID]struct{})
	}
	re.state.fresh[o.id] = struct{}{}
	v := img.Entry.Version
	o.inc, o.n, o.m = v.Inc, v.N, v.M
	o.explicit, o.serial = img.Is.Has(wire.ImageExplicit), img.Entry.Serial
	return true
}

// late returns an object of an AI that is still on its way into the world, if there is one: the last, which is likely to come after all others.
func (re *restorer) late(ai do.Channel) []do.ID {
	for _, id := range slices.Backward(sortedIDs(re.loading)) {
		b := re.state.waits.blockOf(id)
		refused := b != nil && b.inactive != nil && b.served != nil && b.served.Body.Facts().DO != id // what waited behind the load has its turn
		if re.loading[id].Entry.AI == ai && re.state.waits.busy(id) && !refused {
			return []do.ID{id}
		}
	}
	return nil
}
