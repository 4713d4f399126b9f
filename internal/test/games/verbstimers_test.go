package games

import (
	"context"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/internal/repository/aicore"
)

// After starts a timer of the handler's object that runs a script once.
type After struct {
	In Millis
	Do Script
}

func (v After) run(h *handler) error {
	t := h.newTimer(true)
	o := h.p.t.order("a timer of "+t.stamp, v.Do)
	t.tie(h.repo.After(v.In.duration(), func(ctx context.Context) error { return t.fire(ctx, o) }))

	return nil
}

// Every starts a timer of the handler's object that runs a script three times.
type Every struct {
	Period Millis
	Do     Script
}

func (v Every) run(h *handler) error {
	t := h.newTimer(true)
	orders := map[context.Context]*order{} // all runs of a handler have the same context

	t.tie(h.repo.Every(max(v.Period.duration(), 5*time.Millisecond), func(ctx context.Context) error {
		if t.fired >= 2 {
			t.p.repo.Stop(t.timer)
		}

		if !aicore.Again(ctx) {
			orders[ctx] = t.p.t.order("a timer of "+t.stamp, v.Do)
		}

		return t.fire(ctx, orders[ctx])
	}))

	return nil
}

// timer is a timer or a Do that a verb has started.
type timer struct {
	scope
	p     *process
	stamp string
	start string // see newStart
	timer *ai.Timer
	fired int
	next  *timer // that the same verb has started in the next run of the handler
}

func (h *handler) newTimer(isTimer bool) *timer {
	s := scope{me: h.me, cell: h.cell, keepsTimers: true}
	t := &timer{scope: s, p: h.p, stamp: h.stamp(), start: h.newStart(isTimer)}
	if earlier := h.order.timers[h.verb]; earlier != nil {
		earlier.next = t
	}

	h.order.timers[h.verb] = t

	return t
}

func (t *timer) tie(started *ai.Timer) {
	t.timer = started
	if t.me != nil {
		started.For(t.me.Object)
	}
}

func (t *timer) fire(ctx context.Context, o *order) error {
	if !aicore.Again(ctx) {
		t.fired++
		t.p.t.checkStart(t.start)

		if t.next != nil {
			t.p.t.accuse(timerDoubled, "the timer of %s fires, although a repeated run has started it again", t.stamp)
		}
	}

	_, err := t.p.perform(ctx, o, t.scope)

	return err
}
