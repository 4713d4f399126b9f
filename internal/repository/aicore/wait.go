package aicore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// Asker is a handler that waits for the answer to a request.
type Asker struct {
	*loop.Waiter
	To do.Channel // the recipient of the request
}

// handlerAt returns the handler that r belongs to, or nil if r is nil.
func handlerAt(r *loop.Routine) *Handler {
	a, _ := r.Handler().(*Handler)
	return a
}

// Wait implements loop.Handler.
func (a *Handler) Wait(w *loop.Waiter, deadline int64) (body any, err error) {
	d := &a.s.Scheduler
	if !a.mayRunAgain() && !a.awaitsOwnWrite {
		// the transaction is over, and the handler may wait for what it has started
		a.endStarts(nil)
	}
	defer func() { a.waitFailed = err != nil && a.begun }()

	if w.IsOver() {
		return d.Suspend(w, deadline)
	}
	if a.observer != nil {
		over := a.observer.Waits(w.Context, w.Name())
		defer func() { over(err) }()
	}

	a.setBusy(false)
	a.noteWait()
	pins := a.pinAssigned()
	a.suspending()

	body, err = d.Suspend(w, deadline)

	if !d.Closed.Load() {
		a.resumed()
	}
	pins.Release()
	a.setBusy(true)
	return body, err
}

// suspending is called just before other handlers get their turn.
func (a *Handler) suspending() {
	if a.begun {
		a.keepVariables()
	}
}

// resumed is called when the handler continues after other handlers have run.
func (a *Handler) resumed() {
	a.waited = true
	a.undoSuspects()
	a.watchVariables()
}

// Sleep lets a handler wait for d while others run. It fails if ctx ends first or the repository closes. It is a save
// point.
func (s *State) Sleep(ctx context.Context, d time.Duration) error {
	a, err := s.CurrentHandler()
	if err != nil {
		return err
	}
	if err := a.SavePoint(); err != nil {
		return err
	}
	if a.job != nil {
		a.job.Pause(ctx)
		defer a.job.Resume(ctx)
	}
	a.sent = true // another run would sleep again
	return s.Scheduler.Sleep(ctx, d)
}

// Elsewhere is that of the scheduler, and a save point.
func (s *State) Elsewhere(ctx context.Context, what string, start func(done func(err error))) error {
	a, err := s.CurrentHandler()
	if err != nil {
		return err
	}
	if err := a.SavePoint(); err != nil {
		return err
	}
	if a.job != nil {
		a.job.Pause(ctx)
		defer a.job.Resume(ctx)
	}
	a.sent = true // what start does cannot be undone
	a.acted = true
	return s.Scheduler.Elsewhere(ctx, what, start)
}

// Offload runs fn on a goroutine of its own while the handler waits. fn must not use objects. If ctx ends first, fn
// continues and its error is lost. A panic of fn is handled like one of the handler. It is a save point.
func (s *State) Offload(ctx context.Context, l *loop.Loop, what string, fn func() error) error {
	return s.Elsewhere(ctx, what, func(done func(error)) {
		l.Offload(func() error { return s.guarded(fn) }, done)
	})
}

// noteWait is called before the handler is suspended. Waiting for its turn does not count.
func (a *Handler) noteWait() {
	if !a.begun {
		return
	}

	a.s.handBacks.decided(a)
	if a.timer != nil {
		a.timer.waits = true
	}
}

// SendRequest sends a request by ask, and waits for the answer. What the handler did before is applied first, and so is
// what it has built on. ask reports whether the request was a query, which changes nothing: after any other, the
// handler cannot run again.
func (s *State) SendRequest(
	ctx context.Context, what string, to do.Channel, deadline int64, ask func(context uint32) (query bool, err error),
) (any, error) {
	return s.exchange(ctx, request{what: what, to: to, deadline: deadline, ask: ask})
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

func (s *State) exchange(ctx context.Context, r request) (any, error) {
	what, to, deadline := r.what, r.to, r.deadline
	a, err := s.CurrentHandler()
	if err != nil {
		return nil, fmt.Errorf("repository: %s: %w", what, err)
	}
	if err := a.savePoint(a.gatherForWait, true, to); err != nil {
		return nil, err
	}
	if err := s.awaitReport(ctx, what, to, deadline); err != nil {
		return nil, err
	}
	w := &loop.Waiter{What: what, Context: ctx, Delivery: s.Delivery(to)}

	var mark uint32
	if r.mark != nil {
		mark = r.mark()
	}
	context := s.Requests.AddMarked(&Asker{w, to}, mark)
	defer s.Requests.Remove(context)
	query, err := r.ask(context)
	a.sent, a.queried = a.sent || !query, a.queried || query
	if err != nil {
		return nil, err
	}
	answer, err := s.Scheduler.Await(w, deadline)
	if !query && to == do.Control(do.RoleDatabase) && (err == nil || isUnknown(err)) { // it has written a row
		a.afterWait = runsAnyway
	}
	a.acted = a.acted || (!query && (r.isCall || !errors.Is(err, wire.CodeConflict)))
	return answer, err
}

// QueryAnswer is what one request of SendQueries has got.
type QueryAnswer struct {
	Body any
	Err  error
}

// SendQueries is SendRequest for several queries, which leave at once. ask sends the one to to[i].
func (s *State) SendQueries(
	ctx context.Context, what string, to []do.Channel, ask func(i int, context uint32),
) ([]QueryAnswer, error) {
	a, err := s.CurrentHandler()
	if err != nil {
		return nil, fmt.Errorf("repository: %s: %w", what, err)
	}
	if err := a.savePoint(a.gatherForWait, true, do.Channel{}); err != nil {
		return nil, err
	}
	a.queried = true
	waiters, contexts := make([]loop.Waiter, len(to)), make([]uint32, len(to))
	for i, c := range to {
		waiters[i] = loop.Waiter{What: what, Context: ctx, Delivery: s.Delivery(c)}
		contexts[i] = s.Requests.Add(&Asker{&waiters[i], c})
		ask(i, contexts[i])
	}
	answers, deadline := make([]QueryAnswer, len(to)), s.Scheduler.Deadline(ctx)
	var failed error // of a wait that has ended without an answer; the others would end in the same way
	for i := range waiters {
		answer := &answers[i]
		if answer.Err = failed; failed == nil {
			answer.Body, answer.Err = s.Scheduler.Await(&waiters[i], deadline)
		}
		if errors.Is(answer.Err, loop.ErrUnanswered) {
			failed = answer.Err
		}
		s.Requests.Remove(contexts[i])
	}
	return answers, nil
}

// RunAll runs each task as a handler of its own, waits for all of them, and returns the first error. It is a save
// point.
func (s *State) RunAll(ctx context.Context, what string, tasks []func(context.Context) error) error {
	if err := s.Scheduler.SavePoint(what); err != nil {
		return err
	}
	var waiting loop.Waitlist
	var failed error
	open := len(tasks)
	for _, task := range tasks {
		s.Spawn(&Handler{What: what, Task: task, After: func(err error) {
			if failed, open = cmp.Or(failed, err), open-1; open == 0 {
				waiting.Wake(&s.Scheduler)
			}
		}})
	}
	return cmp.Or(waiting.Until(&s.Scheduler, ctx, what, func() bool { return open == 0 }), failed)
}

// Answer gives a handler the answer to its request. Late and repeated answers are ignored.
func (s *State) Answer(context uint32, body any, err error) {
	if w, ok := s.Requests.Open[context].(*Asker); ok {
		s.Scheduler.Wake(w.Waiter, body, err)
	}
}
