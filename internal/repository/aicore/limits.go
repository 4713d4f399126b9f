package aicore

import (
	"bytes"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// admitAll returns why a client's set is refused as a whole, or nil.
func (a *AI) admitAll(o *repository.Object, set fields.Map, from do.Channel) *wire.Error {
	if !a.Limits.Apply(from) {
		return nil
	}
	for it := set.Iter(); it.Next(); {
		if refusal := o.Admit(it.Number(), it.Value(), from); refusal != nil {
			return refusal
		}
	}
	return nil
}

// admitted returns the part of a client's set that is within the game's own limits. The State has applied all of it. So the AI of the object
// sets refused values back, and other processes take them as they are.
func (a *AI) admitted(o *repository.Object, set fields.Map, from do.Channel) fields.Map {
	if !a.Limits.Apply(from) {
		return set
	}
	var pairs []fields.Pair
	for it := set.Iter(); it.Next(); {
		pair, f := fields.Pair{Number: it.Number(), Value: it.Value()}, o.Class.Field(it.Number())
		if f == nil || f.HasValue() && !o.Runs || o.Admit(pair.Number, pair.Value, from) == nil {
			pairs = append(pairs, pair)
		} else {
			a.setBack(o, fields.MapOf(pair))
		}
	}
	return fields.MapOf(pairs...)
}

// setBack is the request that replaces refused values by those before them.
type setBack struct {
	o   *repository.Object
	set fields.Map // what the State has afterwards
}

// setBack undoes a client's set in the State, unless the fields have been set again by then. This side never takes the values.
func (a *AI) setBack(o *repository.Object, refused fields.Map) {
	var pairs []fields.Pair
	values := map[int][]byte{}
	o.EachValue(refused, func(f *do.Field, value []byte) {
		if !f.Stored() {
			return
		}
		values[f.Slot] = value
		if before := o.Confirmed(f.Number); before != nil {
			pairs = append(pairs, fields.Pair{Number: f.Number, Value: before})
			return
		}
		had := o.Class.Had(fields.MapOf(fields.Pair{Number: f.Number, Value: value}), func(int) []byte { return value })
		a.send(o.Channel(), &wire.DeleteFields{Context: a.Requests.Add(&setBack{o: o}), DO: o.ID, Fields: []fields.Number{f.Number}, Had: had})
	})
	if len(pairs) > 0 {
		set := fields.MapOf(pairs...)
		had := o.Class.Had(set, func(slot int) []byte { return values[slot] })
		a.send(o.Channel(), &wire.SetFields{Context: a.Requests.Add(&setBack{o, set}), DO: o.ID, Fields: set, Had: had})
	}
}

// wasSetBack takes the values that the State has now. This side may have got others meanwhile: a newer latest value, or the refused one
// with the conflict of an own write.
func (a *AI) wasSetBack(r *setBack) {
	o := r.o
	if o.Gone {
		return
	}
	o.EachValue(r.set, func(f *do.Field, value []byte) {
		if !bytes.Equal(o.Confirmed(f.Number), value) {
			o.ApplyRemote(f, value, repository.Snapshot)
		}
	})
}
