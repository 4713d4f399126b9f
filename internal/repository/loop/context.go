package loop

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

// handlerContext is the context of a handler. Its deadline is that of the call that the handler answers. Only handlers
// that were started by Do can be canceled. Every wait ends at the deadline, and when the repository closes. Other
// goroutines that were given the context, or one derived from it, learn of the deadline and of the handler's end.
type handlerContext struct{ r *Routine }

func (c handlerContext) Deadline() (time.Time, bool) {
	at, ok := c.loopDeadline()
	if convert := c.r.sched.cfg.OnMachine; ok && c.r.Parent == nil && convert != nil {
		return convert(at.UnixNano()), true
	}
	return at, ok
}

// loopDeadline is Deadline by the repository's clock, unless it is that of the caller of Do.
func (c handlerContext) loopDeadline() (time.Time, bool) {
	if c.r.Parent != nil {
		return c.r.Parent.Deadline()
	}
	if at := c.r.handler.Deadline(); at != 0 {
		return time.Unix(0, at), true
	}
	return time.Time{}, false
}

// limit ends a handler's context for other goroutines. It is made when the first of them asks, which is rare.
type limit struct {
	context.Context
	stop context.CancelFunc
}

func (c handlerContext) Done() <-chan struct{} {
	if c.r.Parent != nil {
		return c.r.Parent.Done()
	}
	at, ok := c.loopDeadline()
	if !ok || c.r.sched.cfg.Now == nil {
		return nil
	}
	if c.r.limit.Load() == nil {
		l := &limit{}
		left := time.Duration(at.UnixNano() - c.r.sched.cfg.Now())
		l.Context, l.stop = context.WithTimeout(context.Background(), left)
		if !c.r.limit.CompareAndSwap(nil, l) {
			l.stop()
		}
	}
	return c.r.limit.Load().Done()
}

// cancelled reports whether ctx can end a wait on the loop before its deadline. The context of a handler that was not
// started by Do cannot.
func cancelled(ctx context.Context) bool {
	if h, ok := ctx.(handlerContext); ok && h.r.Parent == nil {
		return false
	}
	return ctx.Done() != nil
}

func (c handlerContext) Err() error {
	switch {
	case c.r.sched.Closed.Load():
		return context.Canceled
	case c.r.Parent != nil:
		return c.r.Parent.Err()
	}
	if l := c.r.limit.Load(); l != nil {
		return l.Err()
	}
	return nil
}

func (c handlerContext) Value(key any) any {
	if _, ok := key.(handlerKey); ok {
		return c.r
	}
	if c.r.Parent != nil {
		return c.r.Parent.Value(key)
	}
	return nil
}

// HandlerOf returns the handler from whose context ctx is derived, or nil.
func HandlerOf(ctx context.Context) Handler {
	if r, ok := ctx.Value(handlerKey{}).(*Routine); ok {
		return r.handler
	}
	return nil
}

// Deadline returns when a wait under ctx ends, by the repository's clock.
func (d *Scheduler) Deadline(ctx context.Context) int64 {
	if at, ok := d.due(ctx); ok {
		return at
	}
	return Later(d.timers.now, d.cfg.Timeout)
}

// DeadlineOrNever is Deadline for a wait that has no time limit of its own.
func (d *Scheduler) DeadlineOrNever(ctx context.Context) int64 {
	if at, ok := d.due(ctx); ok {
		return at
	}
	return EndOfTime
}

// due returns the deadline of ctx by the repository's clock. A deadline made by context.WithTimeout is by the wall
// clock, which may have been changed since. Its monotonic reading tells how far away it is.
func (d *Scheduler) due(ctx context.Context) (at int64, ok bool) {
	var t time.Time
	if h, own := ctx.(handlerContext); own {
		t, ok = h.loopDeadline()
	} else {
		t, ok = ctx.Deadline()
	}

	if monotonic := t != t.Round(0); monotonic && d.cfg.Now != nil {
		at = Later(d.cfg.Now(), time.Until(t))
		if r, _ := ctx.Value(handlerKey{}).(*Routine); r != nil && r.sched == d {
			at = r.bound(ctx, t, at)
		}
		return at, ok
	}
	return Later(d.timers.now, t.Sub(time.Unix(0, d.timers.now))), ok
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

// bound corrects the deadline at of a context that the handler has derived, for a Host, whose clock is not the wall
// clock. There package context takes any timeout for earlier than the handler's own deadline, and the wall clock hardly
// moves between two waits.
func (r *Routine) bound(ctx context.Context, wall time.Time, at int64) int64 {
	if i := slices.IndexFunc(r.timeouts, func(t timeout) bool { return t.wall == wall }); i >= 0 {
		return r.timeouts[i].at
	}
	if own, ok := (handlerContext{r}).loopDeadline(); ok && own == own.Round(0) && own.Before(time.Unix(0, at)) {
		// Only its name tells that a context has given up the deadline of its parent.
		if !strings.Contains(fmt.Sprint(ctx), ".WithoutCancel") {
			at = own.UnixNano()
		}
	}
	r.timeouts = append(r.timeouts[max(0, len(r.timeouts)+1-maxTimeouts):], timeout{wall, at})
	return at
}

// TimeLeft returns the time until the deadline of ctx. now is the repository's time. A deadline with a monotonic
// reading is by the machine's clock instead, which can show another date.
func TimeLeft(ctx context.Context, now time.Time) (left time.Duration, ok bool) {
	deadline, ok := ctx.Deadline()
	if monotonic := deadline != deadline.Round(0); monotonic {
		return time.Until(deadline), ok
	}
	return deadline.Sub(now), ok
}
