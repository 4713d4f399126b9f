package waking

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
)

// The map is one row of cells, so that a test can list those that are awake. Any warning in a log fails a test.

type Spot struct{ X, Y float64 }

type Land struct {
	do.Object `do:"paged=4s"`
	Cells     do.Grid `do:"required,broadcast,grid"`
}

// Machine is in the middle of each cell.
type Machine struct {
	do.Object `do:"persistent"`
	Pos       Spot                  `do:"required,db,latest,broadcast,position"`
	Seen      int32                 `do:"required"`
	Made      int32                 `do:"required,db"`
	Calls     int32                 `do:"required"`
	Look      do.Call[int32, int32] `do:"ai"`
}

type Wagon struct {
	do.Object `do:"persistent"`
	Pos       Spot `do:"required,db,latest,save=10s,broadcast,position"`
}

type Drill struct {
	do.Object `do:"persistent"`
	Pos       Spot `do:"required,db,latest,save=10s,broadcast,position"`
	Running   bool `do:"required,db,awake"`
}

type Deer struct {
	do.Object
	Pos Spot `do:"required,latest,broadcast,position"`
}

var (
	land  = do.WellKnown(10)
	cells = do.Grid{Cols: 3000, Rows: 1, Cell: 10, Radius: 1}
)

func cell(zone do.Zone) do.Location { return do.Location{Parent: land, Zone: zone} }

func middle(zone do.Zone) Spot {
	return Spot{X: (float64(zone) + 0.5 - float64(cells.Cols)/2) * cells.Cell}
}

// span returns the zones from first to last.
func span(first, last do.Zone) (zones []do.Zone) {
	for zone := first; zone <= last; zone++ {
		zones = append(zones, zone)
	}
	return zones
}

// world is a game whose code a test fills in.
type world struct {
	*otpdtest.World
	t        *testing.T
	registry *do.Registry
	repo     *ai.Repository

	wakes map[do.Zone]int // how often each zone has woken

	onWake    func(zone do.Zone) error
	onMachine func(ctx context.Context, m *Machine) error
	onLook    func(ctx context.Context) error
	onDelete  func(m *Machine) error
	onDeer    func(d *Deer)
}

type landAI struct {
	Land
	w *world
}

func (l *landAI) OnZoneGenerate(zone do.Zone) error {
	m := &machineAI{Machine{Pos: middle(zone)}, l.w}
	return l.w.repo.CreateAs(m, ai.Place{At: cell(zone), Partition: do.Partition(1 + zone%3)})
}

func (l *landAI) OnZoneWake(zone do.Zone) error {
	l.w.wakes[zone]++
	if l.w.onWake == nil {
		return nil
	}
	return l.w.onWake(zone)
}

type machineAI struct {
	Machine
	w *world
}

func (m *machineAI) OnGenerate(ctx context.Context) error {
	if m.w.onMachine == nil {
		return nil
	}
	return m.w.onMachine(ctx, &m.Machine)
}

func (m *machineAI) OnDelete() error {
	if m.w.onDelete == nil {
		return nil
	}
	return m.w.onDelete(&m.Machine)
}

// OnLook looks around if it is asked to, and returns what the machine has seen last.
func (m *machineAI) OnLook(ctx context.Context, again int32) (int32, error) {
	if m.w.onLook != nil {
		if err := m.w.onLook(ctx); err != nil {
			return 0, err
		}
	}

	if again != 0 {
		m.w.look(&m.Machine)
	}
	return m.Seen, nil
}

type deerAI struct {
	Deer
	w *world
}

func (d *deerAI) OnGenerate() {
	if d.w.onDeer != nil {
		d.w.onDeer(&d.Deer)
	}
}

func newWorld(t *testing.T, drill any, options ...otpdtest.Option) *world {
	w := &world{t: t, wakes: map[do.Zone]int{}}
	w.register(drill)
	w.World = otpdtest.New(t, w.registry, append(options, otpdtest.Interests("any"))...)
	w.join("game")
	return w
}

func (w *world) register(drill any) {
	r := do.NewRegistry()
	require.NoError(w.t, errors.Join(
		r.Behave(func() *landAI { return &landAI{w: w} }), r.Behave(func() *machineAI { return &machineAI{w: w} }),
		r.Behave(func() *deerAI { return &deerAI{w: w} }), r.Class(Wagon{}), r.Class(drill),
	))
	w.registry = r
}

// play runs a test with one shard, and with three.
func play(t *testing.T, name string, test func(t *testing.T, w *world)) {
	for _, shards := range []int{1, 3} {
		t.Run(fmt.Sprint(name, shards), func(t *testing.T) { test(t, newWorld(t, Drill{}, otpdtest.Shards(shards))) })
	}
}

// join starts the process that runs the land.
func (w *world) join(name string) {
	restore := func(ctx context.Context, r *ai.Repository) error {
		if r.Runs(land) {
			return nil
		}
		return r.CreateWait(ctx, &landAI{Land{Cells: cells}, w}, ai.Place{ID: land})
	}

	var err error
	w.repo, err = ai.Connect(w.Context(name), ai.Config{Registry: w.registry, Role: "land", Restore: restore})
	require.NoError(w.t, err)
	w.run(func(ctx context.Context) error { return restore(ctx, w.repo) })
}

func (w *world) run(f func(ctx context.Context) error) { w.Do(w.repo, f) }

// create makes an object in a handler of the game, in another shard than the land if there are several.
func (w *world) create(obj any, at do.Location) {
	w.run(func(context.Context) error { return w.repo.CreateAs(obj, ai.Place{At: at, Partition: 2}) })
}

// visit has a player watch a cell, which also holds the two beside it.
func (w *world) visit(name string, zone do.Zone) {
	w.Client(name, w.LetIn, func(_ context.Context, c *client.Repository) error {
		_, err := c.AddInterest(land, zone)
		return err
	})
}

// look counts the machines next to one, of which there are two.
func (w *world) look(m *Machine) {
	require.NoError(w.t, w.repo.Change(&m.Object))
	m.Seen = int32(len(ai.Near[Machine](w.repo, &m.Object, 11)))
}

func (w *world) machine(zone do.Zone) *Machine {
	found := ai.In[Machine](w.repo, land, zone)
	require.Len(w.t, found, 1, "in cell %d", zone)
	return found[0]
}

// awake returns the cells that are in memory.
func (w *world) awake() (zones []do.Zone) {
	for _, m := range ai.FindAll[Machine](w.repo) {
		zones = append(zones, m.Location().Zone)
	}
	slices.Sort(zones)
	return zones
}

// woken returns the cells that have ever been awake.
func (w *world) woken() []do.Zone { return slices.Sorted(maps.Keys(w.wakes)) }

// comesToRest checks that all cells go to sleep, and stay asleep.
func (w *world) comesToRest() {
	w.t.Helper()
	w.Advance(20 * time.Second)
	require.Empty(w.t, w.awake())

	before := maps.Clone(w.wakes)
	w.Advance(20 * time.Second)
	require.Equal(w.t, before, w.wakes)
}

// each calls f for each T once a second, in a TickEach.
func each[T any](w *world, f func(ctx context.Context, obj *T) error) {
	ai.TickEach(w.repo, time.Second, func(ctx context.Context, obj *T, _ time.Duration) error { return f(ctx, obj) })
}

// all is each in one Tick.
func all[T any](w *world, f func(ctx context.Context, obj *T) error) {
	w.repo.Tick(time.Second, func(ctx context.Context, _ time.Duration) (err error) {
		for _, obj := range ai.FindAll[T](w.repo) {
			err = errors.Join(err, f(ctx, obj))
		}
		return err
	})
}
