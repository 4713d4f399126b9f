package aicore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// reloads ask States for all values of objects: of those in doubt because a link was lost, and where the outcome of a write, or of
// a Create, is not known.
type reloads struct {
	s     *State
	timer *loop.Timer // for look; nil: there is nothing to ask for
	left  int         // objects in doubt when it was last looked
	pages int         // how many it has asked for, besides first ones
	paged int         // that number when it was last looked
	away  bool        // there is no link, so that nobody hears questions
}

// doubtLinks puts the objects that this AI runs or owns behind a lost link in doubt. Earlier requests for their values will
// not be answered.
func (l *reloads) doubtLinks(b *wire.LinkLost) {
	for _, r := range repository.RequestsOf[*reload](&l.s.Requests) {
		if b.Holds(r.o.ID) {
			l.s.Requests.Remove(r.context)
		}
	}
	maps.DeleteFunc(l.s.Requests.Open, func(_ uint32, r any) bool {
		x, ok := r.(*setBack)
		return ok && b.Holds(x.o.ID)
	})
	for _, o := range l.s.Objects {
		if (o.Runs || o.Owned) && !o.UberDOG && b.Holds(o.ID) {
			known := o.Doubt == nil || o.Doubt.Brought
			l.doubtLink(o)
			o.Doubt.Brought = known && o.Runs && len(o.Unanswered) == 0
		}
	}
}

// doubtLink puts an object in doubt until its State has said what it has.
func (l *reloads) doubtLink(o *Object) {
	o.DropHeld()
	d := o.RaiseDoubt()
	if !d.LinkLost {
		l.s.LinksLost++
	}
	d.LinkLost, d.Asked, d.Brought = true, 0, false
}

// inDoubt returns the objects in doubt that have to be asked for, in the order of their ids. If AskHeld has just been
// sent, its pages bring most of them, and lastPage asks for those that are missing.
func (l *reloads) inDoubt(heldAsked bool) (list []*Object) {
	for _, o := range l.s.Objects {
		if o.Doubt != nil && o.Doubt.LinkLost && (!heldAsked || !o.Doubt.Brought) {
			list = append(list, o)
		}
	}
	slices.SortFunc(list, compareIDs)
	return list
}

func compareIDs(a, b *Object) int { return a.ID.Compare(b.ID) }

// askAgain asks the States of objects in doubt for their values, and repeats that until all have answered: a State that is
// starting may miss the request, and one without its database does not answer about objects that are not in memory. It also asks
// for objects whose Create has had no answer since it last looked: the State may not have been there to get it.
func (l *reloads) askAgain() { l.ask(false) }

func (l *reloads) ask(heldAsked bool) {
	l.s.Timers.Stop(l.timer)
	l.timer, l.left, l.paged = nil, l.s.LinksLost, l.pages
	if l.away {
		return
	}
	again := l.s.LinksLost > 0
	if again {
		for _, o := range l.inDoubt(heldAsked) {
			l.s.Requests.Remove(o.Doubt.Asked)
			o.Doubt.Asked = l.getAll(o)
		}
	}
	for _, w := range repository.RequestsOf[*Write](&l.s.Requests) {
		for i := range w.Ops {
			if p := &w.Ops[i]; p.Kind == OpCreate && !w.Settled {
				again = true
				if w.Slow && !w.Queued() { // the question must not overtake it
					l.getAll(p.Object)
				}
			}
		}
		w.Slow = true
	}
	if again {
		l.askLater()
	}
}

// askLater schedules askAgain.
func (l *reloads) askLater() {
	if l.timer == nil {
		l.timer = l.s.Timers.After(openingTimeout, l.look)
	}
}

// look asks again, unless answers are still coming: to many questions they take long, and more questions would make it longer.
func (l *reloads) look() {
	if left := l.s.LinksLost; left > 0 && (left < l.left || l.pages != l.paged) {
		l.timer, l.left, l.paged = nil, left, l.pages
		l.askLater()
		return
	}
	l.askAgain()
}

// reload is a request for all values of an object.
type reload struct {
	o       *Object // it may have gone since
	context uint32
}

// getAll asks for all values of an object.
func (l *reloads) getAll(o *Object) (context uint32) {
	r := &reload{o: o}
	r.context = l.s.Requests.Add(r)
	l.s.send(do.ObjectChannel(r.o.ID), &wire.GetAll{Context: r.context, DO: r.o.ID})
	return r.context
}

// brought takes in an entry that AskHeld has brought.
func (l *reloads) brought(e *wire.Entry) *Object {
	o := l.s.Objects[e.DO]
	told := o != nil && o.Doubt != nil && o.Doubt.Brought && e.Version.Inc == o.Version.Inc
	if told {
		l.s.view.checkRelations(e)
	}
	o = l.s.takeEntry(e, fields.Runs, func(o *Object) {
		if !o.Runs {
			o.s.inputs.start(o)
		}
		o.Runs, o.AI = true, l.s.channel
		// a page has no EnterOwner besides
		o.Owned = o.Owned || e.Owner == l.s.channel && e.Version.Compare(o.Version) >= 0
	})
	if told && o != nil {
		o.Doubt.Told()
	}
	return o
}

// ReloadNow asks for the values of an object whose link was lost, unless that question is on its way already.
func (s *State) ReloadNow(o *Object) {
	if d := o.Doubt; d.Asked == 0 {
		d.Asked = s.reloads.getAll(o)
		d.Brought = false
	}
}

// received applies the answer to getAll.
func (l *reloads) received(r *reload, b *wire.GetAllResp) {
	l.s.Requests.Remove(r.context)
	id := r.o.ID
	o := l.s.Objects[id]
	if o == nil || b.Entry.DO != id {
		return
	}
	told := o.Doubt != nil && o.Doubt.Asked == b.Context && o.Doubt.LinkLost
	switch inc := b.Entry.Version.Inc; {
	case told && inc == 0:
		l.s.lose(o)
		l.endDormant(o, &b.Entry)
		return
	case inc < o.Version.Inc || inc > o.Version.Inc && !told:
		return
	}
	l.s.view.checkRelations(&b.Entry)
	l.s.takeEntry(&b.Entry, fields.Runs, func(o *Object) { o.Visible = o.Visible && l.s.view.sees(b.Entry.Location) })
	if told {
		o.Doubt.Told()
	}
	if o = l.s.Objects[id]; o != nil {
		o.EndIfUnreferenced()
	}
}

// failed handles that getAll was refused. Unless there is no such object, askAgain repeats the request.
func (l *reloads) failed(r *reload, b *wire.Failed) {
	l.s.Requests.Remove(r.context)
	if b.Code != wire.CodeNoObject {
		return
	}
	o := r.o
	if l.s.Objects[o.ID] != o { // it answers for an earlier life
		return
	}
	l.s.lose(o)
	if o.Creating == nil {
		o.End(repository.Delete)
		return
	}
	for _, w := range repository.RequestsOf[*Write](&l.s.Requests) {
		// If the write went to another State, that one decides, and may not have told this one yet.
		if !w.Settled && creates(w, o) && w.Lead().ID.Partition() == o.ID.Partition() {
			unknown := &wire.Error{Code: wire.CodeUnknown, Text: "no answer has come, and it may still be applied"}
			l.s.Writes.Refuse(w, Refusal{Err: unknown})
		}
	}
}

// endDormant ends an object that is only in the database any more. It may have been active elsewhere since, so the row's
// values replace those here, and what this side writes last must find the row at this version.
func (l *reloads) endDormant(o *Object, e *wire.Entry) {
	o.ApplyFields(repository.Entry{Fields: e.Fields, As: fields.Runs}, func(f *do.Field) bool { return f.Keywords.Has(fields.DB) })
	o.RowVersion = e.Version.N
	o.End(repository.Disable)
}

// creates reports whether the write creates o.
func creates(w *Write, o *Object) bool {
	return slices.ContainsFunc(w.Ops, func(p Op) bool { return p.Kind == OpCreate && p.Object == o })
}

// superseded reports whether an acknowledged write set an object that has a new record here, whose values are not certain:
// something newer was received since, or the version is another object's.
func (l *reloads) superseded(w *Write, id do.ID, v do.Version) bool {
	return slices.ContainsFunc(w.Ops, func(p Op) bool {
		if p.Object == nil || !p.Object.Gone {
			return false
		}
		o := l.s.Objects[p.Object.ID]
		return o != nil && (o.ID != id || v.Compare(o.Filled) > 0 && v.Compare(o.Version) < 0)
	})
}

// reloadWritten asks for the objects of a write that was done although its answer was lost, or whose values are not known.
func (l *reloads) reloadWritten(w *Write) {
	asked := make(map[*Object]bool)
	for i := range w.Ops {
		o := w.Ops[i].Object
		if o == nil || o.UberDOG || asked[o] || l.s.Objects[o.ID] == nil {
			continue
		}
		asked[o] = true
		l.getAll(l.s.Objects[o.ID])
	}
}

// doubtOtherStates puts objects of other States in doubt whose part of a lost write may have been done.
func (l *reloads) doubtOtherStates(b *wire.LinkLost, lost func(*Write) bool) {
	for _, w := range repository.RequestsOf[*Write](&l.s.Requests) {
		if w.Settled || !lost(w) || !w.Spreads() {
			continue
		}
		for i := range w.Ops {
			if o := w.Ops[i].Object; !o.Gone && !o.UberDOG && !b.Holds(o.ID) {
				l.doubtLink(o)
			}
		}
	}
}

// askHeld asks all States for the objects that this AI runs and owns.
func (l *reloads) askHeld() {
	ask := &wire.AskHeld{Owners: []do.Channel{l.s.channel}, AI: l.s.channel, Page: wire.FirstPage}
	l.s.send(do.Control(do.RoleStateServer), ask)
}

// lastPage is called when a State has sent all objects of some partitions. It asks for those that have not come.
func (l *reloads) lastPage(partitions []do.Partition) {
	var missing []*Object
	for _, o := range l.s.Objects {
		awaited := o.Doubt != nil && o.Doubt.Brought && o.Doubt.Asked == 0
		if awaited && !o.Gone && slices.Contains(partitions, o.ID.Partition()) {
			missing = append(missing, o)
		}
	}

	slices.SortFunc(missing, compareIDs)
	for _, o := range missing {
		l.s.ReloadNow(o)
	}
}

// askPage asks a State for the next page of objects.
func (l *reloads) askPage(state do.Channel, page uint32) {
	l.pages++
	if w := l.s.role.wake; w != nil {
		next := *w
		next.Page = page
		l.s.send(state, &next)
	} else {
		l.s.send(state, &wire.AskHeld{AI: l.s.channel, Page: page})
	}
}

// endDead ends the objects of dead States, which are gone from memory.
func (l *reloads) endDead(b *wire.LinkLost) {
	for _, w := range slices.Collect(l.s.view.watches.All) {
		if b.Holds(w.Parent) {
			l.s.view.closeBelow(w.Parent)
		}
	}
	for _, o := range l.s.Sorted() {
		if !o.UberDOG && b.Holds(o.ID) {
			l.s.lose(o)
			o.End(repository.Delete)
		}
	}
}

// Changes reports whether the transaction sets a field or a part of it.
func (p *transactionPart) Changes(c *do.Class, n fields.Number) bool {
	return slices.ContainsFunc(p.sets, func(x transactionSet) bool {
		f := c.Field(n)
		return x.Number == n || f != nil && slices.ContainsFunc(f.Parts, func(part *do.Field) bool { return part.Number == x.Number })
	})
}

// withdraw removes own writes from the output that were not sent yet when their link was lost. They were based on others
// that are lost, and must not arrive alone.
func (l *reloads) withdraw(lost func(*Write) bool) {
	withdraw := func(context uint32) bool {
		w, ok := l.s.Requests.Open[context].(*Write)
		withdrawn := ok && lost(w)
		if withdrawn {
			w.Delivery = loop.NotSent
		}
		return withdrawn
	}
	l.s.ticks.close()
	l.s.out.Messages = slices.DeleteFunc(l.s.out.Messages, func(m wire.Message) bool {
		if b, ok := m.Body.(*wire.SetEach); ok {
			b.Sets = slices.DeleteFunc(b.Sets, func(set wire.Set) bool { return withdraw(set.Context) })
			return len(b.Sets) == 0
		}
		return m.From == l.s.channel && withdraw(m.Body.Facts().Asked())
	})
}

// A State sends the update of a change before the answer, but to another process. So the writer can have its answer, and tell a player,
// while the update is still on its way here. Transact must see such a change, and therefore makes a round trip to the States of its
// objects: their answers come behind their updates.

// prepare runs fn on current values. Unless it fails, t has the changes afterwards, and its objects are in doubt.
func (ts *transactions) prepare(ctx context.Context, h *Handler, t *transaction, fn func() error) error {
	refused := ts.collect(h, t, fn)

	ts.doubt(t)
	err := ts.catchUp(ctx, h, t, refused != nil)
	ts.decided(t, false)
	switch {
	case err != nil && refused == nil:
		return err
	case err == nil && slices.ContainsFunc(t.parts, func(p transactionPart) bool { return len(p.news) > 0 }):
		refused = ts.collectAgain(h, t, fn)
	}
	if refused != nil {
		return awaitDoubts(h, refused)
	}

	ts.doubt(t)
	return nil
}

// awaitDoubts returns err when no object of the handler is in doubt. The game may compare fn's error with ==.
func awaitDoubts(h *Handler, err error) error {
	if closed := h.AwaitDoubts(); closed != nil {
		return errors.Join(err, closed)
	}
	return err
}

// collectAgain runs fn on the values that have arrived. If it changes one of them, the handler may have checked the old value before it
// called Transact. So that is a conflict, after which the handler runs again if it can.
func (ts *transactions) collectAgain(h *Handler, t *transaction, fn func() error) error {
	for i := range t.parts {
		p := &t.parts[i]
		*p = transactionPart{in: p.in, id: p.id, where: wire.DBPart{DO: p.id}, news: p.news}
	}
	if err := ts.collect(h, t, fn); err != nil {
		return err
	}
	for _, p := range t.parts {
		for _, f := range p.news {
			if p.Changes(f.Class, f.Number) {
				return h.Outdated(f.String())
			}
		}
	}
	return nil
}

// catchUp waits until the objects of this process have all changes that were answered. If fn has refused, the database will not compare
// the loaded rows, so that is done here.
func (ts *transactions) catchUp(ctx context.Context, h *Handler, t *transaction, refused bool) (err error) {
	s := ts.s
	asked, again := map[do.Partition]bool{}, refused && h.Repeatable()
	h.AwaitsTransaction = true
	h.Query(func() {
		for i := 0; i < len(t.parts) && err == nil; i++ {
			p := &t.parts[i]
			to, shard := do.ObjectChannel(p.id), s.Shards.Of(p.id)
			switch here := p.o != nil && p.o.Instance == p.in; {
			case s.Delivery(to) == loop.NotSent: // the transaction says so
			case here && !asked[shard]:
				asked[shard] = true
				err = s.ask(ctx, "transact "+p.id.String(), to,
					func(c uint32) wire.Body { return &wire.GetActivated{Context: c, DO: p.id} })
			case !here && again:
				ts.checkRow(ctx, h, p)
			}
		}
	})
	h.AwaitsTransaction = false
	if unsure(err) {
		return fmt.Errorf("repository: transact: %w: nothing was done: %w", &wire.Error{Code: wire.CodeTimeout},
			NotDone(err))
	}
	return err
}

// checkRow makes the handler run again if a row that it has loaded lacks changes of the active object. These are written first. After an
// error the refusal of fn stands.
func (ts *transactions) checkRow(ctx context.Context, h *Handler, p *transactionPart) {
	what, to := "transact "+p.id.String(), do.ObjectChannel(p.id)
	b, _ := ts.s.Request(ctx, what, to, func(c uint32) wire.Body { return &wire.GetAll{Context: c, DO: p.id} })
	all, ok := b.(*wire.GetAllResp)
	if !ok || all.Entry.Version.Inc == 0 { // it is not active
		return
	}
	for _, f := range p.in.Object().Class().Stored() {
		now, _ := all.Entry.Fields.Get(f.Number)
		if loaded, _ := p.in.Saved(f.Number); !transacted(f) || repository.Equal(loaded, now) {
			continue
		}
		commit := func(c uint32) wire.Body { return &wire.Bundle{Context: c, DO: p.id, Durable: true} }
		if ts.s.ask(ctx, what, to, commit) == nil {
			_ = h.Outdated(f.String())
		}
		return
	}
}

// transacted reports whether a transaction has to see each change of a field. Those of latest fields never stop.
func transacted(f *do.Field) bool {
	return f.Keywords.Has(fields.DB) && !f.Keywords.Has(fields.Latest)
}

// noteNews records the db fields that somebody else has set of an object in a transaction.
func (ts *transactions) noteNews(id do.ID, m fields.Map) {
	for _, p := range ts.parts[id] {
		if p.o == nil || p.o.Instance != p.in {
			continue
		}
		p.o.EachValue(m, func(f *do.Field, _ []byte) {
			if transacted(f) && !slices.Contains(p.news, f) {
				p.news = append(p.news, f)
			}
		})
	}
}
