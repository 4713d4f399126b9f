// Command roles puts a cluster together from the packages of the roles, as a tool of somebody else's may have done it with
// the released commit: see package compat. When a change breaks it, mend the change.
//
// It runs a director, the database role on a SQLite file, two state servers, an AI, and the core of a client agent, to which
// it speaks as a client. It ends with status 0 if the client saw what the AI made.
package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

// Lamp is all that there is.
type Lamp struct {
	do.Object
	On bool `do:"required,broadcast"`
}

const partitions = 2

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := run(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "roles:", err)
		os.Exit(1)
	}
	fmt.Println("the client saw the lamp")
}

func run(ctx context.Context) error {
	dir, err := os.MkdirTemp("", "roles-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	director, err := messagedirector.New(messagedirector.Config{Log: slog.Default()})
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	serve := func(role func(context.Context) error) {
		go func() {
			if err := role(ctx); err != nil {
				stop(err)
			}
		}()
	}
	backend, err := sqldb.Open(ctx, "sqlite:"+filepath.Join(dir, "rows.db"))
	if err != nil {
		return err
	}
	defer backend.Close()
	opening, err := database.Begin(ctx, backend, database.Cluster{ID: id(1), Partitions: partitions, Created: time.Now()})
	if err != nil {
		return err
	}
	db, err := database.NewServer(director, backend, database.ServerConfig{State: database.Config{Partitions: partitions}, Log: slog.Default()})
	if err != nil {
		return err
	}
	serve(db.Run)
	for i, mine := range [][]do.Partition{{0, 1}, {2}} {
		cfg := stateserver.Config{Instance: id(uint64(2 + i)), Epoch: opening.Epoch, Partitions: mine}
		s, err := stateserver.NewServer(cfg, director.Join("state"), stateserver.Options{Log: slog.Default()})
		if err != nil {
			return err
		}
		serve(s.Run)
	}
	game, err := light(ctx, director)
	if err != nil {
		return err
	}
	serve(game.Run)
	return errors.Join(look(ctx, director, game), context.Cause(ctx))
}

// light is an AI that has made a lamp.
func light(ctx context.Context, d *messagedirector.Director) (*ai.Repository, error) {
	registry := do.NewRegistry()
	if err := registry.Class(Lamp{}); err != nil {
		return nil, err
	}
	game, err := ai.Connect(ctx, ai.Config{Director: d, Registry: registry, Name: "game"})
	if err != nil {
		return nil, err
	}
	root, lamp := do.New[Lamp](), do.New[Lamp]()
	lamp.On = true
	return game, errors.Join(game.CreateAs(root, ai.Place{ID: street.Parent}), game.Create(lamp, street))
}

// street is where the lamp stands.
var street = do.Location{Parent: do.WellKnown(9), Zone: 3}

// agent is the core of a client agent, and its only client, which reads what it is sent at once.
type agent struct {
	core    *clientagent.State
	part    *messagedirector.Participant
	out     wire.Outbox
	session do.ID
	opened  uint64 // sessions
}

// look comes in as a client, again until the agent has the schema, and waits for the lamp.
func look(ctx context.Context, d *messagedirector.Director, game *ai.Repository) error {
	core, err := clientagent.New(clientagent.Config{Instance: id(5)})
	if err != nil {
		return err
	}
	a := &agent{core: core, part: d.Join("agent")}
	defer a.part.Leave()
	core.Start(&a.out)
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	var batch []wire.Message
	for {
		select {
		case <-ctx.Done():
			return fmt.Errorf("the client saw no lamp: %w", context.Cause(ctx))
		case <-tick.C:
			batch = append(batch[:0], wire.Message{Body: &wire.Tick{Unix: d.Now().UnixNano()}})
		case <-a.part.Inbox().Wake():
			if _, err := a.part.Inbox().Take(&batch); err != nil {
				return err
			}
		}
		a.step(batch...)
		if a.session.IsZero() {
			a.hello(game.Schema())
		}
		frames, err := a.frames()
		if err != nil {
			return err
		}
		for _, f := range frames {
			if seen, err := a.hear(f, game); seen || err != nil {
				return err
			}
		}
	}
}

// step gives the core its messages, and the cluster what they cause. Whom the core refuses something hears it from the core.
func (a *agent) step(batch ...wire.Message) {
	for _, m := range batch {
		if err := a.core.Step(m, &a.out); err != nil {
			slog.Info("refused", "err", err)
		}
	}
	a.part.Route(a.out.Messages)
	a.out.Reset()
}

// say is what the client sends.
func (a *agent) say(f wire.Frame) {
	a.step(wire.Message{Body: &wire.SessionFrames{Session: a.session, Bytes: wire.AppendFrame(nil, f)}})
}

func (a *agent) hello(s *do.Schema) {
	a.opened++
	a.session = id(100 + a.opened)
	opened := &wire.SessionOpened{Session: a.session, Remote: "192.0.2.1:5", Local: "192.0.2.2:6"}
	fingerprint := s.Fingerprint()
	a.step(wire.Message{Body: opened})
	a.say(&wire.ClientHello{Schema: fingerprint[:]})
}

// frames is what the client receives.
func (a *agent) frames() (frames []wire.Frame, err error) {
	a.core.Flush(func(o *clientagent.Out) {
		for b := o.Stream; len(b) > 0 && err == nil; {
			var f wire.Frame
			var n int
			f, n, err = wire.NextFrame(b)
			frames, b = append(frames, f), b[n:]
		}
	})
	return frames, err
}

// hear does what the client does when it hears something. seen: it was the lamp.
func (a *agent) hear(f wire.Frame, game *ai.Repository) (seen bool, err error) {
	switch f := f.(type) {
	case *wire.ClientWelcome:
		session := do.Session(a.session)
		return false, game.Do(func(ctx context.Context) error { return game.Session(session).Establish(ctx) })
	case *wire.ClientState:
		if f.State == wire.StateEstablished {
			a.say(&wire.ClientAddInterest{Handle: 1, Context: 1, Parent: street.Parent, Zones: []do.Zone{street.Zone}})
		}
	case *wire.ClientEnter:
		return true, nil
	case *wire.ClientEject:
		a.session = do.ID{}
		if f.Reason != wire.ReasonNotReady {
			return false, fmt.Errorf("sent away: %s: %s", f.Reason, f.Text)
		}
	}
	return false, nil
}

// id is an id of this process; nothing else has such a small random part.
func id(n uint64) do.ID { return do.NewID(0, time.Now().UnixMilli(), n) }
