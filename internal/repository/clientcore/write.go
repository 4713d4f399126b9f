package clientcore

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// write is what leaves as one frame and has one answer: one op, or a move and a set of the same object (rule 169).
type write struct {
	context  uint32
	number   uint64 // increasing; a State applies the writes of one object in this order
	ops      []op
	delivery loop.Delivery
	onStream bool // it counts in Object.setsOnStream

	settled bool
	err     error       // why it was refused
	done    func(error) // is told when it is settled; nil: a refusal is reported
}

// object returns the object of all ops.
func (w *write) object() *Object { return w.ops[0].object }

// emit sends ops one by one, and returns their writes.
func (c *Client) emit(ops []op) (sent []*write) {
	for ops = mergeSets(ops); len(ops) > 0; {
		n := 1
		if pairs(ops) {
			n = 2
		}
		sent = append(sent, c.send(ops[:n]))
		ops = ops[n:]
	}
	return sent
}

// pairs reports whether the first two ops are a move and a set of one object that leave together. A set between two
// moves belongs to the later one.
func pairs(ops []op) bool {
	if len(ops) < 2 || ops[0].object != ops[1].object {
		return false
	}
	switch ops[0].kind {
	case opSet:
		return ops[1].kind == opMove
	case opMove:
		return ops[1].kind == opSet && !pairs(ops[1:])
	}
	return false
}

// mergeSets joins sets of one object without another op of it in between. The last value of a state field wins;
// moleculars are not joined. The joined set takes the place of the first, or that of the last if a move follows it.
func mergeSets(ops []op) []op {
	if len(ops) < 2 {
		return ops
	}

	out := make([]op, 0, len(ops))
	last := make(map[*Object]int) // where the last op of an object is
	for i, p := range ops {
		j, ok := last[p.object]
		if !ok || !p.joins() || !out[j].joins() {
			last[p.object] = len(out)
			out = append(out, p)
			continue
		}

		out[j].fields = fields.Merge(out[j].fields, p.fields)
		out[j].old = append(out[j].old, p.old...)
		if pairs(ops[i:]) {
			last[p.object] = len(out)
			out = append(out, out[j])
			out[j] = op{}
		}
	}
	return slices.DeleteFunc(out, func(p op) bool { return p.object == nil })
}

// joins reports whether the op is a set that can be joined with another one.
func (p *op) joins() bool { return p.kind == opSet && !p.object.HasMolecular(p.fields) }

// send sends the ops of one write. Their fields, and their object's location, have one more open write until it is
// settled.
func (c *Client) send(ops []op) *write {
	o := ops[0].object
	var values fields.Map
	var to *do.Location
	for i := range ops {
		p := &ops[i]
		for _, x := range repository.OncePerField(p.old) {
			o.Pending.Begin(x.Field.Number, x.Value)
		}
		if p.kind != opMove {
			values = p.fields
			continue
		}

		if o.moves == 0 {
			o.confirmedAt = p.from
		}
		o.moves++
		to = &p.to
	}

	for it := values.Iter(); c.Config.Sent != nil && it.Next(); {
		c.Config.Sent(c.Scheduler.Running(), o.Class.Field(it.Number()), it.Value())
	}

	c.lastWrite++
	w := &write{number: c.lastWrite, ops: ops, delivery: c.delivery()}
	w.context = c.Requests.Add(w)

	switch err := cmp.Or(c.failure, fits(len(values))); {
	case err != nil:
		c.refuse(w, err, &wire.ClientRefused{})
	case onlyLatest(w):
		c.latest.send(w)
	case to != nil:
		c.takeStream(w)
		c.link.send(&wire.ClientMove{Context: w.context, Ref: c.ref(o), Location: *to, Fields: values})
	default:
		c.takeStream(w)
		c.sendAbout(o, &wire.ClientSet{Context: w.context, Ref: c.ref(o), Fields: values})
	}
	return w
}

// takeStream is called before a write goes on the stream. The object's latest values must not overtake it.
func (c *Client) takeStream(w *write) {
	c.latest.useStream(w.object())
	w.object().setsOnStream++
	w.onStream = true
}

// acknowledge settles a write that was applied.
func (c *Client) acknowledge(w *write, done *wire.ClientDone) {
	o := w.object()
	for i := range w.ops {
		switch p := &w.ops[i]; {
		case o.Gone:
			c.applyToNextRecord(p, done.Version)
		case p.kind == opSet:
			o.confirmFields(p, w.number, done)
		case p.kind == opMove:
			o.confirmedAt = p.to
			o.endMove()
		}
	}

	if present := c.Objects[o.ID]; present != nil {
		present.Renew(done.Version)
		present.ownerView.update()
	}
	c.settle(w, nil)
}

// applyToNextRecord applies an acknowledged op whose object has left and entered again, if the entry of the new record
// is older than the write, and nothing newer has come since. v is the object's version after the write.
func (c *Client) applyToNextRecord(p *op, v do.Version) {
	o := c.Objects[p.object.ID]
	if o == nil || v.Compare(o.Filled) <= 0 || v.Compare(o.Version) < 0 {
		return
	}

	switch p.kind {
	case opSet:
		o.eachValue(p.fields, func(f *do.Field, value []byte) {
			if !f.Keywords.Has(fields.Review) { // the AI sends the reviewed value as its own
				o.applyRemote(f, value, repository.Live)
			}
		})
	case opMove:
		o.setLocation(p.to)
	}
}

// confirmFields makes the values of an applied set the confirmed ones, and ends the writes of its fields.
func (o *Object) confirmFields(p *op, number uint64, done *wire.ClientDone) {
	o.eachValue(p.fields, func(f *do.Field, value []byte) {
		pd := o.Pending.Field(f.Number)
		reviewed := pd != nil && f.Keywords.Has(fields.Review) && pd.ForeignSince // the AI's value has come first
		if pd != nil && !reviewed {
			o.Confirm(pd, f, value, number, done.Version, done.Now)
		}
	})
	o.endWrites(p)
}

// refuse settles a write that was not applied. Fields without other open writes get the value that the refusal has, or
// the confirmed one.
func (c *Client) refuse(w *write, err error, refusal *wire.ClientRefused) {
	o := w.object()
	for i := len(w.ops) - 1; i >= 0 && !o.Gone; i-- {
		switch p := &w.ops[i]; p.kind {
		case opSet:
			o.takePresentValues(refusal)
			o.endWrites(p)
		case opMove:
			if !refusal.Location.IsZero() {
				o.confirmedAt = refusal.Location
			}
			o.endMove()
		}
	}

	if w.done == nil {
		verb := "set"
		if w.ops[0].kind == opMove {
			verb = "move"
		}
		c.Report(fmt.Errorf("repository: %s %s: %w", verb, o, err))
	}
	c.settle(w, err)
}

// takePresentValues makes the values of a refusal the confirmed ones of the fields with open writes.
func (o *Object) takePresentValues(refusal *wire.ClientRefused) {
	o.eachValue(refusal.Fields, func(f *do.Field, value []byte) {
		if pd := o.Pending.Field(f.Number); pd != nil {
			o.SetTruth(pd, f, value, refusal.Now)
		}
	})
}

// endWrites ends the field writes of a settled op.
func (o *Object) endWrites(p *op) {
	for _, x := range repository.OncePerField(p.old) {
		o.endWrite(x.Field)
	}
}

// endWrite ends one open write of a field. After the last one, the field gets its confirmed value.
func (o *Object) endWrite(f *do.Field) {
	if truth, last := o.Pending.End(f.Number); last && !repository.Equal(truth, o.Values[f.Slot]) {
		o.apply(f, truth, repository.Live)
	}
}

// endMove ends one open move. After the last one, the object gets its confirmed location.
func (o *Object) endMove() {
	o.moves = max(0, o.moves-1)
	o.setLocation(o.confirmedAt)
}

// settle ends a write, and tells the handler that waits for it.
func (c *Client) settle(w *write, err error) {
	c.Requests.Remove(w.context)
	w.settled, w.err = true, err
	if w.onStream {
		w.object().setsOnStream--
	}
	if w.done != nil {
		w.done(err)
	}
}

// whenSettled calls done when all writes have their answers, with the first error.
func whenSettled(writes []*write, done func(err error)) {
	open := len(writes) + 1
	var failed error
	settled := func(err error) {
		failed = cmp.Or(failed, err)
		open--
		if open == 0 {
			done(failed)
		}
	}

	for _, w := range writes {
		if w.settled {
			settled(w.err)
		} else {
			w.done = settled
		}
	}
	settled(nil)
}

// lose fails the open writes and calls for which lost reports true, since their answers will not come.
func (c *Client) lose(err error, lost func(request any) bool) {
	for _, w := range repository.RequestsOf[*write](&c.Requests) {
		if !w.settled && lost(w) {
			c.refuse(w, w.delivery.Lost(err), &wire.ClientRefused{})
		}
	}
	for _, w := range repository.RequestsOf[*loop.Waiter](&c.Requests) {
		if lost(w) {
			c.Scheduler.Wake(w, nil, w.Delivery.Lost(err))
		}
	}
}

// leaveWritesToServer stops waiting for the answers to the writes that precede a goodbye. The server still handles
// them, so they are neither taken back nor reported.
func (c *Client) leaveWritesToServer() {
	for _, w := range repository.RequestsOf[*write](&c.Requests) {
		if w.done == nil {
			c.settle(w, nil)
		}
	}
}

// noteQueuedSent notes that the requests which have waited for a connection have left.
func (c *Client) noteQueuedSent() {
	for _, request := range c.Requests.Open {
		var d *loop.Delivery
		switch w := request.(type) {
		case *write:
			d = &w.delivery
		case *loop.Waiter:
			d = &w.Delivery
		}
		if d != nil && *d == loop.Queued {
			*d = loop.Sent
		}
	}
}
