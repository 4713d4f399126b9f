package stateserver

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// Remains are what is left of a world whose States have all ended: their Replicas, in the order in which they were made. The zero value
// is ready to use.
type Remains struct {
	images map[do.ID]*wire.Image
	known  map[do.Partition]bool // a shard of a cluster is loaded without the others
	epoch  uint32
	open   bool // something was under way
}

// Add takes in a Replica, which must not change any more.
func (r *Remains) Add(b *wire.Replica) {
	if r.images == nil {
		r.images, r.known = make(map[do.ID]*wire.Image, len(b.Images)), make(map[do.Partition]bool)
	}
	for _, p := range b.Partitions {
		r.known[p] = true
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

// Asleep returns the images for the States of a new world: see wire.ImageAsleep. If the old one was killed, its sessions had no time to
// take their objects with them: these are left out, and what is below them.
func (r *Remains) Asleep(schema *do.Schema, killed bool) (*wire.Replica, error) {
	if err := r.finishBundles(schema); err != nil {
		return nil, err
	}
	var gone []do.ID
	if killed {
		for id, img := range r.images {
			if img.Is.Has(wire.ImageAlive) && img.Entry.Owner.Kind == do.KindSession {
				gone = append(gone, id)
			}
		}
	}
	r.end(gone)
	b := &wire.Replica{Epoch: r.epoch, Images: make([]wire.Image, 0, len(r.images))}
	for _, id := range sortedIDs(r.images) {
		if img := asleep(r.images[id], schema); img.Is != 0 || len(img.Row) > 0 {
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
		if p := r.images[parent]; r.known[parent.Partition()] && (p == nil || p.Is&(wire.ImageAlive|wire.ImageAsleep) == 0) {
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

// asleep is the image of an object that waits for its AI. The row of a stored object may be newer than its image, so that the object gets
// its db fields from there.
func asleep(img *wire.Image, schema *do.Schema) wire.Image {
	a := wire.Image{Entry: wire.Entry{DO: img.Entry.DO}, Row: img.Row}
	if len(img.Row) > 0 && img.Row[0].Fields.Len()+len(img.Row[0].Delete) == 0 && img.Is&(wire.ImageAlive|wire.ImageAsleep) == 0 {
		a.Row = nil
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

// finishBundles does what States had promised each other and were told to do, but had not done yet.
func (r *Remains) finishBundles(schema *do.Schema) error {
	if !r.open {
		return nil
	}
	decided := make(map[promiseKey]bool)
	var promised []do.ID
	for id, img := range r.images {
		for _, m := range img.Open {
			switch b := m.Body.(type) {
			case *wire.DecideBundle:
				decided[promiseKey{m.From, b.Context}] = b.Committed
			case *wire.PrepareBundle:
				promised = append(promised, id)
			}
		}
	}
	slices.SortFunc(promised, do.ID.Compare)
	for _, id := range slices.Compact(promised) {
		for _, m := range r.images[id].Open {
			if b, ok := m.Body.(*wire.PrepareBundle); ok && decided[promiseKey{m.From, b.Context}] {
				if err := r.finish(b, id.Partition(), schema); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// finish does the steps of a bundle in one partition, on a State that has nothing else.
func (r *Remains) finish(b *wire.PrepareBundle, partition do.Partition, schema *do.Schema) error {
	s, err := New(Config{Instance: do.WellKnown(1), Partitions: []do.Partition{partition}, Epoch: r.epoch, Schema: schema})
	if err != nil {
		return err
	}
	var out wire.Outbox
	before := &wire.Replica{}
	for _, id := range bundleObjects(&b.Bundle) {
		if img := r.images[id]; img != nil && s.mine(id) {
			closed := *img
			closed.Open = nil
			before.Images = append(before.Images, closed)
		}
		if s.mine(id) {
			delete(r.images, id)
		}
	}
	if err := s.Step(wire.Message{Body: before}, &out); err != nil {
		return err
	}
	for i := range b.Bundle.Ops {
		op := &b.Bundle.Ops[i]
		if o := s.objects[op.DO]; op.Kind != wire.OpReply && s.mine(op.DO) && (o != nil || op.Kind == wire.OpCreate) {
			s.bundles.doStep(op, o, false, b.Writer, nil, &out)
		}
	}
	after := s.images.All()
	after.Partitions, after.Epoch = []do.Partition{partition}, r.epoch
	r.Add(after)
	return nil
}
