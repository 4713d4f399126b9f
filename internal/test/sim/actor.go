package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/repository/clientcore"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// actor is a program with a repository. AI processes and clients embed it.
type actor struct {
	w       *world
	name    string
	place   int
	process *process
	player  *player
	guest   viewer // instead of these: a town's program, whose view is being judged

	generated, ended int // number of lives of objects
	tasks            int // handlers that have not ended
	sight            sight
}

// process is an AI process.
type process struct {
	actor
	ai       *aicore.State
	part     *participant
	instance do.ID
	watches  []*aicore.Watch
	vaults   map[do.Partition][]do.ID
	stands   [partitions + 1]do.ID // its posts, by slot
	lastWord uint64                // the last page of its diary
	lastAt   int64
	lastFar  bool  // it was cut off at that time
	lostAt   int64 // when a link to States was lost last
	isAway   bool
	openings openInterests
	hoard    *hoard
	coffers  *coffers
	passed   map[string]int // what avatars said, as often as other AIs have passed it on to this one
	taken    *aicore.Watch
	borrowed bool  // it has the diary of another place, or tries to
	rejoined int64 // when it came back last
	keeps    bool  // it is a keeper
	began    bool  // and has had the role
}

// player is a client, with one connection after the other.
type player struct {
	actor
	client    *clientcore.Client
	conn      *conn // its session
	line      *line // its newest connection
	busy      int64 // until when the game does not read
	dialling  bool
	dialled   int
	entering  bool // it is logging in
	handles   []*clientcore.Handle
	follows   map[*clientcore.Handle]followed
	permitted map[do.ID]permit // by parent, as the AIs told the client
	granted   map[do.ID]bool   // objects whose Secret it may set
}

// run calls f on the actor's loop and sends the resulting output.
func (a *actor) run(f func()) {
	before := a.w.running
	a.w.running = a
	f()
	a.w.running = before
	if before == a {
		return
	}
	if p := a.process; p != nil {
		p.openings.judge()
		a.w.net.route(p.part, p.ai.TakeOutput())
	}
	if c := a.player; c != nil && c.client != nil {
		out := c.client.TakeOutput()
		c.line.send(out.Stream, out.Datagrams)
	}
}

// task runs fn as a handler. done is called exactly once with the result, whatever fails.
func (a *actor) task(fn func(ctx context.Context) error, done func(err error)) {
	a.tasks++
	a.state().Do(context.Background(), fn, func(err error) {
		a.tasks--
		done(err)
	})
}

// try runs fn as a handler and records why it failed.
func (a *actor) try(what string, fn func(ctx context.Context) error) {
	a.task(fn, func(err error) { a.attempt(what, err) })
}

// soon calls f on the AI's loop after d, if the AI still exists.
func (a *process) soon(d int64, f func()) {
	a.w.after(d, func() {
		if a.alive() {
			a.run(f)
		}
	})
}

// later calls act at random intervals while the world is playing.
func (a *actor) later(mean int64, alive func() bool, act func()) {
	a.w.after(a.w.within(2*mean), func() {
		if !a.w.playing || !alive() {
			return
		}
		act()
		a.later(mean, alive, act)
	})
}

// config is the configuration of the repositories.
func (a *actor) config() aicore.Config {
	var borrowing aicore.Borrowing
	if a.w.opts.Bypass {
		borrowing = aicore.EagerBorrowing()
	}

	return aicore.Config{
		PartLeast: 1,
		Borrowing: borrowing,
		Registry:  a.w.game, Side: do.SideAI, Random: a.w.rand.Uint64, Timeout: actorTimeout,
		Report: a.report,
	}
}

// actorTimeout limits the calls of AIs and clients.
const actorTimeout = 3 * time.Second

func (a *actor) report(err error) { a.w.note(a.name, "report: %v", err) }

// startAI starts an AI process.
func (w *world) startAI(i int) {
	switch {
	case !w.playing:
		return
	case w.down:
		w.after(w.within(300*ms), func() { w.startAI(i) })
		return
	}
	a := &process{actor: actor{w: w, place: i, sight: newSight()}, instance: do.NewID(0, w.now/ms, w.rand.Uint64())}
	a.process, a.openings.a, a.passed = a, a, map[string]int{}
	a.name = w.name(a.instance, fmt.Sprint("ai", i+1, "."))
	cfg := a.config()
	if w.chance(30) {
		cfg.Registry = w.tickedGame
	}
	a.ai = aicore.New(cfg, aicore.AIConfig{Instance: a.instance, Restore: a.restore})
	a.ai.Writes.NeverAsks = true // States still have to cope with children that come before their parent
	a.join()
	w.ais[i] = a
	a.run(func() { a.ai.Start(w.now) })
	a.run(func() { a.ai.OnReady(a.settle) })
}

// killAI kills an AI process. The last messages that it sent may be lost.
func (w *world) killAI(i int) {
	a := w.ais[i]
	w.ais[i] = nil
	w.departed.died[a.ai.Channel()] = w.now
	w.count.AIsDied++
	if a.part.gone {
		if a.part.will == nil { // its objects were deleted then
			w.departed.died[a.ai.Channel()] = a.lostAt
		}
		w.net.runWill(a.part)
	} else {
		w.net.kill(a.part)
	}
	a.w.running = &a.actor
	a.ai.Close()
	a.w.running = nil
	a.checkTasks()
}

// alive reports whether the AI is still the one at its place.
func (a *process) alive() bool {
	if a.keeps {
		return a.w.keepers.list[a.place] == a
	}
	return a.w.ais[a.place] == a
}

// settle is called when the AI is ready. It serves the gate and makes the AI's first objects.
func (a *process) settle() {
	if a.ai.Err() != nil {
		a.w.problem("%s: %v", a.name, a.ai.Err())
		return
	}
	if a.place == 0 {
		g := do.New[gateUD]()
		g.p = &a.actor
		if err := a.ai.Serve(gateID, g); err != nil {
			a.w.problem("%s: %v", a.name, err)
		}
	}
	a.attempt("serve the door", a.serveDoor())
	a.makePurses()
	a.vaults = map[do.Partition][]do.ID{}
	a.begin()
	pause := 25 * ms
	if a.w.opts.Bypass { // loans need time
		pause += a.w.within(250 * ms)
	}
	if a.w.opts.Handovers { // so do invitations
		pause += 75 * ms
	}
	a.later(pause, a.alive, a.actAI)
	a.startTicks()
}

// found creates a root unless it exists.
func (a *process) found(ctx context.Context, id do.ID) error {
	if a.ai.Find(id) != nil {
		return nil
	}
	p := made[placeHere](a)
	p.Name = "root"
	a.w.places[id] = true
	if a.w.trace.names[id] == "" {
		a.w.name(id, "root")
		a.w.ids = append(a.w.ids, id)
	}
	if err := a.ai.Create(p, aicore.Place{ID: id}); err != nil {
		return err
	}
	a.w.count.PutBack++
	if err := a.ai.Created(ctx, &p.Object); err != nil {
		return err
	}
	a.lay(p)
	return nil
}

// newID returns a new id in a partition, or in a random one if part is 0.
func (w *world) newID(part do.Partition, kind string) do.ID {
	if part == 0 {
		part = do.Partition(w.rand.IntN(partitions) + 1)
	}
	id := do.NewID(part, w.now/ms, w.rand.Uint64())
	w.name(id, kind)
	return id
}

// create creates an object, and gives it a name for the trace.
func (a *process) create(target any, at aicore.Place, kind string) bool {
	if at.ID.IsZero() {
		at.ID = a.w.newID(at.Partition, kind)
		a.w.ids = append(a.w.ids, at.ID)
	}
	if err := a.ai.Create(target, at); err != nil {
		if errors.Is(err, do.ErrOverlooked) {
			a.w.problem("%s: %v", a.name, err)
		}
		a.w.note(a.name, "cannot create %s: %v", a.w.nameOf(at.ID), err)
		return false
	}
	return true
}

// login establishes a session and gives it an avatar, either a new one or one from the database. The avatar may be deleted with
// the session.
func (a *process) login(ctx context.Context, session do.Channel, mode uint32) (do.ID, error) {
	if a.w.opts.Early {
		return a.loginLate(ctx, session, mode)
	}

	if _, err := a.request(ctx, "establish", session, &wire.SetState{State: wire.StateEstablished}); err != nil {
		return do.ID{}, err
	}
	return a.giveAvatar(ctx, session, mode)
}

func (a *process) giveAvatar(ctx context.Context, session do.Channel, mode uint32) (do.ID, error) {
	var id do.ID
	if mode%3 == 0 && len(a.w.stored) > 0 {
		id = pick(a.w, a.w.stored)
		if _, err := a.ai.Activate(ctx, id, aicore.Place{At: a.w.somewhere(), Owner: session}, nil); err != nil {
			return do.ID{}, err
		}
		a.w.count.Activated++
	} else {
		v := made[avatarAI](a)
		v.Name, v.Gold = "player", 10
		v.join(1, "go")
		a.w.editPack(&v.Avatar)
		v.Notes, v.Loot = a.w.editList(nil), a.w.editList(nil)
		a.create(v, aicore.Place{At: a.w.somewhere(), Owner: session}, "avatar")
		id = v.ID()
		if err := a.ai.Created(ctx, &v.Object); err != nil {
			return do.ID{}, err
		}
	}
	if mode%2 == 0 && (!a.w.opts.Handovers || mode%8 == 0) { // few such sessions last until they are invited
		a.w.tied[tie{session, id}] = true
		_, err := a.request(ctx, "tie", session, &wire.AddSessionObject{DO: id})
		if err == nil {
			a.w.departed.tied[tie{session, id}] = true
		}
		return id, err
	}
	return id, nil
}

// dial lets a client come, as long as the world plays.
func (c *player) dial() {
	if c.w.playing {
		c.come()
	}
}

// come connects a client to an agent.
func (c *player) come() {
	if c.dialled++; c.dialled > 1 {
		c.w.count.Redials++
	}
	a := c.w.agents[c.w.rand.IntN(len(c.w.agents))]
	if a.gone {
		c.w.after(c.w.within(500*ms), c.dial) // there is no agent now
		return
	}
	config := clientcore.Config{
		Registry: c.w.game, Timeout: actorTimeout, Report: c.report, Datagrams: c.w.chance(80), Returns: c.w.chance(85),
	}
	config.Small = c.w.opts.Crowds && c.w.chance(80)
	if c.w.opts.Handovers {
		config.Visit = c.visit
	}
	if c.w.playing && c.w.chance(50) {
		config.Login = c.login
	}
	c.client = clientcore.NewClient(config)
	c.handles, c.follows = nil, map[*clientcore.Handle]followed{}
	c.generated, c.ended, c.tasks = 0, 0, 0
	c.dialling, c.busy = false, 0
	c.line = c.open(a)
	c.run(func() { c.client.Start(c.w.now) })
	me := c.client
	pause := 40 * ms
	if c.w.opts.Handovers {
		pause *= 3
	}
	c.later(pause, func() bool { return c.client == me }, c.actClient)
}

// afterInput hangs up if the session has ended and the client does not want another one.
func (c *player) afterInput() {
	if c.client != nil && c.client.Err() != nil {
		c.quit()
	}
}

// lost is called when the connection has ended.
func (c *player) lost(err error) {
	if c.conn != nil && c.conn.attacked {
		c.quit()
		return
	}
	c.run(func() { c.client.Lost(err, c.w.now) })
	c.afterInput()
}

// quit ends the client's program, and starts it again after a while. The agent may notice that late.
func (c *player) quit() {
	client := c.client
	c.line.left = true
	c.line.close(c.w.soonOrLate(), c.w.chance(30))
	c.w.running = &c.actor
	client.Lost(loop.ErrClosed, c.w.now)
	c.checkLives()
	client.Close()
	c.w.running = nil
	c.checkTasks()
	c.leaveSession()
	c.client, c.line = nil, nil
	c.w.after(c.w.within(1500*ms), c.dial)
}

// checkLives compares the number of objects that are here with the number of lives that began and did not end.
func (a *actor) checkLives() {
	n := 0
	state := a.state()
	if state == nil {
		return
	}
	names := ""
	for _, v := range state.View() {
		if !isUberDOG(v.ID) && a.w.tool.wildClass[v.ID] == "" && (v.Visible || v.Owned || v.AI || v.Pending) {
			n++
			names += " " + a.w.nameOf(v.ID)
		}
	}
	if a.generated-a.ended != n {
		a.w.problem("%s: %d objects were generated, %d disabled or deleted, and %d are here:%s", a.name, a.generated, a.ended, n, names)
	}
}

// checkTasks finds handlers that did not end when the repository was closed.
func (a *actor) checkTasks() {
	if a.tasks != 0 {
		a.w.problem("%s is closed, and %d of its tasks have not ended", a.name, a.tasks)
	}
}

// checkQuiet finds handlers and operations that have not ended although nothing happens any more.
func (a *actor) checkQuiet() {
	if a.tasks != 0 || !a.state().Quiet() {
		a.w.problem("%s has %d tasks that have not ended; quiet: %v", a.name, a.tasks, a.state().Quiet())
	}
	waits := func(what string, h interface {
		Done() (bool, error)
		Closed() bool
		Where() (do.ID, []do.Zone)
	},
	) {
		if done, err := h.Done(); !done && !h.Closed() {
			parent, zones := h.Where()
			a.w.problem("%s still waits for %s %v below %s: %v", a.name, what, zones, a.w.nameOf(parent), err)
		}
	}
	if a.process != nil {
		for _, h := range a.process.watches {
			waits("zones", h)
		}
		return
	}
	if a.w.opts.Early && a.player.client.SessionState() != wire.StateEstablished {
		return // the client itself holds its interests back, and no AI may be left to log it in
	}
	for _, h := range a.player.handles {
		waits("an interest in zones", h)
	}
}

// engine is what an AI and a client can both do.
type engine interface {
	viewer
	loop.Driver
	Quiet() bool
	ViewOf(do.ID) (repository.ObjectView, bool)
}

// state returns the actor's repository, or nil if it has none now.
func (a *actor) state() engine {
	switch {
	case a.process != nil:
		return a.process.ai
	case a.player.client != nil:
		return a.player.client
	}
	return nil
}

// stall stops a client from reading for a while, as a slow network or a busy game would.
func (c *player) stall(d int64) {
	if c.client == nil {
		return
	}
	c.w.note(c.name, "does not read for %d ms", d/ms)
	if c.w.chance(50) {
		c.busy = c.w.now + d
	} else {
		c.line.stalled = c.w.now + d
	}
}

// hangUp ends a client's program, with or without a goodbye.
func (c *player) hangUp() {
	if c.client == nil {
		return
	}
	if c.w.chance(50) {
		c.run(func() { c.client.Goodbye() })
		client := c.client
		c.w.after(20*ms, func() {
			if c.client == client {
				c.quit()
			}
		})
		return
	}
	c.quit()
}

// word returns a text that is usually new. Some the database never takes.
func (d *dice) word(prefix string) string {
	d.words++
	switch n := d.rand.IntN(100); {
	case n < 20:
		return fmt.Sprint(prefix, n%10)
	case n < 23:
		return fmt.Sprint(prefix, untaken, d.words)
	}
	return fmt.Sprint(prefix, 10+d.words)
}

// unique returns a text that is always new.
func (d *dice) unique(prefix string) string {
	d.words++
	return fmt.Sprint(prefix, 10+d.words)
}

func (d *dice) grain() float32 {
	d.words++
	return float32(d.words%1024) / 1024
}

func (d *dice) angle() uint16 {
	d.words++
	return uint16(d.words)
}

// pick returns a random element of a list, which must not be empty.
func pick[T any](w interface{ intN(n int) int }, list []T) T { return list[w.intN(len(list))] }

func (d *dice) intN(n int) int { return d.rand.IntN(n) }

// zones is the number of zones below a parent that are used.
const zones = 4

// somewhere returns a random location, mostly below a root.
func (w *world) somewhere() do.Location {
	if w.opts.crowded() && w.chance(60) {
		return w.inCrowd()
	}
	switch n := w.rand.IntN(100); {
	case n < 8:
		return w.below(hallOf(w.rand.IntN(aiCount)))
	case len(w.ids) == 0 || n < 50:
		return w.below(do.WellKnown(10 + uint64(w.rand.IntN(2))))
	}
	return w.below(w.someone())
}

// below returns a random location below a parent, often a cell of its grid.
func (w *world) below(parent do.ID) do.Location {
	if g := w.told.latest(parent).grid; g.Cols > 0 && w.chance(60) {
		return do.Location{Parent: parent, Zone: g.Start + do.Zone(w.rand.IntN(int(g.Cols*g.Rows)))}
	}
	return do.Location{Parent: parent, Zone: do.Zone(w.rand.IntN(zones))}
}

// someone returns the id of a random object, preferably of a young one.
func (w *world) someone() do.ID {
	if w.chance(70) {
		return pick(w, w.ids[max(0, len(w.ids)-30):])
	}
	return pick(w, w.ids)
}

// someZones returns some random zones.
func (w *world) someZones() []do.Zone {
	var list []do.Zone
	for range 1 + w.rand.IntN(3) {
		if z := do.Zone(w.rand.IntN(zones)); !slices.Contains(list, z) {
			list = append(list, z)
		}
	}
	return list
}
