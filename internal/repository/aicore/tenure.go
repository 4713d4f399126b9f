package aicore

import (
	"context"

	"github.com/otpd/otpd/internal/repository"
)

const runHereName = "OnRunHere"

// tenure is one stretch of time in which this process runs an object that has OnRunHere. The hook runs at its
// beginning. The timers that the hook starts end with it, and so do those that these timers start.
type tenure struct {
	o      *Object
	timers map[*Timer]struct{}
}

// HasRunHook reports whether the object's behaviour has OnRunHere.
func (o *Object) HasRunHook() bool { return o.Behaviour != nil && o.Behaviour.HearsRunHere() }

// BeginTenure runs OnRunHere if this process has just become the object's AI. The hook follows OnGenerate and the
// object's values, which are queued by now.
func (o *Object) BeginTenure() {
	if !o.Runs || o.residence.tenure != nil || !o.HasRunHook() {
		return
	}

	o.residence.tenure = &tenure{o: o, timers: make(map[*Timer]struct{})}
	o.s.Spawn(&Handler{
		What: runHereName, Object: o, tenure: o.residence.tenure, cause: o.s.Waking.causeOfLife(o, repository.Generate),
		Task: func(ctx context.Context) error { return o.Behaviour.RunHere(ctx, o.Instance) },
	})
}

// isOver reports whether the process has stopped running the object, even if that has come back. t may be nil.
func (t *tenure) isOver() bool { return t != nil && t.o.residence.tenure != t }

// adopt ties a new timer to the tenure and its object. t may be nil.
func (t *tenure) adopt(timer *Timer) {
	switch {
	case t == nil:
	case t.isOver():
		t.o.s.StopTimer(timer)
	default:
		t.timers[timer] = struct{}{}
		timer.tenure = t
		timer.For(t.o.Instance.Object())
	}
}

// stopTimers is called at the end of the tenure. t may be nil.
func (t *tenure) stopTimers() {
	if t == nil {
		return
	}
	for timer := range t.timers {
		t.o.s.StopTimer(timer)
	}
}

// isOnRunHere reports whether the handler is OnRunHere.
func (a *Handler) isOnRunHere() bool { return a.tenure != nil && a.What == runHereName }
