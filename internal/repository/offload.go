package repository

import (
	"context"
	"time"
)

// Sleep lets a handler wait for d while others run. It fails if ctx ends first or the repository closes. It is a save point.
func (s *State) Sleep(ctx context.Context, d time.Duration) error {
	a, err := s.Scheduler.Handler()
	if err != nil {
		return err
	}
	if err := a.SavePoint(); err != nil {
		return err
	}
	a.sent = true // another run would sleep again
	w := &Waiter{what: "sleep", ctx: ctx}
	end := later(s.now, d)
	t := s.Timers.Add(end, 0, func() { s.Scheduler.wake(w, nil, nil) })
	defer s.Timers.Stop(t)
	limit := end + 1
	if at, ok := s.due(ctx); ok {
		limit = min(limit, at)
	}
	_, err = s.Scheduler.await(w, limit)
	return err
}

// Elsewhere lets a handler wait for something that does not happen on the loop. start begins it and must not block. done is
// called on the loop with the result, even if ctx has ended; then it has no effect. It is a save point.
func (s *State) Elsewhere(ctx context.Context, what string, start func(done func(err error))) error {
	a, err := s.Scheduler.Handler()
	if err != nil {
		return err
	}
	if err := a.SavePoint(); err != nil {
		return err
	}
	a.sent = true // what start does cannot be undone
	w := &Waiter{what: what, ctx: ctx}
	start(func(err error) {
		s.Scheduler.wake(w, nil, err)
		s.Scheduler.Drain()
	})
	_, err = s.Scheduler.await(w, s.Deadline(ctx))
	return err
}

// Offload runs fn on a goroutine of its own while the handler waits. fn must not use objects. If ctx ends first, fn
// continues and its error is lost. A panic of fn is handled like one of the handler. It is a save point.
func (l *Loop) Offload(ctx context.Context, s *State, what string, fn func() error) error {
	return s.Elsewhere(ctx, what, func(done func(error)) {
		run := func() (then func()) {
			err := s.guarded(fn)
			return func() { l.Post(func() { done(err) }) }
		}
		if l.shell.Host != nil {
			l.shell.Host.Offload(run)
			return
		}
		go func() { run()() }()
	})
}
