package conform

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/cmd/otpd/internal/conform/game"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/rig/relay"
	"github.com/otpd/otpd/uberdog"
)

// gameVersion is the version that the daemon asks of clients.
const gameVersion = "1.0"

// creation is how an object of the game begins.
type creation struct {
	id     do.ID
	class  string
	at     do.Location
	values map[string]json.RawMessage
}

// world is the server side of one scenario: a daemon with the game's AI, and two relays that lead to it.
type world struct {
	dir     string
	log     logBuffer
	timeout time.Duration
	relays  []*network
	logic   logic
	heir    bool       // the daemon has a second agent, to which the second relay leads
	created []creation // repeated by each new daemon

	maps     bool                       // sessions can follow their avatars to the second agent
	attracts atomic.Pointer[do.Channel] // the AI that counts as running there; may be nil

	// Replaced by start.
	daemon   *daemon.Daemon // nil: stopped
	registry *do.Registry
	repo     *ai.Repository
	stopAIs  []func() error
	objects  map[do.ID]any // owned by the AI's loop
}

func (w *world) open(ctx context.Context, schema string) (err error) {
	if w.dir, err = os.MkdirTemp("", "otpd-conform"); err != nil {
		return err
	}
	for range 2 {
		r, err := newNetwork()
		if err != nil {
			return fmt.Errorf("relay: %w", err)
		}
		w.relays = append(w.relays, r)
	}
	return w.start(ctx, schema)
}

func (w *world) close() error {
	for _, r := range w.relays {
		r.Close()
	}
	return errors.Join(w.stop(), os.RemoveAll(w.dir))
}

// start starts a daemon that has the certificate of the one before and nothing else. The relays lead to it once the game is ready.
func (w *world) start(ctx context.Context, schema string) (err error) {
	if w.registry, err = serverRegistry(schema, &w.logic); err != nil {
		return err
	}
	old, _ := filepath.Glob(filepath.Join(w.dir, daemon.DatabaseFile+"*")) // the pattern is valid
	for _, path := range old {
		if err := os.Remove(path); err != nil {
			return err
		}
	}
	log := slog.New(slog.NewTextHandler(&w.log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	var hosted daemon.Hosted
	if w.heir {
		hosted.Heirs = []string{w.relays[0].Addr(), w.relays[1].Addr()}
	}
	bus := ""
	if w.maps {
		hosted.AIsAt = w.aisAt
		bus = "127.0.0.1:0" // sessions move only in a daemon with a bus
	}
	w.daemon, err = daemon.StartWith(ctx, daemon.Config{
		Listen: "127.0.0.1:0", Data: w.dir, Dev: true, Migrate: "auto", Version: gameVersion, World: "never",
		Partitions: 2, Shards: 1, Agents: max(1, len(hosted.Heirs)), Linger: time.Hour, // no session ends because the machine is slow
		Workers: 3, // the same on every machine
		Bus:     bus,

		Interests: "any", // the scenarios open the zones that they need, and a private parent gives the refusals
	}, log, hosted)
	if err != nil {
		return fmt.Errorf("daemon: %w", err)
	}
	if err := w.startAI(ctx, log); err != nil {
		return fmt.Errorf("game: %w", err)
	}
	addrs := w.daemon.Addrs()
	for i, r := range w.relays {
		r.Change(func(p *relay.Path) { p.To = addrs[i%len(addrs)].String() })
	}
	return nil
}

// aisAt is Hosted.AIsAt. An agent needs some AI in order to give sessions away.
func (w *world) aisAt(agent int) []do.Channel {
	if game := w.attracts.Load(); game != nil && agent == 1 {
		return []do.Channel{*game}
	}
	return []do.Channel{do.AI(do.WellKnown(1))}
}

func (w *world) startAI(ctx context.Context, log *slog.Logger) error {
	// With Keep, clients do not see the objects deleted just before the daemon stops.
	repo, err := ai.Connect(ctx, ai.Config{Director: w.daemon.Director(), Registry: w.registry, Name: "conform", Log: log, Timeout: w.timeout, Keep: true})
	if err != nil {
		return err
	}
	w.repo, w.logic.repo, w.objects = repo, repo, map[do.ID]any{}
	board := &boardUD{logic: &w.logic}
	w.objects[game.BoardID()] = board
	if err := errors.Join(uberdog.Serve(repo, game.GateID(), &gateUD{logic: &w.logic}), uberdog.Serve(repo, game.BoardID(), board)); err != nil {
		repo.Close()
		return err
	}
	w.run(repo)
	return repo.DoWait(ctx, func(ctx context.Context) error {
		for _, c := range w.created {
			if err := w.create(ctx, c); err != nil {
				return err
			}
		}
		return nil
	})
}

// run runs an AI until stop.
func (w *world) run(repo *ai.Repository) {
	running, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- repo.Run(running) }()
	w.stopAIs = append(w.stopAIs, func() error {
		cancel()
		if err := <-done; !errors.Is(err, context.Canceled) {
			return err
		}
		return nil
	})
}

func (w *world) stop() (err error) {
	for _, stop := range w.stopAIs {
		err = errors.Join(err, stop())
	}
	w.stopAIs = nil
	w.logic.release()
	if w.daemon != nil {
		err, w.daemon = errors.Join(err, w.daemon.Stop()), nil
	}
	for _, r := range w.relays {
		r.Change(func(p *relay.Path) { p.To = "" })
	}
	return err
}

// create creates an object. It is called in a handler of the AI.
func (w *world) create(ctx context.Context, c creation) error {
	b := binding.BehaviourFor(w.registry, c.class, do.SideAI)
	if b == nil {
		return fmt.Errorf("the game has no class %s", c.class)
	}
	in, err := b.New()
	if err != nil {
		return err
	}
	if err := game.Set(in.Target(), c.values); err != nil {
		return err
	}
	w.objects[c.id] = in.Target()
	return w.repo.CreateWait(ctx, in.Target(), ai.Place{ID: c.id, At: c.at})
}

// change runs a handler of the AI with one of its objects, and waits until its effects are applied.
func (w *world) change(ctx context.Context, id do.ID, f func(ctx context.Context, x any) error) error {
	return w.repo.DoWait(ctx, func(ctx context.Context) error {
		x, ok := w.objects[id]
		if !ok {
			return fmt.Errorf("the game has no object %s", id)
		}
		if id != game.BoardID() {
			if err := w.repo.Change(game.Object(x)); err != nil {
				return err
			}
		}
		return f(ctx, x)
	})
}

// session returns the session that logged in last.
func (w *world) session() ai.Session { return w.repo.Session(w.logic.player()) }
