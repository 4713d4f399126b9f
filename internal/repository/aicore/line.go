package aicore

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// While a handler waits for its next run, the later calls and events of its object wait in a line behind it, so that
// they stay in order. Inputs, timers and latest values have no order with those, so each has a line of its own. A line
// exists only while one of its handlers waits.

// turns has the handlers that wait to start.
type turns struct {
	lines   map[line][]*Handler // each is sorted by arrival, and is not empty
	waiting int                 // the handlers that have a turn, except for the parked ones
}

// line names handlers that keep their order. The zero value is for those that keep none.
type line struct {
	object *Object
	name   string // empty: calls, events and sets
}

// turn is the place of one handler in its line. The handler starts when it is the first, and its gate is open.
type turn struct {
	line   line
	gate   *loop.Gate   // nil: it only waits for the handlers before it
	waiter *loop.Waiter // is woken when it becomes the first; nil: it has not waited for that
}

// line returns the line of the handler.
func (a *Handler) line() line {
	o := a.Object
	if o == nil || o.UberDOG || o.Gone {
		return line{}
	}
	if a.timer != nil || (a.Field != nil && a.Field.Keywords.Has(fields.Latest)) || a.handlesInput() {
		return line{o, a.handlerName()}
	}
	return line{object: o}
}

// handlesInput reports whether the handler is that of its object's input field.
func (a *Handler) handlesInput() bool {
	input, _ := a.Object.Class.Inputs()
	return input != nil && a.What == "On"+input.Name
}

// waitAt lets the handler's next run, and the handlers behind it, wait until a gate opens.
func (a *Handler) waitAt(g *loop.Gate) {
	a.joinLine()
	a.turn.gate = g
}

func byArrival(a, b *Handler) int { return cmp.Compare(a.arrival, b.arrival) }

// joinLine gives the handler a turn, unless it has one.
func (a *Handler) joinLine() {
	if a.turn != nil {
		return
	}

	ts, l := &a.s.turns, a.line()
	a.turn = &turn{line: l}
	ts.waiting++
	if l.object != nil {
		i, _ := slices.BinarySearchFunc(ts.lines[l], a, byArrival)
		ts.lines[l] = slices.Insert(ts.lines[l], i, a)
	}
}

// leaveLine ends the handler's turn, if it has one.
func (a *Handler) leaveLine() {
	if a.turn == nil {
		return
	}

	ts, l := &a.s.turns, a.turn.line
	a.turn = nil
	ts.waiting--

	rest := ts.lines[l]
	if len(rest) <= 1 {
		delete(ts.lines, l)
		return
	}

	if i := slices.Index(rest, a); i == 0 { // a line may have thousands
		rest[0] = nil
		rest = rest[1:]
	} else {
		rest = slices.Delete(rest, i, i+1)
	}
	ts.lines[l] = rest

	if w := rest[0].turn.waiter; w != nil {
		a.s.Scheduler.Wake(w, nil, nil)
	}
}

// awaitTurn waits until the handler may start, and reports whether it had to. After an error it does not start. It is
// still in its line.
func (a *Handler) awaitTurn() (waited bool, err error) {
	ts := &a.s.turns
	if a.turn == nil && (len(ts.lines) == 0 || ts.lines[a.line()] == nil) && a.s.transits.of(a.Object) == nil {
		return false, nil
	}
	if a.turn == nil && a.retries.total == 0 && ts.waiting >= maxQueued {
		return false, errTooManyQueued
	}

	a.joinLine()
	timer, follows := a.timer, a.followsObject()
	a.timer = nil // the handler stays busy, so that its timer starts no others
	err = a.standInLine(follows)
	a.timer = timer

	switch {
	case errors.Is(err, loop.ErrUnanswered): // which would say that the outcome is unknown
		err = fmt.Errorf("%w: %w", NotDone(err), &wire.Error{Code: wire.CodeTimeout})
	case err == nil && !a.wanted():
		err = retryable(clusterError{&wire.Error{Code: wire.CodeGone}})
	}
	return true, err
}

// standInLine waits until the handler's gate is open and it is the first. If it follows its object to another AI, it
// also waits until that is not in transit.
func (a *Handler) standInLine(follows bool) (err error) {
	s, t, ctx := a.s, a.turn, a.routine.Context()
	for err == nil {
		switch transit := a.s.transits.of(a.Object); {
		case t.gate.IsClosed():
			err = t.gate.Await(ctx, &s.Scheduler, a.name(), s.Scheduler.DeadlineOrNever(ctx))
		case t.line.object != nil && s.turns.lines[t.line][0] != a:
			t.waiter = &loop.Waiter{What: a.name(), Context: ctx}
			_, err = s.Scheduler.Await(t.waiter, s.Scheduler.DeadlineOrNever(ctx))
		case transit != nil && follows:
			t.gate = &transit.Gate
		default:
			return nil
		}
	}
	return err
}
