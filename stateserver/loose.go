package stateserver

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// loose has the objects whose latest fields may be newer than their images at the standbys. An object's first lone set of such fields
// is recorded like any change, and makes it loose. Later ones need no record: the log takes the object's image with each heartbeat. So
// a promoted standby knows of which objects others may have heard more than it has.
type loose struct {
	on     bool // there are standbys
	passed bool // a set has needed no record since the log last looked
	all    map[do.ID]*looseObject
	order  []do.ID // of all, while on
	jumped []do.ID // after a promotion: their values are announced with the next Tick
}

type looseObject struct {
	sets   uint16 // since the last heartbeat
	idle   uint8  // heartbeats without a set
	record uint64 // the first after its last set
}

const (
	looseSets  = 1 << 10 // the most sets of an object without a record between two heartbeats
	looseJump  = 1 << 12 // what a promotion adds to the version and serial of a loose object: more than the sets that it may lack
	looseBeats = 10      // heartbeats without a set after which an object is no longer loose
)

func (l *loose) add(id do.ID) {
	if l.all == nil {
		l.all = make(map[do.ID]*looseObject)
	}
	if l.all[id] = new(looseObject); l.on {
		l.order = append(l.order, id)
	}
}

// hasAll reports whether all fields of a set have values already. A successor could not take a first value back by announcing its own.
func (o *object) hasAll(set []found) bool {
	return !slices.ContainsFunc(set, func(f found) bool { return f.field.Slot < 0 || o.value(f.field.Slot) == nil })
}

// passes counts a lone set, and reports whether it needs no record.
func (l *loose) passes(id do.ID) bool {
	o := l.all[id]
	switch {
	case o == nil:
		l.add(id)
		return false
	case o.sets == looseSets:
		return false
	}
	o.sets++
	l.passed = true
	return true
}

// beat notes the objects that were set, for the record next. An object stays loose until the updates of its sets have arrived, as those before
// the record settled have: a successor does not repeat them.
func (l *loose) beat(note func(do.ID), next, settled uint64) {
	l.order = slices.DeleteFunc(l.order, func(id do.ID) bool {
		switch o := l.all[id]; {
		case o.sets > 0:
			note(id)
			*o = looseObject{record: next}
		case o.idle < looseBeats:
			o.idle++
		case o.record <= settled:
			note(id)
			delete(l.all, id)
			return true
		}
		return false
	})
}

// end has no object loose any longer.
func (l *loose) end(note func(do.ID)) {
	for _, id := range l.order {
		note(id)
	}
	l.all, l.order = nil, nil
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
		for slot, f := range o.class.stored {
			if v := o.value(slot); v != nil && f.Keywords.Has(fields.Latest) && !f.Keywords.Has(fields.Predicted) { // only an AI sets those
				pairs = append(pairs, fields.Pair{Number: f.Number, Value: slices.Clone(v)})
			}
		}
		set := fields.MapOf(pairs...)
		if c, code, _ := s.sets.check(o.class, set); code == wire.CodeOK {
			s.sets.announce(o, set, c, o.channel(), do.Channel{}, out)
		}
	}
	s.loose.jumped = nil
}
