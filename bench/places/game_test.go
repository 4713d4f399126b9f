// Package places measures a large stored world: see docs/development/testing.md for the commands. The server is a process of its own,
// so that its CPU time and memory are not those of the clients. Everything stays on loopback.
package places

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"runtime"
	"slices"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/sys/cputime"
	"github.com/otpd/otpd/server"
	"github.com/otpd/otpd/uberdog"
)

const (
	cellEdge  = 32 // metres
	walkSpeed = 5  // metres per second
	walkRate  = 20 // inputs per second
)

var landID, doorID = do.WellKnown(1), do.WellKnown(2)

// gridOf returns a square map on which a player sees nine cells. Zones from side*side on are no cells.
func gridOf(side int) do.Grid {
	return do.Grid{Cols: int32(side), Rows: int32(side), Cell: cellEdge, Radius: 1, Hysteresis: 1}
}

type Land struct {
	do.Object `do:"paged=10s"`
	Cells     do.Grid `do:"required,broadcast,grid"`
}

type Spot struct{ X, Y float32 }

// Placed is what the four classes of things have in common.
type Placed struct {
	do.Object `do:"persistent"`
	Pos       Spot  `do:"required,db,broadcast,position"`
	Wood      int32 `do:"required,db,broadcast"`
}

type (
	Tree  struct{ Placed }
	Wall  struct{ Placed }
	Chest struct{ Placed }
	Crop  struct{ Placed }
)

type Walker struct {
	do.Object `do:"persistent,aimove"`
	Account   do.ID                    `do:"required,db"`
	Wood      int32                    `do:"required,db,ownrecv"`
	Built     int32                    `do:"required,db,ownrecv"`
	Body      Body                     `do:"required,db,save=10s,broadcast,position,predicted"`
	Stick     do.Input[Spot]           `do:"rate=20"` // a direction
	Act       do.Call[string, nothing] `do:"ownsend"`
}

type Body struct {
	X, Y  float32
	Input uint32
}

type nothing = struct{}

type Door struct {
	do.Object
	Enter  do.Call[Spot, nothing]    `do:"clsend,timeout=2m"`
	Ping   do.Call[nothing, nothing] `do:"clsend"`
	ActAll do.Call[string, nothing]  `do:"clsend"`            // each walker acts, in a handler of its own
	Count  do.Call[nothing, Counts]  `do:"clsend"`            // since the server's start
	Weigh  do.Call[nothing, Weight]  `do:"clsend,timeout=2m"` // after a garbage collection
	Writes do.Call[nothing, uint64]  `do:"clsend,timeout=2m"` // of all rows of walkers, ever
}

type Counts struct {
	CPU         time.Duration
	Steps       int64
	Wakes       int64
	Seen, Ready int64 // cells that have come into a walker's view, and those of them that were awake
}

type Weight struct{ Heap, Resident, Zones uint64 }

// DoorUD has the state of the game.
type DoorUD struct {
	Door
	repo    *ai.Repository
	side    int
	counts  Counts
	awake   map[do.Zone]bool
	walkers []do.ID
}

type LandAI struct {
	Land
	game *DoorUD
}

type WalkerAI struct {
	Walker
	game *DoorUD
	wall do.ID // the last one that it has built
}

func placesClasses(r *do.Registry) error {
	return errors.Join(r.Class(Land{}), r.Class(Tree{}), r.Class(Wall{}), r.Class(Chest{}), r.Class(Crop{}), r.Class(Walker{}),
		r.UberDOG(doorID, Door{}, true))
}

func placesGame() server.Game {
	d, flags := &DoorUD{awake: map[do.Zone]bool{}}, flag.NewFlagSet("", flag.ContinueOnError)
	flags.IntVar(&d.side, "side", 0, "of the map, in cells")
	return server.Game{
		Name: "places", Flags: flags,
		Classes: func(r *do.Registry) error {
			return errors.Join(placesClasses(r), r.Behave(func() *DoorUD { return new(DoorUD) }),
				r.Behave(func() *LandAI { return &LandAI{game: d} }), r.Behave(func() *WalkerAI { return &WalkerAI{game: d} }))
		},
		Start: func(repo *ai.Repository) error { d.repo = repo; return uberdog.Serve(repo, doorID, d) },
		Restore: func(ctx context.Context, repo *ai.Repository) error {
			return repo.CreateWait(ctx, &LandAI{Land{Cells: gridOf(d.side)}, d}, ai.Place{ID: landID})
		},
	}
}

func (l *LandAI) OnZoneWake(z do.Zone) {
	l.game.awake[z] = true
	l.game.counts.Wakes++
}

func (l *LandAI) OnZoneSleep(z do.Zone) { delete(l.game.awake, z) }

// OnEnter stores a walker and activates it, as a first login does.
func (d *DoorUD) OnEnter(ctx context.Context, at Spot) (nothing, error) {
	session := d.repo.Session(ai.CallerOf(ctx).Channel)
	zone, _ := gridOf(d.side).ZoneAt(float64(at.X), float64(at.Y))
	place := ai.Place{At: do.Location{Parent: landID, Zone: zone}, Owner: session.Channel()}
	if err := session.Establish(ctx); err != nil {
		return nothing{}, err
	}
	id, err := d.repo.CreateStored(ctx, &Walker{Body: Body{X: at.X, Y: at.Y}}, place)
	if err == nil {
		_, err = d.repo.Activate(ctx, id, place)
	}
	if err != nil {
		return nothing{}, err
	}
	d.walkers = append(d.walkers, id)
	return nothing{}, session.AddObject(ctx, id)
}

func (d *DoorUD) OnPing(nothing) (nothing, error) { return nothing{}, nil }

func (d *DoorUD) OnActAll(ctx context.Context, deed string) (_ nothing, err error) {
	return nothing{}, d.repo.Elsewhere(ctx, "all act", func(done func(error)) {
		left := len(d.walkers)
		for _, id := range d.walkers {
			act := func(context.Context) error { _, err := ai.Find[WalkerAI](d.repo, id).OnAct(deed); return err }
			ended := func(failed error) {
				if err, left = errors.Join(err, failed), left-1; left == 0 {
					done(err)
				}
			}
			if failed := d.repo.DoThen(context.Background(), act, ended); failed != nil {
				ended(failed)
			}
		}
	})
}

func (d *DoorUD) OnCount(nothing) (Counts, error) {
	d.counts.CPU = cputime.Used()
	return d.counts, nil
}

func (d *DoorUD) OnWeigh(ctx context.Context, _ nothing) (Weight, error) {
	var m runtime.MemStats
	err := d.repo.Offload(ctx, "collect garbage", func() error { runtime.GC(); runtime.ReadMemStats(&m); return nil })
	return Weight{m.HeapAlloc, cputime.Resident("self"), uint64(len(d.awake))}, err
}

func (d *DoorUD) OnWrites(ctx context.Context, _ nothing) (writes uint64, _ error) {
	for row, err := range ai.List[Walker](ctx, d.repo) {
		if err != nil {
			return 0, err
		}
		writes += row.Version
	}
	return writes, nil
}

// OnStick makes a step. The agent learns of a new cell after this handler, so a cell that wakes in between counts as late.
func (w *WalkerAI) OnStick(way Spot) {
	w.Body.X += way.X * walkSpeed / walkRate
	w.Body.Y += way.Y * walkSpeed / walkRate
	w.game.counts.Steps++
	grid, from := gridOf(w.game.side), w.Location().Zone
	if to, _ := grid.Next(from, float64(w.Body.X), float64(w.Body.Y)); to != from {
		known := grid.Around(nil, from)
		for _, z := range grid.Around(nil, to) {
			if slices.Contains(known, z) {
				continue
			}
			if w.game.counts.Seen++; w.game.awake[z] {
				w.game.counts.Ready++
			}
		}
	}
}

// OnAct pays one wood, and does one more thing.
func (w *WalkerAI) OnAct(deed string) (_ nothing, err error) {
	switch w.Wood--; deed {
	case "one-row":
		w.Built++
	case "two-rows":
		ai.Find[Wall](w.game.repo, w.wall).Wood++
	case "wall":
		wall := &Wall{Placed{Pos: Spot{w.Body.X, w.Body.Y}, Wood: 1}}
		err = w.game.repo.Create(wall, w.Location())
		w.wall = wall.ID()
	default:
		err = fmt.Errorf("no such deed: %q", deed)
	}
	return nothing{}, err
}
