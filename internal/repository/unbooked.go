package repository

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// Nearly all sets of ticks and inputs are the only open write of their object, and are applied before anything else happens to it. Such a set
// leaves unbooked: its fields are not Pending, and it is in no list of writes. Its acknowledgement only raises the object's version.
// Whatever would have found it in those places books it first, and from then on it is a write like any other.

// unbookedSets finds the objects with an unbooked set.
type unbookedSets struct {
	objects []*Object // may also have others, and one several times
	count   int
}

// alone reports whether a write is one set that follows no other write, and whose handler has used no other object.
func (ws *writes) alone(w *Write) bool {
	if len(w.Ops) != 1 || w.Ops[0].Kind != OpSet || w.Owner != nil || w.Commit != nil || w.about != nil || w.reads != nil || !ws.s.port.Bundles() {
		return false
	}
	o := w.Ops[0].Object
	if a := w.by; a != nil && (a.Object != o || len(a.used)+len(a.builtOn) > 0 || o.open != nil && len(o.open.readers) > 0) {
		return false
	}
	return o.Runs && !o.UberDOG && o.unbooked == nil && o.held == nil && o.Doubt == nil && len(o.Unanswered) == 0 &&
		(ws.reparents == 0 || len(ws.predecessorsOf(w)) == 0)
}

// sendUnbooked is send for a write that is alone.
func (ws *writes) sendUnbooked(w *Write) *Write {
	u, o := &ws.unbooked, w.Ops[0].Object
	if len(u.objects) > 2*len(ws.s.Objects) { // some answer is overdue
		ws.BookAll()
	}
	u.objects, o.unbooked = append(u.objects, o), w
	u.count++
	ws.register(w)
	w.Delivery = ws.s.port.Delivery(o.Channel())
	ws.s.port.SendWrite(w)
	return w
}

// forget is called when an object's set is no longer unbooked.
func (u *unbookedSets) forget(o *Object) {
	o.unbooked = nil
	if u.count--; u.count == 0 {
		clear(u.objects)
		u.objects = u.objects[:0]
	}
}

// book does for the object's unbooked set, if it has one, what send has left out.
func (o *Object) book() {
	w, ws := o.unbooked, &o.s.Writes
	if w == nil {
		return
	}
	ws.unbooked.forget(o)
	w.Ops[0].begin()
	ws.track(w)
	ws.ancestors(w, func(above *Object) {
		list := &above.open.below
		*list, w.listed = slices.Insert(*list, placeOf(*list, w), w), append(w.listed, list)
	})
}

// BookAll books all unbooked sets.
func (ws *writes) BookAll() {
	for i := 0; ws.unbooked.count > 0; i++ {
		ws.unbooked.objects[i].book()
	}
}

// unbookedOn returns the object of a write that is unbooked, or nil.
func (w *Write) unbookedOn() *Object {
	if len(w.Ops) == 1 && w.Ops[0].Object != nil && w.Ops[0].Object.unbooked == w {
		return w.Ops[0].Object
	}
	return nil
}

// AcknowledgeUnbooked is Acknowledge for a write that is still unbooked. For any other it returns false, and does nothing.
func (ws *writes) AcknowledgeUnbooked(w *Write, v do.Version, now uint16) bool {
	o := w.unbookedOn()
	if o == nil {
		return false
	}
	ws.unbooked.forget(o)
	ws.s.Requests.Remove(w.Context)
	ws.sweeper.noteAnswer(w)
	for _, x := range w.Ops[0].Old {
		if now != 0 && x.Field.Keywords.Has(fields.Latest) {
			o.Serials.Accept(x.Field.Number, now)
		}
	}
	o.Renew(v)
	w.Settled = true
	ws.tell(w)
	return true
}

// Writes reports whether a field has an open write.
func (o *Object) Writes(n fields.Number) bool {
	if w := o.unbooked; w != nil {
		return slices.ContainsFunc(w.Ops[0].Old, func(x OldValue) bool { return x.Field.Number == n })
	}
	return o.Pending.Field(n) != nil
}

// pending returns a field with open writes, or nil.
func (o *Object) pending(n fields.Number) *Pending {
	if !o.Writes(n) {
		return nil
	}
	o.book()
	return o.Pending.Field(n)
}
