package aicore

import (
	"bytes"
	"context"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// receiveSent handles events to an UberDOG that this process serves, and what was sent to this process alone.
func (a *AI) receiveSent(m wire.Message, b *wire.SendFields) {
	o := a.Objects[b.DO]
	switch {
	case o == nil && b.Context != 0:
		a.send(m.From, &wire.Failed{Context: b.Context, Of: b.Type(), DO: b.DO, Code: wire.CodeNoObject})
	case o == nil:
	case !o.UberDOG:
		o.Update(a.admitted(o, b.Fields, m.From), repository.Caller{Channel: m.From})
	default:
		for it := a.admitted(o, b.Fields, m.From).Iter(); it.Next(); {
			if f := o.Class.Field(it.Number()); f != nil && f.Kind == do.FieldEvent {
				o.Event(f, it.Value(), repository.Caller{Channel: m.From})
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
	in := &repository.Incoming{Context: b.Context, Caller: m.From, ID: b.DO}
	o := a.Objects[b.DO]
	if o == nil {
		a.answerReview(a.Absent(b.DO), in, nil, &wire.Error{Code: wire.CodeNoObject})
		return
	}
	if o.Behaviour == nil {
		a.answerReview(o, in, nil, &wire.Error{Code: wire.CodeNoAI, Text: "no handler"})
		return
	}
	if refusal := a.admitAll(o, b.Fields, m.From); refusal != nil {
		a.answerReview(o, in, nil, refusal)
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
	a.Spawn(&repository.Activity{What: "review", Object: o, Refused: refused, From: repository.Caller{Channel: m.From}, Task: func(ctx context.Context) error {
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
		answer(fields.MapOf(pairs...), nil)
		return nil
	}})
}

// answerReview sends the values that passed a review, or why it refused them. On handlers run as for any client's set.
func (a *AI) answerReview(o *repository.Object, in *repository.Incoming, set fields.Map, err error) {
	var ops []repository.Op
	reply := wire.CallReply{Context: in.Context, DO: in.ID}
	if err != nil {
		reply, _ = repository.PublicReply(in, err) // the review's activity reports err
	} else {
		p := repository.Op{Kind: repository.OpSet, Object: o, Fields: set}
		o.EachValue(set, func(f *do.Field, value []byte) {
			p.Old = append(p.Old, repository.OldValue{Field: f, Value: bytes.Clone(o.Values[f.Slot])})
			o.Apply(f, value, repository.Live)
		})
		ops = append(ops, p)
	}
	switch {
	case in.Context != 0:
		a.Writes.EmitReply(ops, in, reply, o)
	case err != nil:
		a.send(in.Caller, &wire.Failed{Of: wire.TypeSetFields, DO: in.ID, Code: reply.Code, Text: reply.Text})
	default:
		a.Writes.Emit(ops, &repository.Write{})
	}
}
