package repository

import "slices"

// Timers are not undone with the handler that starts them: games keep them in Go variables, which are not undone
// either, and may start a timer only once. But a handler that runs again usually starts its timers again. So the timers
// of a run replace those that earlier runs have started on the same line and for the same object. All others stay.
//
// A timer that has fired cannot be replaced. So one that is due waits while its handler may yet run again. If the
// handler itself is waiting, that may be for the timer, which then waits for maxHeld at most.

// timerOrigin says which run of a handler has started a timer.
type timerOrigin struct {
	by     *Handler
	run    int // the index of that run
	at     int64
	stack  callStack
	missed bool // the timer was due, and has not fired
}

// noteTimer is told of each timer that the game starts.
func (s *State) noteTimer(t *Timer) {
	a := s.running()
	s.Writes.loans.beforeEffect(a)
	if a != nil {
		a.tenure.adopt(t)
	}
	if a == nil || (len(a.timers) == 0 && !a.repeatable()) {
		return
	}
	t.game.origin = &timerOrigin{by: a, run: a.retries.total, at: s.now, stack: callers()}
	a.timers = append(a.timers, t)
}

// mayRunAgain reports whether a refusal or a conflict could still repeat the handler, once its present wait is over.
func (a *Handler) mayRunAgain() bool { return !a.sent || a.tentative }

// sendsTentatively notes that the handler is about to send something that will not count as sent if it is refused. The
// caller puts the result back into tentative afterwards.
func (a *Handler) sendsTentatively() (before bool) {
	before = a.tentative
	a.tentative = a.mayRunAgain()
	return before
}

// holdBack reports whether a timer that is due has to wait for its handler. It then fires when that is decided.
func (t *Timer) holdBack() bool {
	s, from := t.game.s, t.game.origin
	if from == nil {
		return false
	}

	a, limit := from.by, from.at+maxHeld
	waits := from.run == a.retries.total && a.co != nil && a.co.Run == a
	if !a.mayRunAgain() || (waits && s.now >= limit) {
		from.missed = false
		return false
	}

	if waits && !from.missed {
		s.Timers.Add(limit, 0, func() { t.fireMissed(from) })
	}
	from.missed = true
	return true
}

// fireMissed fires the timer if it was held back.
func (t *Timer) fireMissed(from *timerOrigin) {
	if from.missed && !t.game.stopped && !t.game.s.Scheduler.Closed.Load() {
		from.missed = false
		t.fire()
	}
}

// replaceTimers is called when a run returns or begins to wait, by when it has tied its timers to their objects.
func (a *Handler) replaceTimers() {
	if len(a.timers) == 0 {
		return
	}

	undone := func(t *Timer) bool { return t.game.origin.run < a.retries.total }
	if undone(a.timers[0]) {
		type key struct {
			line   string
			object *Object
		}
		keyOf := func(t *Timer) key { return key{gameLine(t.game.origin.stack[:]), t.game.object} }

		started := make(map[key]bool)
		for _, t := range a.timers {
			if !undone(t) {
				started[keyOf(t)] = true
			}
		}
		a.timers = slices.DeleteFunc(a.timers, func(t *Timer) bool {
			if !undone(t) || !started[keyOf(t)] {
				return false
			}
			a.s.StopTimer(t)
			t.game.origin = nil
			return true
		})
	}

	if !a.mayRunAgain() {
		a.releaseTimers()
	}
}

// releaseTimers is called when the handler will not run again.
func (a *Handler) releaseTimers() {
	for _, t := range a.timers {
		from := t.game.origin
		t.game.origin = nil
		t.fireMissed(from)
	}
	a.timers = nil
}
