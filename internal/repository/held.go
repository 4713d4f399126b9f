package repository

import (
	"slices"
	"time"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// A tick cannot wait for an object, so its write waits instead: while the object is in doubt, and while its State is behind with the
// answers to earlier ticks. The fields of a held write are pending like those of any other. Later ticks add to it, and replace its
// values, so that a slow State gets fewer messages, and no backlog grows.

const (
	// holdAfter is how long a tick's write may be unanswered before later ones of its object are held, nanoseconds.
	holdAfter = int64(250 * time.Millisecond)
	// maxHeldOps is how many events, moves and sets between them are held for one object. With more, they are sent.
	maxHeldOps = 64
)

// mustHold reports whether a tick's write of the object has to wait.
func (o *Object) mustHold() bool {
	if o.Doubt != nil {
		return true
	}
	i := slices.IndexFunc(o.Unanswered, func(w *Write) bool { return w.tick != nil })
	return i >= 0 && o.s.now-o.Unanswered[i].sentAt >= holdAfter
}

// sendOrHold sends a tick's write of one object, now or later.
func (ws *writes) sendOrHold(w *Write) {
	o := w.Lead()
	if o.held == nil && !o.mustHold() {
		ws.send(w)
		return
	}
	if o.held == nil {
		o.held, ws.held[o] = &Write{tick: w.tick}, struct{}{}
	}
	for _, p := range w.Ops {
		o.held.add(p)
	}
	if len(o.held.Ops) > maxHeldOps || !o.mustHold() {
		o.sendHeld()
	}
}

// add adds an op to a held write.
func (w *Write) add(p Op) {
	n := len(w.Ops)
	if n == 0 || p.Kind != OpSet || !plain(p) || w.Ops[n-1].Kind != OpSet || !plain(w.Ops[n-1]) {
		p.begin()
		w.Ops = append(w.Ops, p)
		return
	}
	last := &w.Ops[n-1]
	p.Old = slices.DeleteFunc(p.Old, func(x OldValue) bool {
		return slices.ContainsFunc(last.Old, func(y OldValue) bool { return x.Field == y.Field })
	})
	p.begin()
	last.Fields, last.Old = fields.Merge(last.Fields, p.Fields), append(last.Old, p.Old...)
}

// takeHeld returns the held write of the object, or nil, and forgets it.
func (o *Object) takeHeld() *Write {
	w := o.held
	if w != nil {
		o.held = nil
		delete(o.s.Writes.held, o)
	}
	return w
}

// sendHeld sends the held write of the object, if it has one.
func (o *Object) sendHeld() {
	if w := o.takeHeld(); w != nil {
		o.s.Writes.sendHeldBefore(w)
		o.s.Writes.transmit(w)
	}
}

// sendHeldBefore sends the held writes that w must not overtake: those of its objects, and before a deletion those of what it
// deletes, and all moves, which may take an object out of that.
func (ws *writes) sendHeldBefore(w *Write) {
	if len(ws.held) == 0 {
		return
	}
	w.eachObject(func(o *Object, _ *Op) { o.sendHeld() })
	if w.Commit != nil {
		w.Commit.sendHeld()
	}
	d := deletionsOf(w.Ops)
	if d == nil {
		return
	}
	for _, o := range ws.held.Sorted() {
		if o.held != nil && (o.held.has(OpMove) || d.mayTake(o)) {
			o.sendHeld()
		}
	}
}

func (w *Write) has(kind opKind) bool {
	return slices.ContainsFunc(w.Ops, func(p Op) bool { return p.Kind == kind })
}

// checkHeld is called when a reason to hold the object's write may have ended.
func (o *Object) checkHeld() {
	if o.held == nil {
		return
	}
	o.s.Scheduler.Enqueue(Runnable{Step: func() {
		if !o.mustHold() {
			o.sendHeld()
		}
	}})
}

// DropHeld undoes the held write of an object whose link is lost. It was based on writes that may be lost, too.
func (o *Object) DropHeld() {
	if w := o.takeHeld(); w != nil {
		w.revert(Refusal{Err: wire.CodeLinkLost})
	}
}

// SendHeld sends all held writes.
func (ws *writes) SendHeld() {
	for _, o := range ws.held.Sorted() {
		o.sendHeld()
	}
}
