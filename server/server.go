package server

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"log/slog"
	"net/http"
	"runtime/debug"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/web/devlink"
	"github.com/otpd/otpd/messagedirector"
)

// ErrConfig is wrapped by every error about a flag, a setting or a Game.
var ErrConfig = daemon.ErrConfig

// Server is a whole server that runs in this process. Its methods can be called on any goroutine.
type Server struct{ d *daemon.Daemon }

// Start starts a whole server, for a program that handles signals itself, or for a test. flags are those of otpd run, such as
// "--listen=127.0.0.1:0"; the environment and otpd.yaml apply, too. ctx limits only the start. When Start returns, players can connect.
// After an error nothing runs.
func Start(ctx context.Context, game Game, flags ...string) (*Server, error) {
	if err := refuseHidingFlags(game.Flags); err != nil {
		return nil, err
	}
	o, err := parse(game, flags)
	if err != nil {
		return nil, err
	}
	if o.Join != "" || o.PrintSchema {
		return nil, fmt.Errorf("server.Start starts a whole server: --join, OTPD_JOIN and --print-schema are for server.Main: %w", ErrConfig)
	}
	log := o.logger()
	o.warnOfHiddenFlags(log)
	d, err := start(ctx, game, o, log)
	if err != nil {
		return nil, err
	}
	if !d.AwaitWorld(ctx) {
		return nil, errors.Join(ctx.Err(), d.Stop())
	}
	return &Server{d}, nil
}

func start(ctx context.Context, game Game, o *options, log *slog.Logger) (*daemon.Daemon, error) {
	hosted, registry, err := game.hosted(ai.Config{Log: log, Dev: o.Settings.Dev}, o.AIRoles)
	if err != nil {
		return nil, err
	}
	hosted.ImpliedDev = o.impliedDev
	hosted.Sources = o.sources
	hosted.ConfigFile = o.ConfigFile
	hosted.Steps = func(ctx context.Context) error { return runSteps(ctx, registry, o.config(), log) }
	return daemon.StartWith(ctx, o.config(), log, hosted)
}

// Addr returns host:port where clients connect, and where the page is.
func (s *Server) Addr() string { return near(s.d.Addrs()[0].String()) }

// Pin returns the SHA-256 by which client.Pinned recognises a self-signed certificate.
func (s *Server) Pin() [32]byte { return s.d.Pin() }

// AdminAddr returns host:port of the admin port, or "" if there is none.
func (s *Server) AdminAddr() string { return s.d.AdminAddr() }

// JoinURL returns the URL, with its credential, by which other AI processes join, or "" if the bus is off.
func (s *Server) JoinURL() string { return s.d.JoinURL() }

// Stop ends sessions, game and daemon in order, and returns when everything is saved. It waits 15 s for a handler that blocks the game's loop,
// then saves the world without that handler's changes, and returns an error. So a handler stops the server with go s.Stop().
// Handlers that are waiting get up to 5 s to finish, within the setting drain; those of players before sessions end.
// Changes that the database has not taken after 5 s go into the world file. If there is none, they are lost, which is an error, too.
func (s *Server) Stop() error { return s.d.Stop() }

// Wait returns when the server has ended: nil after Stop or a drain, else the reason.
func (s *Server) Wait() error { return s.d.Wait() }

// Game describes a game's server program. Name and Classes are required. The zero Game is a daemon without a game, as otpd run starts it.
type Game struct {
	// Name appears in logs, and is the game's role: the world's objects stay while the program restarts or is updated.
	Name string
	// Classes registers classes, UberDOGs, behaviours, and the steps of package migrate.
	Classes func(r *do.Registry) error
	// Start runs after the program has joined and before any handler. It serves UberDOGs and starts ticks, and cannot wait for answers.
	// Its error ends the program, except for a daemon of a cluster, which gives the role back and goes on.
	Start func(repo *ai.Repository) error
	// Restore is a handler that creates what is missing from the world. It runs after Start, and again when objects were lost with a
	// daemon. A single whole server lets players in when its first run has returned. If it fails, the error is logged and it is repeated after a pause.
	Restore func(ctx context.Context, repo *ai.Repository) error
	// Page has the files that a whole server, and otpd dev, serve at its port for clients, beside /otpd.js. index.html is the page at /.
	Page fs.FS
	// WrapPage puts a handler in front of the one that serves Page, to set headers or to answer for missing files.
	// It is called once, before Start. The handler gets the requests for pages and files that neither otpd nor a
	// route takes, each on its own goroutine. See https://github.com/otpd/otpd/blob/main/docs/games/web.md.
	WrapPage func(files http.Handler) http.Handler
	// Flags are the game's own flags. They are parsed before Classes is called. One that has the name of a flag of otpd
	// hides that flag, and each start warns of it. The names data and db are refused.
	Flags *flag.FlagSet
	// AI has further settings. Its Registry, Restore, URL, Director and Log are set by this package.
	AI ai.Config
	// Restartable says that Start may run again in the same process, with a new Repository, after the last one has stopped. In a cluster
	// of whole servers, the role then follows the world's shard to its daemon, which saves each call a round trip.
	// With the setting spread_roles, several such roles are spread over the daemons instead. A daemon of a cluster
	// also tries such a role again after Start has failed.
	Restartable bool
	// OtherRoles are further games of the same program, such as one for each map. Each has its own Name, repository and loop, so they run on
	// several cores, and must not share variables. All register the same classes. Only the first Game has Page, Flags and OtherRoles.
	// A process runs all roles, or those that the flag --ai-roles names. If one of them fails, all stop,
	// except as Start says.
	OtherRoles []Game
}

// Run runs only the game, with its OtherRoles, until ctx ends. cfg says where it joins: only its URL, Director, Name, Log and Dev are used. In a test, otpdtest's
// context says it:
//
//	world.Start("game", func(ctx context.Context) error { return game.Run(ctx, ai.Config{}) })
func (g Game) Run(ctx context.Context, cfg ai.Config) error {
	roles, err := g.roles("")
	if err != nil {
		return err
	}
	return runRoles(ctx, roles, cfg, func(ai.Measured, bool) {})
}

func (g Game) isZero() bool {
	return g.Name == "" && g.Classes == nil && g.Start == nil && g.Restore == nil && g.OtherRoles == nil
}

// roleName is the game's role. A game with a fixed Instance has none.
func (g Game) roleName() string {
	if !g.AI.Instance.IsZero() {
		return g.AI.Role
	}
	return cmp.Or(g.AI.Role, g.Name)
}

func (g Game) registry() (*do.Registry, error) {
	if g.Name == "" || g.Classes == nil {
		return nil, fmt.Errorf("a server.Game needs Name and Classes: %w", ErrConfig)
	}
	if g.WrapPage != nil && g.Page == nil {
		return nil, fmt.Errorf("a server.Game with WrapPage needs a Page: %w", ErrConfig)
	}
	r := do.NewRegistry()
	if err := g.Classes(r); err != nil {
		return nil, fmt.Errorf("register classes: %w", err)
	}
	return r, nil
}

// debugGrace is how long a role's objects wait under otpd dev. To the daemon, a game at a breakpoint looks dead, and
// sessions would end with their avatars.
const debugGrace = 24 * time.Hour

func (r role) run(ctx context.Context, at ai.Config, ready func(ai.Measured)) error {
	if r.several && at.Log != nil {
		at.Log = at.Log.With("game", r.Name)
	}
	cfg := r.AI
	cfg.Registry, cfg.URL, cfg.Director, cfg.Log, cfg.Dev = r.classes, at.URL, at.Director, at.Log, cfg.Dev || at.Dev
	cfg.Name, cfg.RestoreAtStart = cmp.Or(at.Name, cfg.Name, r.Name), true
	cfg.Restore = func(ctx context.Context, repo *ai.Repository) error {
		_, _ = repo.IsActive(ctx, do.WellKnown(1)) // any answer shows that the cluster has heard what Start did
		if r.Restore == nil {
			return nil
		}
		return r.Restore(ctx, repo)
	}
	cfg.Role = r.roleName()
	if devlink.Active() && cfg.Grace >= 0 {
		cfg.Grace = max(cfg.Grace, debugGrace)
	}
	var repo *ai.Repository
	repo, err := ai.Connect(repository.WithRestored(ctx, func() { ready(r.metrics(repo)) }), cfg)
	if err != nil {
		if ctx.Err() != nil && errors.Is(err, ctx.Err()) { // told to end while it waited for its role
			return nil
		}
		return err
	}
	if r.Start != nil {
		if err := r.Start(repo); err != nil {
			repo.Close()
			return fmt.Errorf("start: %w", err)
		}
	}
	return repo.Run(ctx)
}

// hosted returns the game as a daemon runs it, and its registry, which is nil for the zero Game. list is that of --ai-roles.
func (g Game) hosted(cfg ai.Config, list string) (h daemon.Hosted, _ *do.Registry, _ error) {
	page, err := g.pageHandler(cfg.Log)
	if err != nil {
		return h, nil, err
	}
	h.Page = page

	if g.isZero() {
		return h, nil, nil
	}
	roles, err := g.roles(list)
	if err != nil {
		return h, nil, err
	}
	h.Schema, h.Build, h.Guest = roles[0].classes.Schema(), g.AI.Build, g.AI.Guest
	h.EndDev = func() { cfg.Dev = false }
	for _, r := range roles {
		r.Start = withoutPanic(r.Start)
		run := func(ctx context.Context, director *messagedirector.Director, ready func(ai.Measured)) error {
			return r.named(r.run(ctx, ai.Config{Director: director, Log: cfg.Log, Dev: cfg.Dev}, ready))
		}
		name := cmp.Or(r.AI.Role, r.Name)
		hosted := daemon.HostedAI{Name: name, Pool: r.AI.Pool, Run: run, Restartable: r.Restartable}
		if !r.AI.Pool { // a pool runs in every daemon, so there is no role to move or to wait for
			hosted.Role = r.roleName()
		}
		h.AIs = append(h.AIs, hosted)
	}
	return h, roles[0].classes, nil
}

// withoutPanic makes an error of a panic in a game's Start, which may be nil. The daemon in the same process has loaded
// the saved world by then, and saves it again only if it ends in order.
func withoutPanic(start func(*ai.Repository) error) func(*ai.Repository) error {
	if start == nil {
		return nil
	}

	return func(repo *ai.Repository) (err error) {
		defer func() {
			if value := recover(); value != nil {
				err = fmt.Errorf("panic: %v\n\n%s", value, debug.Stack())
			}
		}()
		return start(repo)
	}
}
