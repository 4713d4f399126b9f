package sim

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/groups"
	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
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

	loop   *loop.Loop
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
	g.launch(g.main, func() { t.start(place) })
}

// launch runs the program's main function, and calls again a while after that has returned.
func (g *program) launch(main func(context.Context) error, again func()) {
	t, w := g.t, g.t.w
	ctx, stop := context.WithCancel(repository.WithHost(context.Background(), g))
	g.stop = stop
	g.resume, _ = iter.Pull(func(yield func(struct{}) bool) {
		g.yield = yield
		err := main(ctx)
		if err != nil && ctx.Err() == nil && !errors.Is(err, ai.ErrRole) {
			w.problem("%s has ended: %v", g.name, err)
		}
		g.ended, t.gameEnded = true, w.now
		w.after(w.within(second), again)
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
	g.t.crashes = append(g.t.crashes, g.t.w.now)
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
	g.t.crashes, g.t.gameEnded = append(g.t.crashes, w.now), w.now
	w.net.dies(old, lease)
	g.rejoinAt = max(w.net.arrived(old), w.now+lease) + 100*ms + w.within(2*second)
}

func (g *program) Now() int64                           { return g.t.w.now }
func (g *program) OnMachine(deadline int64) time.Time   { return time.Unix(0, deadline) }
func (g *program) Sent(loop.Handler, *do.Field, []byte) {}

func (g *program) SkippedTo() int64              { return 0 }
func (g *program) Random() uint64                { return g.t.w.rand.Uint64() }
func (g *program) Log(*slog.Logger) *slog.Logger { return slog.New(programLog{g}) }
func (g *program) Heard(repository.Heard)        {}
func (g *program) Worked()                       {}
func (g *program) Wake() <-chan struct{}         { return nil }
func (g *program) Route(messages []wire.Message) { g.t.w.net.route(g.part, messages) }

func (g *program) Connect(*loop.Loop, func(), func([]byte, bool), func(error)) repository.Line {
	panic("sim: a program is no client")
}

func (g *program) Join(l *loop.Loop, end func()) repository.Member {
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

// townFault is one kind of fault. g is the program that has the role.
type townFault struct {
	name   string
	weight int
	rough  bool // it is more than one fault, and ends sessions
	cause  func(t *town, g *program)
}

var townFaults = []townFault{
	{"the game dies during a login", 8, false, (*town).cutLogin},
	{"the clerk dies while it adds a member", 2, false, (*town).cutJoin},
	{"the game dies", 1, false, func(t *town, g *program) { g.kill(t.unnoticed()) }},
	{"the game is cut off", 1, false, func(_ *town, g *program) { g.cutOff() }},
	{"the game is updated", 1, false, func(_ *town, g *program) { g.stop() }},
	{"the clerk dies", 1, false, func(t *town, _ *program) { t.programs[2].kill(t.unnoticed()) }},
	{"an agent dies", 2, false, func(t *town, _ *program) { t.w.killAgent(t.busyAgent().place) }},
	{"an agent is updated", 7, false, func(t *town, _ *program) { t.w.endAgent(t.busyAgent().place) }},
	{"players cannot reach an agent", 2, false, (*town).hideAgent},
	{"a shard's owner dies", 1, false, (*town).killOwner},
	{"the database role dies", 1, false, func(t *town, _ *program) { t.w.killDatabase() }},
	{"the database is silent", 2, false, func(t *town, _ *program) { t.burden(true, &t.met.Outages) }},
	{"ranks are slow", 2, false, func(t *town, _ *program) { t.burden(false, &t.met.SlowQueries) }},
	{"a shard is lost", 1, true, func(t *town, _ *program) { t.w.killState(t.w.rand.IntN(len(t.w.states))) }},
	{"all daemons die", 1, true, func(t *town, _ *program) { t.w.killDaemon() }},
}

// disturb causes one fault.
func (t *town) disturb() {
	w, g := t.w, t.active()
	if g == nil || w.down || len(w.problems) > 0 {
		return
	}
	var urn []townFault
	for _, f := range townFaults {
		if t.rough || !f.rough {
			urn = append(urn, slices.Repeat([]townFault{f}, f.weight)...)
		}
	}
	f := pick(w, urn)
	w.note("fault", "%s", f.name)
	t.fault, t.over = f.name, max(t.over, w.now+500*ms)
	t.met.Faults++
	f.cause(t, g)
}

// unnoticed draws how long the cluster takes a dead process for alive: its port is closed, or its machine is silent.
func (t *town) unnoticed() int64 {
	if t.w.chance(70) {
		return t.w.within(300 * ms)
	}
	return lease
}

// killed ends the connections of an agent that dies, and returns for how long nobody notices. t may be nil.
func (t *town) killed(a *agent) (unnoticed int64) {
	if t == nil {
		return 0
	}
	unnoticed = t.unnoticed()
	t.over = max(t.over, t.w.now+unnoticed)
	for _, r := range t.residents {
		if r.client != nil && r.cable.agent == a && unnoticed < lease {
			r.cable.reset()
		}
	}
	return unnoticed
}

// busyAgent returns the agent of a random resident.
func (t *town) busyAgent() *agent {
	if c := pick(t.w, t.residents).cable; c != nil {
		return t.w.agents[c.agent.place]
	}
	return pick(t.w, t.w.agents)
}

func (t *town) hideAgent(*program) {
	if w := t.w; !slices.ContainsFunc(w.agents, func(a *agent) bool { return w.now < a.unreachable }) {
		t.over = max(t.over, w.now+longestPause+second)
		t.busyAgent().unreachable = t.over
	}
}

func (t *town) killOwner(*program) {
	if s := pick(t.w, t.w.states); s.protected() {
		t.w.failOver(s)
	}
}

// cutLogin has a resident log in again, and kills the game at one of the steps that concern its session or its hero.
func (t *town) cutLogin(g *program) {
	w := t.w
	if r := pick(w, t.residents); r.client != nil {
		r.leave(w.chance(70))
	}
	step := pick(w, []wire.Body{
		&wire.Eject{}, &wire.SessionPostRemove{}, &wire.Activate{}, &wire.Activate{}, &wire.Activate{}, &wire.Activate{},
		&wire.AddSessionObject{}, &wire.SetClientID{}, &wire.SetClientID{}, &wire.SetClientID{},
	}).Type()
	t.lieInWait(func(from *participant, m wire.Message) bool { return from == g.part && m.Body.Type() == step }, func() {
		t.met.LoginsCut++
		w.after(w.within(2*ms), func() { g.kill(t.unnoticed()) })
	})
}

// cutJoin holds up the row of a new member until the game has deleted the guild. Then it kills the clerk, who would have removed that row.
func (t *town) cutJoin(g *program) {
	w, clerk := t.w, t.programs[2]
	if clerk.repo == nil {
		return
	}
	_ = clerk.repo.Do(func(ctx context.Context) error {
		group := groups.Named(clerk.repo, guild)
		_ = group.Create(ctx, 0)
		_ = group.Add(ctx, guildMember(guildSize))
		return nil
	})
	member := w.schema.Class("GroupMember").Number()
	t.lieInWait(func(from *participant, m wire.Message) bool {
		b, ok := m.Body.(*wire.DBCreate)
		return ok && from == clerk.part && b.Class == member
	}, func() {
		t.met.JoinsCut++
		l := w.net.link(clerk.part, w.db.participant)
		l.cut = max(l.cut, w.now+600*ms)
		w.net.link(w.db.participant, clerk.part).cut = w.now + 800*ms
		w.after(700*ms, func() { clerk.kill(0) })
		_ = g.repo.Do(func(ctx context.Context) error {
			_ = groups.Named(g.repo, guild).Delete(ctx)
			return nil
		})
	})
}

// lieInWait strikes when the moment has come, if it does within a few seconds.
func (t *town) lieInWait(moment func(from *participant, m wire.Message) bool, strike func()) {
	t.over = max(t.over, t.w.now+4*second)
	t.ambush = func(from *participant, m wire.Message) {
		if moment(from, m) {
			t.ambush = nil
			if !t.rough {
				t.over = t.w.now + second
			}
			strike()
		}
	}
}

// burden makes the database silent or slow for a while.
func (t *town) burden(silent bool, count *int) {
	*count++
	t.strained, t.silent = t.w.now+5*second+t.w.within(5*second), silent
	t.over = max(t.over, t.strained)
}

// workTime is how long the database role waits for a piece of work.
const workTime = 4 * second

// strain returns how much longer than usual a piece of work takes, and whether it then fails. t may be nil.
func (t *town) strain(work *database.Work) (takes int64, unanswered bool) {
	if t == nil || t.w.now >= t.strained {
		return 0, false
	}
	left := t.strained - t.w.now
	if t.silent {
		return min(left, workTime), left > workTime
	}
	if slices.ContainsFunc(work.Ops, func(op database.Op) bool { return op.Kind == database.OpCount }) {
		return min(left, workTime-500*ms), false
	}
	return 0, false
}
