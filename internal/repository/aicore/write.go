package aicore

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// writes sends the effects of handlers, and settles them by their answers.
type writes struct {
	s    *State
	last uint64    // number of the last write
	held objectSet // those with a held write

	secretEvents []*Write // the unanswered writes that have any, in order

	rows     map[do.ID]*Object // those that unanswered writes insert or remove
	greeting *Write            // see handshake; nil: nothing waits for it

	foundParents map[do.ID]bool // that other processes had a moment ago: see parents.go
	NeverAsks    bool           // for parents, like an AI of 0.7.0. Only tests set it

	queued  int       // writes that wait for earlier ones
	walks   uint64    // see upwards
	scratch []earlier // see predecessorsOf
	taken   [1]Op     // see Handler.gather
	emitted [1]*Write // see Emit
	free    [][]Op    // see keepOps
	sweeper sweeper
}

// Write is what left as one message and has one answer. Everything in it is applied, or nothing.
type Write struct {
	Context  uint32
	number   uint64 // increasing; a State applies the writes of one object in this order
	Ops      []Op
	Expect   []wire.Expected // what its handler has seen of the objects that it deletes: see expect.go
	Run      *Handler        // the handler that ends with it; nil: the handler has ended, or continues
	Commit   *Object         // the database must have this object's changes; nil: no commit
	Call     *Incoming       // the call that its last op replies to
	Reply    *wire.CallReply
	Owner    *Object // with call: the object whose State gets the bundle
	Done     []func(error)
	Waited   bool // a handler waits for it and learns why it was refused
	Settled  bool
	Delivery loop.Delivery
	Slow     bool    // it was not answered when askAgain last looked
	err      error   // why it was refused
	tick     *ticker // the game loop that has made it; nil: none
	last     bool    // its handler has returned, so a refusal is not the error of a wait
	sentAt   int64
	order

	ejections []ejection
	followUps []*followUp // the messages that wait for its outcome
	setsOf    objectSet   // made by the first call of Sets

	Refusable bool // its handler's answer will wait for its rows, so it is refused while the database takes no writes
}

// Lead returns the object whose State gets the write, or nil.
func (w *Write) Lead() *Object {
	switch {
	case w.Owner != nil:
		return w.Owner
	case w.Commit != nil:
		return w.Commit
	case len(w.Ops) > 0 && w.Ops[len(w.Ops)-1].Kind == OpLeave: // its decision then precedes the children's removal
		return w.Ops[len(w.Ops)-1].Object
	case len(w.Ops) > 0:
		return w.Ops[0].Object
	}
	return nil
}

// Sets reports whether a write that has been sent sets or unsets fields of an object.
func (w *Write) Sets(o *Object) bool {
	if w.setsOf == nil {
		w.setsOf = make(objectSet)
		for i := range w.Ops {
			if p := &w.Ops[i]; p.Kind == OpSet || p.Kind == OpUnset {
				w.setsOf[p.Object] = struct{}{}
			}
		}
	}

	_, ok := w.setsOf[o]
	return ok
}

// OfTick reports whether a tick has made the write.
func (w *Write) OfTick() bool { return w.tick != nil }

// Refusal is an error with the present values, as far as the answer has them.
type Refusal struct {
	Err    error
	ID     do.ID
	Fields fields.Map
	lost   bool // the answer was lost with a link: the write may be done all the same, and its answer may still come
}

// send registers a write and sends it.
func (ws *writes) send(w *Write) *Write {
	ws.sendHeldBefore(w)
	for i := range w.Ops {
		w.Ops[i].begin()
	}
	return ws.transmit(w)
}

// transmit is send for a write whose ops have begun.
func (ws *writes) transmit(w *Write) *Write {
	ws.s.loans.beforeWrite(w)
	if !w.Lead().UberDOG {
		ws.follow(w, ws.predecessorsOf(w))
		ws.awaitParents(w)
	}
	return ws.post(w)
}

// register gives a write its context and its number.
func (ws *writes) register(w *Write) {
	ws.last++
	w.sentAt, w.Context, w.number = ws.s.Now(), ws.s.Requests.Add(w), ws.last
}

// post is transmit for a write that has its place behind earlier ones.
func (ws *writes) post(w *Write) *Write {
	ws.register(w)
	ws.track(w)
	ws.enlist(w)
	if !w.Queued() {
		w.Delivery = ws.s.Delivery(w.Lead().Channel())
	} else {
		ws.queued, w.Delivery = ws.queued+1, loop.Queued
		if ws.sweepLater(); w.by != nil {
			w.by.setBusy(true)
			w.by.queuedAt = cmp.Or(w.by.queuedAt, ws.s.Now())
		}
	}
	if w.Lead() != nil {
		ws.s.SendWrite(w)
	}
	return w
}

// Acknowledge settles a write that was applied. v is the version of the object id after it, and now its counter of
// latest values.
func (ws *writes) Acknowledge(w *Write, id do.ID, v do.Version, now uint16, others []wire.Applied) {
	ws.s.Requests.Remove(w.Context)
	ws.sweeper.noteAnswer(w.Lead(), w.left())
	var versions map[do.ID]do.Version
	if len(others) > 0 {
		versions = make(map[do.ID]do.Version, len(others))
		for _, x := range others {
			versions[x.DO] = x.Version
		}
	}
	for i := range w.Ops {
		p := &w.Ops[i]
		o := ws.recordOf(p, id, v)
		if o == nil {
			continue
		}
		if o.ID == id && !w.spreads {
			p.applied(now)
		} else {
			p.applied(0)
		}
		switch p.Kind {
		case OpSet, OpUnset:
			if o.ID == id {
				o.confirmFields(p, w.number, v, now)
			} else {
				o.confirmFields(p, w.number, versions[o.ID], 0) // the counter is another object's
				if w.spreads {
					o.noteAhead(p, versions[o.ID])
				}
			}
		case OpMove:
			applied := versions[o.ID]
			if o.ID == id {
				applied = v
			}

			// The State may have told of this move long ago, and of later ones.
			overtaken := !applied.IsZero() && o.moving.told.Compare(applied) > 0
			if !overtaken && (w.Commit == nil || w.spreads || !o.Runs) {
				o.moving.confirmed = p.To
			}
			o.moving.lastOwn = max(o.moving.lastOwn, w.number)
			o.endMove()
		}
	}
	if o := ws.s.Objects[id]; o != nil {
		o.Renew(v)
	}
	ws.Settle(w, nil)
}

// recordOf returns the record that an acknowledged op applies to. The object may have left and entered again since. If
// the entry of its new record is older than the write, the written values are applied to it, unless it has received
// something newer: see reloads.superseded.
func (ws *writes) recordOf(p *Op, id do.ID, v do.Version) *Object {
	if p.Object == nil {
		return nil
	}
	if !p.Object.Gone {
		return p.Object
	}
	o := ws.s.Objects[p.Object.ID]
	if o == nil || o.ID != id || v.Compare(o.Filled) <= 0 || v.Compare(o.Version) < 0 {
		return nil
	}
	switch p.Kind {
	case OpSet:
		o.EachValue(p.Fields, func(f *do.Field, value []byte) {
			o.ApplyRemote(f, value, repository.Live)
		})
	case OpUnset:
		for _, x := range repository.OncePerField(p.Old) {
			if f := o.Class.Field(x.Field.Number); f != nil {
				o.ApplyRemote(f, f.Default, repository.Live)
			}
		}
	case OpMove:
		o.SetLocation(p.To)
	}
	return nil
}

// confirmFields makes the values of an applied set the confirmed ones, as of version v, and ends the field's writes.
// The answer to a commit may come after newer values of others, or of this side; these stay.
func (o *Object) confirmFields(p *Op, number uint64, v do.Version, now uint16) {
	if p.Kind == OpUnset {
		for _, x := range repository.OncePerField(p.Old) {
			if pd := o.Pending.Field(x.Field.Number); pd != nil && !pd.After(v) && number >= pd.LastOwn {
				pd.LastOwn, pd.Confirmed, pd.At = number, bytes.Clone(x.Field.Default), v
			}
		}
	} else {
		o.EachValue(p.Fields, func(f *do.Field, value []byte) {
			pd := o.Pending.Field(f.Number)
			if pd == nil || f.Keywords.Has(fields.Review) && pd.ForeignSince && pd.At == v {
				// The reviewed value has arrived before this acknowledgement.
				return
			}
			o.Confirm(pd, f, value, number, v, now)
		})
	}
	o.endWrites(p)
}

// Refuse settles a write that was not applied. Fields without other open writes get the value that the refusal has, or
// the confirmed one. The writes that depend on it are refused, too. No handler runs before all of them are undone.
func (ws *writes) Refuse(w *Write, r Refusal) {
	defer ws.s.Scheduler.PostponeDrain()()
	dependents := w.dependents(!r.lost && w.notApplied(r.Err))
	ws.blameRefusal(w, r, dependents)
	ws.refuse(w, r)
	for _, x := range dependents {
		ws.refuse(x, Refusal{Err: errEarlier, lost: !x.Queued()}) // the answer to one that was sent will still come
	}
}

func (ws *writes) refuse(w *Write, r Refusal) {
	if !r.lost {
		ws.s.Requests.Remove(w.Context)
	}
	ws.s.loans.refused(w)
	w.revert(r)
	if w.Run == nil && w.Call != nil && w.Reply.Code == wire.CodeOK {
		reply, _ := PublicReply(w.Call, r.Err)
		ws.EmitReply(nil, w.Call, reply, w.Owner)
	}
	switch {
	case w.tick == &ws.s.loans.reporter: // the game has made no mistake
	case w.tick != nil:
		w.tick.refused(w, r)
	case w.Run == nil && !w.Waited:
		ws.s.Report(fmt.Errorf("repository: %s: %w", w.describe(), r.Err))
	}
	ws.Settle(w, r.Err)
}

// revert takes back on this side what a write did that was not applied.
func (w *Write) revert(r Refusal) {
	for i := len(w.Ops) - 1; i >= 0; i-- {
		p := &w.Ops[i]
		if p.Object == nil || p.Object.Gone {
			continue
		}
		switch p.Kind {
		case OpSet, OpUnset:
			if p.Object.ID == r.ID {
				p.Object.EachValue(r.Fields, func(f *do.Field, value []byte) {
					if pd := p.Object.Pending.Field(f.Number); pd != nil {
						p.Object.SetTruth(pd, f, value, 0)
					}
				})
			}
			p.Object.endWrites(p)
			for _, x := range repository.OncePerField(p.Old) {
				p.Object.uncoverValue(w, x.Field)
			}
		case OpMove:
			p.Object.endMove()
			if x, q := p.Object.uncovered(w, func(q *Op) bool { return q.Kind == OpMove }); x != nil &&
				p.Object.moving.count > 0 {
				if p.Object.At = q.To; x.number < p.Object.moving.lastOwn {
					// a commit, which is answered after later moves
					p.Object.At = p.Object.moving.confirmed
				}
				p.Object.UpdateTarget()
			}
		case OpDelete, OpLeave:
			p.Object.setDeleting(false)
		}
	}
}

// uncovered returns the last open op of a kind on an AI's object, if it is earlier than the refused write w, and so
// counts again.
func (o *Object) uncovered(w *Write, is func(*Op) bool) (*Write, *Op) {
	if o.held != nil && slices.ContainsFunc(o.held.Ops, func(p Op) bool { return is(&p) }) {
		return nil, nil
	}
	for _, x := range slices.Backward(o.Unanswered) {
		for i := len(x.Ops) - 1; i >= 0 && x != w; i-- {
			if p := &x.Ops[i]; p.Object == o && is(p) {
				if x.number > w.number && w.number != 0 {
					return nil, nil
				}
				return x, p
			}
		}
	}
	return nil, nil
}

// uncoverValue takes the value of a refused write out of a field that has earlier open writes, so that no handler
// builds on it.
func (o *Object) uncoverValue(w *Write, f *do.Field) {
	pd := o.Pending.Field(f.Number)
	if pd == nil {
		return
	}
	x, p := o.uncovered(w, func(p *Op) bool {
		return slices.ContainsFunc(p.Old, func(old repository.OldValue) bool { return old.Field == f })
	})
	if x == nil {
		return
	}
	value := f.Default
	if x.number < pd.LastOwn { // a commit, which is answered after later writes
		value = pd.Confirmed
	} else {
		o.EachValue(p.Fields, func(g *do.Field, v []byte) {
			if g == f {
				value = v
			}
		})
	}
	if !repository.Equal(value, o.Values[f.Slot]) {
		o.Apply(f, value, repository.Live)
	}
}

// Settle tells everything that waits for a write about its end.
func (ws *writes) Settle(w *Write, err error) {
	w.Settled, w.err = true, err
	ws.dequeue(w)
	ws.untrack(w)
	if len(ws.held) > 0 {
		w.eachObject(func(o *Object, _ *Op) { o.checkHeld() })
	}
	ws.tell(w)
	// only now, so that the handler is ahead of them if it runs again
	w.eachObject(func(o *Object, _ *Op) { o.Doubt.Settle() })
	if w.waits == 0 {
		ws.release(w)
		w.followers = nil
	}
	clear(w.listed)
	w.listed, w.Send, w.grants = w.listed[:0], nil, nil
}

// tell lets the messages and handlers go on that wait for a write which is settled.
func (ws *writes) tell(w *Write) {
	ofPlainTick := w.tick != nil && w.by == nil // it is no transaction, so its messages leave in any case
	ws.s.followUps.settled(w, w.err == nil || ofPlainTick)
	run, done := w.Run, w.Done
	w.Run, w.Done = nil, nil
	for _, f := range done {
		f(w.err)
	}
	if run != nil {
		run.ended(retryable(w.err))
	}
}

// usualOps is the room that a handler gets for its ops: a payment or a trade changes two objects.
const usualOps = 2

// maxFree limits the memory that is kept for reuse, such as writes.free. Writes are answered in bursts of thousands.
const maxFree = 4096

// keepOps takes the memory of the ops from a commit that was applied, for another handler.
func (ws *writes) keepOps(w *Write) {
	if w.Commit != nil && w.Settled && w.err == nil && cap(w.Ops) == usualOps && len(ws.free) < maxFree {
		clear(w.Ops[:usualOps])
		ws.free, w.Ops = append(ws.free, w.Ops[:0]), nil
	}
}

// newOps returns room for the ops of a handler that has used n objects.
func (ws *writes) newOps(n int) (ops []Op) {
	last := len(ws.free) - 1
	if last < 0 || n < usualOps {
		return make([]Op, 0, max(1, min(n, usualOps)))
	}
	ops, ws.free[last], ws.free = ws.free[last], nil, ws.free[:last]
	return ops
}

// verbs name a write by its first op. Any other is a set.
var verbs = map[opKind]string{
	OpCreate: "create", OpDelete: "delete", OpMove: "move", OpInsert: "insert", OpRemove: "remove",
}

func (w *Write) describe() string {
	if len(w.Ops) == 0 {
		return "reply"
	}
	return cmp.Or(verbs[w.Ops[0].Kind], "set") + " " + w.Ops[0].Object.String()
}

// endWrites ends the field writes of a settled op. Fields without other writes get their confirmed values.
func (o *Object) endWrites(p *Op) {
	for _, x := range repository.OncePerField(p.Old) {
		if truth, last := o.Pending.End(x.Field.Number); last && !repository.Equal(truth, o.Values[x.Field.Slot]) {
			o.Apply(x.Field, truth, repository.Live)
		}
	}
}

// endMove ends the open move of a settled op.
func (o *Object) endMove() {
	if o.moving.count--; o.moving.count <= 0 {
		o.moving.count = 0
		if o.At != o.moving.confirmed {
			o.At = o.moving.confirmed
			o.UpdateTarget()
		}
	}
	o.ReindexZone()
}

// ApplyMove is SetLocation for a move whose version is known.
func (o *Object) ApplyMove(to do.Location, v do.Version) {
	o.Version, o.moving.told = v, v
	o.SetLocation(to)
}

// SetLocation applies a location that the State has told.
func (o *Object) SetLocation(to do.Location) {
	if o.moving.count > 0 {
		o.moving.confirmed = to
		o.ReindexZone()
		return
	}
	if o.At != to {
		o.At = to
		o.UpdateTarget()
	}
}

// Lose settles writes and waits whose answer was lost. Lost writes are remembered for a while, since their answer may
// still come.
func (ws *writes) Lose(err error, lostWrite func(*Write) bool, lostWait func(*Asker) bool) {
	ws.s.lane.bookAll()

	var before []*Write // writes that were lost earlier
	for _, w := range repository.RequestsOf[*Write](&ws.s.Requests) {
		switch {
		case w.Settled:
			before = append(before, w)
		case lostWrite(w):
			ws.Refuse(w, Refusal{Err: w.Delivery.Lost(err), lost: true})
		}
	}
	for _, w := range before[:max(0, len(before)-maxLost)] {
		ws.s.Requests.Remove(w.Context)
	}
	for _, w := range repository.RequestsOf[*Asker](&ws.s.Requests) {
		if lostWait(w) {
			ws.s.Scheduler.Wake(w.Waiter, nil, w.Delivery.Lost(err))
		}
	}
}

// Awaited reports whether a handler waits for an answer, or for an object that it creates.
func (ws *writes) Awaited() bool {
	return len(repository.RequestsOf[*Asker](&ws.s.Requests)) > 0 ||
		slices.ContainsFunc(repository.RequestsOf[*Write](&ws.s.Requests), func(w *Write) bool {
			return !w.Settled && slices.ContainsFunc(w.Ops, func(p Op) bool { return p.Kind == OpCreate })
		})
}

// LoseAll is lose after the link is gone for good.
func (ws *writes) LoseAll(err error) {
	ws.Lose(err, func(*Write) bool { return true }, func(*Asker) bool { return true })
}

// maxLost is how many writes are remembered whose answer was lost.
const maxLost = 1024

// followUps are messages to sessions, processes and UberDOGs that a handler has sent. Each leaves when the write with
// what else the handler did is applied, and after earlier messages to the same channel.
type followUps struct {
	waiting map[do.Channel][]*followUp // in order; the first of each channel waits for its write
	last    uint64                     // number of the last message
}

type followUp struct {
	number  uint64
	channel do.Channel
	send    func() // nil: its write was refused
	waits   bool   // its write is not settled
}

// add sends messages when w is applied, or at once if w is nil.
func (f *followUps) add(w *Write, sends []Op) {
	if len(sends) == 0 {
		return
	}
	if f.waiting == nil {
		f.waiting = make(map[do.Channel][]*followUp)
	}

	added := make([]*followUp, len(sends))
	for i := range sends {
		f.last++
		m := &followUp{number: f.last, channel: sends[i].Channel, send: sends[i].Send, waits: w != nil}
		added[i], f.waiting[m.channel] = m, append(f.waiting[m.channel], m)
	}

	if w == nil {
		f.sendReady(added)
	} else {
		w.followUps = append(w.followUps, added...)
	}
}

// settled sends the messages that waited for an applied write, and drops those of a refused one.
func (f *followUps) settled(w *Write, applied bool) {
	list := w.followUps
	w.followUps = nil
	for _, m := range list {
		m.waits = false
		if !applied {
			m.send = nil
		}
	}
	f.sendReady(list)
}

// sendReady sends what need not wait any more in the channels of some messages, in the order in which it was added.
func (f *followUps) sendReady(changed []*followUp) {
	var ready []*followUp
	for _, m := range changed {
		line := f.waiting[m.channel]
		for len(line) > 0 && !line[0].waits {
			ready = append(ready, line[0])
			line[0], line = nil, line[1:]
		}

		if len(line) > 0 {
			f.waiting[m.channel] = line
		} else {
			delete(f.waiting, m.channel)
		}
	}

	slices.SortFunc(ready, func(a, b *followUp) int { return cmp.Compare(a.number, b.number) })
	for _, m := range ready {
		if m.send != nil {
			m.send()
		}
	}
}
