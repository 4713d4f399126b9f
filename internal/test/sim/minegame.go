package sim

import (
	"context"
	"errors"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// The game of mines.go, written as its author would.

// Mine is an instance. It has seams and a spy, in any partitions, and miners who come and go.
type Mine struct {
	do.Object
	Filled          bool                  `do:"required"`
	Age             uint32                `do:"required,broadcast,airecv"` // in runs of its timer
	Paid, Delivered uint32                `do:"required,broadcast,airecv"`
	Smelt           do.Call[uint32, bool] `do:"clsend"`
}

// Seam has the ore. Its rock makes some mines larger than a page.
type Seam struct {
	do.Object
	Ore  int64  `do:"required,broadcast,airecv"`
	Rock []byte `do:"required"`
}

// Miner inherits its AI. Its player numbers each event and call.
type Miner struct {
	do.Object
	Ore    int64                 `do:"required,broadcast,airecv"`
	Last   uint32                `do:"required,broadcast,airecv"` // the last number that it has handled
	Count  uint32                `do:"required,broadcast"`        // how many it has
	Hew    do.Event[uint32]      `do:"clsend,airecv,broadcast"`
	Heave  do.Call[uint32, bool] `do:"clsend"`
	Travel do.Event[do.ID]       `do:"clsend,airecv"`
}

const (
	minePool    = "mines"
	seamsOfMine = 3
	oreOfSeam   = 1000
	minePeriod  = time.Second
)

var mineEntrances = do.Location{Parent: inSquare.Parent, Zone: 2}

func shaftOf(mine do.ID) do.Location { return do.Location{Parent: mine, Zone: 1} }

type mineAI struct {
	Mine
	d *district
	g *program
}

func (m *mineAI) OnRunHere() error {
	m.g.repo.Every(minePeriod, m.age)
	if m.Filled {
		m.d.arrived(m)
		return nil
	}

	m.Filled = true
	w, repo := m.d.w, m.g.repo
	spy := &Spy{Hidden: true, Alias: w.leaks.marker(), Code: w.leaks.marker()}
	place := ai.Place{ID: w.newID(0, "spy"), At: shaftOf(m.ID())}
	w.spies = append(w.spies, place.ID)

	err := repo.CreateAs(spy, place)
	for range seamsOfMine {
		place.ID = w.newID(0, "seam")
		err = errors.Join(err, repo.CreateAs(&Seam{Ore: oreOfSeam, Rock: make([]byte, m.d.rock)}, place))
	}
	return err
}

func (m *mineAI) age(context.Context) error {
	w := m.d.w
	if !m.g.repo.Runs(m.ID()) {
		w.problem("the timer of %s runs in %s, which does not run it", w.nameOf(m.ID()), m.g.name)
	}
	if m.d.still {
		return nil
	}

	m.Age++
	for _, spy := range ai.In[Spy](m.g.repo, m.ID()) {
		spy.Hidden, spy.Alias, spy.Code = w.chance(50), w.leaks.marker(), w.leaks.marker()
	}
	return nil
}

// OnSmelt takes a price, waits, and delivers.
func (m *mineAI) OnSmelt(ctx context.Context, millis uint32) (bool, error) {
	m.Paid++
	err := m.g.repo.Sleep(ctx, time.Duration(millis)*time.Millisecond)
	m.d.smelted(m, err)
	m.Delivered++
	return true, err
}

type minerAI struct {
	Miner
	g *program
}

func (m *minerAI) OnHew(number uint32) {
	if !m.g.repo.Runs(m.ID()) { // this process only watches
		return
	}

	m.Last = number
	m.Count++
	if seams := ai.In[Seam](m.g.repo, m.Location().Parent); len(seams) > 0 && number%4 == 0 {
		seams[int(number)%len(seams)].Ore--
		m.Ore++
	}
}

func (m *minerAI) OnHeave(number uint32) (bool, error) {
	m.OnHew(number)
	return true, nil
}

func (m *minerAI) OnTravel(mine do.ID) error { return m.Move(shaftOf(mine)) }

func (d *district) register(r *do.Registry, g *program) error {
	err := errors.Join(r.Class(Mine{}), r.Class(Seam{}), r.Class(Miner{}), r.Class(Spy{}))
	if g == nil {
		return err
	}

	return errors.Join(err,
		r.BehaveAs(do.SideAI, func() *mineAI { return &mineAI{d: d, g: g} }),
		r.BehaveAs(do.SideAI, func() *minerAI { return &minerAI{g: g} }))
}

// runWorker is the main function of a process of the pool.
func (d *district) runWorker(ctx context.Context, g *program) error {
	r, err := d.town.classes(g)
	if err != nil {
		return err
	}

	g.repo, err = ai.Connect(ctx, ai.Config{Registry: r, Name: g.name, Role: minePool, Pool: true, Build: "sim"})
	if err != nil {
		return err
	}
	return g.repo.Run(ctx)
}

// openMine creates a mine in the pool, or in the process itself.
func (d *district) openMine(ctx context.Context, g *program, own bool) (err error) {
	var place ai.Place
	if !own {
		place, err = g.repo.PlaceIn(ctx, minePool)
	}
	if err != nil {
		return err
	}

	place.ID, place.At = d.w.newID(0, "mine"), mineEntrances
	return g.repo.CreateWait(ctx, &mineAI{d: d, g: g}, place)
}
