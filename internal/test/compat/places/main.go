// Command places is a game with persistent objects and zones that sleep, as its author wrote it for the release
// 4a34e5bb: see package compat. When a change breaks it, mend the change and not the game.
//
//	places look JOIN-URL    keeps the far zone awake until it is told to end
//	places FLAGS            is server.Main, with the flags -next and -broken
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/server"
)

// The game keeps the near zone awake. The far zone is generated with it, and then goes to sleep.
const (
	near do.Zone = 1
	far  do.Zone = 2
)

func landID() do.ID { return do.WellKnown(2000) }

// Land is the root of the world.
type Land struct {
	do.Object `do:"paged=1s"`
}

// Crate stands on the land, or in another crate.
type Crate struct {
	do.Object `do:"persistent"`
	Label     string `do:"required,db,broadcast,max=24"`
	Warmth    int32  `do:"required,broadcast"` // is lost when the zone sleeps, but not at a restart
}

// LandAI is the land as the game sees it.
type LandAI struct {
	Land
	game *game
}

// OnZoneGenerate puts a crate into the zone, and another one into that.
func (l *LandAI) OnZoneGenerate(zone do.Zone) error {
	fmt.Println("generated zone", zone)

	outer := &Crate{Label: fmt.Sprint("outer ", zone), Warmth: 7}
	if err := l.game.repo.Create(outer, do.Location{Parent: landID(), Zone: zone}); err != nil {
		return err
	}

	inner := &Crate{Label: fmt.Sprint("inner ", zone), Warmth: 8}
	return l.game.repo.Create(inner, do.Location{Parent: outer.ID(), Zone: 1})
}

// nextClass returns the class that a later release of the game adds, by the value of -next.
func nextClass(next string) any {
	switch next {
	case "table":
		type Sign struct {
			do.Object
			Text string `do:"required,db"`
		}
		return Sign{}
	case "memory":
		type Sign struct {
			do.Object
			Text string `do:"required"`
		}
		return Sign{}
	case "keyword": // only a build that has this made-up keyword can register the class
		type Sign struct {
			do.Object
			Text string `do:"required,broadcast,trial"`
		}
		return Sign{}
	}
	return nil
}

type game struct {
	repo   *ai.Repository
	next   string
	broken bool
}

func (g *game) classes(r *do.Registry) error {
	err := errors.Join(r.Class(Land{}), r.Class(Crate{}), r.Behave(func() *LandAI { return &LandAI{game: g} }))
	if err != nil || g.next == "" {
		return err
	}
	return r.Class(nextClass(g.next))
}

func (g *game) start(repo *ai.Repository) error {
	if g.broken {
		return errors.New("the shop's key is missing")
	}
	g.repo = repo
	return nil
}

func (g *game) restore(ctx context.Context, repo *ai.Repository) error {
	if ai.Find[Land](repo, landID()) == nil {
		fmt.Println("a new land")
		if err := repo.CreateWait(ctx, &LandAI{game: g}, ai.Place{ID: landID()}); err != nil {
			return err
		}
		if err := repo.WakeZones(ctx, landID(), near, far); err != nil {
			return err
		}
	}

	interest, err := repo.AddInterest(landID(), near)
	if err != nil {
		return err
	}

	// An AI of 0.4.0 closes its interests if the daemon is away for 3 s, as it may be on a busy machine.
	repo.Every(200*time.Millisecond, func(context.Context) error {
		if _, closed := interest.Done(); !errors.Is(closed, ai.CodeAsleep) {
			return nil
		}

		again, err := repo.AddInterest(landID(), near)
		if err == nil {
			interest = again
		}
		return err
	})

	fmt.Println("the land stands")
	return nil
}

func (g *game) look(url string) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()

	registry := do.NewRegistry()
	if err := g.classes(registry); err != nil {
		return err
	}
	repo, err := ai.Connect(ctx, ai.Config{URL: url, Registry: registry, Name: "look", Guest: true})
	if err != nil {
		return err
	}

	if _, err := repo.AddInterest(landID(), far); err != nil {
		repo.Close()
		return err
	}
	return repo.Run(ctx)
}

func main() {
	g := &game{}
	if len(os.Args) == 3 && os.Args[1] == "look" {
		if err := g.look(os.Args[2]); err != nil {
			fmt.Fprintln(os.Stderr, "places:", err)
			os.Exit(1)
		}
		return
	}

	flags := flag.NewFlagSet("places", flag.ContinueOnError)
	flags.StringVar(&g.next, "next", "", "be a later release, which adds a class: table, memory or keyword")
	flags.BoolVar(&g.broken, "broken", false, "fail in Start")
	server.Main(server.Game{Name: "places", Classes: g.classes, Start: g.start, Restore: g.restore, Flags: flags})
}
