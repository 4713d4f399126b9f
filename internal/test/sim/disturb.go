package sim

import (
	"fmt"
	"slices"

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
