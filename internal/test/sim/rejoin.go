package sim

import (
	"github.com/otpd/otpd/wire"
)

// This file has the AIs that lose the cluster and come back: because they were declared dead while they lived, because they were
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
