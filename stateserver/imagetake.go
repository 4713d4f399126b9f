package stateserver

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// take takes in what another State knew. Nobody is told of it, and before Start nothing is done about it.
func (im *Images) take(b *wire.Replica, out *wire.Outbox) error {
	im.out = new(wire.Outbox)
	if im.serves {
		im.out = out
	}
	im.state.contexts = max(im.state.contexts, b.Asked)
	if b.Epoch == im.state.cfg.Epoch {
		im.state.lives = max(im.state.lives, b.Lives)
	}
	for _, id := range b.Gone {
		im.state.sleepers.drop(id)
		im.drop(id)
	}
	for i := range b.Images {
		if err := im.takeOne(&b.Images[i]); err != nil {
			return err
		}
	}
	if im.partial = b.More; im.serves && !im.partial {
		im.goOn(out)
	}
	return nil
}

// drop forgets all about an id.
func (im *Images) drop(id do.ID) {
	s := im.state
	if o := s.objects[id]; o != nil {
		im.place(o, do.Location{}, false)
		delete(s.objects, id)
		if f := s.families[id]; f != nil {
			f.parent = nil
		}
	}
	if c := s.away[id]; c != nil {
		s.unlist(c)
	}
	s.autoDeletes.forget(id)
	delete(s.loose.all, id)
	delete(s.rows.all, id)
	delete(s.moves.expected, id)
	delete(im.open, id)
	delete(im.turns, id)
}

func (im *Images) takeOne(img *wire.Image) error {
	s, id := im.state, img.Entry.DO
	if s.note(id); img.Is == wire.ImageLoose {
		s.takeLatest(img)
		return nil
	}
	s.sleepers.drop(id)
	if !img.Is.Has(wire.ImageAlive) {
		im.drop(id)
	}
	if img.Is.Has(wire.ImageChild) {
		s.list(id, img.Entry.Class, img.Entry.Version, img.Entry.Location)
	}
	if delete(s.moves.expected, id); img.Is.Has(wire.ImageExpects) {
		s.moves.expect(id)
	}
	delete(im.turns, id)
	if delete(im.open, id); len(img.Open) > 0 {
		if im.open == nil {
			im.open, im.turns = make(map[do.ID][]wire.Message), make(map[do.ID][]wire.Turn)
		}
		im.open[id], im.turns[id] = img.Open, img.Turns
	}
	if img.Is.Has(wire.ImageAsleep) {
		sleeper := wire.Image{Entry: img.Entry, Is: img.Is & (wire.ImageAsleep | wire.ImageExplicit)}
		if len(img.Row) > 0 {
			sleeper.Row = []wire.RowImage{{Class: img.Entry.Class}}
		}
		s.sleepers.add(&sleeper)
	}
	w := s.rows.takeImage(id, img.Row, !img.Is.Has(wire.ImageAlive))
	if !img.Is.Has(wire.ImageAlive) {
		return nil
	}
	k := s.class(img.Entry.Class)
	if k == nil {
		return fmt.Errorf("stateserver: image of %v: class %d: %w", id, img.Entry.Class, wire.CodeNoClass)
	}
	o := s.objects[id]
	if o == nil {
		o = &object{id: id}
		s.objects[id] = o
		if f := s.families[id]; f != nil {
			f.parent = o
		}
	}
	if o.class != nil && o.class.number != k.number { // another life
		im.place(o, do.Location{}, false)
	}
	o.takeImage(k, img)
	if delete(s.loose.all, id); img.Is.Has(wire.ImageLoose) {
		s.loose.add(id)
	}
	s.autoDeletes.added(o)
	if w != nil || o.extra != nil {
		o.more().row = w
	}
	im.place(o, img.Entry.Location, img.Is.Has(wire.ImageEntered))
	return nil
}

// place puts an object where it is, without a word to anybody.
func (im *Images) place(o *object, at do.Location, entered bool) {
	s := im.state
	if o.location() != at {
		if p := o.place; p != nil {
			o.place = nil
			s.leave(o, p, o.at, im.out)
		}
		if !at.IsZero() {
			s.join(o, s.placeAt(at), im.out)
		}
	}
	o.entered = entered && o.place != nil
}

// takeImage gives an object what its image has, but for its row and its place.
func (o *object) takeImage(k *class, img *wire.Image) {
	e := &img.Entry
	values := make([][]byte, len(k.stored))
	for it := e.Fields.Iter(); it.Next(); {
		if f := k.Field(it.Number()); f != nil && f.Stored() {
			values[f.Slot] = it.Value()
		}
	}
	o.class, o.values = k, packValues(values)
	o.inc, o.n, o.m = e.Version.Inc, e.Version.N, e.Version.M
	o.ai, o.serial = e.AI, e.Serial
	o.setOwner(e.Owner)
	o.explicit, o.watched = img.Is.Has(wire.ImageExplicit), img.Is.Has(wire.ImageWatched)
	o.arrived = img.Arrived
	if img.Writer.IsZero() && o.extra == nil {
		return
	}
	x := o.more()
	x.by, x.writes = img.Writer, slices.Clone(img.Written)
}

// takeImage takes in what is known of a row. What may not be in the database is written after Start.
func (rs *rows) takeImage(id do.ID, list []wire.RowImage, gone bool) *rowWriter {
	if len(list) == 0 || gone && list[0].Fields.Len()+len(list[0].Delete) == 0 {
		delete(rs.all, id)
		return nil
	}
	img := &list[0]
	w := rs.all[id]
	if w == nil {
		w = &rowWriter{id: id}
		rs.all[id] = w
	}
	w.class, w.row, w.gone, w.dirty = img.Class, img.Row, gone, pairsOf(img.Fields, img.Delete)
	return w
}

// pairsOf is the opposite of split.
func pairsOf(set fields.Map, remove []fields.Number) (pairs []fields.Pair) {
	for it := set.Iter(); it.Next(); {
		pairs = append(pairs, fields.Pair{Number: it.Number(), Value: slices.Clone(it.Value())})
	}
	for _, n := range remove {
		pairs = append(pairs, fields.Pair{Number: n})
	}
	slices.SortFunc(pairs, func(a, b fields.Pair) int { return cmp.Compare(a.Number, b.Number) })
	return pairs
}

// serve begins to act on what was taken in.
func (im *Images) serve(out *wire.Outbox) {
	s := im.state
	im.serves = true
	for _, id := range sortedIDs(s.families) {
		if f := s.families[id]; f.foreign && f.members > 0 {
			out.SendTo(director, s.self, &wire.AddChannels{Channels: []do.Channel{do.Children(id)}})
		}
	}
	im.goOn(out)
}

// goOn goes on with what was under way when the images were made.
func (im *Images) goOn(out *wire.Outbox) {
	s := im.state
	var unwritten []*rowWriter
	for _, id := range sortedIDs(s.rows.all) {
		w := s.rows.all[id]
		w.used = s.now // images do not say when, since reading changes none
		if len(w.dirty) > 0 {
			s.rows.enqueue(w, s.now)
			unwritten = append(unwritten, w)
		}
	}
	tie(unwritten) // nothing tells which of them belong together
	s.jumpLoose()
	im.goOnWithOpen(out)
	// Nobody has heard what others said meanwhile to the parents and children of the objects here.
	s.remotes.compare(&wire.LinkLost{Hosts: []do.Range{{Lo: do.Channel{Kind: do.KindObject}, Hi: do.PartitionRange(do.KindObject, math.MaxUint16).Hi}}}, out)
	s.sleepers.wake(do.Channel{}, out) // these need no AI
}

func sortedIDs[V any](m map[do.ID]V) []do.ID { return slices.SortedFunc(maps.Keys(m), do.ID.Compare) }
