package aicore

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/sys/throttle"
	"github.com/otpd/otpd/wire"
)

// Waiting spreads. A handler that counts all players follows the one whose letter waits for the database, and every change of any player
// follows that handler. So the queue is swept. A write that was sent and has had no answer for maxHeld is stuck, and the queued writes
// that use its objects are bound to it. A bound write that holds up one that is not bound is withdrawn: it is refused with all that was
// built on it. Those run again at once, and its own handler when the stuck write has its answer.

const (
	sweepEvery = 100 * time.Millisecond
	// maxHeld is how long a write may be unanswered before it counts as stuck, in nanoseconds.
	maxHeld = int64(time.Second)
	// maxWithdrawals is how often a handler gives way when things are only slow. Then it keeps its place, and so cannot starve.
	maxWithdrawals = 2
	// maxStuck is how long it may be unanswered before all handlers give way, also those that cannot run again, in nanoseconds.
	maxStuck = int64(5 * time.Second)

	warnStuckEvery = time.Minute
	// dropEvery limits how often handlers run again because an expired call before them is dropped, in nanoseconds.
	dropEvery = int64(time.Second)
)

// sweeper is the state of the sweeps of the queue.
type sweeper struct {
	timer    *loop.Timer // of the next one; nil: the queue was empty
	warned   throttle.Limiter
	nextDrop int64

	// Of the answered writes, the one that left last: see locked.
	answeredLeft int64
	answeredLead do.ID
}

// sweepLater is called while writes are queued.
func (ws *writes) sweepLater() {
	if ws.sweeper.timer == nil {
		latest := ws.s.Now() + 2*int64(sweepEvery)
		ws.sweeper.timer = ws.s.Timers.After(sweepEvery, func() {
			ws.sweeper.timer = nil
			if ws.sweep(max(0, ws.s.Now()-latest)); ws.queued+ws.s.turns.waiting > 0 {
				ws.sweepLater()
			}
		})
	}
}

// left returns when a write that is not queued was sent.
func (w *Write) left() int64 { return max(w.sentAt, w.releasedAt) }

func (ws *writes) age(w *Write) int64 { return ws.s.Now() - w.left() - w.excused }

// noteAnswer is told of each write that was applied: its lead, which may be nil, and when it has left.
func (sw *sweeper) noteAnswer(lead *Object, left int64) {
	if lead != nil && left > sw.answeredLeft {
		sw.answeredLeft, sw.answeredLead = left, lead.ID
	}
}

// locked reports whether the object's State seems to hold its writes back, as it does during a transaction. That of another process
// shows only in that later writes are answered first.
func (ws *writes) locked(o *Object) bool {
	if o.Doubt != nil && len(o.Doubt.Transactions) > 0 {
		return true
	}
	if len(o.Unanswered) == 0 {
		return false
	}
	w, sw := o.Unanswered[0], &ws.sweeper
	return w.Commit == nil && !w.Queued() && w.left() < sw.answeredLeft && ws.s.Shards.Of(o.ID) == ws.s.Shards.Of(sw.answeredLead)
}

// usesSeveral reports whether the write concerns more than one object.
func (w *Write) usesSeveral() bool {
	lead := w.Lead()
	return w.usesAny(func(o *Object) bool { return o != lead })
}

// sweep withdraws the bound writes that hold up others. It is late if the clock was set forward, which must age no write.
func (ws *writes) sweep(late int64) {
	oldest := &ws.s.overload.oldest
	if *oldest = 0; ws.queued+ws.s.turns.waiting == 0 {
		return
	}
	stuck := slices.DeleteFunc(repository.RequestsOf[*Write](&ws.s.Requests), func(w *Write) bool {
		if !w.Queued() {
			w.excused += min(late, ws.age(w))
		} else if w.expires != 0 {
			*oldest = min(cmp.Or(*oldest, ws.s.Now()), w.by.queuedAt)
		}
		return w.Settled || w.Queued() || ws.age(w) < maxHeld || !w.awaited() && !w.putsOff
	})
	if len(stuck) == 0 {
		return
	}
	defer ws.s.Scheduler.PostponeDrain()()

	behind := waitingFor(stuck)
	bound := boundTo(stuck, behind)
	inTheWay := slices.DeleteFunc(slices.Clone(behind), func(w *Write) bool {
		return bound[w] == nil || !slices.ContainsFunc(w.followers, func(f follower) bool { return f.waits && f.Queued() && bound[f.Write] == nil })
	})
	for _, w := range inTheWay {
		if w.Queued() && w.by != nil {
			ws.withdraw(w, bound)
		}
	}
	for _, w := range slices.Backward(slices.Concat(stuck, behind)) {
		ws.loosen(w)
	}
	ws.warnOfStuck(stuck[0])
}

// awaited reports whether another write waits for this one.
func (w *Write) awaited() bool {
	return slices.ContainsFunc(w.followers, func(f follower) bool { return f.waits })
}

// waitingFor returns the writes that wait for the stuck ones, directly or not, in order.
func waitingFor(stuck []*Write) []*Write {
	list, seen := slices.Clone(stuck), map[*Write]bool{}
	for i := 0; i < len(list); i++ {
		for _, f := range list[i].followers {
			if f.waits && !seen[f.Write] {
				seen[f.Write], list = true, append(list, f.Write)
			}
		}
	}
	return slices.SortedFunc(slices.Values(list[len(stuck):]), func(a, b *Write) int { return cmp.Compare(a.number, b.number) })
}

// boundTo returns, for each queued write that is bound, a stuck write that it is bound to.
func boundTo(stuck, behind []*Write) map[*Write]*Write {
	bound, holder := map[*Write]*Write{}, map[*Object]*Write{}
	for _, s := range stuck {
		for _, f := range s.followers {
			if f.waits && f.Queued() {
				bound[f.Write] = s
			}
		}
		s.usesAny(func(o *Object) bool { holder[o] = s; return false })
	}
	for _, w := range behind {
		if w.Queued() && bound[w] == nil {
			w.usesAny(func(o *Object) bool { bound[w] = holder[o]; return bound[w] != nil })
		}
	}
	return bound
}

// usesAny reports whether is holds for an object that the write changes, asks about or was built on.
func (w *Write) usesAny(is func(*Object) bool) bool {
	for _, o := range [...]*Object{w.Owner, w.Commit, w.about} {
		if o != nil && is(o) {
			return true
		}
	}
	if slices.ContainsFunc(w.Ops, func(p Op) bool { return is(p.Object) }) {
		return true
	}
	a := w.by
	return a != nil && a.tick == nil && (a.Object != nil && is(a.Object) || slices.ContainsFunc(a.used, is) || slices.ContainsFunc(a.builtOn, is))
}

// withDependents returns a queued write and those that would be refused with it.
func (w *Write) withDependents() []*Write {
	list := w.dependents(true)
	for _, x := range list {
		x.doomed = false
	}
	return append(list, w)
}

// wouldRestart reports whether the write's handler runs again if it is refused.
func (w *Write) wouldRestart() bool { return w.restarts && w.by.wanted() }

// expired reports whether the write is all that a call has done, and its caller has given up.
func (w *Write) expired(now int64) bool { return w.expires != 0 && w.expires <= now }

// costly reports whether a refusal of the queued write makes a handler fail that somebody still waits for.
func (ws *writes) costly(w *Write) bool {
	return !w.probes && !w.wouldRestart() && !w.expired(ws.s.Now())
}

// withdraw takes a bound write out of the way, if its time has come.
func (ws *writes) withdraw(w *Write, bound map[*Write]*Write) {
	refused := w.withDependents()
	onlySlow := ws.age(bound[w]) < maxStuck
	if onlySlow && (w.by.retries.gaveWay >= maxWithdrawals || slices.ContainsFunc(refused, ws.costly)) {
		return
	}
	if slices.ContainsFunc(refused, func(x *Write) bool { return x.by != nil && x.by.deadline != 0 }) {
		return // the last handler of an object has no later chance
	}
	for _, x := range refused {
		if bound[x] != nil && x.wouldRestart() {
			x.by.giveWay(bound[x])
		}
	}
	ws.Refuse(w, Refusal{Err: errEarlier})
}

// giveWay lets the handler's next run wait until a stuck write is answered.
func (a *Handler) giveWay(stuck *Write) {
	answered := new(loop.Gate)
	a.waitAt(answered)

	t, d := a.turn, &a.s.Scheduler // the handler may have ended and been recycled before the answer
	stuck.putsOff = true
	stuck.Done = append(stuck.Done, func(err error) {
		if a.turn == t && err == nil {
			a.retries.gaveWay++
		}
		answered.Open(d)
	})
}

// loosen ends waits for a write that are of no use. A refused write keeps its place only for followers whose objects have earlier
// writes, and only while it has such followers.
func (ws *writes) loosen(w *Write) {
	hasEarlier := func(o *Object) bool {
		return len(o.Unanswered) > 0 && o.Unanswered[0].number < w.number ||
			o.open != nil && len(o.open.readers) > 0 && o.open.readers[0].number < w.number
	}
	for i := 0; i < len(w.followers); i++ {
		f := &w.followers[i]
		useless := f.waits && f.Settled && !f.awaited() || f.waits && w.Settled && f.Queued() && f.reads == nil && !f.usesAny(hasEarlier)
		if x := f.Write; useless && ws.letGo(f) {
			ws.release(x)
		}
	}
	w.followers = slices.DeleteFunc(w.followers, func(f follower) bool { return f.Settled && !f.waits })
}

// warnOfStuck says what the queue has long been waiting for.
func (ws *writes) warnOfStuck(w *Write) {
	if ws.age(w) < maxStuck || ws.s.Config.Advise == nil {
		return
	}
	if !ws.sweeper.warned.Allow(time.Unix(0, ws.s.Now()), warnStuckEvery) {
		return
	}

	what, whom := w.describe(), "its state server"
	if w.by != nil {
		what = w.by.name()
	}
	if w.HasRows() {
		whom = "the database"
	}
	text := fmt.Sprintf("%s has waited for %s for %v; %d later changes and handlers wait, too",
		what, whom, time.Duration(ws.age(w)).Round(time.Second), ws.queued+ws.s.turns.waiting)
	ws.s.Config.Advise(Advice{Text: text})
}

// dropExpired refuses a write whose turn has come after its call has expired, so that a long queue clears quickly.
func (ws *writes) dropExpired(w *Write) bool {
	if !w.expired(ws.s.Now()) {
		return false
	}
	if ws.s.sheds(ws.s.Now()-w.by.queuedAt, true, contended); len(w.followers) > 0 && ws.s.Now() < ws.sweeper.nextDrop {
		return false
	}
	if len(w.followers) > 0 {
		ws.sweeper.nextDrop = ws.s.Now() + dropEvery
	}
	if slices.ContainsFunc(w.withDependents(), ws.costly) {
		return false
	}
	ws.Refuse(w, Refusal{Err: &wire.Error{Code: wire.CodeTimeout}})
	return true
}
