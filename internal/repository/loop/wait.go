package loop

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/otpd/otpd/internal/sys/ordered"
	"github.com/otpd/otpd/wire"
)

// Waiter is a handler that waits for an answer.
type Waiter struct {
	What     string          // names the wait in errors and traces
	Of       fmt.Stringer    // completes What; nil: nothing does
	Context  context.Context // ends the wait early
	Delivery Delivery        // of the request or write that it waits for

	co   *coroutine
	done bool
	body any // a wire.Body, or the result of a call
	err  error
}

// Name says what the handler waits for. Most waits are never asked.
func (w *Waiter) Name() string {
	if w.Of == nil {
		return w.What
	}
	return w.What + " " + w.Of.String()
}

// interrupted returns the error of a wait that ends before its answer.
func (w *Waiter) interrupted(why error) error {
	return fmt.Errorf("repository: %s: %w", w.Name(), w.Delivery.abandoned(why))
}

// unanswered returns the error of a wait whose deadline has passed.
func (w *Waiter) unanswered() error {
	var outcome error = &wire.Error{Code: wire.CodeUnknown}
	if w.Delivery == NotSent {
		outcome = &wire.Error{Code: wire.CodeTimeout, Text: "there was no connection"}
	}
	return fmt.Errorf("repository: %s: %w: %w", w.Name(), ErrUnanswered, errors.Join(context.DeadlineExceeded, outcome))
}

// IsOver reports whether Suspend would return at once.
func (w *Waiter) IsOver() bool { return w.done || w.Context.Err() != nil }

// SavePoint sends what the running handler has done so far, before it waits for something.
func (d *Scheduler) SavePoint(what string) error {
	h, err := d.Handler()
	if err != nil {
		return fmt.Errorf("repository: %s: %w", what, err)
	}
	return h.SavePoint()
}

// Await lets the running handler wait until the waiter is woken, the deadline passes, or the waiter's context ends.
func (d *Scheduler) Await(w *Waiter, deadline int64) (any, error) {
	h, err := d.Handler()
	if err != nil {
		return nil, err
	}
	return h.Wait(w, deadline)
}

// Suspend is the wait itself. Only Handler.Wait of the running handler calls it.
func (d *Scheduler) Suspend(w *Waiter, deadline int64) (any, error) {
	if w.done {
		return w.body, w.err
	}
	if err := w.Context.Err(); err != nil {
		return nil, w.interrupted(err)
	}

	c := d.current
	w.co, c.waiter = c, w
	d.timers.list.Add(deadline, &c.timeout)
	if cancelled(w.Context) {
		d.cancels.Add(w)
	}

	ok := d.suspend(c)

	d.timers.Stop(&c.timeout)
	c.waiter = nil
	d.cancels.Remove(w)
	if !ok {
		return nil, w.interrupted(ErrClosed)
	}
	return w.body, w.err
}

// Sleep lets the running handler wait for a while. It fails if ctx ends first or the scheduler closes.
func (d *Scheduler) Sleep(ctx context.Context, pause time.Duration) error {
	w := &Waiter{What: "sleep", Context: ctx}
	end := Later(d.timers.now, pause)
	t := d.timers.Add(end, 0, func() { d.Wake(w, nil, nil) })
	defer d.timers.Stop(t)

	limit := end + 1
	if at, ok := d.due(ctx); ok {
		limit = min(limit, at)
	}

	r := d.current.routine
	r.sleepsUntil = min(end, limit)
	_, err := d.Await(w, limit)
	r.sleepsUntil = 0
	return err
}

// Elsewhere lets the running handler wait for something that does not happen on the loop. start begins it and must not
// block. done is called on the loop with the result, even if ctx has ended; then it has no effect.
func (d *Scheduler) Elsewhere(ctx context.Context, what string, start func(done func(err error))) error {
	w := &Waiter{What: what, Context: ctx}
	start(func(err error) {
		d.Wake(w, nil, err)
		d.Drain()
	})
	_, err := d.Await(w, d.Deadline(ctx))
	return err
}

// Wake gives a waiter its answer. Later answers are ignored.
func (d *Scheduler) Wake(w *Waiter, body any, err error) {
	if w.done {
		return
	}
	w.done, w.body, w.err = true, body, err
	if w.co != nil {
		d.Enqueue(Runnable{resume: w.co})
	}
}

const (
	// cancelsEvery is how long an idle loop takes to notice that the context of a wait has ended, nanoseconds.
	cancelsEvery = int64(20 * time.Millisecond)
	// fewCancels is how many such contexts a busy loop checks in each round. It checks more of them twice in
	// cancelsEvery, or each answer would cost as much as there are handlers that wait.
	fewCancels = 64
)

// checkCancelled wakes waiters whose context has ended.
func (d *Scheduler) checkCancelled() {
	now := d.timers.now
	if d.cancels.Len() > fewCancels && now-d.cancelsChecked < cancelsEvery/2 {
		return
	}

	d.cancelsChecked = now
	for w := range d.cancels.All {
		if err := w.Context.Err(); err != nil {
			d.Wake(w, nil, w.interrupted(err))
		}
	}
}

// Waitlist is a list of handlers that wait for the same thing.
type Waitlist []*Waiter

// Until waits until done returns true, which it checks each time the list is woken. It is a save point.
func (l *Waitlist) Until(d *Scheduler, ctx context.Context, what string, done func() bool) error {
	if err := d.SavePoint(what); err != nil {
		return err
	}
	for end := d.Deadline(ctx); !done(); {
		if err := l.Wait(d, ctx, what, end); err != nil {
			return err
		}
	}
	return nil
}

// Wait waits until the list is woken, but no longer than until end.
func (l *Waitlist) Wait(d *Scheduler, ctx context.Context, what string, end int64) error {
	w := &Waiter{What: what, Context: ctx}
	*l = append(*l, w)
	_, err := d.Await(w, end)
	if err != nil { // otherwise Wake has removed it
		*l = ordered.Without(*l, w)
	}
	return err
}

// Wake makes the handlers of the list check again.
func (l *Waitlist) Wake(d *Scheduler) {
	for _, w := range *l {
		d.Wake(w, nil, nil)
	}
	*l = nil
}
