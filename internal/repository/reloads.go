package repository

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// reloads ask States for all values of objects: of those in doubt because a link was lost, and where the outcome of a write, or of
// a Create, is not known.
type reloads struct {
	a     *AI
	timer *Timer // for look; nil: there is nothing to ask for
	left  int    // objects in doubt when it was last looked
	away  bool   // there is no link, so that nobody hears questions
}

// doubtLinks puts the objects that this AI runs or owns behind a lost link in doubt. Earlier requests for their values will
// not be answered.
func (l *reloads) doubtLinks(b *wire.LinkLost) {
	for _, r := range requestsOf[*reload](&l.a.requests) {
		if b.Holds(r.o.id) {
			l.a.requests.remove(r.context)
		}
	}
	for _, o := range l.a.objects {
		if (o.runs || o.owned) && !o.uberdog && b.Holds(o.id) {
			known := o.doubt == nil || o.doubt.brought
			l.doubtLink(o)
			o.doubt.brought = known && o.runs && len(o.unanswered) == 0
		}
	}
}

// doubtLink puts an object in doubt until its State has said what it has.
func (l *reloads) doubtLink(o *object) {
	d := o.raiseDoubt()
	if !d.linkLost {
		l.a.State.linksLost++
	}
	d.linkLost, d.asked, d.brought = true, 0, false
}

// inDoubt returns requests for the values of the objects in doubt, in the order of their ids. If AskHeld has just been sent, that brings
// most of them. Then one object of each partition is asked for, whose answer comes behind them, and after it those that are missing.
func (l *reloads) inDoubt(heldAsked bool) (list []*reload) {
	last := make(map[do.Partition]*reload)
	for _, o := range l.a.objects {
		switch p := o.id.Partition(); {
		case o.doubt == nil || !o.doubt.linkLost:
		case !heldAsked || !o.doubt.brought || last[p] == nil:
			r := &reload{o: o}
			if list = append(list, r); heldAsked && o.doubt.brought {
				last[p] = r
			}
		default:
			r := last[p]
			if r.o.id.Compare(o.id) < 0 {
				o, r.o = r.o, o
			}
			r.others = append(r.others, o)
		}
	}
	slices.SortFunc(list, func(a, b *reload) int { return a.o.id.Compare(b.o.id) })
	return list
}

// askAgain asks the States of objects in doubt for their values, and repeats that until all have answered: a State that is
// starting may miss the request, and one without its database does not answer about objects that are not in memory. It also asks
// for objects whose Create has had no answer since it last looked: the State may not have been there to get it.
func (l *reloads) askAgain() { l.ask(false) }

func (l *reloads) ask(heldAsked bool) {
	l.a.timers.stop(l.timer)
	l.timer, l.left = nil, l.a.linksLost
	if l.away {
		return
	}
	again := l.a.linksLost > 0
	if again {
		for _, r := range l.inDoubt(heldAsked) {
			l.a.requests.remove(r.o.doubt.asked)
			r.o.doubt.asked = l.send(r)
		}
	}
	for _, w := range requestsOf[*write](&l.a.requests) {
		for i := range w.ops {
			if p := &w.ops[i]; p.kind == opCreate && !w.settled {
				again = true
				if w.slow {
					l.getAll(p.o)
				}
			}
		}
		w.slow = true
	}
	if again {
		l.askLater()
	}
}

// askLater schedules askAgain.
func (l *reloads) askLater() {
	if l.timer == nil {
		l.timer = l.a.timers.after(openingTimeout, l.look)
	}
}

// look asks again, unless answers are still coming: to many questions they take long, and more questions would make it longer.
func (l *reloads) look() {
	if left := l.a.linksLost; left > 0 && left < l.left {
		l.timer, l.left = nil, left
		l.askLater()
		return
	}
	l.askAgain()
}

// reload is a request for all values of an object.
type reload struct {
	o       *object // it may have gone since
	context uint32
	others  []*object // that AskHeld has brought when the answer comes, if they are still there
}

// getAll asks for all values of an object.
func (l *reloads) getAll(o *object) (context uint32) { return l.send(&reload{o: o}) }

func (l *reloads) send(r *reload) (context uint32) {
	r.context = l.a.requests.add(r)
	l.a.send(do.ObjectChannel(r.o.id), &wire.GetAll{Context: r.context, DO: r.o.id})
	return r.context
}

// brought takes in an entry that AskHeld has brought.
func (l *reloads) brought(e *wire.Entry) *object {
	o := l.a.objects[e.DO]
	told := o != nil && o.doubt != nil && o.doubt.brought && e.Version.Inc == o.version.Inc
	if told {
		l.a.view.checkRelations(e)
	}
	o = l.a.takeEntry(e, fields.Runs, func(o *object) {
		o.runs = true
		o.ai = l.a.channel
	})
	if told && o != nil {
		o.doubt.told()
	}
	return o
}

// askMissing asks for objects that AskHeld has not brought.
func (l *reloads) askMissing(r *reload) {
	missing := slices.DeleteFunc(r.others, func(o *object) bool { return o.gone || o.doubt == nil || !o.doubt.brought })
	slices.SortFunc(missing, func(a, b *object) int { return a.id.Compare(b.id) })
	for _, o := range missing {
		o.doubt.asked, o.doubt.brought = l.getAll(o), false
	}
	r.others = nil
}

// received applies the answer to getAll.
func (l *reloads) received(r *reload, b *wire.GetAllResp) {
	l.a.requests.remove(r.context)
	l.askMissing(r)
	id := r.o.id
	o := l.a.objects[id]
	if o == nil || b.Entry.DO != id {
		return
	}
	told := o.doubt != nil && o.doubt.asked == b.Context && o.doubt.linkLost
	switch inc := b.Entry.Version.Inc; {
	case told && inc == 0:
		l.a.restorer.need = l.a.restorer.need || o.runs || o.owned
		l.endDormant(o, &b.Entry)
		return
	case inc < o.version.Inc || inc > o.version.Inc && !told:
		return
	}
	l.a.view.checkRelations(&b.Entry)
	l.a.takeEntry(&b.Entry, fields.Runs, func(o *object) { o.visible = o.visible && l.a.view.watched[b.Entry.Location] != nil })
	if told {
		o.doubt.told()
	}
	if o = l.a.objects[id]; o != nil {
		o.endIfUnreferenced()
	}
}

// failed handles that getAll was refused. Unless there is no such object, askAgain repeats the request.
func (l *reloads) failed(r *reload, b *wire.Failed) {
	l.a.requests.remove(r.context)
	if b.Code != wire.CodeNoObject {
		return
	}
	l.askMissing(r)
	o := r.o
	if l.a.objects[o.id] != o { // it answers for an earlier life
		return
	}
	l.a.restorer.need = l.a.restorer.need || o.runs || o.owned
	if o.creating == nil {
		o.end(Delete)
		return
	}
	for _, w := range requestsOf[*write](&l.a.requests) {
		// If the write went to another State, that one decides, and may not have told this one yet.
		if !w.settled && w.creates(o) && w.lead().id.Partition() == o.id.Partition() {
			l.a.writes.refuse(w, refusal{err: &wire.Error{Code: wire.CodeUnknown, Text: "no State heard it"}})
		}
	}
}

// endDormant ends an object that is only in the database any more. It may have been active elsewhere since, so the row's
// values replace those here, and what this side writes last must find the row at this version.
func (l *reloads) endDormant(o *object, e *wire.Entry) {
	o.applyFields(entry{fields: e.Fields, as: fields.Runs}, func(f *do.Field) bool { return f.Keywords.Has(fields.DB) })
	o.rowVersion = e.Version.N
	o.end(Disable)
}

// creates reports whether the write creates o.
func (w *write) creates(o *object) bool {
	return slices.ContainsFunc(w.ops, func(p op) bool { return p.kind == opCreate && p.o == o })
}

// superseded reports whether an acknowledged write set an object that has a new record here, whose values are not certain:
// something newer was received since, or the version is another object's.
func (l *reloads) superseded(w *write, id do.ID, v do.Version) bool {
	return slices.ContainsFunc(w.ops, func(p op) bool {
		if p.o == nil || !p.o.gone {
			return false
		}
		o := l.a.objects[p.o.id]
		return o != nil && (o.id != id || v.Compare(o.filled) > 0 && v.Compare(o.version) < 0)
	})
}

// reloadWritten asks for the objects of a write that was done although its answer was lost, or whose values are not known.
func (l *reloads) reloadWritten(w *write) {
	asked := make(map[*object]bool)
	for i := range w.ops {
		o := w.ops[i].o
		if o == nil || o.uberdog || asked[o] || l.a.objects[o.id] == nil {
			continue
		}
		asked[o] = true
		l.getAll(l.a.objects[o.id])
	}
}

// doubtOtherStates puts objects of other States in doubt whose part of a lost write may have been done.
func (l *reloads) doubtOtherStates(b *wire.LinkLost, lost func(*write) bool) {
	for _, w := range requestsOf[*write](&l.a.requests) {
		if w.settled || !lost(w) || !w.spreads() {
			continue
		}
		for i := range w.ops {
			if o := w.ops[i].o; !o.gone && !o.uberdog && !b.Holds(o.id) {
				l.doubtLink(o)
			}
		}
	}
}

// askHeld asks all States for the objects that this AI runs and owns.
func (l *reloads) askHeld() {
	l.a.send(do.Control(do.RoleStateServer), &wire.AskHeld{Owners: []do.Channel{l.a.channel}, AI: l.a.channel})
}

// endDead ends the objects of dead States, which are gone from memory.
func (l *reloads) endDead(b *wire.LinkLost) {
	for _, w := range slices.Clone(l.a.view.watches) {
		if b.Holds(w.parent) {
			l.a.view.closeBelow(w.parent)
		}
	}
	for _, o := range l.a.sorted() {
		if !o.uberdog && b.Holds(o.id) {
			l.a.restorer.need = l.a.restorer.need || o.runs || o.owned
			o.end(Delete)
		}
	}
}
