package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
)

// district adds mines to a town: one that the town's role runs, and the others in a pool. Work changes hands in every
// way: processes stop, die and are cut off, instances even out, and miners travel. minejudge.go has the oracles.
type district struct {
	town *town
	w    *world
	met  map[string]int

	gentle  bool // the pool's processes never crash
	watches bool // they watch all zones
	rock    int  // bytes in a seam
	still   bool // timers change nothing any more

	workers  [3]*program
	mines    []do.ID // as of the last look
	miners   map[*resident]do.ID
	building bool
	looks    map[look]interest
	numbers  uint32

	mineRecords
}

// look is the interest of a client or a program in a zone.
type look struct {
	by any
	at do.Location
}

type interest interface {
	repository.Interest
	Closed() bool
}

const mineCount = 7

// RunMines simulates a town with a pool, and returns how often each situation was met.
func RunMines(t *testing.T, seed uint64, opts Options) (r Report, met map[string]int, err error) {
	met = map[string]int{}
	r, _, err = runTown(t, seed, opts, func(t *town) annex {
		w := t.w
		d := &district{
			town: t, w: w, met: met, gentle: seed%2 == 0, watches: seed%5 < 2,
			miners: map[*resident]do.ID{}, looks: map[look]interest{}, mineRecords: newMineRecords(),
		}
		if seed%7 == 1 {
			d.rock = 60 << 10
		}

		w.leaks = newLeaks(w)
		t.observer = d.observe
		for i := range d.workers {
			w.after(w.within(second), func() { d.startWorker(i) })
		}
		w.every(25*ms, d.tick)
		w.every(150*ms, d.tend)
		w.every(150*ms, d.play)
		w.every(4*second, d.disturb)
		return d
	})
	return r, met, err
}

func (*district) start(*program)                          {}
func (*district) restore(context.Context, *program) error { return nil }
func (*district) written(*do.Schema)                      {}

func (d *district) startWorker(place int) {
	t, again := d.town, func() { d.startWorker(place) }
	if d.w.down {
		d.w.after(100*ms, again)
		return
	}

	t.started++
	g := &program{t: t, name: fmt.Sprint("worker.", t.started), role: minePool}
	d.workers[place] = g
	g.launch(func(ctx context.Context) error { return d.runWorker(ctx, g) }, again)
}

func (d *district) tick() {
	for _, g := range d.workers {
		if g != nil {
			g.round()
		}
	}
}

func serves(g *program) bool { return g != nil && g.repo != nil && !g.ended && !g.part.gone }

// disturb ends a process of the pool. Sometimes a second fault hits the next pass.
func (d *district) disturb() {
	w := d.w
	if !w.playing || w.mild || w.down || d.town.met.Faults == 0 {
		return
	}

	d.strike(pick(w, d.workers[:]))
	if w.chance(40) {
		d.atNextPass = d.interrupt
	}
}

func (d *district) strike(g *program) {
	switch n := d.w.rand.IntN(4); {
	case !serves(g):
	case d.gentle || n < 2:
		d.w.note(g.name, "is stopped")
		d.met["a process stops"]++
		g.stop()
	case n < 3:
		d.met["a process dies"]++
		g.kill(d.town.unnoticed())
	default:
		d.met["a process is cut off"]++
		g.cutOff()
	}
}

// interrupt ends an heir, or the owner of a shard, in the middle of a pass.
func (d *district) interrupt(heir do.Channel) {
	w := d.w
	w.after(w.within(5*ms), func() {
		if !w.playing || w.mild || w.down {
			return
		}

		d.met["a pass is interrupted"]++
		if w.chance(50) {
			d.town.killOwner(nil)
		} else {
			d.strike(d.workerAt(heir))
		}
	})
}

func (d *district) workerAt(seat do.Channel) *program {
	for _, g := range d.workers {
		if serves(g) && g.repo.Channel() == seat {
			return g
		}
	}
	return nil
}

// tend has the town create the mines and miners that are missing, and lets everybody look at them.
func (d *district) tend() {
	if d.w.down || d.w.lacksState() {
		return
	}

	all := d.w.scan()
	for _, id := range d.mines {
		if _, exists := all.objects[id]; !exists {
			d.lookAway(shaftOf(id))
		}
	}

	d.mines = all.ofClass("Mine")
	if _, exists := all.objects[inSquare.Parent]; exists {
		d.lookAround()
		d.build(all)
	}
}

func (d *district) build(all truth) {
	g := d.town.active()
	if g == nil || d.building || !d.w.playing {
		return
	}

	var task func(ctx context.Context) error
	for _, r := range d.town.residents {
		if _, exists := all.objects[d.miners[r]]; !exists && len(d.mines) > 0 {
			at := shaftOf(pick(d.w, d.mines))
			task = func(ctx context.Context) error {
				d.miners[r] = d.w.newID(0, "miner")
				return g.repo.CreateWait(ctx, &minerAI{g: g}, ai.Place{ID: d.miners[r], At: at, NoAI: true})
			}
		}
	}
	if len(d.mines) < mineCount {
		task = func(ctx context.Context) error { return d.openMine(ctx, g, len(d.mines) == 0) }
	}

	if task != nil {
		err := g.repo.DoThen(context.Background(), task, func(error) { d.building = false })
		d.building = !errors.Is(err, ai.ErrClosed)
	}
}

// zones returns the locations of all that belongs to the district.
func (d *district) zones() []do.Location {
	all := []do.Location{mineEntrances}
	for _, id := range d.mines {
		all = append(all, shaftOf(id))
	}
	return all
}

func (d *district) lookAround() {
	for _, at := range d.zones() {
		for _, r := range d.town.residents {
			if c := r.client; c != nil && r.session == c.Session() && !r.session.IsZero() && !d.sees(c, at) {
				r.task(func(context.Context) error { return d.noteLook(c, at)(c.AddInterest(at.Parent, at.Zone)) })
			}
		}

		for _, g := range d.workers {
			if d.watches && serves(g) && !d.sees(g, at) {
				_ = g.repo.DoThen(context.Background(), func(context.Context) error {
					return d.noteLook(g, at)(g.repo.AddInterest(at.Parent, at.Zone))
				}, func(error) {})
			}
		}
	}
}

// lookAway closes the interests in a mine that is lost, for whose return clients would wait.
func (d *district) lookAway(at do.Location) {
	for _, r := range d.town.residents {
		if c := r.client; d.looks[look{c, at}] != nil {
			r.task(func(context.Context) error { return d.looks[look{c, at}].Remove() })
		}
	}
}

func (d *district) noteLook(by any, at do.Location) func(repository.Interest, error) error {
	return func(i repository.Interest, err error) error {
		if err == nil {
			d.looks[look{by, at}] = i.(interest)
		}
		return err
	}
}

func (d *district) sees(by any, at do.Location) bool {
	i := d.looks[look{by, at}]
	if i == nil || i.Closed() {
		return false
	}

	_, err := i.Done()
	return err == nil
}

// task runs a handler in the resident's client.
func (r *resident) task(fn func(ctx context.Context) error) {
	r.run(func() { r.client.Do(context.Background(), fn, func(error) {}) })
}

// play has a resident smelt, or send a burst of numbered events and calls, with a journey among them.
func (d *district) play() {
	w, r := d.w, pick(d.w, d.town.residents)
	if !w.playing || len(d.mines) == 0 {
		return
	}

	if mine := pick(w, d.mines); w.chance(35) {
		millis := w.rand.Uint32N(1500)
		use(r, mine, func(ctx context.Context, m *Mine) error {
			_, err := m.Smelt.Call(ctx, millis)
			return err
		})
		return
	}

	for range 6 {
		w.after(w.within(20*ms), func() { use(r, d.miners[r], d.work) })
	}
}

func (d *district) work(ctx context.Context, m *Miner) (err error) {
	d.numbers++
	switch n := d.w.rand.IntN(10); {
	case n < 1 && len(d.mines) > 0:
		return m.Travel.Send(pick(d.w, d.mines))
	case n < 7:
		return m.Hew.Send(d.numbers)
	}

	_, err = m.Heave.Call(ctx, d.numbers)
	return err
}

// use runs a handler in a resident's client, if that sees an object.
func use[T any](r *resident, id do.ID, fn func(context.Context, *T) error) {
	if r.client == nil {
		return
	}
	if x, ok := r.client.Find(id).(*T); ok {
		r.task(func(ctx context.Context) error { return fn(ctx, x) })
	}
}

func (t truth) ofClass(name string) []do.ID {
	return slices.DeleteFunc(slices.Clone(t.ids), func(id do.ID) bool { return t.objects[id].Class.Name() != name })
}
