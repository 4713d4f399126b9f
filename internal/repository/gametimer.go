package repository

import (
	"context"
	"time"

	"github.com/otpd/otpd/do"
)

// timerOfGame is the part of a Timer that runs handlers of the game.
type timerOfGame struct {
	s       *State
	busy    int     // runs that have neither returned nor begun a wait of their own
	stopped bool    // it will not fire again
	object  *Object // with which it ends; nil: none
	ran     bool    // this side was the object's AI when the timer was tied to it
}

// After runs fn as a handler once, d from now.
func (s *State) After(d time.Duration, fn func(ctx context.Context) error) *Timer {
	return s.gameTimer(int64(d), 0, func() *Activity { return &Activity{What: taskName, Task: fn} })
}

// Every runs fn as a handler each d. Missed runs are not repeated, and a run is left out while the one before waits for its turn.
func (s *State) Every(d time.Duration, fn func(ctx context.Context) error) *Timer {
	return s.gameTimer(int64(d), int64(max(d, time.Millisecond)), func() *Activity { return &Activity{What: taskName, Task: fn} })
}

func (s *State) gameTimer(after, every int64, run func() *Activity) *Timer {
	t := s.Timers.Add(later(s.now, time.Duration(after)), every, nil)
	g := &timerOfGame{s: s}
	t.game, t.fire = g, func() {
		if every == 0 {
			s.StopTimer(t)
		}
		if g.busy > 0 {
			return
		}
		a := run()
		a.timer, a.Object = g, g.object
		a.setBusy(true)
		s.Spawn(a)
	}
	return t
}

// StopTimer cancels a timer.
func (s *State) StopTimer(t *Timer) {
	s.Timers.Stop(t)
	if t == nil || t.game == nil {
		return
	}
	if t.game.stopped = true; t.game.object != nil {
		delete(t.game.object.timers, t)
	}
}

// For ties the timer to an object, and returns the timer. It stops when the object leaves the process, before OnDisable or OnDelete,
// and at once if the object is not here. Its runs are handlers of the object, which they need not find or name. They are left out while
// the object is being deleted, and while another AI has taken it from this one.
func (t *Timer) For(obj *do.Object) *Timer {
	g := t.game
	if g == nil || g.stopped {
		return t
	}
	if g.object != nil {
		delete(g.object.timers, t)
	}
	o := g.s.Objects[obj.ID()]
	if o == nil || o.Instance == nil || o.Instance.Object() != do.InstanceOf(obj).Object() {
		g.s.StopTimer(t)
		return t
	}
	if o.timers == nil {
		o.timers = make(map[*Timer]struct{})
	}
	g.object, g.ran, o.timers[t] = o, o.Runs, struct{}{}
	return t
}

// stopTimers stops the timers that are tied to the object.
func (o *Object) stopTimers() {
	for t := range o.timers {
		o.s.StopTimer(t)
	}
}

// orphaned reports whether the timer's object is not there for its runs. g may be nil.
func (g *timerOfGame) orphaned() bool {
	if g == nil || g.object == nil {
		return false
	}
	return g.object.Gone || g.object.isDeleting() || g.ran && !g.object.Runs
}

// setBusy notes whether the run of a timer keeps the next one from starting.
func (a *Activity) setBusy(busy bool) {
	if a.timer == nil || a.busy == busy {
		return
	}
	if a.busy = busy; busy {
		a.timer.busy++
	} else {
		a.timer.busy--
	}
}
