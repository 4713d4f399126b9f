package otpdtest

import (
	"bytes"
	"context"
	"errors"
	"runtime"
	"slices"
	"strconv"
	"time"

	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/sys/backoff"
)

// program is a program of the game that runs in the world: see [World.Start]. It takes turns with the goroutine that drives the
// world.
type program struct {
	name string
	ctx  context.Context
	id   uint64        // of its goroutine
	turn chan struct{} // starts its turn
	back chan struct{} // ends its turn: it waits for something in the world, or has returned

	// Owned by the goroutine that has the turn.
	ready  func() bool // whether it can go on
	away   bool        // it waits for something outside of the world
	over   bool
	failed bool // it ended its goroutine, as FailNow of a test does
	err    error
}

// run is a repository's Run on a goroutine that the world does not know.
type run struct {
	ended func() bool
	over  chan struct{}
}

// Start runs a program of the game like its main function does. f must pass ctx on. If the program calls ai.Connect or
// client.Dial, it joins this world under the given name, whatever address it uses. If it waits, the world goes on as the test
// says. ctx ends with the test, and f has to return then. An error of f fails the test, unless it is expected.
func (w *World) Start(name string, f func(ctx context.Context) error) {
	w.t.Helper()
	ctx := w.Context(name)
	defer w.take()()
	w.spawn(ctx, name, f)
	w.settle()
}

// Together runs the roles of a server.Game as programs of their own, and waits for them.
func (s *host) Together(n int, f func(i int)) {
	release, left := s.w.take(), n
	for i := range n {
		s.w.spawn(s.ctx, s.name, func(context.Context) error {
			defer func() { left-- }()
			f(i)
			return nil
		})
	}
	release()
	s.Run(context.Background(), func() bool { return left == 0 }, func() {})
}

// spawn adds a program, which begins at its first turn.
func (w *World) spawn(ctx context.Context, name string, f func(ctx context.Context) error) {
	known := make(chan struct{}) // the driver waits for it: a program that waits on a channel loses its turn
	p := &program{name: name, ctx: ctx, turn: make(chan struct{}), back: make(chan struct{}, 1), ready: func() bool { <-known; return true }}
	go func() {
		p.id = loop.GoroutineID()
		w.known.Store(p.id, p)
		close(known)
		<-p.turn
		p.failed = true
		defer func() {
			p.over = true
			p.back <- struct{}{}
		}()
		p.err = f(ctx)
		p.failed = false
	}()
	w.programs = append(w.programs, p)
}

// programOf returns the program of a goroutine, or nil.
func (w *World) programOf(goroutine uint64) *program {
	p, _ := w.known.Load(goroutine)
	found, _ := p.(*program)
	return found
}

// park ends the turn of the program until ready returns true.
func (p *program) park(ready func() bool) {
	p.ready = ready
	p.back <- struct{}{}
	<-p.turn
}

// runPrograms gives a turn to each program that can go on. It reports whether there was one.
func (w *World) runPrograms() (any bool) {
	w.runs = slices.DeleteFunc(w.runs, func(r *run) bool {
		if r.ended() {
			close(r.over)
			return true
		}
		return false
	})
	for _, p := range slices.Clone(w.programs) {
		switch {
		case p.away:
			if !w.await(p) {
				continue
			}
		case p.ready():
			me := w.holder.Swap(p.id)
			p.turn <- struct{}{}
			w.await(p)
			w.holder.Store(me)
		default:
			continue
		}
		any = true
		if p.over && !p.away {
			w.finished(p)
		}
	}
	return any
}

// lockPatience is for how long a program keeps its turn while it waits for a lock or the like. Libraries and Go itself take locks for a moment,
// and the program goes on by itself behind them: the world must not run beside it.
const lockPatience = time.Second

// await waits until a program has ended its turn. It returns false if the program waits for something outside of the world, which
// may need the world to go on.
func (w *World) await(p *program) bool {
	busy := time.Now()
	pauses := backoff.Doubling{First: time.Millisecond, Max: 50 * time.Millisecond}
	for pause := pauses.First; ; pause = pauses.Next(pause) {
		select {
		case <-p.back:
			p.away = false
			return true
		case <-time.After(pause): // Go has no event for a goroutine that waits
		}
		switch s := status(p.id); {
		case len(p.back) > 0, s.is("run", "syscall", "GC", "copystack", "preempted"), s == nil:
			busy = time.Now()
		case p.away, s.is("chan", "select", "sleep", "IO wait", "sync.WaitGroup", "sync.Cond"), time.Since(busy) > lockPatience:
			p.away = true
			return false
		}
	}
}

// finished removes a program that has returned.
func (w *World) finished(p *program) {
	w.t.Helper()
	w.programs = slices.DeleteFunc(w.programs, func(q *program) bool { return q == p })
	w.known.Delete(p.id)
	if p.failed {
		w.t.FailNow()
	}
	if p.err != nil && !(p.ctx.Err() != nil && errors.Is(p.err, context.Canceled)) {
		w.log.fail(p.name, "ended: "+p.err.Error())
	}
}

// endPrograms waits until all programs have returned. Their contexts have ended before.
func (w *World) endPrograms() {
	for end := w.cluster.Now() + int64(time.Minute); ; w.pass(time.Second) {
		w.settle()
		if len(w.programs) == 0 {
			return
		}
		if w.cluster.Now() > end {
			break
		}
	}
	for _, p := range w.programs {
		w.t.Errorf("otpdtest: %s did not return when its context ended:\n%s", p.name, stack(p.id))
	}
}

// activity is what a goroutine does, as its stack says at the beginning: "goroutine 7 [chan receive]:".
type activity []byte

// status returns nil for a goroutine that has ended.
func status(goroutine uint64) activity {
	_, s, _ := bytes.Cut(stack(goroutine), []byte("["))
	return s
}

func (a activity) is(kinds ...string) bool {
	return slices.ContainsFunc(kinds, func(kind string) bool { return bytes.HasPrefix(a, []byte(kind)) })
}

// stack returns the stack of a goroutine.
func stack(goroutine uint64) []byte {
	buf := make([]byte, 1<<20)
	buf = buf[:runtime.Stack(buf, true)]
	head := []byte("goroutine " + strconv.FormatUint(goroutine, 10) + " ")
	for part := range bytes.SplitSeq(buf, []byte("\n\n")) {
		if bytes.HasPrefix(part, head) {
			return part
		}
	}
	return nil
}
