package otpdtest

import (
	"context"
	"slices"
	"time"

	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/rig/cluster"
)

// longest is the time after which a test fails because something that it waits for has not happened.
const longest = time.Hour

// take lets the calling goroutine drive the world until release. Handlers drive it already, and so do programs during their turn.
func (w *World) take() (release func()) {
	me := loop.GoroutineID()
	if l := w.handling.Load(); w.holder.Load() == me || l != nil && l.OnLoop() {
		return func() {}
	}
	w.driving <- struct{}{}
	w.holder.Store(me)
	return func() {
		w.holder.Store(0)
		<-w.driving
	}
}

// lend lets other goroutines drive the world while f waits for something outside of it.
func (w *World) lend(f func()) {
	me := w.holder.Swap(0)
	<-w.driving
	defer func() {
		w.driving <- struct{}{}
		w.holder.Store(me)
	}()
	f()
}

// settle delivers and handles messages until there are none left. It reports whether there were any.
func (w *World) settle() (any bool) {
	for ; ; any = true {
		w.moved = false
		for _, m := range slices.Clone(w.members) {
			m.round()
			if up, down := m.up.deliver(), m.down.deliver(); up || down {
				w.moved = true
			}
		}
		if w.storage.deliver() {
			w.moved = true
		}
		w.removeEnded()
		if w.cluster.Settle() || w.moved || w.runPrograms() || w.runWork() {
			continue
		}
		return any
	}
}

// idle is the longest step of the clock while nothing happens.
const idle = time.Second

// pass advances the clock by at most d: until the next timer or packet of an AI or a client, or by a small step while much is going on.
func (w *World) pass(d time.Duration) {
	step := idle
	if w.busy {
		step = cluster.Stride
	}
	now := w.cluster.Now()
	for _, m := range w.members {
		if next := m.loop.NextTimer(); next > now {
			step = min(step, time.Duration(next-now))
		}
		step = m.down.shorten(m.up.shorten(step))
	}
	step = w.storage.shorten(step)
	w.cluster.Tick(min(d, step))
	w.busy = w.settle()
}

// round lets a member handle its messages.
func (m *member) round() {
	if m.over || m.stuck {
		return
	}
	w := m.host.w
	defer w.handling.Store(w.handling.Swap(m.loop))
	m.stuck = true
	m.loop.Round(w.holder.Load())
	m.stuck = false
}

// removeEnded removes the repositories that have ended.
func (w *World) removeEnded() {
	for _, m := range slices.Clone(w.members) {
		if !m.over {
			continue
		}
		m.up.flush()
		w.cluster.Settle() // its last messages come first
		w.moved = true
		w.members = slices.DeleteFunc(w.members, func(x *member) bool { return x == m })
		if m.part != nil {
			w.cluster.Leave(m.part)
		}
		if m.conn != nil {
			w.cluster.Cut(m.conn, "the client closed its connection")
		}
	}
}

// runWork waits for the oldest offloaded function and hands over its result.
func (w *World) runWork() bool {
	if len(w.work) == 0 {
		return false
	}
	c := w.work[0]
	w.work = w.work[1:]
	var then func()
	w.lend(func() { then = <-c })
	then()
	return true
}

// Offload implements repository.Host.
func (s *host) Offload(fn func() (then func())) {
	c := make(chan func(), 1)
	s.w.work = append(s.w.work, c)
	go func() { c <- fn() }()
}

// Wait implements repository.Host.
func (s *host) Wait(ctx context.Context, done func() bool) {
	w := s.w
	if p := w.programOf(loop.GoroutineID()); p != nil {
		p.park(func() bool { return ctx.Err() != nil || done() })
		return
	}
	w.t.Helper()
	defer w.take()()
	for end := w.cluster.Now() + int64(longest); ; w.pass(longest) {
		w.settle()
		switch {
		case done() || ctx.Err() != nil:
			return
		case w.cluster.Now() > end:
			w.t.Fatalf("otpdtest: %s waits for something that did not come within %s of the world's time (what runs until its context ends is for World.Start)", s.name, longest)
		}
	}
}

// Run implements repository.Host.
func (s *host) Run(ctx context.Context, ended func() bool, finish func()) {
	w := s.w
	if p := w.programOf(loop.GoroutineID()); p != nil {
		p.park(func() bool { return ctx.Err() != nil || ended() })
		finish()
		return
	}
	if w.home == loop.GoroutineID() {
		s.Wait(ctx, ended)
		defer w.take()()
		finish()
		return
	}
	// The game has started this goroutine.
	r := &run{ended: ended, over: make(chan struct{})}
	release := w.take()
	w.runs = append(w.runs, r)
	release()
	select {
	case <-r.over:
	case <-ctx.Done():
	}
	defer w.take()()
	finish()
}
