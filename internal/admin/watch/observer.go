package watch

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

// observer is the stateserver.Observer of one State, and belongs to its goroutine.
type observer struct {
	watch *Watch
	state *stateserver.State
	meter *meter // nil: traffic is not measured. Only Watch.Attach replaces it

	request request
	other   request // see blame
	tap     tap
}

func (o *observer) Begin(m wire.Message, out *wire.Outbox) {
	o.request, o.other.author = request{sender: m.From, body: m.Body}, nil
	if o.tap.traces = o.watch.traces.active(); len(o.tap.traces) > 0 {
		o.received(&m, out)
	}
}

func (o *observer) End() {
	if len(o.tap.traces) > 0 {
		o.sent()
		o.tap.gone = nil
	}
}

func (o *observer) Handle(by do.Channel, body wire.Body) {
	if body != o.request.body {
		if len(o.tap.traces) > 0 {
			o.sent()
			o.follow(&wire.Message{From: by, Body: body})
		}
		o.request = request{sender: by, body: body}
	}
	if b, ok := body.(*wire.Bundle); ok && o.watch.history != nil && o.request.author == nil {
		o.noteCall(b)
	}
}

func (o *observer) Set(object stateserver.Object, set fields.Map, by do.Channel) {
	if o.meter == nil && o.watch.history == nil {
		return
	}
	class := object.Class()
	for it := set.Iter(); it.Next(); {
		f := class.Field(it.Number())
		if o.meter != nil {
			o.meter.count(object, f, len(it.Value()))
		}
		switch {
		case o.watch.history == nil || f.Keywords.Has(fields.Latest):
		case f.Kind == do.FieldMolecular:
			_ = f.Split(it.Value(), func(part *do.Field, v []byte) { o.recordSet(object, part, v, by) }) // the State has checked it
		default:
			o.recordSet(object, f, it.Value(), by)
		}
	}
}

func (o *observer) Move(object stateserver.Object, to do.Location, by do.Channel) {
	if o.watch.history != nil {
		o.record(&Change{Kind: Moved, Dot: PastDot(object), To: do.At(to)}, by)
	}
}

func (o *observer) Give(object stateserver.Object, owner, by do.Channel) {
	if o.watch.history != nil {
		o.record(&Change{Kind: Given, Dot: PastDot(object), To: owner}, by)
	}
}

func (o *observer) Add(object stateserver.Object, at do.Location, by do.Channel) {
	if o.watch.history == nil {
		return
	}
	c := &Change{Kind: Created, Dot: PastDot(object)}
	if c.Location = at; object.HasRow() {
		c.Kind = Activated
	}
	o.record(c, by)
}

func (o *observer) Remove(object stateserver.Object, by do.Channel) {
	if len(o.tap.traces) > 0 {
		o.tap.remember(object)
	}
	if o.watch.history == nil {
		return
	}
	c := &Change{Kind: Deleted, Dot: PastDot(object), Old: Values(object)}
	if object.HasRow() {
		c.Kind = Unloaded
	}
	o.record(c, by)
}
