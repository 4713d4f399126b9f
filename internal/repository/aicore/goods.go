package aicore

import (
	"fmt"
	"slices"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
)

// A Do whose starter has changed something stored may carry goods, so it is never dropped for a zone that sleeps. If it
// may not wake that zone, it is parked like any other handler. But when half of the time has passed for which its own
// zone stays awake, it wakes what it needs, and then waits for that without a limit.
//
// That delay keeps a game in which every object does so from waking its whole map at once. And it lets the sender's
// zone go to sleep before the receiver's, so that the two do not keep each other awake.

// carriesGoods reports whether the handler is a Do whose starter has changed something stored.
func (a *Handler) carriesGoods() bool { return a.cause.ofDo && a.starter != nil && a.starter.run.paid }

// noteSending is told of the ops that the run is about to send.
func (wk *waking) noteSending(a *Handler, ops []Op) {
	if !a.paid && wk.Zones.hasPaged.Load() && slices.ContainsFunc(ops, changesRow) {
		a.notePaid()
	}
}

// changesRow reports whether an op changes the database in more than a position.
func changesRow(p Op) bool {
	stored := func(old repository.OldValue) bool {
		return old.Field.Keywords.Has(fields.DB) && !old.Field.Keywords.Has(fields.Position)
	}
	return p.isRow() || p.CreatesOrErases() || slices.ContainsFunc(p.Old, stored)
}

// notePaid notes that the run changes something in the database.
func (a *Handler) notePaid() {
	a.paid = true
	if a.started != nil {
		a.started.paid = true
	}
}

// checkGoods ends the wait of a parked handler with goods if its time has come. Otherwise it has the wait checked
// again then.
func (p *parking) checkGoods() {
	a := p.a
	if !a.carriesGoods() {
		return
	}

	due := p.parked.Zones.unheldPart(p.by.home, 2)
	if p.parked.Now() < due {
		p.parked.Timers.Stop(p.timer)
		p.timer = p.parked.Timers.Add(due, 0, p.check)
		return
	}

	p.parked.warnSeldom(fmt.Sprintf("%s wakes a zone although nobody is near, "+
		"because the handler that has started it by "+
		"repo.Do has changed stored fields. If that goes on, the map never comes to rest, and a crash loses what "+
		"is under way: take and deliver goods in one handler, or send them by a message (do.Message)",
		a.handlerName()))
	p.urge()
}

// backlog has the handlers with goods of one object that wait for zones. While there are maxParkedTasks of them, the
// object's timers wait, and its ticks are left out.
type backlog struct {
	count int
	full  *loop.Gate // nil or open: there are fewer
}

// joinBacklog counts a handler with goods, from its first wait for a zone until it ends. o may be nil.
func (ps *parkedHandlers) joinBacklog(a *Handler, o *Object) {
	if a.backlog != nil || o == nil {
		return
	}
	if o.backlog == nil {
		o.backlog = new(backlog)
	}

	a.backlog = o.backlog
	a.backlog.count++
	if a.backlog.count == maxParkedTasks {
		a.backlog.full = new(loop.Gate)
	}
}

func (ps *parkedHandlers) leaveBacklog(a *Handler) {
	b := a.backlog
	if b == nil {
		return
	}

	a.backlog = nil
	b.count--
	if b.count == maxParkedTasks-1 {
		b.full.Open(&ps.Scheduler)
	}
}

// fullBacklog returns the gate at which the object's timers have to wait, or nil. o may be nil.
func (o *Object) fullBacklog() *loop.Gate {
	if o == nil || o.backlog == nil || !o.backlog.full.IsClosed() {
		return nil
	}
	return o.backlog.full
}

// warnOfDropped logs that a Do has ended because it may not wake a zone.
func (ps *parkedHandlers) warnOfDropped(a *Handler) {
	if a.What != repository.TaskName || a.timer != nil {
		return
	}
	ps.warnSeldom(fmt.Sprintf("%s, started by repo.Do, has ended without effect: it needs a sleeping zone, and "+
		"nobody is near its own. Send what must arrive by a message (do.Message)", a.handlerName()))
}
