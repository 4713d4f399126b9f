package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/internal/daemon/placement"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// Hosted is what a daemon has of a game in its own process. Every part is optional.
type Hosted struct {
	// Page answers, at the port for clients, all paths that are neither the daemon's nor those of a route.
	Page http.Handler
	// Tunnels is that of transport.WebConfig. otpd dev sets it, because it ignores the setting proxies.
	Tunnels bool
	// TimeOffset is added to the machine's clock. It needs a data directory from CopyForTravel.
	TimeOffset time.Duration
	// Schema has the game's classes. In dev mode it replaces a schema that contradicts it.
	Schema *do.Schema
	// Steps converts the game's data. It is called before the database is opened, once files and ports are checked.
	Steps func(ctx context.Context) error
	// ImpliedDev says that nobody has asked for dev mode: the program has chosen it because its settings are local.
	ImpliedDev bool
	// Sources has the settings that were given. With ImpliedDev, others may be inherited from production.
	Sources Sources
	// EndDev takes the AIs out of an implied dev mode. It is called before they run, if the data is of production.
	EndDev func()
	// ConfigFile is the file that the settings are from, for backups. It may be empty.
	ConfigFile string
	// Build and Guest are those of the game's ai.Config.
	Build string
	Guest bool
	// AIs has one for each role of the game that runs here.
	AIs []HostedAI
	// Heirs has an address for each agent, and makes the agents each other's heirs. So the conformance suite fails over without a cluster.
	Heirs []string
	// AIsAt, with Heirs, returns the AIs whose avatars draw sessions to an agent. It may be nil.
	AIsAt func(agent int) []do.Channel

	release wire.Program // set by StartWith; zero without a game
}

// HostedAI is one AI of a game in a daemon's process.
type HostedAI struct {
	// Role is its role, or empty.
	Role string
	// Name is what operators call one without a Role, and Pool says that it is the name of a pool.
	Name string
	Pool bool
	// Run runs it until ctx ends. It calls ready once it serves. If it returns earlier, the daemon ends, except
	// for an error before ready in a cluster: see pauseAfterFailure and pauseAfterHang.
	Run func(ctx context.Context, director *messagedirector.Director, ready func(ai.Measured)) error
	// Restartable says that Run may be called again, so the AI can give its role to the owner of the world: see nearOwner.
	Restartable bool
}

// runningAI is a HostedAI in one daemon.
type runningAI struct {
	HostedAI
	mover   aicore.Mover
	metrics atomic.Pointer[ai.Measured]        // nil: it does not serve
	yield   atomic.Pointer[context.CancelFunc] // has it give up its role; nil: it cannot now
	stuck   error                              // Set by runGame, and read when that has returned.
	hangs   int                                // that this daemon has outlived. Owned by nearOwner.

	lastHang time.Time // Owned by nearOwner.

	failure  atomic.Pointer[FailedStart] // nil: its last start has not failed
	failures atomic.Uint64               // of all its starts

	// For spread_roles.
	contested atomic.Bool   // the daemons know different classes
	requests  atomic.Uint64 // how often it has asked for the role
}

func (a *HostedAI) name() string { return cmp.Or(a.Role, a.Name) }

// roleSeparator is between the roles that a daemon announces on the bus.
const roleSeparator = "\n"

// roles returns the roles of the game as the daemon announces them.
func (h *Hosted) roles() string {
	var names []string
	for _, a := range h.AIs {
		names = append(names, a.Role)
	}
	return strings.Join(names, roleSeparator)
}

// gameMetrics returns the metrics of the AIs that serve in this process.
func (d *Daemon) gameMetrics() (all []ai.Metric) {
	for _, a := range d.ais {
		if m := a.metrics.Load(); m != nil {
			all = append(all, (*m).Metrics()...)
		}
	}
	return all
}

// gameFits returns an error if the cluster would refuse the game's classes, so that a daemon whose migration
// was forgotten neither joins a cluster nor takes the database over.
func (d *Daemon) gameFits(ctx context.Context) error {
	if d.ais == nil || d.game.Schema == nil || d.game.Guest || d.cfg.forgives() {
		return nil
	}
	record, err := d.backend.Schema(ctx)
	if err != nil {
		return err
	}
	schema := d.game.Schema
	if have, err := do.ParseSchema(record.Text); err == nil {
		schema = evolve.Grow(schema, have)
	}
	if err := d.checkSchema(ctx, schema); err != nil {
		return fmt.Errorf("game: %w", asRefusal(err))
	}
	return nil
}

// Crash ends one of the agents of Hosted.Heirs as the death of a daemon would.
func (d *Daemon) Crash(agent int) {
	for _, worker := range d.agents[agent].Workers() {
		worker.Abandon()
	}
}

// Followed returns how many sessions have followed their avatars to the agents of this daemon.
func (d *Daemon) Followed() (n uint64) {
	for _, a := range d.agents {
		n += a.Stats().Followed
	}
	return n
}

// StartWith is Start for a daemon with a game in its process.
func StartWith(ctx context.Context, cfg Config, log *slog.Logger, game Hosted) (*Daemon, error) {
	if game.AIs != nil && game.Schema != nil {
		game.release = aicore.ProgramOf(game.Schema, game.AIs[0].Role, game.Build)
	}
	return start(ctx, cfg, log, origin{game: game, schema: game.Schema})
}

// startGame runs the game between States and agents: it is there when the first player comes, and still hears the last one leave.
func (d *Daemon) startGame(ctx context.Context) error {
	ready := make(chan struct{}, len(d.ais))
	s, running := d.begin()
	running = aicore.WithLeaveDeadline(running, d.leaveDeadline)
	running, noteEnd := d.trackCleanStops(running)
	for _, a := range d.ais {
		d.serve(s, running, "game", func(ctx context.Context) error {
			err := d.runGame(ctx, a, sync.OnceFunc(func() { ready <- struct{}{} }))
			noteEnd(err == nil && a.stuck == nil)
			return err
		})
	}
	if d.cluster != nil { // another daemon may have the game's role, for as long as it lives
		if len(d.ais) > 0 {
			d.serve(s, running, "game", d.keepFailedRoles)
		}
		return nil
	}
	for range d.ais {
		select {
		case <-ready:
		case err := <-d.failed:
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// gameBlockTime is how long handlers may block a game's loop before its daemon is not ready.
const gameBlockTime = 10 * time.Second

// gameBlocked returns an error while the game in this process is stuck in a handler.
func (d *Daemon) gameBlocked() error {
	for _, m := range d.gameMetrics() {
		if m.Name == "otpd_ai_blocked_seconds" && m.Value >= gameBlockTime.Seconds() {
			return fmt.Errorf("a handler has blocked the game's loop for %.0f s: /debug/pprof/goroutine?debug=2 shows where", m.Value)
		}
	}
	return nil
}

// gameStopTime is how long a game may take to stop. Its routes have 3 s of it, and OnStop and its waiting handlers 5 s
// each.
const gameStopTime = 15 * time.Second

var errGameStuck = fmt.Errorf("the game has not stopped within %v, because a handler blocks its loop: the world was saved without that handler's changes", gameStopTime)

// runGame runs the game until ctx ends. It leaves one behind that does not stop then, so that a stuck handler does not cost the world.
func (d *Daemon) runGame(ctx context.Context, a *runningAI, ready func()) error {
	ended := make(chan error, 1)
	go func() { ended <- d.nearOwner(ctx, a, ready) }()
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
	}
	select {
	case err := <-ended:
		if errors.Is(err, ai.ErrHung) { // the daemon is ending already, and takes no other reason
			a.stuck, err = fmt.Errorf("game: %w", err), nil
		}
		return err
	case <-time.After(gameStopTime):
		a.stuck = errGameStuck
		if a.mover.Starting(d.director.Now()) > 0 {
			a.stuck = fmt.Errorf("the role %q has not stopped, because its Start has not returned", a.name())
		}
		return nil
	}
}

// awaitAgents waits until the agents have the schema of a game that is ready, and so let players in.
func (d *Daemon) awaitAgents(ctx context.Context) error {
	if d.ais == nil || d.cluster != nil {
		return nil
	}
	look := time.Tick(time.Millisecond)
	for _, a := range d.agents {
		for !a.Ready() || a.Schema() == nil {
			select {
			case <-look:
			case err := <-d.failed:
				return err
			case <-ctx.Done():
				return ctx.Err()
			}
		}
	}
	return nil
}

// How a game that runs in the daemons of a cluster stays with the owner of its world. Elsewhere each call would cost another round trip.
//
// A waiting game asks for its role once a second, and says how near its daemon is to shard 0. That decides between equal releases when
// the role is free. If it is not, the owner asks the daemon that has it to give it up, which only a
// Restartable game does. With spread_roles, the leader moves roles instead: see spreader.

// settleAsks is how often in a row a game asks for its role at the owner before the role is moved. By then the State knows where it waits.
const settleAsks = 3

var errKeepsRole = errors.New("the game here does not give up its role")

// nearOwner runs the game until ctx ends. After it has given up its role, or failed, it waits for it again.
func (d *Daemon) nearOwner(ctx context.Context, a *runningAI, ready func()) error {
	for {
		yielded, err := d.runTurn(ctx, a, ready)
		switch served := a.metrics.Load() != nil; {
		case ctx.Err() != nil:
			return err
		case errors.Is(err, ai.ErrHung):
			if d.cluster == nil || !d.reportHang(ctx, a) {
				return err
			}
			d.pauseAfterHang(ctx, a, err)
		case yielded:
			if a.metrics.Store(nil); err != nil {
				d.log.Warn("the game has given up its role with an error", "err", err)
			}
		case err != nil && !served && d.cluster != nil:
			d.pauseAfterFailure(ctx, a, err)
		default:
			return err
		}

		if ctx.Err() != nil {
			return nil
		}
	}
}

// runTurn runs the game once, and reports whether it was told to stop.
func (d *Daemon) runTurn(ctx context.Context, a *runningAI, ready func()) (yielded bool, err error) {
	var attracting sync.WaitGroup
	defer attracting.Wait()
	turn, yield := context.WithCancel(aicore.WithMover(ctx, &a.mover))
	defer yield()
	defer a.yield.Store(nil)

	if c := d.cluster; c != nil {
		asks := make(chan placement.Nearness, 1)
		turn = aicore.WithRank(aicore.WithTrial(turn), func(release string) string {
			a.requests.Add(1)
			near := c.nearness()
			select {
			case asks <- near:
			default:
			}
			return d.bids.rank(a, release, near)
		})
		if !d.cfg.SpreadRoles {
			attracting.Go(func() { c.attractRole(turn, a.Role, asks) })
		}
	}

	err = a.Run(turn, d.director, func(m ai.Measured) {
		if a.metrics.Store(&m); a.Restartable {
			a.yield.Store(&yield)
		}
		d.bids.started(a)
		if a.failure.Swap(nil) != nil {
			d.log.Info("a role that had failed has started", "role", a.name())
		}
		d.holdReadiness(turn, m)
		ready()
	})
	return turn.Err() != nil, err
}

// yield has an AI stop as it does at a shutdown, which frees its role.
func (d *Daemon) yield(role string) error {
	var yield *context.CancelFunc
	if i := slices.IndexFunc(d.ais, func(a *runningAI) bool { return a.Role == role }); i >= 0 {
		yield = d.ais[i].yield.Swap(nil)
	}
	if yield == nil {
		return errKeepsRole
	}
	d.log.Info("the game's role moves to the daemon that owns the world; this one becomes a standby", "role", role)
	(*yield)()
	return nil
}

func (c *cluster) nearness() placement.Nearness {
	switch daemons, _ := c.d.node.Daemons(); {
	case slices.Contains(daemons[0].Hosts, 0):
		return placement.AtOwner
	case slices.Contains(daemons[0].Standbys, 0):
		return placement.AtStandby
	}
	return placement.Elsewhere
}

// attractRole has the role moved here while the game waits for it at the owner. asks has the nearness of each of its requests.
func (c *cluster) attractRole(ctx context.Context, role string, asks <-chan placement.Nearness) {
	for count, patience := 0, settleAsks; ; {
		select {
		case near := <-asks:
			if count++; near != placement.AtOwner {
				count = 0
			}
		case <-ctx.Done():
			return
		}
		if count < patience {
			continue
		}

		c.d.bids.abandon(role) // an earlier move has come to nothing
		if c.askForRole(ctx, role) {
			count, patience = 0, 4*patience // if it goes elsewhere all the same, it must not go round and round
		}
	}
}

// askForRole asks the daemon that has the game's role to give it up, if it would come here. It reports whether that one may have.
func (c *cluster) askForRole(ctx context.Context, role string) bool {
	d := c.d
	newer := func(p messagedirector.PeerStats) bool {
		return slices.Contains(strings.Split(p.Role, roleSeparator), role) && p.Program.Rank > d.game.release.Rank
	}
	switch {
	case len(c.placer.shards) > 1: // no daemon is near all objects
		return false
	case d.draining.Load() != nil, c.pinger.silence() >= placement.DoubtTime: // a game may need the database to start
		return false
	case slices.ContainsFunc(d.director.Stats().Peers, newer):
		return false
	}
	holders, _ := d.director.Subscribers(aicore.RoleChannel(role))
	daemons, _ := d.node.Daemons()
	i := slices.IndexFunc(daemons, func(o messagedirector.DaemonInfo) bool { return slices.Contains(holders, o.ID) })
	if i < 0 { // a process of its own has it, which would have to exit
		return false
	}
	if !d.bids.choose(role) {
		return false
	}

	ctx, cancel := context.WithTimeout(ctx, statusTime)
	defer cancel()
	var done result
	if err := d.node.Ask(ctx, daemons[i].ID, order{Yield: true, Role: role}, &done); err == nil && done.Error != "" {
		d.bids.abandon(role)
		return false
	}
	return true
}
