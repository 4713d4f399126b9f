package aicore

import (
	"bytes"
	"context"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// receiveSent handles events to an UberDOG that this process serves, and what was sent to this process alone.
func (s *State) receiveSent(m wire.Message, b *wire.SendFields) {
	o := s.Objects[b.DO]
	switch {
	case o == nil && b.Context != 0:
		s.send(m.From, &wire.Failed{Context: b.Context, Of: b.Type(), DO: b.DO, Code: wire.CodeNoObject})
	case o == nil:
	case !o.UberDOG:
		o.Update(s.admitted(o, b.Fields, m.From), Caller{Channel: m.From})
	default:
		for it := s.admitted(o, b.Fields, m.From).Iter(); it.Next(); {
			if f := o.Class.Field(it.Number()); f != nil && f.Kind == do.FieldEvent {
				o.Event(f, it.Value(), Caller{Channel: m.From})
			}
		}
		if b.Context != 0 {
			s.send(m.From, &wire.Done{Context: b.Context, Of: b.Type(), DO: b.DO})
		}
	}
}

// receiveReview cleans and validates the values of a client's set in a handler, and then sets them. The client's answer is in the
// same bundle, and the State passes it on. If one value is refused, nothing is set.
func (s *State) receiveReview(m wire.Message, b *wire.ReviewFields) {
	in := &Incoming{Context: b.Context, Caller: m.From, ID: b.DO}
	o := s.Objects[b.DO]
	if o == nil {
		s.answerReview(s.Writes.absent(b.DO), in, nil, &wire.Error{Code: wire.CodeNoObject})
		return
	}
	if o.Behaviour == nil {
		s.answerReview(o, in, nil, &wire.Error{Code: wire.CodeNoAI, Text: "no handler"})
		return
	}
	if refusal := s.admitAll(o, b.Fields, m.From); refusal != nil {
		s.answerReview(o, in, nil, refusal)
		return
	}
	set := slices.Clone(b.Fields)
	answered := false
	answer := func(set fields.Map, err error) {
		if !answered { // the handler may fail after its answer
			answered = true
			s.answerReview(o, in, set, err)
		}
	}
	run := &Handler{What: "review", Object: o, From: Caller{Channel: m.From}}
	run.Refused = func(err error) {
		in.Acted = run.HasActed(err)
		answer(nil, err)
	}
	run.Task = func(ctx context.Context) error {
		var pairs []fields.Pair
		for it := set.Iter(); it.Next(); {
			v := it.Value()
			if f := o.Class.Field(it.Number()); f != nil && f.Keywords.Has(fields.Review) {
				var err error
				if v, err = o.Behaviour.Review(ctx, o.Instance, it.Number(), v); err != nil {
					return err
				}
			}
			pairs = append(pairs, fields.Pair{Number: it.Number(), Value: v})
		}
		in.Acted = run.HasActed(nil) // the State may yet refuse the values
		answer(fields.MapOf(pairs...), nil)
		return nil
	}
	s.Spawn(run)
}

// answerReview sends the values that passed a review, or why it refused them. On handlers run as for any client's set.
func (s *State) answerReview(o *Object, in *Incoming, set fields.Map, err error) {
	var ops []Op
	reply := wire.CallReply{Context: in.Context, DO: in.ID}
	if err != nil {
		reply, _ = PublicReply(in, err) // the review's handler reports err
	} else {
		p := Op{Kind: OpSet, Object: o, Fields: set}
		o.EachValue(set, func(f *do.Field, value []byte) {
			p.Old = append(p.Old, repository.OldValue{Field: f, Value: bytes.Clone(o.Values[f.Slot])})
			s.sessions.applyFor(in.Caller, func() { o.Apply(f, value, repository.Live) })
		})
		ops = append(ops, p)
	}
	switch {
	case in.Context != 0:
		s.Writes.EmitReply(ops, in, reply, o)
	case err != nil:
		s.send(in.Caller, &wire.Failed{Of: wire.TypeSetFields, DO: in.ID, Code: reply.Code, Text: reply.Text})
	default:
		s.Writes.Emit(ops, &Write{})
	}
}

// admitAll returns why a client's set is refused as a whole, or nil.
func (s *State) admitAll(o *Object, set fields.Map, from do.Channel) *wire.Error {
	if !s.Limits.Apply(from) {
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
func (s *State) admitted(o *Object, set fields.Map, from do.Channel) fields.Map {
	if !s.Limits.Apply(from) {
		return set
	}
	var pairs []fields.Pair
	for it := set.Iter(); it.Next(); {
		pair, f := fields.Pair{Number: it.Number(), Value: it.Value()}, o.Class.Field(it.Number())
		if f == nil || f.HasValue() && !o.Runs || o.Admit(pair.Number, pair.Value, from) == nil {
			pairs = append(pairs, pair)
		} else {
			s.setBack(o, fields.MapOf(pair))
		}
	}
	return fields.MapOf(pairs...)
}

// setBack is the request that replaces refused values by those before them.
type setBack struct {
	o   *Object
	set fields.Map // what the State has afterwards
}

// setBack undoes a client's set in the State, unless the fields have been set again by then. This side never takes the values.
func (s *State) setBack(o *Object, refused fields.Map) {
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
		reviewed := fields.MapOf(fields.Pair{Number: f.Number, Value: value})
		had := fieldset.Had(o.Class, reviewed, func(int) []byte { return value })
		s.send(o.Channel(), &wire.DeleteFields{
			Context: s.Requests.Add(&setBack{o: o}), DO: o.ID, Fields: []fields.Number{f.Number}, Had: had,
		})
	})
	if len(pairs) > 0 {
		set := fields.MapOf(pairs...)
		had := fieldset.Had(o.Class, set, func(slot int) []byte { return values[slot] })
		s.send(o.Channel(), &wire.SetFields{Context: s.Requests.Add(&setBack{o, set}), DO: o.ID, Fields: set, Had: had})
	}
}

// wasSetBack takes the values that the State has now. This side may have got others meanwhile: a newer latest value, or the refused one
// with the conflict of an own write.
func (s *State) wasSetBack(r *setBack) {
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
