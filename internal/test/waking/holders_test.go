package waking

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/otpdtest"
)

// switchTo sets the field of a drill, in memory or not.
func (w *world) switchTo(id do.ID, running bool) {
	w.run(func(ctx context.Context) error {
		row, err := ai.Load[Drill](ctx, w.repo, id)
		if err != nil {
			return err
		}
		return w.repo.Transact(ctx, func() error { row.Object.Running = running; return nil }, &row.Object.Object)
	})
}

func TestAwakeHoldsItsZoneAlsoAfterACrash(t *testing.T) {
	for name, depth := range map[string]int{"on the map": 0, "in a wagon in a wagon": 2} {
		play(t, name, func(t *testing.T, w *world) {
			at := cell(50)
			for p := range do.Partition(depth) {
				wagon := &Wagon{Pos: middle(50)}
				w.run(func(context.Context) error { return w.repo.CreateAs(wagon, ai.Place{At: at, Partition: 3 + p}) })
				at = do.Location{Parent: wagon.ID()}
			}

			drill := &Drill{Pos: middle(50), Running: true}
			w.create(drill, at)
			w.create(&Drill{Pos: middle(60)}, cell(60))
			id := drill.ID()

			w.Advance(time.Minute)
			require.Equal(t, []do.Zone{50}, w.awake())
			require.Equal(t, 1, w.wakes[50])

			handlers["timer"](w, w.looks)
			w.RestartDaemon()
			w.Advance(10 * time.Second)
			require.Equal(t, span(49, 51), w.awake(), "the machine beside it may wake its neighbors")

			w.switchTo(id, false)
			w.comesToRest()

			w.switchTo(id, true)
			w.Advance(2 * time.Second)
			require.NotNil(t, ai.Find[Drill](w.repo, id))

			w.run(func(context.Context) error { return ai.Find[Drill](w.repo, id).Delete() })
			w.comesToRest()
		})
	}
}

func TestAwakeWakesItsZoneWhenItsMapComesBack(t *testing.T) {
	play(t, "", func(t *testing.T, w *world) {
		w.create(&Drill{Pos: middle(50), Running: true}, cell(50))
		w.run(func(context.Context) error { return ai.Find[Land](w.repo, land).Delete() })
		w.Advance(15 * time.Second)
		require.Empty(t, w.awake())

		w.run(func(ctx context.Context) error {
			return w.repo.CreateWait(ctx, &landAI{Land{Cells: cells}, w}, ai.Place{ID: land})
		})
		w.Advance(2 * time.Second)
		require.Equal(t, []do.Zone{50}, w.awake())
	})
}

func TestAwakeTakesASlowCaravanAcrossTheMap(t *testing.T) {
	play(t, "", func(t *testing.T, w *world) {
		drill := &Drill{Pos: middle(50), Running: true}
		w.create(drill, cell(50))
		each(w, func(_ context.Context, d *Drill) error {
			d.Pos.X += 0.5
			return w.repo.Walk(&d.Object)
		})

		w.Advance(2 * time.Minute)
		require.Equal(t, cell(56), drill.Location())
		require.Subset(t, span(55, 56), w.awake())
	})
}

func TestAddingAwakeIsCompatible(t *testing.T) {
	next := Drill{}
	type Drill struct {
		do.Object `do:"persistent"`
		Pos       Spot `do:"required,db,latest,save=10s,broadcast,position"`
		Running   bool `do:"required,db"`
	}

	for name, open := range map[string]func(*testing.T) (database.Backend, error){
		"SQLite": func(t *testing.T) (database.Backend, error) {
			return sqldb.OpenSQLite(t.Context(), filepath.Join(t.TempDir(), "world.db"))
		},
		"PostgreSQL": func(t *testing.T) (database.Backend, error) {
			return sqldb.OpenPostgres(t.Context(), testpg.URL(t))
		},
	} {
		t.Run(name, func(t *testing.T) {
			db, err := open(t)
			require.NoError(t, err)
			t.Cleanup(func() { require.NoError(t, db.Close()) })

			w := newWorld(t, Drill{}, otpdtest.Database(db))
			w.run(func(context.Context) error {
				for range 500 { // a page of the scan
					require.NoError(t, w.repo.Create(&Drill{Pos: middle(50), Running: true}, cell(50)))
				}
				return nil
			})
			w.Advance(time.Second)
			w.create(&Drill{Pos: middle(60), Running: true}, cell(60))
			w.create(&Drill{Pos: middle(70)}, cell(70))
			w.comesToRest()

			before := w.registry.Schema()
			w.register(next)
			fit, _ := evolve.Compare(before, w.registry.Schema())
			require.Equal(t, evolve.Compatible, fit)
			require.Contains(t, string(w.registry.Schema().Text()), "needs an otpd that knows the keywords: awake")

			_, err = w.Upgrade(w.registry)
			require.NoError(t, err)
			w.join("next")
			w.Advance(3 * time.Second)
			require.Equal(t, []do.Zone{50, 60}, w.awake())
		})
	}
}

func TestAwakeNeedsAStoredBool(t *testing.T) {
	type Number struct {
		do.Object
		On int32 `do:"required,db,awake"`
	}
	type InMemory struct {
		do.Object
		On bool `do:"required,awake"`
	}
	type Latest struct {
		do.Object
		On bool `do:"required,db,broadcast,latest,awake"`
	}

	require.ErrorContains(t, do.NewRegistry().Class(Number{}), "awake needs a bool with db")
	require.ErrorContains(t, do.NewRegistry().Class(InMemory{}), "awake needs a bool with db")
	require.ErrorContains(t, do.NewRegistry().Class(Latest{}), "awake cannot be latest")
}

func TestAVehicleHoldsItsZoneOnlyWhileItsDriverPlays(t *testing.T) {
	play(t, "", func(t *testing.T, w *world) {
		handlers["timer"](w, w.looks)
		drivers := []string{"ann", "bob", "cy"}
		for _, name := range drivers {
			wagon, driver := &Wagon{Pos: middle(50)}, w.Client(name, w.LetIn).Session().Channel()
			w.create(wagon, cell(50))
			w.run(func(ctx context.Context) error { return w.repo.SetOwner(ctx, wagon.ID(), driver) })
		}

		w.Advance(2 * time.Minute)
		require.Equal(t, span(49, 51), w.awake())
		require.Equal(t, 1, w.wakes[50])

		for _, name := range drivers {
			w.Kill(name)
		}
		w.Advance(10 * time.Second)
		w.comesToRest()
	})
}
