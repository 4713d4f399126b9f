package repository

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// waiter is a handler that waits for an answer.
type waiter struct {
	what  string
	to    do.Channel // the recipient of the request
	co    *coroutine
	ctx   context.Context
	timer *Timer
	done  bool
	body  any // a wire.Body, or the result of a call
	err   error

	delivery delivery // of the request or write that it waits for
}

// interrupted returns the error of a wait that ends before its answer.
func (w *waiter) interrupted(why error) error {
	return fmt.Errorf("repository: %s: %w", w.what, w.delivery.abandoned(why))
}

// unanswered returns the error of a wait whose deadline has passed.
func (w *waiter) unanswered() error {
	var outcome error = &wire.Error{Code: wire.CodeUnknown}
	if w.delivery == notSent {
		outcome = &wire.Error{Code: wire.CodeTimeout, Text: "there was no connection"}
	}
	return fmt.Errorf("repository: %s: %w: %w", w.what, ErrUnanswered, errors.Join(context.DeadlineExceeded, outcome))
}

// deadline returns when a wait under ctx ends, by the repository's clock.
func (s *State) deadline(ctx context.Context) int64 {
	if at, ok := s.due(ctx); ok {
		return at
	}
	return s.now + int64(s.cfg.Timeout)
}

// due returns the deadline of ctx by the repository's clock. A deadline made by context.WithTimeout is by the wall clock,
// which may have been changed since. Its monotonic reading tells how far away it is.
func (s *State) due(ctx context.Context) (at int64, ok bool) {
	t, ok := ctx.Deadline()
	if monotonic := t != t.Round(0); monotonic && s.cfg.Now != nil {
		return s.cfg.Now() + int64(time.Until(t)), ok
	}
	return t.UnixNano(), ok
}

// handler returns the running handler, or ErrNoHandler.
func (d *scheduler) handler() (*activity, error) {
	c := d.current
	if c == nil || c.run == nil {
		return nil, ErrNoHandler
	}
	if d.closed.Load() || c.dead {
		return nil, ErrClosed
	}
	return c.run, nil
}

// savePoint sends what the running handler has done so far, before it waits for something.
func (s *State) savePoint(what string) error {
	a, err := s.sched.handler()
	if err != nil {
		return fmt.Errorf("repository: %s: %w", what, err)
	}
	return a.savePoint()
}

// await suspends the running handler until the waiter is woken, the deadline passes, or the waiter's context ends.
func (d *scheduler) await(w *waiter, deadline int64) (any, error) {
	a, err := d.handler()
	if err != nil {
		return nil, err
	}
	if w.done {
		return w.body, w.err
	}
	if err := w.ctx.Err(); err != nil {
		return nil, w.interrupted(err)
	}
	w.co = a.co
	w.timer = d.timers.add(deadline, 0, func() {
		d.wake(w, nil, w.unanswered())
	})
	if cancelled(w.ctx) {
		d.cancels = append(d.cancels, w)
	}
	ok := d.suspend(w.co)
	d.timers.stop(w.timer)
	d.dropCancel(w)
	if ok && !a.awaitsTransaction && a.undecidedObject() != nil { // other handlers have written its objects meanwhile
		ok = a.awaitDoubts() == nil
	}
	if !ok {
		return nil, w.interrupted(ErrClosed)
	}
	return w.body, w.err
}

// wake gives a waiter its answer. Later answers are ignored.
func (d *scheduler) wake(w *waiter, body any, err error) {
	if w.done {
		return
	}
	w.done, w.body, w.err = true, body, err
	if w.co != nil {
		d.enqueue(runnable{resume: w.co})
	}
}

// checkCancelled wakes waiters whose context has ended.
func (d *scheduler) checkCancelled() {
	for _, w := range d.cancels {
		if err := w.ctx.Err(); err != nil {
			d.wake(w, nil, w.interrupted(err))
		}
	}
}

func (d *scheduler) dropCancel(w *waiter) {
	for i, o := range d.cancels {
		if o == w {
			d.cancels = append(d.cancels[:i], d.cancels[i+1:]...)
			return
		}
	}
}

// request sends a request by ask, and waits for the answer. What the handler did before is sent first.
func (s *State) request(ctx context.Context, what string, to do.Channel, deadline int64, ask func(context uint32) error) (any, error) {
	a, err := s.sched.handler()
	if err != nil {
		return nil, fmt.Errorf("repository: %s: %w", what, err)
	}
	if err := a.savePoint(); err != nil {
		return nil, err
	}
	a.sent = true
	w := &waiter{what: what, to: to, ctx: ctx, delivery: s.port.delivery(to)}
	context := s.requests.add(w)
	defer s.requests.remove(context)
	if err := ask(context); err != nil {
		return nil, err
	}
	return s.sched.await(w, deadline)
}

// waitlist is a list of handlers that wait for the same thing.
type waitlist []*waiter

// until waits until done returns true, which it checks each time the list is woken. It is a save point.
func (l *waitlist) until(s *State, ctx context.Context, what string, done func() bool) error {
	if err := s.savePoint(what); err != nil {
		return err
	}
	for end := s.deadline(ctx); !done(); {
		if err := l.wait(s, ctx, what, end); err != nil {
			return err
		}
	}
	return nil
}

// wait waits until the list is woken, but no longer than until end.
func (l *waitlist) wait(s *State, ctx context.Context, what string, end int64) error {
	w := &waiter{what: what, ctx: ctx}
	*l = append(*l, w)
	_, err := s.sched.await(w, end)
	*l = slices.DeleteFunc(*l, func(x *waiter) bool { return x == w })
	return err
}

// wake makes the handlers of the list check again.
func (l *waitlist) wake(s *State) {
	for _, w := range *l {
		s.sched.wake(w, nil, nil)
	}
	*l = nil
}

// answer gives a handler the answer to its request. Late and repeated answers are ignored.
func (s *State) answer(context uint32, body any, err error) {
	if w, ok := s.requests.open[context].(*waiter); ok {
		s.sched.wake(w, body, err)
	}
}
