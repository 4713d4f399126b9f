package repository

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// writes sends the effects of handlers, and settles them by their answers.
type writes struct {
	s    *State
	last uint64 // number of the last write
}

// write is what left as one message and has one answer. Everything in it is applied, or nothing.
type write struct {
	context  uint32
	number   uint64 // increasing; a State applies the writes of one object in this order
	ops      []op
	run      *activity // the handler that ends with it; nil: the handler has ended, or continues
	commit   *object   // the database must have this object's changes; nil: no commit
	call     *incoming // the call that its last op replies to
	reply    *wire.CallReply
	owner    *object // with call: the object whose State gets the bundle
	done     []func(error)
	waited   bool   // a handler waits for it and learns why it was refused
	release  func() // called when it is settled
	settled  bool
	delivery delivery
	slow     bool  // it was not answered when askAgain last looked
	err      error // why it was refused
}

// lead returns the object whose State gets the write, or nil.
func (w *write) lead() *object {
	switch {
	case w.owner != nil:
		return w.owner
	case w.commit != nil:
		return w.commit
	case len(w.ops) > 0:
		return w.ops[0].o
	}
	return nil
}

// refusal is an error with the present values, as far as the answer has them.
type refusal struct {
	err     error
	id      do.ID
	fields  fields.Map
	at      do.Location
	located bool   // at is known
	lost    bool   // the answer was lost with a link: the write may be done all the same, and its answer may still come
	now     uint16 // the object's counter of latest values after fields; 0: not told
}

// send registers a write and hands it to the port.
func (ws *writes) send(w *write) *write {
	w.context = ws.s.requests.add(w)
	ws.last++
	w.number = ws.last
	for i := range w.ops {
		p := &w.ops[i]
		switch p.kind {
		case opSet, opUnset:
			for _, x := range first(p.old) {
				p.o.pending.begin(x.f.Number, x.value)
			}
		case opMove:
			if p.o.moving.count == 0 {
				p.o.moving.confirmed = p.from
			}
			p.o.moving.count++
			p.o.reindexZone()
		}
	}
	ws.track(w)
	w.delivery = ws.s.port.delivery(w.lead().channel())
	ws.s.port.write(w)
	return w
}

// first leaves out the later of several values of one field, since an op counts once for each field.
func first(old []was) []was {
	out := old[:0:0]
next:
	for _, x := range old {
		for _, y := range out {
			if y.f == x.f {
				continue next
			}
		}
		out = append(out, x)
	}
	return out
}

// acknowledge settles a write that was applied. v is the version of the object id after it, and now its counter of latest
// values.
func (ws *writes) acknowledge(w *write, id do.ID, v do.Version, now uint16, others []wire.Applied) {
	ws.s.requests.remove(w.context)
	var versions map[do.ID]do.Version
	if len(others) > 0 {
		versions = make(map[do.ID]do.Version, len(others))
		for _, x := range others {
			versions[x.DO] = x.Version
		}
	}
	for i := range w.ops {
		p := &w.ops[i]
		o := ws.recordOf(p, id, v)
		if o == nil {
			continue
		}
		switch p.kind {
		case opSet, opUnset:
			if o.id == id {
				o.confirmFields(p, w.number, v, now)
			} else {
				o.confirmFields(p, w.number, versions[o.id], 0) // the counter is another object's
			}
		case opMove:
			o.moving.confirmed = p.to
			o.endMove()
		}
	}
	if o := ws.s.objects[id]; o != nil && v.Compare(o.version) > 0 {
		o.version = v
		o.updateTarget()
	}
	ws.settle(w, nil)
}

// recordOf returns the record that an acknowledged op applies to. The object may have left and entered again since. If the
// entry of its new record is older than the write, the written values are applied to it, unless it has received something
// newer: see reloads.superseded.
func (ws *writes) recordOf(p *op, id do.ID, v do.Version) *object {
	if p.o == nil {
		return nil
	}
	if !p.o.gone {
		return p.o
	}
	o := ws.s.objects[p.o.id]
	if o == nil || o.id != id || v.Compare(o.filled) <= 0 || v.Compare(o.version) < 0 {
		return nil
	}
	switch p.kind {
	case opSet:
		o.eachValue(p.fields, func(f *do.Field, value []byte) {
			if ws.s.port.bundles() || !f.Keywords.Has(fields.Review) { // the AI sends the reviewed value as its own
				o.applyRemote(f, value, live)
			}
		})
	case opUnset:
		for _, x := range first(p.old) {
			if f := o.class.Field(x.f.Number); f != nil {
				o.applyRemote(f, f.Default, live)
			}
		}
	case opMove:
		o.setLocation(p.to)
	}
	return nil
}

// confirmFields makes the values of an applied set the confirmed ones, as of version v, and ends the field's writes. The
// answer to a commit may come after newer values of others, or of this side; these stay.
func (o *object) confirmFields(p *op, number uint64, v do.Version, now uint16) {
	if p.kind == opUnset {
		for _, x := range first(p.old) {
			if pd := o.pending.field(x.f.Number); pd != nil && !pd.after(v) && number >= pd.lastOwn {
				pd.lastOwn, pd.confirmed, pd.at = number, bytes.Clone(x.f.Default), v
			}
		}
	} else {
		o.eachValue(p.fields, func(f *do.Field, value []byte) {
			pd := o.pending.field(f.Number)
			if pd == nil || f.Keywords.Has(fields.Review) && pd.foreignSince && (!o.s.port.bundles() || pd.at == v) {
				// The reviewed value has arrived before this acknowledgement.
				return
			}
			if pd.after(v) || number < pd.lastOwn {
				return
			}
			pd.lastOwn, pd.at = number, v
			o.setTruth(pd, f, value, now)
		})
	}
	o.endWrites(p)
}

// refuse settles a write that was not applied. Fields without other open writes get the value that the refusal has, or the
// confirmed one.
func (ws *writes) refuse(w *write, r refusal) {
	if !r.lost {
		ws.s.requests.remove(w.context)
	}
	for i := len(w.ops) - 1; i >= 0; i-- {
		p := &w.ops[i]
		if p.o == nil || p.o.gone {
			continue
		}
		switch p.kind {
		case opSet, opUnset:
			if p.o.id == r.id {
				p.o.eachValue(r.fields, func(f *do.Field, value []byte) {
					if pd := p.o.pending.field(f.Number); pd != nil {
						p.o.setTruth(pd, f, value, r.now)
					}
				})
			}
			p.o.endWrites(p)
		case opMove:
			if r.located {
				p.o.moving.confirmed = r.at
			}
			p.o.endMove()
		case opDelete:
			p.o.setDeleting(false)
		}
	}
	if w.run == nil && w.call != nil && w.reply.Code == wire.CodeOK {
		ws.emitReply(nil, w.call, errorReply(w.call, r.err), w.owner)
	}
	if w.run == nil && !w.waited {
		ws.s.report(fmt.Errorf("repository: %s: %w", w.describe(), r.err))
	}
	ws.settle(w, r.err)
}

// settle tells everything that waits for a write about its end.
func (ws *writes) settle(w *write, err error) {
	w.settled, w.err = true, err
	if w.release != nil {
		w.release()
	}
	ws.untrack(w)
	ws.s.followUps.settled(w, err == nil)
	run, done := w.run, w.done
	w.run, w.done = nil, nil
	for _, f := range done {
		f(err)
	}
	if run != nil {
		run.ended(staleness(err))
	}
}

// size returns the number of bytes of its values.
func (w *write) size() (n int) {
	for i := range w.ops {
		n += len(w.ops[i].fields)
	}
	return n
}

func (w *write) describe() string {
	switch {
	case len(w.ops) == 0:
		return "reply"
	case w.ops[0].kind == opCreate:
		return "create " + w.ops[0].o.String()
	}
	return "set " + w.ops[0].o.String()
}

// endWrites ends the field writes of a settled op. Fields without other writes get their confirmed values.
func (o *object) endWrites(p *op) {
	for _, x := range first(p.old) {
		if truth, last := o.pending.end(x.f.Number); last && !equal(truth, o.vals[x.f.Slot]) {
			o.apply(x.f, truth, live)
		}
	}
}

// endMove ends the open move of a settled op.
func (o *object) endMove() {
	if o.moving.count--; o.moving.count <= 0 {
		o.moving.count = 0
		if o.at != o.moving.confirmed {
			o.at = o.moving.confirmed
			o.updateTarget()
		}
	}
	o.reindexZone()
}

// setLocation applies a location that the State has told.
func (o *object) setLocation(to do.Location) {
	if o.moving.count > 0 {
		o.moving.confirmed = to
		o.reindexZone()
		return
	}
	if o.at != to {
		o.at = to
		o.updateTarget()
	}
}

// lose settles writes and waits whose answer was lost. Lost writes are remembered for a while, since their answer may still
// come.
func (ws *writes) lose(err error, lostWrite func(*write) bool, lostWait func(*waiter) bool) {
	var before []*write // writes that were lost earlier
	for _, w := range requestsOf[*write](&ws.s.requests) {
		switch {
		case w.settled:
			before = append(before, w)
		case lostWrite(w):
			ws.refuse(w, refusal{err: w.delivery.lost(err), lost: true})
		}
	}
	for _, w := range before[:max(0, len(before)-maxLost)] {
		ws.s.requests.remove(w.context)
	}
	for _, w := range requestsOf[*waiter](&ws.s.requests) {
		if lostWait(w) {
			ws.s.sched.wake(w, nil, w.delivery.lost(err))
		}
	}
}

// awaited reports whether a handler waits for an answer, or for an object that it creates.
func (ws *writes) awaited() bool {
	return len(requestsOf[*waiter](&ws.s.requests)) > 0 || slices.ContainsFunc(requestsOf[*write](&ws.s.requests), func(w *write) bool {
		return !w.settled && slices.ContainsFunc(w.ops, func(p op) bool { return p.kind == opCreate })
	})
}

// loseAll is lose after the link is gone for good.
func (ws *writes) loseAll(err error) {
	ws.lose(err, func(*write) bool { return true }, func(*waiter) bool { return true })
}
