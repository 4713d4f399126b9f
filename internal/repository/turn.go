package repository

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// A handler that was withdrawn (withdraw.go) waits before it runs again. The later calls and events of its object wait in a line behind
// it, so that they stay in order. Inputs, timers and latest values have no order with those, so each has a line of its own.

// turns has the handlers that wait to start.
type turns struct {
	lines   map[line][]*Activity // in the order of their arrival
	waiting int
}

// line names handlers that keep their order. The zero value is for those that keep none.
type line struct {
	object *Object
	name   string // empty: calls, events and sets
}

// turn is the wait of one handler.
type turn struct {
	line    line
	blocked bool    // the write that it gave way to has no answer yet
	wait    *Waiter // nil: it has not begun to wait
}

// line returns the line of the handler.
func (a *Activity) line() line {
	o := a.Object
	if o == nil || o.UberDOG || o.Gone {
		return line{}
	}
	input, _ := o.Class.Inputs()
	if a.timer != nil || a.Field != nil && a.Field.Keywords.Has(fields.Latest) || input != nil && a.What == "On"+input.Name {
		return line{o, a.handlerName()}
	}
	return line{object: o}
}

// putOff lets the handler's next run wait until a write is answered.
func (a *Activity) putOff(stuck *Write) {
	t, d := a.joinLine(), &a.s.Scheduler
	t.blocked, stuck.putsOff = true, true
	stuck.Done = append(stuck.Done, func(err error) {
		if a.turn == t && err == nil {
			a.withdrawals++
		}
		t.blocked = false
		t.wake(d)
	})
}

func (t *turn) wake(d *scheduler) {
	if t.wait != nil {
		d.wake(t.wait, nil, nil)
	}
}

func byArrival(a, b *Activity) int { return cmp.Compare(a.arrival, b.arrival) }

func (a *Activity) joinLine() *turn {
	if a.turn != nil {
		return a.turn
	}
	ts, l := &a.s.Writes.turns, a.line()
	a.turn = &turn{line: l}
	if ts.waiting++; l.object != nil {
		if ts.lines == nil {
			ts.lines = map[line][]*Activity{}
		}
		i, _ := slices.BinarySearchFunc(ts.lines[l], a, byArrival)
		ts.lines[l] = slices.Insert(ts.lines[l], i, a)
	}
	return a.turn
}

// leaveLine ends the handler's turn, if it has one.
func (a *Activity) leaveLine() {
	if a.turn == nil {
		return
	}
	ts, l := &a.s.Writes.turns, a.turn.line
	a.turn = nil
	ts.waiting--
	rest := ts.lines[l]
	if len(rest) <= 1 {
		delete(ts.lines, l)
		return
	}
	if i := slices.Index(rest, a); i == 0 {
		rest[0], rest = nil, rest[1:]
	} else {
		rest = slices.Delete(rest, i, i+1)
	}
	ts.lines[l] = rest
	rest[0].turn.wake(&a.s.Scheduler)
}

// awaitTurn waits until the handler may start, and reports whether it had to. After an error it does not start. It is still in its line.
func (a *Activity) awaitTurn() (waited bool, err error) {
	ts := &a.s.Writes.turns
	if a.turn == nil && (len(ts.lines) == 0 || ts.lines[a.line()] == nil) {
		return false, nil
	}
	if a.turn == nil && a.runs == 0 && ts.waiting >= maxQueued {
		return false, errTooManyQueued
	}
	t, timer := a.joinLine(), a.timer
	a.timer = nil // the run stays busy, so that its timer starts no others
	for err == nil && (t.blocked || t.line.object != nil && ts.lines[t.line][0] != a) {
		t.wait = &Waiter{what: a.name(), ctx: handlerContext{a}}
		deadline, limited := a.s.due(t.wait.ctx)
		if !limited {
			deadline = endOfTime
		}
		_, err = a.s.Scheduler.await(t.wait, deadline)
	}
	a.timer = timer
	switch {
	case errors.Is(err, ErrUnanswered): // which would say that the outcome is unknown
		err = fmt.Errorf("%w: %w", NotDone(err), &wire.Error{Code: wire.CodeTimeout})
	case err == nil && !a.wanted():
		err = staleness(clusterError{&wire.Error{Code: wire.CodeGone}})
	}
	return true, err
}
