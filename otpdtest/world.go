package otpdtest

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/rig/cluster"
	"github.com/otpd/otpd/wire"
)

// World is a daemon with every role, and the AIs and clients that have joined it. It has a clock of its own. Things happen only
// during calls of its methods, and of methods of its repositories that wait.
type World struct {
	// Set by New, then read-only.
	t      testing.TB
	ctx    context.Context // ends with the test
	cancel context.CancelFunc
	log    *logs
	home   uint64 // the goroutine of the test

	// driving is held by the goroutine that drives the world. It owns everything below.
	driving  chan struct{}
	holder   atomic.Uint64             // the goroutine that drives, or the program that has its turn
	handling atomic.Pointer[loop.Loop] // whose round it is
	known    sync.Map                  // *program by goroutine

	registry *do.Registry // of the present release
	cfg      config
	rand     *rand.Rand
	chance   *rand.Rand // for links, so that they do not change the IDs
	cluster  *cluster.Cluster
	operator *operator   // also lets clients in
	skipped  int64       // the time at the end of the last Skip
	storage  storageLink // between the daemon and its database
	hosts    []*host     // in the order of creation
	members  []*member   // in the order of joining
	routed   []*member   // the AIs that have begun to run, including those that have ended
	programs []*program
	runs     []*run
	work     []chan func() // offloaded functions, the oldest first
	busy     bool          // something happened in the last step of the clock
	moved    bool          // something was sent since the last reset
	names    names
	sent     func(loop.Handler, *do.Field, []byte) // see control.World.WatchClients; may be nil
}

type config struct {
	shards int
	seed   uint64
	start  time.Time
	data   database.Backend
	beats  bool

	interests      clientagent.InterestPolicy
	inMemory       bool // see DeliverInMemory
	failOnAdviceOf release
	invalid        error // of an option
	borrowing      aicore.Borrowing
	reportEvery    time.Duration
}

// Option is an option of New.
type Option func(*config)

// Seed selects another run of the same test, with other IDs and another order of messages between different pairs of processes.
// The same seed gives the same run. With seed 0, the default, no message overtakes another one.
func Seed(seed uint64) Option { return func(c *config) { c.seed = seed } }

// Shards cuts the world into n state servers, like the daemon's setting shards. The default is 1. A world has five partitions, so
// more than five shards are five.
func Shards(n int) Option { return func(c *config) { c.shards = n } }

// Interests is the daemon's setting interests: "permitted", "any", "visible" or "disabled". The default is "permitted",
// as in a daemon, so a test needs this option only if its game runs with another value.
func Interests(setting string) Option {
	return func(c *config) {
		if err := c.interests.UnmarshalText([]byte(setting)); err != nil {
			c.invalid = fmt.Errorf("option Interests: %w", err)
		}
	}
}

// DirectSteps lets the steps of moving objects go from the game straight to the players, as they do on a real server.
// Other processes and the database then have positions that are up to 100 ms old, and [World.Kill] takes the last steps
// back. By default everybody has each step at once, which makes tests simpler.
func DirectSteps() Option { return func(c *config) { c.borrowing = aicore.EagerBorrowing() } }

// ReportEvery is [DirectSteps] with the daemon's setting report_every, so positions are up to that old. An interval
// below 100 ms counts as 100 ms, and one above a second as a second.
func ReportEvery(interval time.Duration) Option {
	return func(c *config) {
		DirectSteps()(c)
		c.reportEvery = interval
	}
}

// WorkInBeats has the agent hold its output for a beat after any input, as it does under load. Games have no option for
// that: internal/test/games makes one.
func (c *config) WorkInBeats() { c.beats = true }

// Database sets the backend for stored objects. The default is a new one in memory. It may be the backend of an earlier world, or
// SQLite from package database/sqldb. The caller has to close it.
func Database(b database.Backend) Option { return func(c *config) { c.data = b } }

// DeliverInMemory has the method of a [do.Message] run on its target whenever that is in memory, as in production.
// Otherwise it runs on the row of any target that could be offline, so that a test shows a method that needs more.
func DeliverInMemory() Option { return func(c *config) { c.inMemory = true } }

// New returns a world for the classes of a game. The registry needs the behaviours for AIs if the test uses [World.AI], and those
// for clients if it uses [World.Client]. The world ends with the test.
func New(t testing.TB, registry *do.Registry, options ...Option) *World {
	t.Helper()
	w := &World{
		t: t, registry: registry, log: &logs{t: t}, driving: make(chan struct{}, 1), names: newNames(),
		home: loop.GoroutineID(), cfg: config{start: defaultStart},
	}
	for _, o := range options {
		o(&w.cfg)
	}
	if w.cfg.invalid != nil {
		t.Fatalf("otpdtest: %v", w.cfg.invalid)
	}
	w.log.failOnAdviceOf = w.cfg.failOnAdviceOf
	if w.cfg.data == nil {
		w.cfg.data = database.NewMemory()
	}
	if registry != nil {
		binding.ExpectClients(registry)
	}
	w.ctx, w.cancel = context.WithCancel(context.Background())
	w.rand = rand.New(rand.NewPCG(w.cfg.seed, 1))
	w.chance = rand.New(rand.NewPCG(w.cfg.seed, 2))
	w.storage = newStorageLink(w)
	if err := w.start(w.cfg.start, nil); err != nil {
		t.Fatalf("otpdtest: %v", err)
	}
	t.Cleanup(w.end)
	return w
}

// start starts the daemon's roles. saved has the objects that the daemon before has left, or is nil.
func (w *World) start(now time.Time, saved *wire.Replica) (err error) {
	cfg := cluster.Config{
		Now: now, World: saved, Backend: w.cfg.data, Partitions: 4, Shards: max(w.cfg.shards, 1),
		ID:             func(string) do.ID { return do.NewID(0, now.UnixMilli(), w.rand.Uint64()) },
		ReportInterval: w.cfg.reportEvery,
		Interests:      w.cfg.interests,
		Hint:           func(text string) { w.t.Logf("otpdtest: %s", text) },
	}
	w.storage.drop()
	cfg.Beats = w.cfg.beats
	cfg.Postpone = w.storage.carry
	if w.cfg.seed != 0 {
		cfg.Pick = w.rand.IntN
	}
	if w.cluster, err = cluster.New(cfg); err != nil {
		return err
	}
	w.operator = newOperator(w.cluster)
	return nil
}

// Context returns a context for a program of the game. ai.Connect and client.Dial with this context, or one derived from it, join
// this world under the given name, whatever address they are given.
func (w *World) Context(name string) context.Context {
	defer w.take()()
	s := w.host(name)
	return repository.WithHost(s.ctx, s)
}

// AI starts an AI process and runs setup as handlers, one after the other. These are usually the functions with which the real
// program creates its world. An error fails the test. For more control, pass a [World.Context] to ai.Connect.
func (w *World) AI(name string, setup ...func(ctx context.Context, r *ai.Repository) error) *ai.Repository {
	w.t.Helper()
	r, err := ai.Connect(w.Context(name), ai.Config{Registry: w.registry, Name: name})
	if err != nil {
		w.t.Fatalf("otpdtest: AI %s: %v", name, err)
	}
	for _, f := range setup {
		if err := r.DoWait(w.ctx, func(ctx context.Context) error { return f(ctx, r) }); err != nil {
			w.t.Fatalf("otpdtest: AI %s: set up: %v", name, err)
		}
	}
	return r
}

// Client connects a client and runs steps as handlers, one after the other. These are usually the functions with which a real
// player logs in and looks around. An error fails the test. Before the login, a client can only call anonymous UberDOGs. If the
// login does not matter for the test, begin with [World.LetIn]. For more control, pass a [World.Context] to client.Dial.
func (w *World) Client(name string, steps ...func(ctx context.Context, c *client.Repository) error) *client.Repository {
	w.t.Helper()
	c, err := client.Dial(w.Context(name), "", client.Config{Registry: w.registry})
	if err != nil {
		w.t.Fatalf("otpdtest: client %s: %v%s", name, err, hint(err))
	}
	for _, f := range steps {
		if err := c.DoWait(w.ctx, func(ctx context.Context) error { return f(ctx, c) }); err != nil {
			w.t.Fatalf("otpdtest: client %s: %v%s", name, err, hint(err))
		}
	}
	return c
}

// hint explains errors that new tests often have.
func hint(err error) string {
	var eject *client.EjectError
	switch {
	case !errors.As(err, &eject):
		return ""
	case eject.Reason == wire.ReasonNotReady:
		return " (an AI has to join before, with World.AI: it brings the game's classes)"
	case eject.Reason == wire.ReasonBadType:
		return " (a login has to be the first step; World.LetIn is one that needs nothing of the game)"
	}
	return ""
}

// LetIn is a step for [World.Client] that establishes the session without the login of the game.
func (w *World) LetIn(ctx context.Context, c *client.Repository) error {
	defer w.take()()
	w.moved = true
	w.cluster.Route(w.operator.part, []wire.Message{{
		To: []do.Channel{c.Session().Channel()}, From: do.AI(do.WellKnown(1)), Body: &wire.SetState{State: wire.StateEstablished},
	}})
	for c.Session().State != wire.StateEstablished {
		if err := c.Sleep(ctx, time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// Handler is an AI or client repository: see [World.Do].
type Handler interface {
	DoWait(ctx context.Context, fn func(ctx context.Context) error) error
}

// Do runs f as a handler of an AI or a client. It returns when f has returned and everything that it caused has happened. An
// error fails the test; to check an error, call DoWait of the repository.
func (w *World) Do(r Handler, f func(ctx context.Context) error) {
	w.t.Helper()
	if err := r.DoWait(w.ctx, f); err != nil {
		w.t.Fatalf("otpdtest: %v", err)
	}
}

// Call makes a call to an object or UberDOG of an AI or a client, and lets the world go on until it is answered:
//
//	receipt, err := otpdtest.Call(flippy, &me.Buy, Order{Item: "mead"})
func Call[Req, Res any](r Handler, c *do.Call[Req, Res], req Req) (res Res, err error) {
	err = r.DoWait(context.Background(), func(ctx context.Context) (err error) {
		res, err = c.Call(ctx, req)
		return err
	})
	return res, err
}

// Settle lets the world go on until nothing is left to do. The clock does not move.
func (w *World) Settle() {
	w.t.Helper()
	defer w.take()()
	w.settle()
}

// Kill ends the AIs and clients with this name like a crash does. The others are told that an AI is dead, and its objects are
// deleted, unless its Config.Keep says otherwise. The session of a client ends. The name can be used again.
func (w *World) Kill(name string) {
	w.t.Helper()
	defer w.take()()
	for _, m := range w.here(name) {
		m.crash()
	}
	w.settle()
}

// Disconnect cuts a client's connection. The client notices it, and its session ends. The name can be used again.
// A client in this world never dials again, not even one with a Login.
func (w *World) Disconnect(name string) {
	w.t.Helper()
	defer w.take()()
	for _, m := range w.here(name) {
		if m.lost == nil {
			w.t.Fatalf("otpdtest: disconnect %s: it is no client", name)
		}
		m.cut()
	}
	w.settle()
}

// RestartDaemon kills the daemon with all its roles and starts it again with the same database. Clients lose their connections.
// Only the rows of objects survive, as after a power cut. AIs join again, and their ai.Config.Restore creates what is
// missing.
func (w *World) RestartDaemon() {
	w.t.Helper()
	defer w.take()()
	w.restartDaemon(0, nil)
}

// restartDaemon replaces the daemon with one that starts after a downtime. saved is as for start.
func (w *World) restartDaemon(downtime time.Duration, saved *wire.Replica) {
	w.t.Helper()
	w.settle()
	for _, m := range slices.Clone(w.members) {
		m.cut()
		m.part = nil
	}
	if err := w.start(time.Unix(0, w.cluster.Now()).Add(downtime), saved); err != nil {
		w.t.Fatalf("otpdtest: restart the daemon: %v", err)
	}
	w.settle()
}

// here returns the repositories with this name. If there are none, the test ends.
func (w *World) here(name string) (found []*member) {
	w.t.Helper()
	for _, m := range w.members {
		if m.host.name == name {
			found = append(found, m)
		}
	}
	if len(found) == 0 {
		w.t.Fatalf("otpdtest: nobody is called %q", name)
	}
	return found
}

// host returns the host for a name, and creates it if necessary.
func (w *World) host(name string) *host {
	if i := slices.IndexFunc(w.hosts, func(s *host) bool { return s.name == name }); i >= 0 {
		return w.hosts[i]
	}
	s := &host{w: w, name: name}
	s.ctx, s.cancel = context.WithCancel(w.ctx)
	w.hosts = append(w.hosts, s)
	return s
}

// end ends everything that is left, last in first out. If the test failed, it logs what everybody heard.
func (w *World) end() {
	w.cancel()
	defer w.take()()
	heard := w.history() // before the end of the others adds to it
	w.endPrograms()
	for len(w.members) > 0 {
		w.members[len(w.members)-1].end()
		w.settle()
	}
	w.log.end()
	if w.t.Failed() {
		w.t.Logf("otpdtest: what was heard, seed %d:\n%s", w.cfg.seed, heard)
	}
}
