package clientcore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// handler is a piece of the game's code. It has one run. What it does is kept in ops until it returns nil or waits, and
// is then sent together with what it has changed on the objects that it used. An error undoes what has not been sent.
type handler struct {
	c       *Client
	routine loop.Routine

	// What it runs: the On method of field with arg, or else task. These are set before spawn.
	field     *do.Field
	arg       []byte
	task      func(ctx context.Context) error
	what      string     // names a task in errors and logs
	object    *Object    // whose handler it is; nil: none
	ownerView *ownerView // not nil: it is a handler of the owner view of object

	call     *Incoming   // the call that it answers
	timer    *Timer      // the timer that has fired
	after    func(error) // is told of its end; nil: an error is reported
	deadline int64       // of OnDisable or OnDelete, unix nanoseconds; 0 for all other handlers
	ofLife   bool        // it is OnGenerate, OnDisable or OnDelete
	missed   bool        // it handles a value that was set earlier, when the client was not told
	reusable bool        // its method takes no context, so the game cannot have kept a reference to it

	used []*Object // the objects besides its own that it has found or named, each once
	ops  []op      // what it has done since its last wait, in order
}

// maxSpare is how many handlers are kept for reuse.
const maxSpare = 256

// changeHandler returns the handler for a state field that has changed, or for an event. These come with every value of
// every moving object, so those whose method takes no context, and cannot keep one, are reused.
func (o *Object) changeHandler(f *do.Field, before []byte, n repository.News) *handler {
	if o.Behaviour.TakesContext(f.Number) {
		return &handler{object: o, field: f, arg: bytes.Clone(before), missed: n == repository.Earlier}
	}

	var h *handler
	if last := len(o.c.spare) - 1; last >= 0 {
		h, o.c.spare = o.c.spare[last], o.c.spare[:last]
	} else {
		h = new(handler)
	}
	h.object, h.field, h.arg, h.reusable = o, f, append(h.arg, before...), true
	return h
}

// admit gives a handler its number, and returns its start.
func (c *Client) admit(h *handler) loop.Runnable {
	h.c = c
	return c.Scheduler.Admit(&h.routine, h)
}

// spawn queues a handler.
func (c *Client) spawn(h *handler) { c.Scheduler.Enqueue(c.admit(h)) }

// Spawn queues a task of the library as a handler. what names it in errors.
func (c *Client) Spawn(what string, task func(ctx context.Context) error) {
	c.spawn(&handler{what: what, task: task})
}

// Do runs fn as a handler whose context is derived from parent, unless that has ended. done, if not nil, is called with
// the handler's error at its end.
func (c *Client) Do(parent context.Context, fn func(ctx context.Context) error, done func(error)) {
	err := parent.Err() // the caller has given up
	if c.Scheduler.Closed.Load() {
		err = loop.ErrClosed
	}
	if err != nil {
		if done != nil {
			done(err)
		}
		return
	}

	c.spawn(&handler{what: repository.TaskName, task: fn, after: done, routine: loop.Routine{Parent: parent}})
	c.Scheduler.Drain()
}

// DoConfirmed is Do, since a client does not wait for the answers to its sets.
func (c *Client) DoConfirmed(parent context.Context, fn func(ctx context.Context) error, done func(error)) {
	c.Do(parent, fn, done)
}

// running returns the running handler, or nil.
func (c *Client) running() *handler {
	h, _ := c.Scheduler.Running().(*handler)
	return h
}

// Perform implements loop.Handler.
func (h *handler) Perform() {
	if h.call != nil && h.call.expired(h.c.Now()) {
		h.c.refuseCall(h.call, &wire.Error{Code: wire.CodeTimeout})
		return
	}
	if h.timer != nil && !h.timer.claim() {
		return
	}

	h.c.untracked.checkSoon()
	reply, err := h.invoke()
	if h.c.Scheduler.Closed.Load() && !errors.Is(err, loop.ErrClosed) {
		err = errors.Join(err, loop.ErrClosed)
	}
	if err == nil {
		err = h.gather()
	}
	if err != nil {
		h.undo()
		h.ended(err)
		return
	}

	sent := h.send()
	if h.call == nil {
		h.ended(nil)
		return
	}
	whenSettled(sent, func(err error) { // so the caller knows what the handler has set
		if err == nil {
			h.c.AnswerCall(h.call, wire.CallReply{Result: reply})
		}
		h.ended(err)
	})
}

// invoke calls the game's code. A panic ends the process, with the stack of the coroutine, which the loop's stack does
// not show.
func (h *handler) invoke() (reply []byte, err error) {
	defer func() {
		if p := recover(); p != nil {
			panic(fmt.Errorf("%w: %v\n%s", repository.ErrPanic, p, debug.Stack()))
		}
	}()

	ctx := h.routine.Context()
	switch {
	case h.task != nil:
		return nil, h.task(ctx)
	case h.ownerView != nil:
		return h.ownerView.behaviour.Handle(ctx, h.ownerView.inst, h.field.Number, h.arg)
	}
	return h.object.Behaviour.Handle(ctx, h.object.Instance, h.field.Number, h.arg)
}

// ended is called when the changes of the handler were sent or undone. It tells whoever waits for the handler.
func (h *handler) ended(err error) {
	c := h.c
	if err != nil && h.call != nil {
		c.refuseCall(h.call, err)
		err = fmt.Errorf("%w: %w", repository.ErrAnswered, err)
	}

	switch {
	case h.after != nil:
		h.after(err)
	case err != nil && !errors.Is(err, loop.ErrClosed) && !h.timer.orphaned():
		c.Report(h.failed(err))
	}

	h.routine.EndContext()
	if h.reusable && len(c.spare) < maxSpare {
		*h = handler{arg: h.arg[:0]}
		c.spare = append(c.spare, h)
	}
}

// failed makes the HandlerError of a handler.
func (h *handler) failed(err error) *repository.HandlerError {
	e := &repository.HandlerError{Handler: repository.HandlerName(h.field, h.what, h.task), Err: err}
	if h.object != nil {
		e.Class, e.DO = h.object.Class.Name(), h.object.ID
	}
	return e
}

// runAfterClose runs a handler that was queued when another one closed the client. It cannot wait or send any more.
func (h *handler) runAfterClose() {
	if _, err := h.invoke(); err != nil {
		h.ended(err)
	}
}

// Abandon implements loop.Handler.
func (h *handler) Abandon(err error) { h.ended(err) }

// Deadline implements loop.Handler.
func (h *handler) Deadline() int64 {
	if h.call != nil {
		return h.call.Deadline
	}
	return h.deadline
}

// Missed is for repository.Missed.
func (h *handler) Missed() bool { return h.missed }

// SavePoint implements loop.Handler. A client does not wait for the answers to its sets.
func (h *handler) SavePoint() error {
	if err := h.gather(); err != nil {
		return err
	}
	h.send()
	return nil
}

// Wait implements loop.Handler.
func (h *handler) Wait(w *loop.Waiter, deadline int64) (any, error) {
	d := &h.c.Scheduler
	suspends := !w.IsOver()
	body, err := d.Suspend(w, deadline)

	if suspends && !d.Closed.Load() {
		for _, o := range h.used { // other handlers may have replaced the marks
			o.usedBy = h.routine.Number
		}
		h.c.untracked.checkSoon()
	}
	return body, err
}

// Sleep lets a handler wait for d while others run. It fails if ctx ends first or the client closes. It is a save
// point.
func (c *Client) Sleep(ctx context.Context, d time.Duration) error {
	if err := c.savePoint(); err != nil {
		return err
	}
	return c.Scheduler.Sleep(ctx, d)
}

// Offload runs fn on a goroutine of its own while the handler waits. fn must not use objects. If ctx ends first, fn
// continues and its error is lost. It is a save point.
func (c *Client) Offload(ctx context.Context, l *loop.Loop, what string, fn func() error) error {
	return c.AwaitElsewhere(ctx, what, func(done func(error)) { l.Offload(fn, done) })
}

// AwaitElsewhere is Elsewhere of the scheduler, and a save point.
func (c *Client) AwaitElsewhere(ctx context.Context, what string, start func(done func(err error))) error {
	if err := c.savePoint(); err != nil {
		return err
	}
	return c.Scheduler.Elsewhere(ctx, what, start)
}

// savePoint sends what the running handler has done so far.
func (c *Client) savePoint() error {
	h, err := c.Scheduler.Handler()
	if err != nil {
		return err
	}
	return h.SavePoint()
}
