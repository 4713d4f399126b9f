package aicore

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/otpd/otpd/internal/repository/loop"
)

// A durable message or a job that may have crashed the last process is a suspect. A suspect runs while no other message
// or job does, so that the next crash has only one explanation. Package crashes has the count.

// isolationPatience is how long the running messages and jobs may hold up the next one, as by a slow call.
const isolationPatience = 5 * time.Second

// Isolation admits messages and jobs: either one suspect, or any number of the others. The two kinds take turns.
type Isolation struct {
	s       *State
	waiting []*Admission
	running int         // admissions of this epoch that have not ended
	alone   bool        // the present or last turn is that of a suspect
	epoch   uint64      // grows when the patience with the running admissions is over
	timer   *loop.Timer // of that patience; nil while nothing waits
}

// Admission lets one job, or one batch of messages, run.
type Admission struct {
	of       *Isolation
	alone    bool
	admitted bool
	epoch    uint64
	granted  loop.Waitlist
}

// Enter waits until a message or job may run. It does not wait unless a suspect is involved.
func (i *Isolation) Enter(ctx context.Context, alone bool) (*Admission, error) {
	a := &Admission{of: i, alone: alone}
	i.waiting = append(i.waiting, a)
	i.admit()

	for !a.admitted {
		err := a.granted.Until(&i.s.Scheduler, ctx, "wait for a job or message that runs alone", func() bool {
			return a.admitted
		})
		if err != nil && (!errors.Is(err, loop.ErrUnanswered) || ctx.Err() != nil) {
			a.End()
			return nil, err
		}
	}
	return a, nil
}

// End lets the next ones run. It may be called twice, and on nil.
func (a *Admission) End() {
	if a == nil {
		return
	}

	i := a.of
	if a.admitted && a.epoch == i.epoch {
		i.running--
	}
	a.admitted = false
	i.waiting = slices.DeleteFunc(i.waiting, func(other *Admission) bool { return other == a })
	i.admit()
}

// admit starts the next turn if the last one is over. Unless a suspect waits, a turn of the others takes in newcomers.
func (i *Isolation) admit() {
	suspect := slices.IndexFunc(i.waiting, func(a *Admission) bool { return a.alone })
	others := slices.ContainsFunc(i.waiting, func(a *Admission) bool { return !a.alone })

	count := len(i.waiting)
	switch {
	case i.running > 0 && (i.alone || suspect >= 0):
	case suspect >= 0 && !(others && i.alone):
		i.grant(i.waiting[suspect])
	default:
		for _, a := range i.waiting {
			if !a.alone {
				i.grant(a)
			}
		}
	}
	i.waiting = slices.DeleteFunc(i.waiting, func(a *Admission) bool { return a.admitted })

	if i.timer != nil && (len(i.waiting) < count || len(i.waiting) == 0) {
		i.s.Timers.Stop(i.timer)
		i.timer = nil
	}
	if i.timer == nil && len(i.waiting) > 0 {
		i.timer = i.s.Timers.After(isolationPatience, i.losePatience)
	}
}

func (i *Isolation) grant(a *Admission) {
	i.running++
	i.alone = a.alone
	a.admitted, a.epoch = true, i.epoch
	a.granted.Wake(&i.s.Scheduler)
}

// losePatience goes on as if the running admissions had ended.
func (i *Isolation) losePatience() {
	i.timer, i.running = nil, 0
	i.epoch++
	i.admit()
}
