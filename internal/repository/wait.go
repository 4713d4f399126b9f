package repository

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/sys/ordered"
	"github.com/otpd/otpd/wire"
)

// Waiter is a handler that waits for an answer.
type Waiter struct {
	what string
	of   *Object    // completes what; nil: nothing does
	To   do.Channel // the recipient of the request
	co   *coroutine
	ctx  context.Context
	done bool
	body any // a wire.Body, or the result of a call
	err  error

	delivery  Delivery // of the request or write that it waits for
	ownWrite  bool     // it waits for the handler's transaction
	notBefore int64    // when a Sleep ends; 0: it is none
}

// name says what the handler waits for. Most waits are never asked.
func (w *Waiter) name() string {
	if w.of == nil {
		return w.what
	}
	return w.what + " " + w.of.String()
}

// interrupted returns the error of a wait that ends before its answer.
func (w *Waiter) interrupted(why error) error {
	return fmt.Errorf("repository: %s: %w", w.name(), w.delivery.abandoned(why))
}

// unanswered returns the error of a wait whose deadline has passed.
func (w *Waiter) unanswered() error {
	var outcome error = &wire.Error{Code: wire.CodeUnknown}
	if w.delivery == NotSent {
		outcome = &wire.Error{Code: wire.CodeTimeout, Text: "there was no connection"}
	}
	return fmt.Errorf("repository: %s: %w: %w", w.name(), ErrUnanswered, errors.Join(context.DeadlineExceeded, outcome))
}

// Deadline returns when a wait under ctx ends, by the repository's clock.
func (s *State) Deadline(ctx context.Context) int64 {
	if at, ok := s.due(ctx); ok {
		return at
	}
	return later(s.now, s.Config.Timeout)
}

// deadlineOrNever is Deadline for a wait that has no time limit of its own.
func (s *State) deadlineOrNever(ctx context.Context) int64 {
	if at, ok := s.due(ctx); ok {
		return at
	}
	return endOfTime
}

// due returns the deadline of ctx by the repository's clock. A deadline made by context.WithTimeout is by the wall clock,
// which may have been changed since. Its monotonic reading tells how far away it is.
func (s *State) due(ctx context.Context) (at int64, ok bool) {
	var t time.Time
	if h, own := ctx.(handlerContext); own {
		t, ok = h.loopDeadline()
	} else {
		t, ok = ctx.Deadline()
	}

	if monotonic := t != t.Round(0); monotonic && s.Config.Now != nil {
		at = later(s.Config.Now(), time.Until(t))
		if a, _ := ctx.Value(handlerKey{}).(*Handler); a != nil && a.s == s {
			at = a.bound(ctx, t, at)
		}
		return at, ok
	}
	return later(s.now, t.Sub(time.Unix(0, s.now))), ok
}

// handlerKey finds the handler from whose context another is derived.
type handlerKey struct{}

// timeout is the deadline of a context that a handler has derived, by the wall clock and by the repository's.
type timeout struct {
	wall time.Time
	at   int64
}

// maxTimeouts is how many of them a handler remembers.
const maxTimeouts = 8

// bound corrects the deadline at of a context that the handler has derived, for a Host, whose clock is not the wall clock. There package
// context takes any timeout for earlier than the handler's own deadline, and the wall clock hardly moves between two waits.
func (a *Handler) bound(ctx context.Context, wall time.Time, at int64) int64 {
	if i := slices.IndexFunc(a.timeouts, func(t timeout) bool { return t.wall == wall }); i >= 0 {
		return a.timeouts[i].at
	}
	if own, ok := (handlerContext{a}).loopDeadline(); ok && own == own.Round(0) && own.Before(time.Unix(0, at)) {
		// Only its name tells that a context has given up the deadline of its parent.
		if !strings.Contains(fmt.Sprint(ctx), ".WithoutCancel") {
			at = own.UnixNano()
		}
	}
	a.timeouts = append(a.timeouts[max(0, len(a.timeouts)+1-maxTimeouts):], timeout{wall, at})
	return at
}

// Handler returns the running handler, or ErrNoHandler.
func (d *scheduler) Handler() (*Handler, error) {
	c := d.current
	if c == nil || c.Run == nil {
		return nil, ErrNoHandler
	}
	if d.Closed.Load() || c.dead {
		return nil, ErrClosed
	}
	return c.Run, nil
}

// SavePoint sends what the running handler has done so far, before it waits for something.
func (s *State) SavePoint(what string) error {
	a, err := s.Scheduler.Handler()
	if err != nil {
		return fmt.Errorf("repository: %s: %w", what, err)
	}
	return a.SavePoint()
}

// await suspends the running handler until the waiter is woken, the deadline passes, or the waiter's context ends.
func (d *scheduler) await(w *Waiter, deadline int64) (_ any, err error) {
	a, err := d.Handler()
	if err != nil {
		return nil, err
	}
	if !a.mayRunAgain() && !w.ownWrite { // the transaction is over, and the handler may wait for what it has started
		a.endStarts(nil)
	}
	defer func() { a.waitFailed = err != nil && a.begun }()

	if w.done {
		return w.body, w.err
	}
	if err := w.ctx.Err(); err != nil {
		return nil, w.interrupted(err)
	}
	if a.observer != nil {
		over := a.observer.Waits(w.ctx, w.name())
		defer func() { over(err) }()
	}
	w.co, a.co.waiter = a.co, w
	d.timers.list.Add(deadline, &w.co.timeout)
	if cancelled(w.ctx) {
		d.cancels.Add(w)
	}
	a.setBusy(false)
	a.noteWait()
	pins := a.pinAssigned()
	ok := d.suspend(w.co)
	pins.Release()
	a.setBusy(true)
	d.timers.Stop(&w.co.timeout)
	w.co.waiter = nil
	d.cancels.Remove(w)
	if !ok {
		return nil, w.interrupted(ErrClosed)
	}
	return w.body, w.err
}

// noteWait is called before the handler is suspended. Waiting for its turn does not count.
func (a *Handler) noteWait() {
	if !a.begun {
		return
	}

	a.decided()
	if a.timer != nil {
		a.timer.waits = true
	}
}

// wake gives a waiter its answer. Later answers are ignored.
func (d *scheduler) wake(w *Waiter, body any, err error) {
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
func (d *scheduler) checkCancelled() {
	now := d.timers.now
	if d.cancels.Len() > fewCancels && now-d.cancelsChecked < cancelsEvery/2 {
		return
	}

	d.cancelsChecked = now
	for w := range d.cancels.All {
		if err := w.ctx.Err(); err != nil {
			d.wake(w, nil, w.interrupted(err))
		}
	}
}

// SendRequest sends a request by ask, and waits for the answer. What the handler did before is applied first, and so is
// what it has built on. ask reports whether the request was a query, which changes nothing: after any other, the
// handler cannot run again.
func (s *State) SendRequest(ctx context.Context, what string, to do.Channel, deadline int64, ask func(context uint32) (query bool, err error)) (any, error) {
	return s.send(ctx, request{what: what, to: to, deadline: deadline, ask: ask})
}

// request is the arguments of SendRequest.
type request struct {
	what     string
	to       do.Channel
	deadline int64
	ask      func(context uint32) (query bool, err error)
	mark     func() uint32 // for AddMarked, called after the save point; nil: none
	isCall   bool          // its handler may have had an effect, whatever the answer is
}

func (s *State) send(ctx context.Context, r request) (any, error) {
	what, to, deadline := r.what, r.to, r.deadline
	a, err := s.Scheduler.Handler()
	if err != nil {
		return nil, fmt.Errorf("repository: %s: %w", what, err)
	}
	if err := a.savePoint(a.gatherForWait, true, to); err != nil {
		return nil, err
	}
	if err := s.awaitReport(ctx, what, to, deadline); err != nil {
		return nil, err
	}
	w := &Waiter{what: what, To: to, ctx: ctx, delivery: s.port.Delivery(to)}

	var mark uint32
	if r.mark != nil {
		mark = r.mark()
	}
	context := s.Requests.AddMarked(w, mark)
	defer s.Requests.Remove(context)
	query, err := r.ask(context)
	a.sent, a.queried = a.sent || !query, a.queried || query
	if err != nil {
		return nil, err
	}
	answer, err := s.Scheduler.await(w, deadline)
	if !query && to == do.Control(do.RoleDatabase) && (err == nil || isUnknown(err)) { // it has written a row
		a.afterWait = runsAnyway
	}
	a.acted = a.acted || (!query && (r.isCall || !errors.Is(err, wire.CodeConflict)))
	return answer, err
}

// SendQueries is SendRequest for queries to several sessions, which are asked at once. It returns the error of each.
func (s *State) SendQueries(
	ctx context.Context, what string, to []do.Channel, ask func(to do.Channel, context uint32),
) ([]error, error) {
	a, err := s.Scheduler.Handler()
	if err != nil {
		return nil, fmt.Errorf("repository: %s: %w", what, err)
	}
	if err := a.savePoint(a.gatherForWait, true, do.Channel{}); err != nil {
		return nil, err
	}
	a.queried = true
	waiters, contexts := make([]Waiter, len(to)), make([]uint32, len(to))
	for i, c := range to {
		waiters[i] = Waiter{what: what, To: c, ctx: ctx, delivery: s.port.Delivery(c)}
		contexts[i] = s.Requests.Add(&waiters[i])
		ask(c, contexts[i])
	}
	errs, deadline := make([]error, len(to)), s.Deadline(ctx)
	var failed error // of a wait that has ended without an answer; the others would end in the same way
	for i := range waiters {
		if errs[i] = failed; failed == nil {
			_, errs[i] = s.Scheduler.await(&waiters[i], deadline)
		}
		if errors.Is(errs[i], ErrUnanswered) {
			failed = errs[i]
		}
		s.Requests.Remove(contexts[i])
	}
	return errs, nil
}

// Waitlist is a list of handlers that wait for the same thing.
type Waitlist []*Waiter

// Until waits until done returns true, which it checks each time the list is woken. It is a save point.
func (l *Waitlist) Until(s *State, ctx context.Context, what string, done func() bool) error {
	if err := s.SavePoint(what); err != nil {
		return err
	}
	for end := s.Deadline(ctx); !done(); {
		if err := l.wait(s, ctx, what, end); err != nil {
			return err
		}
	}
	return nil
}

// RunAll runs each task as a handler of its own, waits for all of them, and returns the first error. It is a save point.
func (s *State) RunAll(ctx context.Context, what string, tasks []func(context.Context) error) error {
	if err := s.SavePoint(what); err != nil {
		return err
	}
	var waiting Waitlist
	var failed error
	open := len(tasks)
	for _, task := range tasks {
		s.Spawn(&Handler{What: what, Task: task, After: func(err error) {
			if failed, open = cmp.Or(failed, err), open-1; open == 0 {
				waiting.Wake(s)
			}
		}})
	}
	return cmp.Or(waiting.Until(s, ctx, what, func() bool { return open == 0 }), failed)
}

// wait waits until the list is woken, but no longer than until end.
func (l *Waitlist) wait(s *State, ctx context.Context, what string, end int64) error {
	w := &Waiter{what: what, ctx: ctx}
	*l = append(*l, w)
	_, err := s.Scheduler.await(w, end)
	if err != nil { // otherwise Wake has removed it
		*l = ordered.Without(*l, w)
	}
	return err
}

// Wake makes the handlers of the list check again.
func (l *Waitlist) Wake(s *State) {
	for _, w := range *l {
		s.Scheduler.wake(w, nil, nil)
	}
	*l = nil
}

// Answer gives a handler the answer to its request. Late and repeated answers are ignored.
func (s *State) Answer(context uint32, body any, err error) {
	if w, ok := s.Requests.Open[context].(*Waiter); ok {
		s.Scheduler.wake(w, body, err)
	}
}
