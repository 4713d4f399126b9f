package repository

import (
	"context"
	"sync/atomic"
	"time"
)

// lifetime is what the context of a handler is made of. It holds for all runs.
type lifetime struct {
	parent   context.Context       // of the caller of Do; nil for handlers that the loop runs by itself
	deadline int64                 // of the last handler of an object, unix nanoseconds; 0 for all others
	lastSets *lastSets             // of such a handler's object, until it begins; nil: none
	last     lastChanges           // of such a handler
	limit    atomic.Pointer[limit] // nil until another goroutine has asked for Done in this run
	timeouts []timeout             // of the contexts that the handler has derived, at most maxTimeouts
}

// handlerContext is the context of a handler. Its deadline is that of the call that the handler answers. Only handlers
// that were started by Do can be canceled. Every wait ends at the deadline, and when the repository closes. Other
// goroutines that were given the context, or one derived from it, learn of the deadline and of the handler's end.
type handlerContext struct{ a *Handler }

type callerKey struct{}

type missedKey struct{}

type againKey struct{}

// Again reports whether the handler with this context is repeated after a run that was undone.
func Again(ctx context.Context) bool {
	again, _ := ctx.Value(againKey{}).(bool)
	return again
}

// Missed reports whether the On method with this context handles a value that was set earlier and missed: while the
// object was out of view, or because a message was lost (rule 167).
func Missed(ctx context.Context) bool {
	m, _ := ctx.Value(missedKey{}).(bool)
	return m
}

// CallerOf returns the caller of the handler with this context.
func CallerOf(ctx context.Context) Caller {
	c, _ := ctx.Value(callerKey{}).(Caller)
	return c
}

func (c handlerContext) Deadline() (time.Time, bool) {
	at, ok := c.loopDeadline()
	if convert := c.a.s.Config.OnMachine; ok && c.a.parent == nil && convert != nil {
		return convert(at.UnixNano()), true
	}
	return at, ok
}

// loopDeadline is Deadline by the repository's clock, unless it is that of the caller of Do.
func (c handlerContext) loopDeadline() (time.Time, bool) {
	if c.a.parent != nil {
		return c.a.parent.Deadline()
	}
	if c.a.deadline != 0 {
		return time.Unix(0, c.a.deadline), true
	}
	if c.a.Call == nil || c.a.Call.Deadline == 0 {
		return time.Time{}, false
	}
	return time.Unix(0, c.a.Call.Deadline), true
}

// limit ends a handler's context for other goroutines. It is made when the first of them asks, which is rare.
type limit struct {
	context.Context
	stop context.CancelFunc
}

func (c handlerContext) Done() <-chan struct{} {
	if c.a.parent != nil {
		return c.a.parent.Done()
	}
	at, ok := c.loopDeadline()
	if !ok || c.a.s.Config.Now == nil {
		return nil
	}
	if c.a.limit.Load() == nil {
		l := &limit{}
		left := time.Duration(at.UnixNano() - c.a.s.Config.Now())
		l.Context, l.stop = context.WithTimeout(context.Background(), left)
		if !c.a.limit.CompareAndSwap(nil, l) {
			l.stop()
		}
	}
	return c.a.limit.Load().Done()
}

// cancelled reports whether ctx can end a wait on the loop before its deadline. The context of a handler that was not
// started by Do cannot.
func cancelled(ctx context.Context) bool {
	if h, ok := ctx.(handlerContext); ok && h.a.parent == nil {
		return false
	}
	return ctx.Done() != nil
}

func (c handlerContext) Err() error {
	switch {
	case c.a.s.Scheduler.Closed.Load():
		return context.Canceled
	case c.a.parent != nil:
		return c.a.parent.Err()
	}
	if l := c.a.limit.Load(); l != nil {
		return l.Err()
	}
	return nil
}

func (c handlerContext) Value(key any) any {
	switch key.(type) {
	case handlerKey:
		return c.a
	case missedKey:
		return c.a.missed
	case againKey:
		return c.a.retries.total > 0
	case stateKey:
		return c.a.s
	case callerKey:
		return c.a.From
	}
	if c.a.parent != nil {
		return c.a.parent.Value(key)
	}
	return nil
}
