package repository

import (
	"bytes"
	"context"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// receiveSent handles events to an UberDOG that this process serves, and what was sent to this process alone.
func (a *AI) receiveSent(m wire.Message, b *wire.SendFields) {
	o := a.objects[b.DO]
	switch {
	case o == nil && b.Context != 0:
		a.send(m.From, &wire.Failed{Context: b.Context, Of: b.Type(), DO: b.DO, Code: wire.CodeNoObject})
	case o == nil:
	case !o.uberdog:
		o.update(b.Fields, Caller{Channel: m.From})
	default:
		for it := b.Fields.Iter(); it.Next(); {
			if f := o.class.Field(it.Number()); f != nil && f.Kind == do.FieldEvent {
				o.event(f, it.Value(), Caller{Channel: m.From})
			}
		}
		if b.Context != 0 {
			a.send(m.From, &wire.Done{Context: b.Context, Of: b.Type(), DO: b.DO})
		}
	}
}

// receiveReview cleans and validates the values of a client's set in a handler, and then sets them. The client's answer is in the
// same bundle, and the State passes it on. If one value is refused, nothing is set.
func (a *AI) receiveReview(m wire.Message, b *wire.ReviewFields) {
	in := &incoming{context: b.Context, caller: m.From, id: b.DO}
	o := a.objects[b.DO]
	if o == nil {
		a.answerReview(&object{s: &a.State, profile: profile{id: b.DO}}, in, nil, &wire.Error{Code: wire.CodeNoObject})
		return
	}
	if o.behaviour == nil {
		a.answerReview(o, in, nil, &wire.Error{Code: wire.CodeNoAI, Text: "no handler"})
		return
	}
	set := slices.Clone(b.Fields)
	answered := false
	answer := func(set fields.Map, err error) {
		if !answered { // the handler may fail after its answer
			answered = true
			a.answerReview(o, in, set, err)
		}
	}
	refused := func(err error) { answer(nil, err) }
	a.spawn(&activity{what: "review", o: o, refused: refused, from: Caller{Channel: m.From}, task: func(ctx context.Context) error {
		var pairs []fields.Pair
		for it := set.Iter(); it.Next(); {
			v := it.Value()
			if f := o.class.Field(it.Number()); f != nil && f.Keywords.Has(fields.Review) {
				var err error
				if v, err = o.behaviour.Review(ctx, o.inst, it.Number(), v); err != nil {
					return err
				}
			}
			pairs = append(pairs, fields.Pair{Number: it.Number(), Value: v})
		}
		answer(fields.MapOf(pairs...), nil)
		return nil
	}})
}

// answerReview sends the values that passed a review, or why it refused them. On handlers run as for any client's set.
func (a *AI) answerReview(o *object, in *incoming, set fields.Map, err error) {
	var ops []op
	reply := wire.CallReply{Context: in.context, DO: in.id}
	if err != nil {
		reply, _ = publicReply(in, err) // the review's activity reports err
	} else {
		p := op{kind: opSet, o: o, fields: set}
		o.eachValue(set, func(f *do.Field, value []byte) {
			p.old = append(p.old, was{f, bytes.Clone(o.vals[f.Slot])})
			o.apply(f, value, live)
		})
		ops = append(ops, p)
	}
	switch {
	case in.context != 0:
		a.writes.emitReply(ops, in, reply, o)
	case err != nil:
		a.send(in.caller, &wire.Failed{Of: wire.TypeSetFields, DO: in.id, Code: reply.Code, Text: reply.Text})
	default:
		a.writes.emit(ops, &write{})
	}
}
