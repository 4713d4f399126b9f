package stateserver

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// loose has the objects whose latest fields change all the time. A set of only such fields puts neither the object's image nor its Update
// into a record, but just the latest values. A promoted standby announces those instead of repeating updates. The outputs of a lone set
// do not even wait for that record, once the standbys know that the object is loose.
type loose struct {
	on     bool // there are standbys
	all    map[do.ID]*looseObject
	order  []*looseObject // of all, while on
	set    []*looseObject // since the last record
	jumped []do.ID        // after a promotion: their values are announced with the next Tick

	// Since the log last looked.
	passed  bool  // there was a loose set
	waits   bool  // the outputs of one have to wait for the next record
	updates []int // where in the outbox their updates are, ascending
}

type looseObject struct {
	id     do.ID
	sets   uint16 // since the last record
	idle   uint8  // heartbeats without a set
	record uint64 // the first after its last set
}

const (
	looseSets  = 1 << 10 // the most sets of an object whose outputs do not wait for the next record
	looseJump  = 1 << 12 // what a promotion adds to the version and serial of a loose object: more than the sets that it may lack
	looseBeats = 10      // heartbeats without a set after which an object is no longer loose
)

func (l *loose) add(id do.ID) *looseObject {
	if l.all == nil {
		l.all = make(map[do.ID]*looseObject)
	}
	x := &looseObject{id: id}
	if l.all[id] = x; l.on {
		l.order = append(l.order, x)
	}
	return x
}

// hasAll reports whether all fields of a set have values already. A successor could not take a first value back by announcing its own.
func (o *object) hasAll(set []found) bool {
	return !slices.ContainsFunc(set, func(f found) bool { return f.field.Slot < 0 || o.value(f.field.Slot) == nil })
}

// changesRow reports whether a set would change more of its row's image than values that are postponed already.
func (fs *fieldSets) changesRow(o *object, c *checked) bool {
	w := o.row()
	if w == nil || !c.any.Has(fields.DB) {
		return false
	}

	return !w.behind || fs.rows.hasManyNotes(w) || slices.ContainsFunc(c.found, func(f found) bool {
		return f.field.Keywords.Has(fields.DB) && (f.field.Save == 0 || f.field.Has(fields.Ledger))
	})
}

// applyLone is apply for a set that is no part of a transaction: a client's latest value, a tick's set, or the step of an input.
func (fs *fieldSets) applyLone(o *object, set fields.Map, c checked, writer do.Channel, out *wire.Outbox) {
	if changed := fs.changed; fs.isPlainStep(o, &c) {
		fs.changed = changed.stepped
		defer func() { fs.changed = changed }()
	}

	l := &fs.loose
	endsLoan := o.loan() != nil && !o.loan().expects(writer, &c)
	if !l.on || endsLoan || !c.latest || !o.hasAll(c.found) || fs.changesRow(o, &c) {
		fs.apply(o, set, c, writer, true, out)
		return
	}
	x := l.all[o.id]
	// The predicted field says which inputs are used. Nobody may hear of a value of it that a successor could lack,
	// or of a stored one.
	l.passed, l.waits = true, l.waits || x == nil || x.sets == looseSets || c.any.Any(fields.Predicted|fields.DB)
	if x == nil {
		x = l.add(o.id)
	}
	if x.sets == 0 {
		l.set = append(l.set, x)
	}
	x.sets = min(x.sets+1, looseSets)
	unlogged, update := fs.unlogged, len(out.Messages)
	fs.unlogged = nil
	fs.apply(o, set, c, writer, true, out)
	if fs.unlogged = unlogged; len(out.Messages) > update {
		l.updates = append(l.updates, update)
	}
}

// latestImages returns the latest values of the objects that were set since the last record, except for those whose whole images are due.
// Each is an image that is only ImageLoose. record is the number of the one that gets them.
func (s *State) latestImages(record uint64) []wire.Image {
	images := make([]wire.Image, 0, len(s.loose.set))
	buf := make([]byte, 0, 32*len(s.loose.set))
	var written []wire.WrittenField
	for _, x := range s.loose.set {
		*x = looseObject{id: x.id, record: record}
		o := s.objects[x.id]
		if _, whole := s.unlogged.noted[x.id]; whole || o == nil {
			continue
		}
		from := len(buf)
		buf = o.appendFields(buf, o.class.latest)
		img := wire.Image{Is: wire.ImageLoose, Entry: wire.Entry{DO: o.id, Version: o.version(), Serial: o.serial, Fields: buf[from:]}}
		if e := o.extra; e != nil {
			written = append(written, e.writes...)
			img.Writer, img.Written = e.by, written[len(written)-len(e.writes):]
		}
		images = append(images, img)
	}
	s.loose.set = s.loose.set[:0]
	return images
}

// takeLatest takes in one of latestImages. A standby that is being filled may not have the object yet.
func (s *State) takeLatest(img *wire.Image) {
	o := s.objects[img.Entry.DO]
	if o == nil {
		return
	}
	for it := img.Entry.Fields.Iter(); it.Next(); {
		if f := o.class.Field(it.Number()); f != nil && f.Stored() {
			o.put(f.Slot, it.Value())
			o.row().replacePostponed(f, it.Value())
		}
	}
	o.n, o.m, o.serial = img.Entry.Version.N, img.Entry.Version.M, img.Entry.Serial
	if e := o.extra; e != nil || !img.Writer.IsZero() {
		e = o.more()
		e.by, e.writes = img.Writer, append(e.writes[:0], img.Written...)
	}
	if s.loose.all[o.id] == nil {
		s.loose.add(o.id)
	}
}

// beat ends the looseness of objects that are no longer set. An object stays loose until the updates of its sets have arrived, as those
// before the record settled have: a successor does not repeat them.
func (l *loose) beat(note func(do.ID), settled uint64) {
	l.order = slices.DeleteFunc(l.order, func(x *looseObject) bool {
		switch {
		case x.sets > 0:
		case x.idle < looseBeats:
			x.idle++
		case x.record <= settled:
			note(x.id)
			delete(l.all, x.id)
			return true
		}
		return false
	})
}

// end has no object loose any longer.
func (l *loose) end(note func(do.ID)) {
	for _, x := range l.order {
		note(x.id)
	}
	l.all, l.order, l.set = nil, nil, nil
}

// jumpLoose moves the loose objects of the State before past every version and serial that it may have given them.
func (s *State) jumpLoose() {
	s.loose.jumped, s.loose.all = sortedIDs(s.loose.all), nil
	for _, id := range s.loose.jumped {
		o := s.objects[id]
		o.n, o.serial = o.n+looseJump, o.serial+looseJump
		s.note(id)
	}
}

// announceLoose tells everybody the latest fields of the objects that have jumped, their writers too, so that all views agree again.
func (s *State) announceLoose(out *wire.Outbox) {
	for _, id := range s.loose.jumped {
		o := s.objects[id]
		if o == nil {
			continue
		}
		var pairs []fields.Pair
		for _, slot := range o.class.latest {
			if l := o.loan(); l != nil && l.field == o.class.stored[slot].Number {
				continue // it is announced when its loan ends
			}
			if v := o.value(slot); v != nil {
				pairs = append(pairs, fields.Pair{Number: o.class.stored[slot].Number, Value: slices.Clone(v)})
			}
		}
		set := fields.MapOf(pairs...)
		if c, code, _ := s.sets.check(o.class, set); code == wire.CodeOK {
			s.sets.announce(o, set, c, o.channel(), do.Channel{}, out)
		}
	}
	s.loose.jumped = nil
}
