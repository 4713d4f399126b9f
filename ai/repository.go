package ai

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/repository/aicore/courier"
	"github.com/otpd/otpd/internal/repository/aicore/scorekeeper"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/web/routes"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// Errors, besides those that the cluster answers with (wire.Error, to be compared by wire.Code).
var (
	ErrClosed         = loop.ErrClosed
	ErrNoObject       = repository.ErrNoObject
	ErrOtherPartition = repository.ErrOtherPartition
	ErrNoHandler      = loop.ErrNoHandler
	ErrOffLoop        = loop.ErrOffLoop
	ErrOnLoop         = loop.ErrOnLoop
	ErrPanic          = repository.ErrPanic
	ErrUnanswered     = loop.ErrUnanswered
	// ErrOffGrid is wrapped by errors about a position outside of the grid that the object is on.
	ErrOffGrid = repository.ErrOffGrid
	// ErrNoParent is wrapped by the refusal of a Create or Move below a parent that does not exist.
	ErrNoParent = aicore.ErrNoParent
	// ErrConfig is wrapped by errors about a Config.
	ErrConfig = errors.New("wrong configuration")
	// ErrRole is wrapped by the error of Run when this process was cut off, and another one has taken its role.
	ErrRole = aicore.ErrRole
	// ErrHung is wrapped by the error of Run and Poll when the loop was stuck for Config.HangTimeout.
	ErrHung = errors.New("the game's loop hangs")
)

// goodbyeTime is how long Close waits for the peers to hear of it.
const goodbyeTime = 2 * time.Second

// defaultWait is Config.Wait unless that is set: as long as a daemon with a large database may take.
const defaultWait = 30 * time.Second

// defaultGrace is Config.Grace unless that is set.
const defaultGrace = 30 * time.Second

// lastCalls is how long a process may finish what it has begun even if its daemon's drain is over.
const lastCalls = 300 * time.Millisecond

// Config configures an AI process. Registry and one of Director and URL are needed.
//
// URL may be a list of addresses of one cluster, with commas. As file:PATH it is read from a file each time that the process
// joins; a daemon writes one as DATA/join.url. A process that is cut off from the cluster, or whose daemon dies, joins again
// until it is told to end: see Restore.
type Config struct {
	Director *messagedirector.Director // of this process
	URL      string                    // or: the join URL of a cluster, with its credential; see [Config]
	Registry *do.Registry              // the game's classes, UberDOGs and behaviours
	Name     string                    // of this process in logs, metrics and otpd status
	Instance do.ID                     // of the AI channel; zero: a random one

	Log     *slog.Logger  // nil: errors of handlers and refused sets go to slog's default
	Timeout time.Duration // of calls and requests without deadline; 0: 10 s
	Wait    time.Duration // for a daemon that is not up yet when Connect is called; 0: 30 s, below 0: no waiting
	Guest   bool          // read the cluster's schema, and do not offer one
	Keep    bool          // keep the objects when this process ends, so that another can adopt them
	Dev     bool          // report mistakes that otherwise have no visible effect: see the package's doc

	// Build names this release of the game in otpd status and otpd ais, in at most 100 bytes. Empty: the version and revision that the Go
	// command has recorded, or else the time of the program's file.
	Build string

	// Role names what this process does. One process at a time has a role. When it ends, its objects stay, and the next process
	// with the same Role gets them: see the package's doc. Without a role, objects are deleted when their process ends.
	Role  string
	Grace time.Duration // how long the objects of a role wait for the next process; 0: 30 s
	// Pool lets all processes with this Role run at once. [Repository.PlaceIn] finds the one with the least load.
	// When one ends, its instances go on in the others. They wait for Grace only if there is none.
	Pool bool

	// Restore runs as a handler after objects of this process were lost with their State, or while the process was cut off. It
	// can create them again. Before it runs, the lost objects have had OnDelete, or OnDisable if the database has them, and the
	// others have their present values. If it fails, it is repeated after a pause. nil: lost objects stay lost.
	Restore func(ctx context.Context, r *Repository) error
	// RestoreAtStart also runs Restore when the process begins, so that one function builds the world and repairs it.
	RestoreAtStart bool

	// HangTimeout is how long one handler may block the loop. After that the process logs the handler's stack and leaves the cluster as
	// if it had crashed, so a standby takes its role. Run returns ErrHung, and the program should exit. If the handler ever returns, its
	// changes are dropped. 0: no limit. Dev mode has none either.
	//
	// A long queue of handlers does not count, nor does time in which the process is stopped, nor the time before
	// Run, nor the Restore of RestoreAtStart. With a limit, Run drives the loop on another goroutine. A game that uses
	// Poll must call it that often, and gets ErrHung only if it wakes.
	HangTimeout time.Duration
}

func (c *Config) validate(host repository.Host) error {
	switch {
	case c.Registry == nil:
		return fmt.Errorf("ai: connect: %w: Registry is missing", ErrConfig)
	case host == nil && (c.Director == nil) == (c.URL == ""):
		return fmt.Errorf("ai: connect: %w: give either Director or URL", ErrConfig)
	}
	if c.Role != "" && !c.Instance.IsZero() {
		return fmt.Errorf("ai: connect: %w: give either Role or Instance", ErrConfig)
	}
	if c.Pool && (c.Role == "" || c.Keep || c.Grace < 0) {
		return fmt.Errorf("ai: connect: %w: Pool needs a Role, and neither Keep nor a negative Grace", ErrConfig)
	}
	if c.HangTimeout < 0 {
		return fmt.Errorf("ai: connect: %w: HangTimeout is negative: use 0 for no limit", ErrConfig)
	}
	c.Grace = cmp.Or(c.Grace, defaultGrace)
	if c.Keep {
		c.Grace = -1
	}
	c.Name = cmp.Or(c.Name, "ai")
	c.Wait = cmp.Or(c.Wait, defaultWait)
	if host != nil {
		world, ok := host.(interface{ InProduction() bool })
		c.Log = host.Log(c.Log)
		c.Dev = !ok || !world.InProduction()
	}
	if c.Dev {
		c.HangTimeout = 0
	}
	c.Log = cmp.Or(c.Log, slog.Default())
	return nil
}

// random returns 64 random bits for ids.
func random() uint64 {
	var b [8]byte
	// Read never fails: it ends the process when the system has no randomness.
	_, _ = rand.Read(b[:])
	return binary.BigEndian.Uint64(b[:])
}

// holder is the name under which a Repository embeds the way to its core.
type holder = aicore.Holder

// Repository has the objects that an AI process runs, owns or watches. Unless they say otherwise, its methods are called on
// its loop. Methods with a context wait, and are called in handlers.
type Repository struct {
	// Set by Connect, then read-only.
	holder
	core     *aicore.State
	courier  *courier.Courier
	loop     *loop.Loop
	log      *slog.Logger
	name     string
	program  wire.Program
	dev      bool
	director *messagedirector.Director // nil with a host
	host     repository.Host           // of a test's world; nil: none
	routes   *routes.Server
	hasRole  bool
	deadline aicore.LeaveDeadline // of the daemon in this process, or nil

	// Owned by the loop.
	batch    []wire.Message
	behind   int64 // how long the last batch took, nanoseconds
	onStop   []func(context.Context) error
	member   repository.Member // nil: cut off
	failures failureLog

	closed   atomic.Bool
	begun    atomic.Bool // the loop has run since Connect, so the game's Start is over
	watchdog watchdog    // unused with a host

	link link // unused in the director's own process
}

// Place says where and how an object is created. The zero value of all but At is the usual choice.
type Place struct {
	At        do.Location
	ID        do.ID        // zero: a new one; a well-known one for a root
	Partition do.Partition // zero: the parent's, or a random one
	AI        do.Channel   // zero: this AI
	Owner     do.Channel   // zero: this AI; a session's channel for a player's object
	NoAI      bool         // no AI of its own: that of its parent runs it, also after a move to another parent
}

// Caller is the sender of the event or call that a handler handles.
type Caller struct {
	Channel do.Channel // of the session or process; zero for timers and tasks
	Account do.ID      // of the session; zero before login, and for processes
}

// Interest makes the objects in some zones visible.
//
//	Wait(ctx context.Context) error                 // until the newest operation is complete; returns its error
//	Done() (bool, error)                            // whether it is complete, without waiting
//	Alter(parent do.ID, zones ...do.Zone) error     // changes parent and zones
//	Remove() error                                  // closes the interest
type Interest = repository.Interest

// Timer is returned by After, Every and Tick. Its method For ties it to an object:
//
//	repo.After(time.Minute, loot.rot).For(&loot.Object)
//
// The timer then stops when the object leaves this process, before OnDisable or OnDelete. Its runs are handlers of the object, which they
// need not find or name. They are left out while the object is being deleted, and while another AI has taken it from this one.
type Timer = aicore.Timer

// CallerOf returns the caller of the handler with this context.
func CallerOf(ctx context.Context) Caller { return Caller(aicore.CallerOf(ctx)) }

// Connect joins a cluster, offers the game's schema, and waits until the cluster's schema is known. It waits for a daemon
// that is not up yet. Nothing runs until Run or Poll is called, which also sends what Create and others have left.
func Connect(ctx context.Context, cfg Config) (*Repository, error) {
	host := repository.HostOf(ctx)
	if err := cfg.validate(host); err != nil {
		return nil, err
	}
	r := &Repository{log: cfg.Log, name: cfg.Name, dev: cfg.Dev, director: cfg.Director, host: host}
	r.routes, r.hasRole = routes.NewServer(cmp.Or(cfg.Role, cfg.Name), cfg.Log), cfg.Role != ""
	r.program = aicore.ProgramOf(cfg.Registry.Schema(), cmp.Or(cfg.Role, cfg.Name), cfg.Build)
	if r.director == nil && host == nil {
		if err := r.link.open(ctx, r, &cfg); err != nil {
			return nil, fmt.Errorf("ai: connect: %w", err)
		}
	}
	var restore func(ctx context.Context) error
	if cfg.Restore != nil {
		restore = func(ctx context.Context) error { return cfg.Restore(ctx, r) }
	}
	// Deadlines of calls are in the world's time, which the director has.
	core := aicore.Config{
		Registry: cfg.Registry, Side: do.SideAI, Random: random, Timeout: cfg.Timeout, Recover: true, Dev: cfg.Dev,
		Advise: func(advice aicore.Advice) { aicore.LogAdvice(r.log, "ai", advice, "name", r.name) },
		Report: r.report, Now: func() int64 { return r.director.Now().UnixNano() },
	}
	core.Explain = func(text string, attrs ...any) { r.log.Info("ai: "+text, append(attrs, "name", r.name)...) }
	shell := loop.Shell{
		Flush: r.flush, Pull: r.pull, Wake: r.wake, Ended: r.ended, Host: host,
	}
	if host == nil {
		core.Borrowing = aicore.UsualBorrowing()
		began := time.Now()
		core.Stopwatch = func() time.Duration { return time.Since(began) }
		core.OnMachine = func(deadline int64) time.Time { return r.director.OnMachine(deadline) }
		core.Writing = func() bool { return r.director.AgentsGoFirst() && runtime.GOMAXPROCS(0) == 1 }
		shell.Held = func() bool { return r.director.Held(r.core.Channel()) }
		shell.Credit = func() <-chan struct{} { return r.director.CreditFor(r.core.Channel()) }
		shell.Dev, shell.Warn = cfg.Dev, func(text string) { r.log.Log(context.Background(), r.wrong(), "ai: "+text, "name", r.name) }
	} else {
		core.Random, core.Now, core.Heard = host.Random, host.Now, host.Heard
		core.OnMachine, core.SkippedTo = host.OnMachine, host.SkippedTo
		if world, ok := host.(interface{ Borrowing() aicore.Borrowing }); ok {
			core.Borrowing = world.Borrowing()
		}
	}
	shell.Now = core.Now
	if cfg.Instance.IsZero() {
		cfg.Instance = do.NewID(0, core.Now()/int64(time.Millisecond), core.Random())
	}
	r.core = aicore.New(core, aicore.AIConfig{
		Instance: cfg.Instance, Guest: cfg.Guest, Keep: cfg.Keep, Restore: restore, Role: cfg.Role, Grace: cfg.Grace,
		Program: r.program, Differs: r.logDifference, Rank: aicore.RankOf(ctx), Trial: aicore.OnTrial(ctx),
		Pool: cfg.Pool, BuildID: r.buildID(ctx, cfg.Instance, core.Now()),
	})
	r.core.AfterFirstRestore(repository.RestoredOf(ctx))
	r.courier = courier.Attach(r.core, courier.Config{
		Guest: cfg.Guest, PreferRows: prefersRows(host),
		Build: r.core.BuildID(), CleanStart: aicore.IsCleanStart(ctx),
	})
	scores := scorekeeper.Attach(r.core)
	r.holder = aicore.Hold(r.core)
	r.core.Limits.Log = r.logRefusals
	r.loop = loop.New(r.core, &r.core.Scheduler, shell)
	aicore.AttachMover(ctx, r.core, r.loop)
	r.deadline = aicore.LeaveDeadlineOf(ctx)
	r.join()
	if r.link.node != nil {
		r.link.watch(r)
	}
	if host == nil {
		r.watchdog.start(r, &cfg)
	}
	r.core.Start(r.loop.Now())
	services := r.loadServices(cfg.Registry)
	told := false
	r.loop.Until(ctx, func() bool {
		if !told && r.core.Waits() && services.loaded() {
			told = true
			r.log.Info("ai: another process has the role; this one takes its place when it ends", "role", cfg.Role)
		}
		return (r.core.Ready() && services.loaded()) || r.core.Err() != nil || services.err != nil
	})
	if told && r.core.Ready() {
		services.refresh(ctx)
	}
	if err := cmp.Or(r.core.Err(), services.err); err != nil {
		r.Close()
		return nil, fmt.Errorf("ai: connect: %w", err)
	}
	if !r.core.Ready() || !services.loaded() {
		why := "no schema record yet"
		if r.core.Schema() != nil && !services.loaded() {
			why = "the game's tables are not loaded yet"
		} else if r.core.Loads() {
			why = "the objects of the role " + cfg.Role + " are still arriving"
		} else if told {
			why = "another process has the role " + cfg.Role
		}
		r.Close()
		return nil, fmt.Errorf("ai: connect: %s: %w", why, ctx.Err())
	}
	r.core.AwaitStart()
	r.loop.Post(r.core.Begin)
	r.loop.Post(r.beginRoutes)
	r.loop.Post(r.courier.Start)
	r.loop.Post(scores.Start)
	r.loop.Post(func() { services.begin(cfg.Guest) })
	if cfg.RestoreAtStart {
		r.loop.Post(func() {
			if !r.closed.Load() { // Close runs what was posted, also for a game that has failed to start
				r.core.Restore()
			}
		})
	}
	return r, nil
}

// report logs errors that nobody waits for. The level is error if the game or its operator has to do something. That is not
// so if the caller of a handler got the error as its answer, if the database is away, or if the link is lost, which is
// logged once and not for each handler that fails by it.
func (r *Repository) report(err error) {
	if undelivered, ok := errors.AsType[*courier.UndeliveredError](err); ok {
		r.logUndelivered(undelivered)
		return
	}

	h, level := new(repository.HandlerError), slog.LevelError
	switch {
	case aicore.IsMistake(err):
	case errors.Is(err, repository.ErrConcealed): // only the log has the details
		level = slog.LevelInfo
	case errors.Is(err, repository.ErrAnswered), errors.Is(err, wire.CodeLinkLost):
		level = slog.LevelDebug
	case errors.As(err, &h) && r.core != nil && r.core.Restores(): // it may have missed an object that Restore creates again
		level = slog.LevelInfo
	case errors.Is(err, aicore.ErrLate), errors.As(err, &h) && h.Tick && errors.Is(err, wire.CodeConflict):
		level = slog.LevelWarn
	case !wire.HasCode(err, passesByItself):
	case errors.As(err, &h) && h.Handler == aicore.RestoreName: // Restore is repeated
		level = slog.LevelDebug
	default:
		level = slog.LevelWarn
	}
	text := "ai: a background operation failed"
	switch {
	case errors.Is(err, aicore.ErrLate):
		text = "ai: the game loop is too slow"
	case !errors.As(err, &h):
	case h.Tick:
		text = "ai: a part of a tick failed"
	case errors.Is(err, aicore.ErrNotConfirmed):
		text = "ai: a handler's changes are applied, but not confirmed"
	default:
		text = "ai: a handler failed, and its changes were rolled back"
	}
	if errors.Is(err, do.ErrOverlooked) {
		text, level = "ai: likely mistake: this code has no effect", r.wrong()
	}
	if h.Recurs && level >= slog.LevelWarn && r.host == nil { // a test may expect each failure
		err = r.failures.admit(h, level, r.director.Now())
		if err == nil {
			return
		}
	}
	r.log.Log(context.Background(), level, text, repository.LogAttrs(err)...)
}

// wrong is the level for mistakes of the game's author.
func (r *Repository) wrong() slog.Level {
	if r.dev {
		return slog.LevelError
	}
	return slog.LevelWarn
}

// passesByItself is Code.Temporary without the failures of the database that an operator has to fix.
func passesByItself(c wire.Code) bool {
	return c.Temporary() && c != wire.CodeReadOnly && c != wire.CodeDiskFull && c != wire.CodeDBError
}

// wake returns a channel that receives when there are new messages; nil while the process is cut off.
func (r *Repository) wake() <-chan struct{} {
	if r.member == nil {
		return nil
	}
	return r.member.Wake()
}

// pull handles the messages that the director has routed here.
func (r *Repository) pull() {
	if r.member == nil {
		return
	}
	if _, err := r.member.Take(&r.batch); err != nil {
		if r.link.node != nil && (errors.Is(err, messagedirector.ErrEpochDead) || errors.Is(err, messagedirector.ErrCut)) {
			r.link.cutOff(r, err)
			return
		}
		if errors.Is(err, repository.ErrRestarted) {
			r.core.Away(r.loop.Now())
			r.join()
			r.core.Rejoin(r.loop.Now())
			return
		}
		r.core.Lost(err, r.loop.Now())
		return
	}
	r.handleBatch()
}

// flush sends the core's output. While the process is cut off, the output is dropped.
func (r *Repository) flush() {
	if out := r.core.TakeOutput(); len(out) > 0 && r.member != nil {
		r.member.Route(out)
	}
}

// Run drives the repository on this goroutine until ctx ends, or until it cannot continue, which is an error: the cluster's
// schema does not fit any more, say. After a lost link it joins again. At its end it runs the functions of OnStop, saves
// changed objects and leaves the cluster, which deletes the objects that this process runs unless Config.Keep is set.
func (r *Repository) Run(ctx context.Context) error {
	if r.watchdog.limit > 0 {
		return r.watchdog.guard(r, func() error { return r.run(ctx) })
	}
	return r.run(ctx)
}

func (r *Repository) run(ctx context.Context) error {
	var err error
	finish := func() {
		err = cmp.Or(r.core.Err(), err)
		r.Close()
	}
	if r.host != nil {
		r.host.Run(ctx, r.ended, func() {
			err = r.stop()
			r.leaveRole(context.Background())
			finish()
		})
		return err
	}
	defer r.watchdog.stop() // also if a handler ends this goroutine
	r.loop.Run(ctx)
	r.drainRoutes()
	if r.loop.Halted() {
		r.loop.Close() // the watchdog has done the rest
		return nil
	}
	err = r.stop()
	limited, cancel := context.WithTimeout(context.Background(), r.leaveTime())
	defer cancel()
	r.leaveRole(limited)
	finish()
	return err
}

// leaveRole finishes what this process has begun, while States keep new calls and events for the next process of its role.
func (r *Repository) leaveRole(ctx context.Context) {
	if r.ended() || r.member == nil {
		return
	}
	began := r.loop.Now()
	end := began + int64(r.leaveTime())
	r.core.LeaveRole(began)
	r.loop.Until(ctx, func() bool { return r.ended() || r.core.Left() || r.loop.Now() >= end })
}

// leaveTime is how long leaveRole may take if it begins now.
func (r *Repository) leaveTime() time.Duration {
	return max(lastCalls, r.deadline.Limit(r.Now(), aicore.MoveTime))
}

// ended reports whether the repository has ended.
func (r *Repository) ended() bool { return r.core.Err() != nil || r.closed.Load() }

// Poll handles everything that is due, once per frame on the game's own thread, which is then the loop. An error is final;
// after Close it is ErrClosed.
func (r *Repository) Poll() error {
	if !r.closed.Load() {
		r.loop.Poll()
	}
	if err := r.watchdog.err(r); err != nil {
		r.loop.Close()
		return err
	}
	if err := r.core.Err(); err != nil || !r.closed.Load() {
		return err
	}
	return ErrClosed
}

// Close ends the repository. It is called on the loop, also in a handler, or when nothing drives the repository. Run returns
// after it, and calls it by itself otherwise.
func (r *Repository) Close() {
	if r.closed.Swap(true) {
		return // a handler that ends because of it may call it again
	}
	r.routes.Close()
	r.loop.Close()
	r.watchdog.stop()
	r.link.close(r)
}

// Do runs fn as a handler. It can be called on any goroutine.
//
// If a handler calls it, it is part of that handler's transaction: fn runs when the transaction is applied, and never
// if it is undone. fn may assign to the objects that the handler has used, and wake the zones that it may: see
// https://github.com/otpd/otpd/blob/main/docs/games/handlers-in-depth.md#what-a-handler-starts.
func (r *Repository) Do(fn func(ctx context.Context) error) error {
	parent := context.Background()
	if !r.begun.Load() {
		parent = aicore.AtStart()
	}
	return r.core.StartTask(parent, fn, nil, true, r.loop.PostTask)
}

// DoThen is Do with a parent for the handler's context. When fn has returned, and its effects were sent or undone, done
// is called on the loop with the error. That matches context.Canceled if fn does not run because the calling handler
// was undone. If DoThen returns ErrClosed, done is not called. fn counts as a request of the game, which wakes any
// zone, unless ctx is derived from that of the calling handler.
func (r *Repository) DoThen(ctx context.Context, fn func(ctx context.Context) error, done func(err error)) error {
	return r.core.StartTask(ctx, fn, done, aicore.OfHandler(ctx), r.loop.Post)
}

// DoWait runs fn as a handler and waits until it has returned. It can be called on any goroutine but the loop's, where it
// would wait for itself: in dev mode that is ErrOnLoop. When it returns nil, fn's stored changes are on disk. While the
// database is away, it fails with [CodeAway] if there are any, and nothing is applied.
//
// If the error matches [CodeUnknown], the changes may have been applied, and may or may not survive a crash. That is so
// if ctx ends after fn has begun, or if the database does not answer in time.
func (r *Repository) DoWait(ctx context.Context, fn func(ctx context.Context) error) error {
	return r.loop.DoWait(ctx, fn)
}

// Channel returns the AI channel of this process.
func (r *Repository) Channel() do.Channel { return r.core.Channel() }

// Schema returns the cluster's schema.
func (r *Repository) Schema() *do.Schema { return r.core.Schema() }

// Now returns the world's time. Use it instead of time.Now for whatever expires or is charged: it never goes back, and
// in production it follows a jump of the machine's clock only when that has lasted five minutes.
func (r *Repository) Now() time.Time { return time.Unix(0, r.loop.Now()) }

// After runs fn as a handler once, d from now.
//
// The timer is part of the calling handler's transaction: if that is undone, it never fires. fn may assign to the
// objects that the handler has used.
//
// Use a timer for work that may be forgotten, such as respawning a coin. A timer is lost when the process ends. For a
// reward, send a durable message with [do.Message.SendAt] instead: it is stored with the handler's other changes, and
// takes effect exactly once. [To] has an example. See
// https://github.com/otpd/otpd/blob/main/docs/games/handlers.md#timers.
func (r *Repository) After(d time.Duration, fn func(ctx context.Context) error) *Timer {
	return r.core.After(d, fn)
}

// Every runs fn as a handler each d. Each run is atomic; for a game loop, use [Repository.Tick]. Missed runs are not repeated, and a run is
// left out while the one before is still waiting for its turn. Runs overlap only if fn itself waits, for a call or in Sleep.
func (r *Repository) Every(d time.Duration, fn func(ctx context.Context) error) *Timer {
	return r.core.Every(d, fn)
}

// Stop cancels a timer. If the calling handler is undone, the timer goes on.
func (r *Repository) Stop(t *Timer) { r.core.Stop(t) }

// View returns a copy of all objects, for tests and tools.
func (r *Repository) View() []ObjectView { return r.core.View() }

// ObjectView is as in package client: ID, Class, Location, Version, Visible, Owned, AI, Declared, Pending and Fields.
type ObjectView = repository.ObjectView
