package aicore

import "slices"

// Handlers do not wait for the answers to each other's writes (order.go), with two exceptions. Those of an object that
// is being deleted wait to see whether it stays. And so do those of an object with writes that build on a refused one
// without naming it, as a tick's do: else each new write would build on a doomed one.

// eachObject calls fn for the object of each op, and for the object that the write is addressed to.
func (w *Write) eachObject(fn func(o *Object, p *Op)) {
	for i := range w.Ops {
		fn(w.Ops[i].Object, &w.Ops[i])
	}
	if w.Owner != nil && !w.probes {
		fn(w.Owner, nil)
	}
}

// track notes that the objects of a write have an open write.
func (ws *writes) track(w *Write) {
	w.eachObject(func(o *Object, p *Op) {
		o.s.lane.book(o)
		o.Unanswered = append(o.Unanswered, w)
		if p != nil && (p.Kind == OpDelete || p.Kind == OpLeave) {
			o.awaitWrites(w.number - 1)
		}
		if p != nil && (p.isRow() || p.CreatesOrErases()) {
			ws.rows[o.ID] = o
		}
	})
}

// awaitWrites lets the object's handlers wait until its writes with a number above after are answered.
func (o *Object) awaitWrites(after uint64) {
	if o.Gone || o.UberDOG {
		return
	}
	d := o.RaiseDoubt()
	if d.writes {
		after = min(after, d.after)
	}
	d.writes, d.after = true, after
}

// hasUnanswered reports whether a write with a number above after is open.
func (o *Object) hasUnanswered(after uint64) bool {
	n := len(o.Unanswered)
	return n > 0 && o.Unanswered[n-1].number > after
}

// untrack forgets a write that is settled. If it was refused, handlers wait for the later writes that do not fail with
// it. An earlier write may be a commit, which can take as long as the database is away.
func (ws *writes) untrack(w *Write) {
	for _, list := range w.listed {
		*list = without(*list, w)
	}
	for _, open := range w.bookedIn {
		delete(open.bookedBelow, w)
	}
	w.eachObject(func(o *Object, _ *Op) {
		if o.Unanswered = without(o.Unanswered, w); len(o.Unanswered) == 0 && ws.rows[o.ID] == o {
			delete(ws.rows, o.ID)
		}
		if w.err != nil && !w.doomed && slices.ContainsFunc(o.Unanswered, func(x *Write) bool {
			return x.number > w.number && !x.doomed && len(x.Ops) > 0 && (x.by == nil || w.by == nil)
		}) {
			o.awaitWrites(w.number)
		}
		if d := o.Doubt; d != nil && d.writes && !o.hasUnanswered(d.after) {
			d.writes = false
		}
	})
}

// AllAnswered reports whether no write is open, and no set is in the lane.
func (ws *writes) AllAnswered() bool {
	for _, r := range ws.s.Requests.Open {
		if w, ok := r.(*Write); ok && !w.Settled {
			return false
		}
	}
	return ws.s.lane.empty()
}
