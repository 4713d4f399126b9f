package repository

import (
	"context"

	"github.com/otpd/otpd/internal/sys/ordered"
)

// gate is what handlers wait for when they cannot go on yet. It is closed when it is made, and opens once. Whatever
// knows when the wait is over has the gate, and opens it:
//
//	doubt        the present values of an object are known, as after an open transaction
//	transit      it is known which AI runs an object
//	release      the waiting handlers of an instance that is to move have finished
//	zoneWait     the zones that a handler has woken are awake
//	parking      a zone that a handler may not wake is awake, or the handler may wake it now
//	backlog      fewer than maxParkedTasks handlers with the goods of an object wait for zones
//	giveWay      a stuck write has its answer
//	Object       its deferred OnGenerate has been queued
//	scheduler    the process has its role, and the pause is over
//
// So a handler that has not started is in the scheduler's queue or at one gate. It may also have a place in its line,
// which only keeps the order: see line.go.
type gate struct {
	isOpen bool

	// Both are empty once it is open.
	queue   []Runnable // handlers that the scheduler has set aside, in order. They wait without a deadline
	waiters []*Waiter  // handlers that are suspended in await
}

// isClosed reports whether there is something to wait for. g may be nil.
func (g *gate) isClosed() bool { return g != nil && !g.isOpen }

// add sets a handler aside until the gate opens.
func (g *gate) add(r Runnable) { g.queue = append(g.queue, r) }

// await suspends the running handler until the gate opens, the deadline passes, or ctx ends.
func (g *gate) await(ctx context.Context, d *scheduler, what string, deadline int64) error {
	if g.isOpen {
		return nil
	}

	w := &Waiter{what: what, ctx: ctx}
	g.waiters = append(g.waiters, w)
	_, err := d.await(w, deadline)
	g.waiters = ordered.Without(g.waiters, w)
	return err
}

// open lets the handlers go on, in their order.
func (g *gate) open(d *scheduler) {
	g.isOpen = true
	d.ready = append(d.ready, g.queue...)
	for _, w := range g.waiters {
		d.wake(w, nil, nil)
	}

	g.queue = nil
	g.waiters = nil
}
