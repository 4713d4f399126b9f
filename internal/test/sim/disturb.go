package sim

import (
	"fmt"
	"slices"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/wire"
)

// disturb causes one failure: a link is cut, a process dies, a clock jumps, or a client stalls or hangs up.
func (w *world) disturb() {
	if !w.playing {
		return
	}
	switch n := w.rand.IntN(20); {
	case w.opts.Payments && n >= 12:
		w.killMachine()
	case n < 2:
		if a := w.agents[w.rand.IntN(len(w.agents))]; !a.gone {
			w.net.cut(a.participant, w.net.all, w.within(400*ms))
		}
	case n < 4:
		if a := w.ais[w.rand.IntN(len(w.ais))]; a != nil && !a.part.gone {
			w.net.cut(a.part, w.net.all, w.within(400*ms))
		}
	case n < 6 && len(w.states) > 1:
		i := w.rand.IntN(len(w.states))
		j := (i + 1 + w.rand.IntN(len(w.states)-1)) % len(w.states)
		if a, b := w.states[i], w.states[j]; !a.gone && !b.gone {
			w.count.StateLinksCut++
			w.net.cut(a.participant, []*participant{b.participant}, w.within(400*ms))
		}
	case n < 7:
		if s := pick(w, w.states); !s.gone {
			w.count.StateLinksCut++
			w.net.cut(s.participant, w.net.all, w.within(400*ms))
		}
	case n < 9:
		i := w.rand.IntN(len(w.ais))
		if w.ais[i] != nil {
			w.killAI(i)
			w.after(w.within(second), func() { w.startAI(i) })
		}
	case n < 10:
		w.killAgent(w.rand.IntN(len(w.agents)))
	case n < 12:
		w.jump()
	case n < 13 && w.chance(30):
		w.killState(w.rand.IntN(len(w.states)))
	case n < 15:
		c := w.clients[w.rand.IntN(len(w.clients))]
		c.stall(w.within(2500 * ms))
	case n < 17:
		w.clients[w.rand.IntN(len(w.clients))].hangUp()
	case n < 19:
		if a := w.ais[w.rand.IntN(len(w.ais))]; a != nil {
			w.castOut(a, w.chance(55))
		}
	case w.chance(60):
		w.killDaemon()
	}
}

// perhapsCrash kills a participant of a transaction now and then, between any two of its steps.
func (w *world) perhapsCrash(t *trade) {
	if w.opts.Calm || !w.playing || w.rand.IntN(300) > 0 {
		return
	}
	w.after(w.within(2*ms), func() {
		switch i := w.rand.IntN(4); i {
		case 0:
			for place, a := range w.ais {
				if a != nil && a.ai.Channel() == t.asker {
					w.count.TradesInDoubt += w.trades.open()
					w.killAI(place)
					w.after(w.within(second), func() { w.startAI(place) })
				}
			}
		case 1:
			id := pick(w, t.parts)
			for i, parts := range w.shards {
				if slices.Contains(parts, id.Partition()) {
					w.count.TradesInDoubt += w.trades.open()
					w.killState(i)
				}
			}
		default:
			w.killDatabase()
		}
	})
}

// crashInCommit now and then kills the sender of a step of a two-phase commit, another State, the database role, or several of them. A
// death without delay falls between this step and the next.
func (w *world) crashInCommit(from *participant, m wire.Message) {
	switch m.Body.(type) {
	case *wire.Prepare, *wire.Vote, *wire.DBCommit, *wire.DBCommitted, *wire.Decision, *wire.DecisionDone, *wire.AskDecision, *wire.DBDecided:
	default:
		return
	}
	odds := 3000
	if w.opts.Payments {
		odds = 150
	}
	if w.opts.Calm || !w.playing || w.rand.IntN(odds) > 0 {
		return
	}
	w.count.CommitsCrashed++
	w.after(w.within(2*ms)*w.rand.Int64N(2), func() {
		sender := slices.IndexFunc(w.states, func(s *shard) bool { return s.participant == from })
		switch n := w.rand.IntN(5); {
		case w.down:
		case n < 2 && sender >= 0:
			w.killState(sender)
		case n < 3:
			w.killDatabase()
		case n < 4:
			w.killState(w.rand.IntN(len(w.states)))
		default:
			w.killMachine()
		}
	})
}

// jump sets the clock of one participant forward or back.
func (w *world) jump() {
	w.count.ClockJumps++
	list := []*participant{w.db.participant}
	for _, s := range w.states {
		list = append(list, s.participant)
	}
	for _, a := range w.agents {
		list = append(list, a.participant)
	}
	for _, a := range w.ais {
		if a != nil {
			list = append(list, a.part)
		}
	}
	p := pick(w, list)
	p.skew = w.within(2*jumpMost) - jumpMost
	w.record(fmt.Sprint("has a clock that is ", p.skew/ms, " ms ahead"), p.name, "", wire.Message{})
}

// jumpMost is how far clocks are off, nanoseconds.
const jumpMost = 1500 * ms

// failover makes the database go back: a replica stops following, and is promoted some transactions later. The oracles allow no
// acknowledged write to be lost, so it happens only where the database role can repair it: the role has been the only writer since,
// and knows the outcome of its last transaction.
type failover struct {
	role    *databaseRole // that has run the last batch, and knows its outcome
	behind  *databaseRole // the only writer since the replica stopped following
	replica *database.Memory
}

// sure notes whether the role knows the number that the database has.
func (f *failover) sure(d *databaseRole, knows bool) {
	if f.role = nil; knows && !d.gone {
		f.role = d
	}
}

// perhaps is called before a batch.
func (f *failover) perhaps(sv *servers, d *databaseRole) {
	switch w := sv.w; {
	case !sv.unreliable() || f.role != d || !w.chance(12):
	case f.behind != d:
		f.behind, f.replica = d, sv.backend.Snapshot()
	default:
		w.count.DatabaseWentBack++
		w.record("the database goes back", "", "", wire.Message{})
		sv.backend.Restore(f.replica)
		f.behind = nil
	}
}

// What follows are the AIs that lose the cluster and come back: because they were declared dead while they lived, because they were
// cut off for a while, or because the daemon died. They continue meanwhile, learn of it late, and join again as another
// participant with the same channel.

// castOut cuts an AI off, at first without telling anybody. Then it either is declared dead, so that its post-removes are
// routed, or it comes back before that and keeps its objects.
func (w *world) castOut(a *process, dies bool) {
	old := a.part
	if old.gone {
		return
	}
	silent := w.within(400 * ms)
	a.lostAt = w.now
	w.record("is cut off", a.name, "", wire.Message{})
	for range 3 {
		if a.keeps {
			break
		}
		a.run(func() { a.beatLater(a.stands[w.rand.IntN(len(a.stands))], 400+w.rand.Uint32N(1200)) })
	}
	w.net.silence(old, silent)
	w.after(silent, func() {
		switch {
		case old.gone || !a.alive():
			return
		case dies:
			w.count.AIsCast++
			w.net.leave(old)
		default:
			w.count.AIsCutOff++
			w.net.takeOut(old)
			w.after(w.within(600*ms), func() { w.net.dead(old) })
		}
		for range 3 {
			w.after(w.within(second), func() { w.borrowOf(a.place) })
		}
		w.after(w.within(400*ms), a.away)
		w.at(w.net.arrived(old)+w.within(second), func() { a.joinAgain(old) })
	})
}

// borrowOf lets another AI activate the diary of a place, if it is not in memory.
func (w *world) borrowOf(place int) {
	if b := pick(w, w.ais); b != nil && b.ai.Ready() {
		b.run(func() { b.w.diaries.borrow(b, place) })
	}
}

// away tells an AI that it is cut off.
func (a *process) away() {
	if a.alive() && a.part.gone && !a.isAway {
		a.isAway = true
		a.w.note(a.name, "is away")
		a.run(func() { a.ai.Away(a.w.now + a.part.skew) })
	}
}

// joinAgain lets an AI come back once there are servers.
func (a *process) joinAgain(old *participant) {
	w := a.w
	switch {
	case !a.alive() || a.part != old:
		return
	case w.down, w.net.keepsWillOf(old):
		w.after(w.within(200*ms), func() { a.joinAgain(old) })
		return
	}
	a.away()
	old.will = nil
	a.isAway = false
	w.count.Rejoined++
	a.join()
	a.part.skew, a.part.latest, a.part.repeats = old.skew, old.latest, old.repeats
	a.rejoined, a.lostAt = w.now, w.now
	a.run(func() { a.ai.Rejoin(w.now + a.part.skew) })
}

// join makes an AI a participant.
func (a *process) join() {
	a.part = a.w.net.join(a.name, true, a.hears)
}
