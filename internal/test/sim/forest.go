package sim

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/repository/clientcore"
)

// Two forests lie beside a town, and suffer its faults. One is run by the role, the other by the clerk, with whom it
// leaves memory. Each log has a number that says in which cell it grew, so the oracles can tell which one is doubled or
// lost.

// Forest is a map whose cells sleep.
type Forest struct {
	do.Object `do:"paged=1s"`
	Cells     do.Grid `do:"required,broadcast,grid"`
}

// Stone marks a cell as generated. It never moves.
type Stone struct {
	do.Object `do:"persistent"`
}

// Woodpile holds numbered logs.
type Woodpile struct {
	do.Object `do:"persistent"`
	Wood      []uint32 `do:"required,db,broadcast"`
}

// Cart carries piles from cell to cell.
type Cart struct {
	do.Object `do:"persistent"`
	Pos       struct{ X, Y float32 } `do:"required,db,latest,save=1s,broadcast,position"`
}

// Wolf is in a cell while that is awake. With thick furs the objects of an AI need several pages.
type Wolf struct {
	do.Object
	Fur []byte `do:"ram"`
}

const (
	cellsOfForest = 12
	logsOfCell    = 6
)

var (
	forestIDs   = [2]do.ID{do.WellKnown(20), do.WellKnown(21)}
	forestCells = do.Grid{Cols: cellsOfForest, Rows: 1, Cell: 10, Radius: 1}
)

func firstLog(at do.Location) uint32 {
	return uint32(slices.Index(forestIDs[:], at.Parent)*cellsOfForest+int(at.Zone)) * logsOfCell
}

type woods struct {
	*town
	fur     int
	tended  bool                                      // cells are pruned, and most handlers only look
	around  [2]do.Zone                                // where the work is, so that other cells sleep
	looks   map[*clientcore.Client]*clientcore.Handle // of the residents
	heroes  map[*resident]do.ID
	removed map[do.ID]bool // by handlers whose changes cannot be lost
	met     map[string]int
}

type forestAI struct {
	Forest
	f *woods
	g *program
}

func (a *forestAI) OnZoneGenerate(z do.Zone) error {
	at, w := do.Location{Parent: a.ID(), Zone: z}, a.f.w
	err := a.g.repo.CreateAs(new(Stone), a.f.anywhere(at))
	for n := firstLog(at); n < firstLog(at)+logsOfCell; n += 3 {
		place := a.f.anywhere(at)
		if a.f.tended && z%6 == 5 && n == firstLog(at) { // a tree has fallen across the border
			place.At.Zone--
		}
		err = errors.Join(err, a.g.repo.CreateAs(&Woodpile{Wood: []uint32{n, n + 1, n + 2}}, place))
	}
	if w.playing && a.f.town.met.Faults > 0 && w.chance(5) {
		a.f.met["a first wake fails"]++
		return errNo
	}
	return err
}

func (a *forestAI) OnZoneWake(z do.Zone) error {
	a.f.met["a cell wakes"]++
	return a.g.repo.CreateAs(&Wolf{Fur: make([]byte, a.f.fur)}, a.f.anywhere(do.Location{Parent: a.ID(), Zone: z}))
}

func (a *forestAI) OnZoneSleep(do.Zone) { a.f.met["a cell sleeps"]++ }

func (f *woods) anywhere(at do.Location) ai.Place {
	return ai.Place{At: at, Partition: do.Partition(1 + f.w.rand.IntN(partitions))}
}

func (f *woods) register(r *do.Registry, g *program) error {
	err := errors.Join(r.Class(Forest{}), r.Class(Stone{}), r.Class(Woodpile{}), r.Class(Cart{}), r.Class(Wolf{}))
	if g == nil {
		f.w.after(second, func() { f.w.every(300*ms, f.wander) })
		return err
	}
	return errors.Join(err, r.BehaveAs(do.SideAI, func() *forestAI { return &forestAI{f: f, g: g} }))
}

func forestOf(g *program) int {
	if g.role == "" {
		return 1
	}
	return 0
}

func (f *woods) restore(ctx context.Context, g *program) error {
	id := forestIDs[forestOf(g)]
	if g.repo.Runs(id) {
		return nil
	}
	return g.repo.CreateWait(ctx, &forestAI{Forest{Cells: forestCells}, f, g}, ai.Place{ID: id})
}

func (f *woods) start(g *program) {
	g.repo.Every(120*time.Millisecond, func(context.Context) error { f.work(g); return nil })
	if f.tended {
		g.repo.Every(300*time.Millisecond, func(ctx context.Context) error { f.prune(ctx, g); return nil })
	}
	ai.TickEach(g.repo, 200*time.Millisecond, func(_ context.Context, c *Cart, _ time.Duration) error {
		if !f.w.playing || !f.w.chance(20) {
			return nil
		}
		x, _ := forestCells.Centre(do.Zone(f.w.rand.IntN(cellsOfForest)))
		c.Pos.X += max(-10, min(10, float32(x)-c.Pos.X))
		if g.repo.Walk(&c.Object) == nil {
			f.met["a cart rolls"]++
		}
		return nil
	})
}

// prune prunes one of the forests. A cell always grows the same logs, so one that is regrown is doubled.
func (f *woods) prune(ctx context.Context, g *program) {
	if !f.w.playing {
		return
	}

	pruned, err := g.repo.PruneZones(ctx, forestIDs[f.w.rand.IntN(2)])
	f.w.note(g.name, "pruned %v: %v", pruned, err)
	for range pruned {
		f.met["a cell is pruned"]++
	}
}

func (f *woods) cell(forest int) do.Location {
	return do.Location{Parent: forestIDs[forest], Zone: (f.around[forest] + do.Zone(f.w.rand.IntN(3))) % cellsOfForest}
}

// wander moves the work on now and then, and lets a resident look at a cell.
func (f *woods) wander() {
	w := f.w
	if !w.playing {
		return
	}
	if w.chance(15) {
		f.around[w.rand.IntN(2)] = do.Zone(w.rand.IntN(cellsOfForest))
	}
	for _, r := range f.residents {
		if r.trades && r.client != nil && r.hero() != nil {
			f.heroes[r] = r.hero().ID()
		}
	}
	if r := pick(w, f.residents[:3]); r.client != nil && r.hero() != nil && w.chance(30) {
		f.look(r, f.cell(w.rand.IntN(2)))
	}
}

func (f *woods) look(r *resident, at do.Location) {
	c := r.client
	r.run(func() {
		c.Do(context.Background(), func(context.Context) (err error) {
			if h := f.looks[c]; h != nil && !h.Closed() {
				return h.Alter(at.Parent, at.Zone)
			}
			f.looks[c], err = c.AddInterest(at.Parent, at.Zone)
			return err
		}, func(error) {})
	})
}

// work starts a handler that moves wood about.
func (f *woods) work(g *program) {
	w := f.w
	here, there := f.cell(forestOf(g)), f.cell(forestOf(g))
	if !w.playing || !g.repo.Runs(here.Parent) {
		return
	}
	if f.town.met.Faults > 0 && w.chance(10) {
		there = f.cell(1 - forestOf(g))
	} else if w.chance(10) {
		there.Zone = do.Zone(w.rand.IntN(cellsOfForest))
	}
	kind, luck, commits := w.rand.IntN(10), w.rand.IntN(1000), w.chance(15)
	var did string
	var deleted do.ID
	var stones, wolves int
	_ = g.repo.DoThen(context.Background(), func(ctx context.Context) (err error) {
		if did, deleted, stones, wolves = "nothing", (do.ID{}), 1, 0; !g.repo.Runs(here.Parent) {
			return nil
		}
		found := ai.In[Stone](g.repo, here.Parent, here.Zone)
		stones, wolves = len(found), len(ai.In[Wolf](g.repo, here.Parent, here.Zone))
		if did, deleted, err = f.act(g.repo, kind, luck, here, there); err == nil && commits && stones > 0 {
			err = found[0].Commit(ctx)
		}
		return err
	}, func(err error) {
		if err != nil {
			w.note(g.name, "%s in %s: %v", did, here, err)
			return
		}
		if f.met[did]++; !deleted.IsZero() && (commits && stones > 0 || !f.rough) {
			f.removed[deleted] = true
		}
		if stones != 1 && !f.rough || stones > 1 || wolves > 1 {
			w.problem("a handler of %s has seen %d stones and %d wolves in %s", g.name, stones, wolves, here)
		}
	})
}

func (f *woods) act(
	repo *ai.Repository, kind, luck int, here, there do.Location,
) (did string, deleted do.ID, err error) {
	if f.tended && luck >= 20 {
		return "nothing", deleted, nil
	}

	piles, carts := ai.In[Woodpile](repo, here.Parent, here.Zone), ai.In[Cart](repo, here.Parent, here.Zone)
	for _, c := range carts {
		piles = append(piles, ai.In[Woodpile](repo, c.ID())...)
	}
	var h *Hero // of a resident who puts up with waiting for the database
	if kind <= 2 && luck%2 == 0 {
		h = ai.Find[Hero](repo, f.heroes[f.residents[2+luck/2%4]])
	}
	if h != nil && kind == 0 && len(h.Wood) > 0 {
		pile := &Woodpile{Wood: h.Wood}
		h.Wood = nil
		return "a hero builds", deleted, repo.CreateAs(pile, f.anywhere(there))
	}
	if h != nil && kind == 1 {
		return "a hero goes into the forest", deleted, h.Move(here)
	}
	if len(piles) == 0 {
		return "nothing", deleted, nil
	}
	pile, other := piles[luck%len(piles)], piles[luck/7%len(piles)]
	x, _ := forestCells.Centre(there.Zone)
	switch {
	case h != nil:
		h.Wood = append(h.Wood, pile.Wood...)
		return "a hero takes a pile", pile.ID(), pile.Delete()
	case kind <= 3 && len(pile.Wood) > 1:
		half := &Woodpile{Wood: slices.Clone(pile.Wood[:1])}
		pile.Wood = pile.Wood[1:]
		return "a pile is split", deleted, repo.CreateAs(half, f.anywhere(there))
	case kind == 4 && pile != other:
		other.Wood = append(other.Wood, pile.Wood...)
		return "two piles are joined", pile.ID(), pile.Delete()
	case kind <= 5:
		return "a pile is moved", deleted, pile.Move(there)
	case len(carts) == 0:
		cart := new(Cart)
		x, _ = forestCells.Centre(here.Zone)
		cart.Pos.X = float32(x)
		err = repo.CreateAs(cart, f.anywhere(here))
		return "a cart is built", deleted, errors.Join(err, pile.Move(do.Location{Parent: cart.ID()}))
	case kind <= 7:
		return "a pile is loaded", deleted, pile.Move(do.Location{Parent: carts[0].ID()})
	case kind == 8:
		carts[0].Pos.X = float32(x)
		return "a cart is moved", deleted, carts[0].Move(there)
	}
	wreck := new(Woodpile)
	for _, p := range ai.In[Woodpile](repo, carts[0].ID()) {
		wreck.Wood, p.Wood = append(wreck.Wood, p.Wood...), nil
	}
	return "a cart breaks", carts[0].ID(), errors.Join(repo.CreateAs(wreck, f.anywhere(here)), carts[0].Delete())
}

// thing is a row or an object.
type thing struct {
	class *do.Class
	place string
	wood  []uint32
}

func thingOf(c *do.Class, place string, m fields.Map) thing {
	t := thing{class: c, place: place}
	if field := c.FieldByName("Wood"); field != nil {
		n, rest, _ := fields.ReadArrayHeader(valueOf(m, field))
		for range n {
			var x uint64
			x, rest, _ = fields.ReadUint(rest)
			t.wood = append(t.wood, uint32(x))
		}
	}
	return t
}

// rows returns the rows of the forests and heroes, or nil while the database is away.
func (f *woods) rows(s *do.Schema) map[do.ID]thing {
	all := map[do.ID]thing{}
	for _, name := range []string{"Hero", "Stone", "Woodpile", "Cart", decl.PlaceMark} {
		c := s.Class(name)
		if c == nil {
			return nil
		}
		list := []database.Op{{Kind: database.OpList, Class: c, All: true}}
		results, err := f.w.backend.Memory.Do(context.Background(), s, list)
		if err != nil {
			return nil
		}
		for _, row := range results[0].Rows {
			value, _ := row.Fields.Get(decl.PlaceField)
			place, _, _ := fields.ReadString(value)
			all[row.ID] = thingOf(c, string(place), row.Fields)
		}
	}
	return all
}

// count checks that each generated cell has one stone, that its logs exist once, and that nothing lies in a cart
// that is not there.
func (f *woods) count(what string, all map[do.ID]thing, generated func(at string) bool) {
	w, logs, stones := f.w, map[uint32]do.ID{}, map[string]int{}
	for _, id := range slices.SortedFunc(maps.Keys(all), do.ID.Compare) {
		t := all[id]
		for _, n := range t.wood {
			if other, twice := logs[n]; twice {
				w.problem("in %s, log %d is with %s and with %s", what, n, other, id)
			}
			logs[n] = id
		}
		at, _ := do.ParseLocation(t.place)
		if _, has := all[at.Parent]; t.class.Name() == "Stone" {
			stones[t.place]++
		} else if t.class.Name() == "Woodpile" && len(t.wood) > 0 && !has && !at.Parent.IsWellKnown() {
			w.problem("in %s, the pile %s lies at %q, where nothing is", what, id, t.place)
		}
	}
	for _, forest := range forestIDs {
		for z := range do.Zone(cellsOfForest) {
			at := do.Location{Parent: forest, Zone: z}
			is := generated(at.String())
			if n := stones[at.String()]; n > 1 || is != (n == 1) {
				w.problem("in %s, %s has %d stones; generated: %t", what, at, n, is)
			}
			for n := firstLog(at); n < firstLog(at)+logsOfCell; n++ {
				if _, has := logs[n]; has != is {
					w.problem("in %s, log %d of %s exists: %t; generated: %t", what, n, at, has, is)
				}
			}
		}
	}
}

func (f *woods) written(s *do.Schema) {
	rows, marks := f.rows(s), map[string]bool{}
	for _, t := range rows {
		marks[t.place] = marks[t.place] || t.class.Name() == decl.PlaceMark
	}
	if rows != nil {
		f.count("the rows", rows, func(at string) bool { return marks[at] })
	}
}

// memory returns what the States have of the forests.
func (f *woods) memory() map[do.ID]thing {
	all := map[do.ID]thing{}
	for id, o := range f.w.scan().objects {
		if c := f.w.schema.Class(o.Class.Name()); c != nil && (c.Traits().Persistent || c.Name() == "Wolf") {
			all[id] = thingOf(c, o.Location.String(), o.Fields)
		}
	}
	return all
}

// judge wakes all cells and compares memory, rows and a player's view. Then it lets all go to sleep.
func (f *woods) judge() {
	w, all := f.w, make([]do.Zone, cellsOfForest)
	for z := range all {
		all[z] = do.Zone(z)
	}
	w.takeWrites()
	if f.pass(7 * second); len(w.problems) > 0 { // the last handlers have ended
		return
	}
	for _, g := range []*program{f.active(), f.programs[2]} {
		_ = g.repo.Do(func(context.Context) error {
			_, err := g.repo.AddInterest(forestIDs[forestOf(g)], all...)
			return err
		})
	}
	f.await("each cell has its wolf", 2*longestPause, func() bool {
		dens, stones := map[string]bool{}, 0
		for _, t := range f.memory() {
			if t.class.Name() == "Stone" {
				stones++
			} else if t.class.Name() == "Wolf" && !dens[t.place] {
				dens[t.place] = true
			} else if t.class.Name() == "Wolf" {
				w.problem("%s has two wolves", t.place)
			}
		}
		// Wolves go with their shard.
		return stones == 2*cellsOfForest && (len(dens) == stones || w.count.StatesDied > 0)
	})
	viewer := f.residents[0]
	f.await("a player is there", longestPause, func() bool { return viewer.client != nil && viewer.hero() != nil })
	if len(w.problems) > 0 {
		return
	}
	seen := f.cell(0)
	f.look(viewer, seen)
	f.pass(3 * second)
	rows, memory := f.rows(w.schema), f.memory()
	for id, row := range rows {
		switch o, has := memory[id]; {
		case f.removed[id], strings.HasPrefix(row.place, "deleted"):
			w.problem("the row of %s %s at %s is still there", row.class, id, row.place)
		case row.class.Name() == "Hero":
			memory[id] = row
		case row.class.Name() == decl.PlaceMark:
		case !has || o.place != row.place || !slices.Equal(o.wood, row.wood):
			w.problem("%s is %v in its row and %v in memory", id, row, o)
		case row.place == seen.String() && viewer.client != nil && viewer.client.Find(id) == nil:
			w.problem("%s does not see %s in %s", viewer.name, id, seen)
		}
	}
	for id, o := range memory {
		if _, has := rows[id]; !has && o.class.Name() != "Wolf" {
			w.problem("%s %s has no row", o.class, id)
		}
	}
	f.count("memory", memory, func(string) bool { return true })

	f.closed = true
	for _, r := range f.residents {
		if r.client != nil {
			r.leave(true)
		}
	}
	f.active().stop()
	f.programs[2].kill(0)
	f.await("all cells sleep", 10*longestPause, func() bool { return len(f.memory()) == 0 })
	f.pass(second)
	f.written(w.schema)
}

// RunForest is [RunTown] with two forests beside the town. met counts each kind of work that was done in them.
func RunForest(t *testing.T, seed uint64, opts Options) (r Report, met map[string]int, err error) {
	met = map[string]int{}
	r, _, err = runTown(t, seed, opts, func(t *town) annex {
		f := &woods{
			town:    t,
			looks:   map[*clientcore.Client]*clientcore.Handle{},
			heroes:  map[*resident]do.ID{},
			removed: map[do.ID]bool{},
			met:     met,
			tended:  seed%4 == 3,
		}
		if seed%4 == 1 {
			f.fur = 60 << 10
		}
		return f
	})
	return r, met, err
}
