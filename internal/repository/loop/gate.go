package loop

import (
	"context"

	"github.com/otpd/otpd/internal/sys/ordered"
)

// Gate is what handlers wait for when they cannot go on yet. It is closed when it is made, and opens once. Whatever
// knows when the wait is over has the gate, and opens it.
type Gate struct {
	isOpen bool

	// Both are empty once it is open.
	Queue   []Runnable // handlers that the scheduler has set aside, in order. They wait without a deadline
	waiters []*Waiter  // handlers that are suspended in Await
}

// IsClosed reports whether there is something to wait for. g may be nil.
func (g *Gate) IsClosed() bool { return g != nil && !g.isOpen }

// IsOpen reports whether the gate has opened.
func (g *Gate) IsOpen() bool { return g.isOpen }

// Add sets a handler aside until the gate opens.
func (g *Gate) Add(r Runnable) { g.Queue = append(g.Queue, r) }

// Await suspends the running handler until the gate opens, the deadline passes, or ctx ends.
func (g *Gate) Await(ctx context.Context, d *Scheduler, what string, deadline int64) error {
	if g.isOpen {
		return nil
	}

	w := &Waiter{What: what, Context: ctx}
	g.waiters = append(g.waiters, w)
	_, err := d.Await(w, deadline)
	g.waiters = ordered.Without(g.waiters, w)
	return err
}

// Park suspends the running handler in the queue of a closed gate, without a deadline. It reports false if the
// scheduler was closed meanwhile.
func (g *Gate) Park(d *Scheduler) bool {
	g.Add(Runnable{resume: d.current})
	return d.suspend(d.current)
}

// Open lets the handlers go on, in their order.
func (g *Gate) Open(d *Scheduler) {
	g.isOpen = true
	d.ready = append(d.ready, g.Queue...)
	for _, w := range g.waiters {
		d.Wake(w, nil, nil)
	}

	g.Queue = nil
	g.waiters = nil
}
