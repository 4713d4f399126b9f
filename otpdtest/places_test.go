package otpdtest

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
)

// An island whose cells sleep. Each is generated with three piles of wood, and has a gull while it is awake.

type Island struct {
	do.Object `do:"paged=2s"`
	Cells     do.Grid `do:"required,broadcast,grid"`
}

type Spot struct{ X, Y float32 }

type Pile struct {
	do.Object `do:"persistent"`
	Wood      int32 `do:"required,db,broadcast"`
}

type Raft struct {
	do.Object `do:"persistent"`
	Pos       Spot `do:"required,db,latest,save=10s,broadcast,position"`
}

type Castaway struct {
	do.Object `do:"persistent"`
	Account   do.ID `do:"required,db"`
	Wood      int32 `do:"required,db"`
}

type Gull struct {
	do.Object
	Pos Spot `do:"required,broadcast,position"`
}

// Shed is stored in the older way: its row does not know where it is.
type Shed struct {
	do.Object
	Wood int32 `do:"required,db"`
}

// PlaceMark lets the tests list the marks.
type PlaceMark struct {
	do.Object `do:"persistent"`
}

const woodOfCell = 30

var (
	islandID    = do.WellKnown(70)
	islandCells = do.Grid{Cols: 100, Rows: 100, Cell: 10, Radius: 1}
)

// shore is the least X and Y of the grid.
const shore = -500

func cell(z do.Zone) do.Location { return do.Location{Parent: islandID, Zone: z} }

type islandAI struct {
	Island
	w *islandWorld
}

func (i *islandAI) OnZoneGenerate(ctx context.Context, z do.Zone) (err error) {
	i.w.hooks[z] += "generate "
	for range 3 {
		err = errors.Join(err, i.w.game.Create(&Pile{Wood: woodOfCell / 3}, cell(z)))
	}
	if i.w.generate != nil {
		err = i.w.generate(ctx, z)
	}
	return err
}

func (i *islandAI) OnZoneWake(z do.Zone) error {
	i.w.hooks[z] += "wake "
	x, y := i.Cells.Centre(z)
	return errors.Join(i.w.game.Create(&Gull{Pos: Spot{float32(x), float32(y)}}, cell(z)), i.w.wakeErr)
}

func (i *islandAI) OnZoneSleep(z do.Zone) { i.w.hooks[z] += "sleep " }

type islandWorld struct {
	*World
	game     *ai.Repository
	hooks    map[do.Zone]string
	generate func(context.Context, do.Zone) error
	wakeErr  error
}

func newIsland(t *testing.T, options ...Option) *islandWorld {
	w := &islandWorld{hooks: map[do.Zone]string{}}
	w.World = New(t, w.classes(t, Pile{}), append(options, Interests("any"))...)
	w.join("game")
	return w
}

func (w *islandWorld) classes(t *testing.T, pile any) *do.Registry {
	r := do.NewRegistry()
	require.NoError(t, errors.Join(r.Behave(func() *islandAI { return &islandAI{w: w} }),
		r.Class(pile), r.Class(Raft{}), r.Class(Castaway{}), r.Class(Gull{}), r.Class(Shed{})))
	return r
}

// join starts a process that runs the island, which it creates if there is none.
func (w *islandWorld) join(name string) {
	restore := func(ctx context.Context, r *ai.Repository) error {
		if ai.Find[Island](r, islandID) != nil {
			return nil
		}
		return r.CreateWait(ctx, &islandAI{Island{Cells: islandCells}, w}, ai.Place{ID: islandID})
	}
	var err error
	w.game, err = ai.Connect(w.Context(name), ai.Config{Registry: w.registry, Name: name, Role: "island", Restore: restore})
	require.NoError(w.t, err)
	w.Do(w.game, func(ctx context.Context) error { return restore(ctx, w.game) })
}

// look opens some cells for a new client.
func (w *islandWorld) look(name string, zones ...do.Zone) (c *client.Repository, err error) {
	c = w.Client(name, w.LetIn)
	w.Do(c, func(ctx context.Context) error {
		view, refused := c.AddInterest(islandID, zones...)
		if refused == nil {
			err = view.Wait(ctx)
		}
		return refused
	})
	return c, err
}

// try runs a handler, and returns its error.
func (w *islandWorld) try(f func(ctx context.Context) error) error { return w.game.DoWait(w.ctx, f) }

func rowsOf[T any](w *islandWorld) (rows []ai.Row[T]) {
	w.Do(w.game, func(ctx context.Context) error {
		rows = nil
		for row, err := range ai.List[T](ctx, w.game) {
			if err != nil {
				return err
			}
			rows = append(rows, row)
		}
		return nil
	})
	return rows
}

// asleep lets all cells go to sleep that nobody holds.
func (w *islandWorld) asleep() { w.Advance(10 * time.Second) }

func sqlite(t *testing.T) database.Backend {
	b, err := sqldb.OpenSQLite(t.Context(), filepath.Join(t.TempDir(), "island.db"))
	require.NoError(t, err)
	t.Cleanup(func() { _ = b.Close() })
	return b
}

func TestAZoneIsGeneratedOnceAndIsInMemoryWhileItIsSeen(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		w := newIsland(t, shards, Database(sqlite(t)))
		ann, err := w.look("ann", 505)
		require.NoError(t, err)
		require.Len(t, client.FindAll[Pile](ann), 3, "the interest is complete with its terrain")
		w.Advance(time.Minute)
		require.Equal(t, "generate wake ", w.hooks[505])
		require.Len(t, w.hooks, 9, "the cells that a walker would see next")
		require.Len(t, client.FindAll[Gull](ann), 1)

		taken := client.FindAll[Pile](ann)[0].ID()
		w.Do(w.game, func(context.Context) error {
			return errors.Join(ai.Find[Pile](w.game, taken).Delete(), w.game.Create(&Pile{Wood: 7}, cell(505)))
		})
		w.Kill("ann")
		w.Advance(time.Minute)
		require.Equal(t, "generate wake sleep ", w.hooks[505])
		require.Empty(t, ai.FindAll[Pile](w.game))
		require.Empty(t, ai.FindAll[Gull](w.game))

		w.RestartDaemon()
		w.Advance(10 * time.Second)
		bob, err := w.look("bob", 505)
		require.NoError(t, err)
		wood := int32(0)
		for _, p := range client.FindAll[Pile](bob) {
			wood += p.Wood
		}
		require.EqualValues(t, woodOfCell-10+7, wood)
		require.Nil(t, client.Find[Pile](bob, taken))
		w.Settle()
		require.Equal(t, "generate wake sleep wake ", w.hooks[505])
	})
}

func postgres(t *testing.T) database.Backend {
	b, err := sqldb.OpenPostgres(t.Context(), testpg.URL(t))
	require.NoError(t, err)
	t.Cleanup(func() { _ = b.Close() })
	return b
}

func TestPlacesSurviveAnUpgrade(t *testing.T) {
	type Pile struct {
		do.Object `do:"persistent"`
		Logs      int64 `do:"required,db,broadcast,was=Wood"`
	}
	for name, open := range map[string]func(*testing.T) database.Backend{
		"memory": func(*testing.T) database.Backend { return database.NewMemory() }, "SQLite": sqlite, "PostgreSQL": postgres,
	} {
		t.Run(name, func(t *testing.T) {
			w := newIsland(t, Database(open(t)))
			wake := func(z do.Zone) {
				w.Do(w.game, func(ctx context.Context) error { return w.game.WakeZones(ctx, islandID, z) })
			}
			wake(1)
			w.asleep()
			wake(2)
			w.Settle()
			_, err := w.Upgrade(w.classes(t, Pile{}))
			require.NoError(t, err)
			w.join("next")
			w.Do(w.game, func(context.Context) error { ai.In[Pile](w.game, islandID, 1, 2); return nil })
			w.Settle()
			require.Len(t, ai.In[Pile](w.game, islandID, 1, 2), 6)
			require.EqualValues(t, 10, ai.In[Pile](w.game, islandID, 1)[0].Logs)
			require.Len(t, ai.FindAll[Gull](w.game), 2)
			require.Equal(t, map[do.Zone]string{1: "generate wake sleep wake ", 2: "generate wake "}, w.hooks)
		})
	}
}

type Lumberyard struct{ do.Object }

func TestTheChildrenOfARootComeBackWithIt(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		r := do.NewRegistry()
		require.NoError(t, errors.Join(r.Class(Lumberyard{}), r.Class(Pile{})))
		w := &islandWorld{World: New(t, r, shards, Interests("any"))}
		create := func(ctx context.Context, r *ai.Repository) error {
			return r.CreateWait(ctx, new(Lumberyard), ai.Place{ID: islandID})
		}
		w.game = w.AI("first", create)
		w.Do(w.game, func(context.Context) (err error) {
			for z := range do.Zone(1200) { // more than two pages
				err = errors.Join(err, w.game.Create(new(Pile), cell(z%7)))
			}
			return err
		})
		w.Kill("first")
		w.game = w.AI("second", create)
		var found int
		w.Do(w.game, func(context.Context) error { found = len(ai.In[Pile](w.game, islandID)); return nil })
		require.Equal(t, 1200, found)

		w.Do(w.game, func(ctx context.Context) error { return w.game.DeleteZones(ctx, islandID, 0) })
		w.Advance(time.Second)
		require.Len(t, rowsOf[Pile](w), 1200-172)
	})
}

func TestNobodyActsOnHalfAZone(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		w := newIsland(t, shards)
		var found []int
		require.NoError(t, w.try(func(context.Context) error {
			n := 0
			for z := range do.Zone(5) { // each costs a run, and there are only three for conflicts
				if n += len(ai.In[Pile](w.game, islandID, z)); n < 3*int(z+1) {
					break
				}
			}
			found = append(found, n)
			return nil
		}))
		require.Equal(t, []int{0, 3, 6, 9, 12, 15}, found)

		w.asleep()
		err := w.try(func(ctx context.Context) error {
			if err := w.game.CreateWait(ctx, new(Gull), ai.Place{}); err != nil {
				return err
			}
			ai.In[Pile](w.game, islandID, 1)
			return nil
		})
		require.ErrorIs(t, err, ai.CodeAsleep)
		require.NoError(t, w.try(func(ctx context.Context) error {
			err := w.game.WakeZones(ctx, islandID, 1)
			require.Len(t, ai.In[Pile](w.game, islandID, 1), 3)
			return err
		}))
	})
}

func TestATickDoesNotWalkIntoASleepingCell(t *testing.T) {
	w := newIsland(t)
	raft := &Raft{Pos: Spot{shore + 9, shore}}
	w.Do(w.game, func(context.Context) error { return w.game.Create(raft, cell(0)) })
	var errs []error
	w.Do(w.game, func(context.Context) error {
		ai.TickEach(w.game, 100*time.Millisecond, func(_ context.Context, r *Raft, _ time.Duration) error {
			if r.Pos.X > shore+10 {
				return nil
			}
			r.Pos.X += 2
			errs = append(errs, w.game.Walk(&r.Object))
			return errs[len(errs)-1]
		})
		return nil
	})
	w.Advance(time.Second)
	require.Len(t, errs, 2)
	require.ErrorIs(t, errs[0], ai.CodeAsleep)
	require.NoError(t, errs[1])
	require.Equal(t, Spot{shore + 11, shore}, raft.Pos)
	require.Equal(t, cell(1), raft.Location())
}

func TestPositionsAreSavedNowAndThenAndWithTheirCell(t *testing.T) {
	w := newIsland(t)
	_, err := w.look("ann", 0, 1, 2, 3)
	require.NoError(t, err)
	raft := &Raft{Pos: Spot{shore, shore}}
	w.Do(w.game, func(context.Context) error { return w.game.Create(raft, cell(0)) })
	for range 300 {
		w.Do(w.game, func(context.Context) error { ai.Find[Raft](w.game, raft.ID()).Pos.X += 0.125; return nil })
		w.Advance(50 * time.Millisecond)
	}
	row := rowsOf[Raft](w)[0]
	require.EqualValues(t, 2, row.Version, "its creation, and one write in 15 s")
	require.Less(t, row.Object.Pos.X, float32(shore+30))
	require.Equal(t, cell(3), raft.Location())

	w.RestartDaemon()
	w.Advance(10 * time.Second)
	w.Do(w.game, func(context.Context) error {
		if rafts := ai.In[Raft](w.game, islandID, 0, 1, 2, 3); len(rafts) > 0 {
			raft = rafts[0]
			raft.Pos.Y = shore + 3
		}
		return nil
	})
	require.Equal(t, row.Object.Pos.X, raft.Pos.X)
	require.Equal(t, cell(2), raft.Location())
	w.asleep()
	require.EqualValues(t, shore+3, rowsOf[Raft](w)[0].Object.Pos.Y, "at unloading")
}

func TestCargoComesAndGoesWithItsRaft(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		w := newIsland(t, shards)
		var raft, man do.ID
		w.Do(w.game, func(context.Context) error {
			r := &Raft{Pos: Spot{shore, shore}}
			err := w.game.CreateAs(r, ai.Place{At: cell(0), Partition: 1})
			raft = r.ID()
			return err
		})
		w.Do(w.game, func(context.Context) (err error) {
			for p := range do.Partition(4) {
				err = errors.Join(err, w.game.CreateAs(&Pile{Wood: 1}, ai.Place{At: do.Location{Parent: raft}, Partition: p + 1}))
			}
			c := new(Castaway)
			err = errors.Join(err, w.game.Create(c, do.Location{Parent: raft}))
			man = c.ID()
			return err
		})
		w.asleep()
		require.Nil(t, ai.Find[Raft](w.game, raft))
		var cargo []int
		w.Do(w.game, func(context.Context) error {
			for _, r := range ai.In[Raft](w.game, islandID, 0) {
				cargo = append(cargo, len(ai.In[Pile](w.game, r.ID())))
			}
			return nil
		})
		require.Equal(t, []int{4}, cargo)
		require.Nil(t, ai.Find[Castaway](w.game, man), "it belongs to an account")

		w.Do(w.game, func(context.Context) error { return ai.Find[Raft](w.game, raft).Delete() })
		w.Advance(3 * time.Second)
		require.Len(t, rowsOf[Pile](w), 3, "those of the cell")
		require.Len(t, rowsOf[Castaway](w), 1)
		require.Len(t, rowsOf[PlaceMark](w), 1, "the tombstone has gone")
	})
}

// The move of a pile onto a raft waits for another shard. Meanwhile the pile is unloaded, so the next handler finds the raft empty and sinks it.
func TestAPileThatComesBackDoesNotSinkWithARaftThatLookedEmpty(t *testing.T) {
	w := newIsland(t, Shards(5))
	_, err := w.look("anna", 0)
	require.NoError(t, err)
	raft, pile, far := &Raft{Pos: Spot{shore, shore}}, &Pile{Wood: 1}, &Pile{Wood: 1}
	w.Do(w.game, func(context.Context) error {
		ai.In[Pile](w.game, islandID, 0)
		here, there := ai.Place{At: cell(0), Partition: 1}, ai.Place{At: cell(0), Partition: 2}
		return errors.Join(w.game.CreateAs(raft, here), w.game.CreateAs(pile, here), w.game.CreateAs(far, there))
	})
	id, other := pile.ID(), w.AI("other")
	w.SetLink("game", Link{RoundTrip: 400 * time.Millisecond})
	start := func(r *ai.Repository, f func(ctx context.Context) error) { require.NoError(t, r.Do(f)) }
	start(w.game, func(context.Context) error { ai.Find[Pile](w.game, far.ID()).Wood++; return nil })
	start(w.game, func(context.Context) error {
		if p := ai.Find[Pile](w.game, id); p != nil && ai.Find[Pile](w.game, far.ID()).Wood > 1 {
			return p.Move(do.Location{Parent: raft.ID()})
		}
		return nil
	})
	start(other, func(ctx context.Context) error { return other.Unload(ctx, id) })
	w.Advance(300 * time.Millisecond)
	require.Nil(t, ai.Find[Pile](w.game, id))
	start(w.game, func(context.Context) error {
		if len(ai.In[Pile](w.game, raft.ID())) > 0 {
			return nil
		}
		return ai.Find[Raft](w.game, raft.ID()).Delete()
	})
	w.Advance(5 * time.Second)
	require.True(t, slices.ContainsFunc(rowsOf[Pile](w), func(row ai.Row[Pile]) bool { return row.ID == id }))
}

func TestALoginGoesOnWhereItWas(t *testing.T) {
	w := newIsland(t)
	ann, man := w.Client("ann", w.LetIn), new(Castaway)
	owned := ai.Place{At: cell(0), Owner: do.Session(ann.Session().ID)}
	require.NoError(t, w.try(func(ctx context.Context) error {
		return w.game.CreateWait(ctx, man, ai.Place{At: cell(7), Owner: owned.Owner})
	}))
	w.asleep()
	require.Len(t, ai.FindAll[Pile](w.game), 3, "a client's object holds its zone")
	id := man.ID()
	w.Do(w.game, func(ctx context.Context) (err error) {
		if err = w.game.Unload(ctx, id); err == nil {
			man, err = ai.Activate[Castaway](ctx, w.game, id, owned)
		}
		return err
	})
	require.Equal(t, cell(7), man.Location())
}

func TestALoginWakesTheShipThatItWasOn(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		w := newIsland(t, shards)
		man, raft, dinghy := new(Castaway), &Raft{Pos: Spot{shore + 75, shore}}, new(Raft)
		w.Do(w.game, func(context.Context) error {
			return errors.Join(w.game.CreateAs(raft, ai.Place{At: cell(7), Partition: 1}), w.game.CreateAs(dinghy, ai.Place{At: do.Location{Parent: raft.ID()}, Partition: 2}),
				w.game.CreateAs(man, ai.Place{At: do.Location{Parent: dinghy.ID(), Zone: 3}, Partition: 3}))
		})
		id, aboard := man.ID(), man.Location()
		activate := func(id do.ID, p ai.Place) (at do.Location) {
			w.Advance(time.Minute)
			require.Empty(t, ai.FindAll[Raft](w.game))
			w.Do(w.game, func(ctx context.Context) error {
				_, err := w.game.Activate(ctx, id, p)
				if err == nil {
					at, err = w.game.LocationOf(ctx, id)
				}
				return err
			})
			return at
		}
		login := func() do.Location {
			defer w.Kill("ann")
			at := activate(id, ai.Place{At: cell(0), Owner: do.Session(w.Client("ann", w.LetIn).Session().ID)})
			w.Do(w.game, func(ctx context.Context) error { return w.game.Unload(ctx, id) })
			return at
		}
		w.Advance(time.Second)
		require.Equal(t, aboard, rowsOf[Castaway](w)[0].Object.Location())
		require.Equal(t, aboard, login())
		require.Equal(t, cell(7), activate(raft.ID(), ai.Place{}), "it stays where it was put")

		w.Do(w.game, func(context.Context) error { return ai.Find[Raft](w.game, raft.ID()).Delete() })
		require.Equal(t, cell(0), login(), "the ship has sunk")
	})
}

func TestAnInterestWaitsForTerrainInAllShards(t *testing.T) {
	w := newIsland(t, Shards(4))
	w.generate = func(_ context.Context, z do.Zone) (err error) {
		for p := range do.Partition(4) {
			err = errors.Join(err, w.game.CreateAs(new(Pile), ai.Place{At: cell(z), Partition: p + 1}))
		}
		return err
	}
	bob, found := w.Client("bob", w.LetIn), 0
	w.Do(bob, func(ctx context.Context) error {
		view, err := bob.AddInterest(islandID, 505)
		if err == nil {
			err = view.Wait(ctx)
		}
		found = len(client.FindAll[Pile](bob))
		return err
	})
	require.Equal(t, 7, found)
}

func TestAHandlerWaitsOnceForAllZonesThatItBuildsIn(t *testing.T) {
	w, runs := newIsland(t), 0
	w.Do(w.game, func(context.Context) (err error) {
		runs++
		for z := range do.Zone(50) {
			err = errors.Join(err, w.game.Create(new(Pile), cell(z)))
		}
		return err
	})
	require.Equal(t, 2, runs)
}

type Harbor struct {
	do.Object `do:"persistent,paged=1s"`
}

func TestRowsBelowADeletedParentAreSweptAlsoAfterACrash(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		r := do.NewRegistry()
		require.NoError(t, errors.Join(r.Class(Harbor{}), r.Class(Pile{}), r.Class(Raft{}), r.Class(Gull{})))
		w := &islandWorld{World: New(t, r, shards, Database(sqlite(t)), Interests("any"))}
		w.game = w.AI("game")
		id := do.WellKnown(71)
		create := func(ctx context.Context) error { return w.game.CreateWait(ctx, new(Harbor), ai.Place{ID: id}) }
		w.Do(w.game, create)
		w.Do(w.game, func(context.Context) (err error) {
			for i := range do.Zone(600) { // more than a page
				raft := new(Raft)
				err = errors.Join(err, w.game.Create(raft, do.Location{Parent: id, Zone: i % 2}))
				if i%100 == 0 {
					err = errors.Join(err, w.game.Create(new(Pile), do.Location{Parent: raft.ID()}))
				}
			}
			return err
		})
		w.Do(w.game, func(ctx context.Context) error { return w.game.Unload(ctx, id) })
		require.ErrorIs(t, w.try(create), ai.CodeExists, "its row is not replaced")
		require.Len(t, rowsOf[Raft](w), 600)

		w.Do(w.game, func(ctx context.Context) error {
			h, err := ai.Activate[Harbor](ctx, w.game, id, ai.Place{})
			if err != nil {
				return err
			}
			return h.Delete()
		})
		require.Empty(t, rowsOf[Harbor](w), "a query waits for a deletion")
		w.RestartDaemon()
		w.Advance(20 * time.Second)
		require.Empty(t, rowsOf[Raft](w))
		require.Empty(t, rowsOf[Pile](w))
		require.Empty(t, rowsOf[PlaceMark](w))
		w.Do(w.game, create)
	})
}

func TestAPersistentObjectNeedsAParentThatLasts(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		w := newIsland(t, shards)
		gull, pile := new(Gull), new(Pile)
		w.Do(w.game, func(context.Context) error {
			return errors.Join(w.game.CreateAs(gull, ai.Place{Partition: 1}), w.game.CreateAs(pile, ai.Place{Partition: 2}))
		})
		require.ErrorContains(t, w.try(func(context.Context) error { return w.game.Create(new(Pile), do.Location{Parent: gull.ID()}) }), "that is a Gull")
		require.ErrorContains(t, w.try(func(context.Context) error { return pile.Move(do.Location{Parent: gull.ID()}) }), "that is a Gull")
		nowhere := do.Location{Parent: do.NewID(1, 1, 1)}
		require.ErrorIs(t, w.try(func(context.Context) error { return pile.Move(nowhere) }), ai.ErrNoParent)
	})
}

func TestAHookThatFails(t *testing.T) {
	w := newIsland(t)
	w.generate = func(ctx context.Context, _ do.Zone) error { return w.game.Sleep(ctx, time.Second) }
	w.Expect("OnZoneGenerate cannot wait")
	ann, err := w.look("ann", 0)
	require.ErrorIs(t, err, client.CodeTimeout)
	require.Empty(t, rowsOf[Pile](w))

	w.generate, w.wakeErr = nil, errors.New("no gulls today")
	w.Expect("no gulls today")
	w.Advance(10 * time.Second)
	require.Len(t, client.FindAll[Pile](ann), 3, "they follow")
	require.Empty(t, client.FindAll[Gull](ann))
}

func TestAClientWakesOnlySoManyZones(t *testing.T) {
	w := newIsland(t)
	zones := make([]do.Zone, 1500)
	for i := range zones {
		zones[i] = do.Zone(20_000 + i) // outside of the grid
	}
	_, err := w.look("ann", zones...)
	require.ErrorIs(t, err, client.CodeTimeout)
	require.Less(t, len(w.hooks), 1400)
	bob, err := w.look("bob", 0)
	require.NoError(t, err)
	require.Len(t, client.FindAll[Pile](bob), 3)
}

func TestOneHandlerInsertsAndCreatesOrDeletesAndRemoves(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		w := newIsland(t, shards, Database(sqlite(t)))
		first, second := &Shed{Wood: 1}, &Shed{Wood: 2}
		insert := func(s *Shed) error { _, err := ai.Insert(w.game, s); return err }
		w.Do(w.game, func(context.Context) error {
			err := errors.Join(insert(first), w.game.Create(first, do.Location{}), w.game.Create(second, do.Location{}), insert(second))
			second.Wood += 10
			return err
		})
		require.Len(t, rowsOf[Shed](w), 2)
		w.Do(w.game, func(ctx context.Context) error {
			to, from := ai.Find[Shed](w.game, first.ID()), ai.Find[Shed](w.game, second.ID())
			to.Wood, from.Wood = to.Wood+from.Wood, 0
			return errors.Join(from.Delete(), ai.Remove(w.game, ai.Row[Shed]{ID: from.ID()}))
		})
		w.Do(w.game, func(ctx context.Context) error { first.Wood += 100; return first.Commit(ctx) })
		rows := rowsOf[Shed](w)
		require.Len(t, rows, 1)
		require.EqualValues(t, 113, rows[0].Object.Wood)
	})
}

// Handlers build, fell, load and sink at random, without waiting for each other, while cells sleep, processes die and the daemon crashes.
func TestNoWoodIsLostOrDoubled(t *testing.T) {
	seeds := uint64(17) // in the last one a zone sleeps and wakes while a bundle for two shards is on its way
	if tier.All() {
		seeds = 300
	}
	t.Parallel()
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			options := []Option{Seed(seed + 1), Shards(1 + int(seed%3))}
			if seed%4 == 0 {
				options = append(options, Database(sqlite(t)))
			} else if seed%12 == 1 {
				options = append(options, Database(postgres(t)))
			}
			w, random := newIsland(t, options...), rand.New(rand.NewPCG(seed, 0))
			w.SetLink("game", Link{RoundTrip: 4 * time.Millisecond})
			name, done := "game", 0
			for step := range 400 {
				switch n := random.IntN(100); {
				case n < 70:
					act := w.woodwork(random)
					_ = w.game.Do(func(context.Context) error { return act(&done) })
				case n < 90:
					w.Advance(time.Duration(random.IntN(20)) * time.Millisecond)
				case n < 96:
					w.Advance(time.Duration(3000+random.IntN(4000)) * time.Millisecond)
				case n < 98:
					w.Kill(name)
					name = fmt.Sprint("game", step)
					w.join(name)
				default:
					if seed%3 != 0 { // one shard may lose a handler on which that of another has built
						w.Advance(100 * time.Millisecond)
					}
					w.RestartDaemon()
					w.Advance(5 * time.Second)
				}
			}
			require.Greater(t, done, 50)
			w.Advance(time.Minute)
			require.Empty(t, ai.FindAll[Pile](w.game))

			inRows, inWorld, cells := int32(0), int32(0), len(rowsOf[PlaceMark](w))
			for _, row := range rowsOf[Pile](w) {
				inRows += row.Object.Wood
			}
			require.LessOrEqual(t, cells, woodCells)
			require.EqualValues(t, cells*woodOfCell, inRows)
			w.Do(w.game, func(context.Context) error {
				inWorld = 0
				for _, p := range w.piles(0, 1, 2, 3) {
					inWorld += p.Wood
				}
				return nil
			})
			require.EqualValues(t, woodCells*woodOfCell, inWorld)
			w.Settle()
			require.Len(t, ai.FindAll[Gull](w.game), woodCells)
		})
	}
}

const woodCells = 4

// piles returns those in some cells, and on the rafts there.
func (w *islandWorld) piles(zones ...do.Zone) []*Pile {
	piles := ai.In[Pile](w.game, islandID, zones...)
	for _, r := range ai.In[Raft](w.game, islandID, zones...) {
		piles = append(piles, ai.In[Pile](w.game, r.ID())...)
	}
	return piles
}

// woodwork returns a handler that keeps the sum of all wood.
func (w *islandWorld) woodwork(random *rand.Rand) func(done *int) error {
	here, there, kind, pick := do.Zone(random.IntN(woodCells)), do.Zone(random.IntN(woodCells)), random.IntN(7), random.IntN(1000)
	partition, game := do.Partition(1+random.IntN(4)), w.game
	return func(done *int) error {
		if game != w.game {
			return nil
		}
		piles, rafts := w.piles(here), ai.In[Raft](game, islandID, here)
		if len(piles) == 0 {
			return nil
		}
		*done++
		pile, other := piles[pick%len(piles)], piles[pick/7%len(piles)]
		switch {
		case kind == 0 && pile.Wood > 1:
			pile.Wood--
			return game.CreateAs(&Pile{Wood: 1}, ai.Place{At: cell(there), Partition: partition})
		case kind == 1 && pile != other:
			other.Wood += pile.Wood
			return pile.Delete()
		case kind == 2:
			return pile.Move(cell(there))
		case len(rafts) == 0:
			raft := &Raft{Pos: Spot{shore + float32(10*here+5), shore}}
			return errors.Join(game.CreateAs(raft, ai.Place{At: cell(here), Partition: partition}), pile.Move(do.Location{Parent: raft.ID()}))
		case kind <= 4:
			return pile.Move(do.Location{Parent: rafts[0].ID()})
		case kind == 5:
			rafts[0].Pos.X = shore + float32(10*there+5)
			return nil
		}
		wreck := new(Pile)
		for _, p := range ai.In[Pile](game, rafts[0].ID()) {
			wreck.Wood += p.Wood
		}
		return errors.Join(rafts[0].Delete(), game.CreateAs(wreck, ai.Place{At: cell(here), Partition: partition}))
	}
}

// Each deleted parent has a sweep, and all of them are under way at once.
func TestSweepsOfManyParentsAllocateLinearly(t *testing.T) {
	tier.Integration(t)
	allocated := func(count int) float64 {
		r := do.NewRegistry()
		require.NoError(t, errors.Join(r.Class(Harbor{}), r.Class(Pile{}), r.Class(Raft{})))
		w := &islandWorld{World: New(t, r, Database(sqlite(t)), Interests("any"))}
		w.game = w.AI("game")
		id := do.WellKnown(71)
		w.Do(w.game, func(ctx context.Context) error { return w.game.CreateWait(ctx, new(Harbor), ai.Place{ID: id}) })
		w.Do(w.game, func(context.Context) (err error) {
			for range count {
				raft := new(Raft)
				err = errors.Join(err, w.game.Create(raft, do.Location{Parent: id}), w.game.Create(new(Pile), do.Location{Parent: raft.ID()}))
			}
			return err
		})
		w.Advance(time.Second)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		w.Do(w.game, func(context.Context) (err error) {
			for _, raft := range ai.FindAll[Raft](w.game) {
				err = errors.Join(err, raft.Delete())
			}
			return err
		})
		w.Advance(10 * time.Second)
		runtime.ReadMemStats(&after)
		require.Empty(t, rowsOf[Pile](w))
		require.Len(t, rowsOf[PlaceMark](w), 1, "that of the harbor's zone, and no tombstone")
		return float64(after.TotalAlloc-before.TotalAlloc) / float64(count)
	}
	few, many := allocated(200), allocated(2000)
	t.Logf("bytes for each parent: %.0f and %.0f", few, many)
	require.Less(t, many, 1.4*few)
}
