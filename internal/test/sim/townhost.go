package sim

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"strings"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// program is a process of the town's game. Its main function is a coroutine, which runs while the program's loop has a round. program is
// that loop's repository.Host and repository.Member.
type program struct {
	t    *town
	name string
	role string // empty: it is the clerk

	part     *participant
	inbox    []wire.Message
	rejoinAt int64 // when it notices that it has lost the cluster
	wasCut   bool  // so it may have lost objects

	loop   *repository.Loop
	repo   *ai.Repository // nil until it has its role
	close  func()
	stop   context.CancelFunc
	resume func() (struct{}, bool)
	yield  func(struct{}) bool
	waits  func() bool // reports whether main can go on
	ended  bool
}

// start starts the program at a place: the last one is the clerk's.
func (t *town) start(place int) {
	w := t.w
	if w.down {
		w.after(100*ms, func() { t.start(place) })
		return
	}
	g := &program{t: t, role: "town"}
	if place == len(t.programs)-1 {
		g.role = ""
	}
	t.started++
	g.name, t.programs[place] = fmt.Sprint([]string{"game", "game", "clerk"}[place], ".", t.started), g
	ctx, stop := context.WithCancel(repository.WithHost(context.Background(), g))
	g.stop = stop
	g.resume, _ = iter.Pull(func(yield func(struct{}) bool) {
		g.yield = yield
		err := g.main(ctx)
		if err != nil && ctx.Err() == nil && !errors.Is(err, ai.ErrRole) {
			w.problem("%s has ended: %v", g.name, err)
		}
		g.ended = true
		w.after(w.within(second), func() { t.start(place) })
	})
	t.setClock()
	g.resume()
}

// round handles what has arrived and what is due.
func (g *program) round() {
	if g.ended || g.loop == nil {
		return
	}
	g.t.setClock()
	g.loop.Round(g.t.goroutine)
	if g.waits() {
		g.resume()
	}
}

// kill ends the program without a goodbye. The others notice that after a while.
func (g *program) kill(unnoticed int64) {
	if g.ended {
		return
	}
	g.t.w.note(g.name, "is killed")
	if g.part.gone {
		g.t.w.net.runWill(g.part)
	} else {
		g.t.w.net.dies(g.part, unnoticed)
	}
	g.end()
}

func (g *program) end() {
	g.stop()
	g.close()
	for !g.ended {
		g.resume()
	}
}

// cutOff lets the program lose the cluster until it has been declared dead.
func (g *program) cutOff() {
	w, old := g.t.w, g.part
	if g.ended || old.gone {
		return
	}
	w.note(g.name, "is cut off")
	w.net.dies(old, lease)
	g.rejoinAt = max(w.net.arrived(old), w.now+lease) + 100*ms + w.within(2*second)
}

func (g *program) Now() int64                    { return g.t.w.now }
func (g *program) Random() uint64                { return g.t.w.rand.Uint64() }
func (g *program) Log(*slog.Logger) *slog.Logger { return slog.New(programLog{g}) }
func (g *program) Heard(repository.Heard)        {}
func (g *program) Worked()                       {}
func (g *program) Wake() <-chan struct{}         { return nil }
func (g *program) Route(messages []wire.Message) { g.t.w.net.route(g.part, messages) }

func (g *program) Connect(*repository.Loop, func(), func([]byte, bool), func(error)) repository.Line {
	panic("sim: a program is no client")
}

func (g *program) Join(l *repository.Loop, end func()) repository.Member {
	old := g.part
	g.loop, g.close, g.inbox = l, end, nil
	g.part = g.t.w.net.join(g.name, true, func(m wire.Message) {
		g.inbox = append(g.inbox, m)
		g.round()
	})
	if old != nil {
		g.part.repeats, g.wasCut = old.repeats, true
	}
	return g
}

func (g *program) Take(batch *[]wire.Message) (bool, error) {
	if w := g.t.w; g.part.gone && w.now >= g.rejoinAt && !w.down && !w.net.keepsWillOf(g.part) {
		return false, repository.ErrRestarted
	}
	*batch, g.inbox = g.inbox, nil
	return len(*batch) > 0, nil
}

func (g *program) Leave() {
	if !g.part.gone {
		g.t.w.net.leave(g.part)
	}
}

func (g *program) Wait(ctx context.Context, done func() bool) {
	g.waits = func() bool { return ctx.Err() != nil || done() }
	for !g.waits() {
		g.yield(struct{}{})
	}
}

func (g *program) Run(ctx context.Context, ended func() bool, finish func()) {
	g.Wait(ctx, ended)
	finish()
}

func (g *program) Offload(fn func() (then func())) {
	then := fn()
	g.t.w.after(g.t.w.delay(), func() {
		then()
		g.round()
	})
}

// programLog writes to the trace. Before the first fault, a warning is a problem.
type programLog struct{ g *program }

func (programLog) Enabled(_ context.Context, l slog.Level) bool { return l >= slog.LevelInfo }
func (l programLog) WithAttrs([]slog.Attr) slog.Handler         { return l }
func (l programLog) WithGroup(string) slog.Handler              { return l }

func (l programLog) Handle(_ context.Context, r slog.Record) error {
	words := []string{r.Level.String(), r.Message}
	for a := range r.Attrs {
		words = append(words, a.String())
	}
	t, text := l.g.t, strings.Join(words, " ")
	t.w.note(l.g.name, "%s", text)
	if r.Level >= slog.LevelWarn && !t.rough && t.met.Faults == 0 || strings.Contains(text, ai.ErrPanic.Error()) {
		t.w.problem("%s logs %s", l.g.name, text)
	}
	return nil
}
