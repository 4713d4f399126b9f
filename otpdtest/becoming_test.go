package otpdtest

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/migrate"
)

func withEachDatabase(t *testing.T, test func(t *testing.T, db Option)) {
	for name, open := range map[string]func(*testing.T) database.Backend{
		"memory": func(*testing.T) database.Backend { return database.NewMemory() }, "SQLite": sqlite, "PostgreSQL": postgres,
	} {
		t.Run(name, func(t *testing.T) { test(t, Database(open(t))) })
	}
}

// release returns the island with other classes, and some steps for Shed.
func (w *islandWorld) release(t *testing.T, classes []any, steps ...func(*migrate.Row) error) *do.Registry {
	r := do.NewRegistry()
	require.NoError(t, errors.Join(r.Behave(func() *islandAI { return &islandAI{w: w} }), r.Class(Pile{}), r.Class(Gull{})))
	for _, class := range classes {
		require.NoError(t, r.Class(class))
	}
	var all []migrate.Step
	for i, run := range steps {
		all = append(all, migrate.Step{Number: i + 1, Class: "Shed", Run: run})
	}
	require.NoError(t, migrate.Register(r, all...))
	return r
}

func (w *islandWorld) upgradeTo(name string, next *do.Registry) Report {
	report, err := w.Upgrade(next)
	require.NoError(w.t, err)
	w.join(name)
	return report
}

func (w *islandWorld) wakeCells(zones ...do.Zone) {
	w.Do(w.game, func(ctx context.Context) error { return w.game.WakeZones(ctx, islandID, zones...) })
	w.Settle()
}

func (w *islandWorld) store(object any) (id do.ID) {
	w.Do(w.game, func(ctx context.Context) (err error) {
		id, err = w.game.CreateStored(ctx, object, ai.Place{})
		return err
	})
	return id
}

func TestAStoredClassBecomesPersistent(t *testing.T) {
	type oldShed = Shed
	type Locker struct {
		do.Object
		Account do.ID `do:"required,db"`
	}
	type oldLocker = Locker
	before := []any{Shed{}, Locker{}}
	withEachDatabase(t, func(t *testing.T, db Option) {
		type Shed struct {
			do.Object `do:"persistent"`
			Wood      int32 `do:"required,db"`
		}
		type Locker struct {
			do.Object `do:"persistent"`
			Account   do.ID `do:"required,db"`
		}
		after := []any{Shed{}, Locker{}}
		w := &islandWorld{hooks: map[do.Zone]string{}}
		w.World = New(t, w.release(t, before), db)
		w.join("first")
		outer, inner, active, locker := w.store(&oldShed{Wood: 1}), w.store(&oldShed{Wood: 2}), w.store(&oldShed{Wood: 3}), w.store(new(oldLocker))
		w.Do(w.game, func(ctx context.Context) error {
			_, err := ai.Activate[oldShed](ctx, w.game, active, ai.Place{At: cell(9)})
			return err
		})
		w.Settle()

		places := map[do.ID]do.Location{outer: cell(5), inner: {Parent: outer, Zone: 1}, active: cell(6)}
		place := func(row *migrate.Row) error { return row.SetLocation(places[row.ID()]) }
		mark := func(row *migrate.Row) error {
			if row.ID() != outer {
				return nil
			}
			return row.MarkGenerated(row.Location())
		}
		for refusal, step := range map[string]func(*migrate.Row) error{
			"its row has no location":          func(*migrate.Row) error { return nil },
			"has no row of a persistent class": func(row *migrate.Row) error { return row.SetLocation(do.Location{Parent: do.NewID(1, 1, 1)}) },
			"cannot be its own parent":         func(row *migrate.Row) error { _ = row.SetLocation(do.Location{Parent: row.ID()}); return nil },
			"it needs a parent":                func(row *migrate.Row) error { return row.MarkGenerated(do.Location{}) },
		} {
			_, err := w.Upgrade(w.release(t, after, step))
			require.ErrorContains(t, err, refusal)
		}
		_, err := w.Upgrade(w.release(t, before, place))
		require.ErrorContains(t, err, "the class is not persistent")
		_, err = w.Upgrade(w.release(t, []any{Shed{}, oldLocker{}}, func(row *migrate.Row) error { return row.SetLocation(do.Location{Parent: locker}) }))
		require.ErrorContains(t, err, "has no row of a persistent class")

		report := w.upgradeTo("second", w.release(t, after, place, mark))
		require.Contains(t, report.Text, "Shed: 3 rows, 3 new locations")
		require.Equal(t, cell(6), ai.Find[Shed](w.game, active).Location(), "it was in the saved world")
		check := func() {
			w.asleep()
			require.Empty(t, ai.FindAll[Shed](w.game))
			w.wakeCells(5, 6)
			for id, at := range places {
				require.Equal(t, at, ai.Find[Shed](w.game, id).Location())
			}
			require.Empty(t, ai.In[Pile](w.game, islandID, 5), "it is marked as generated")
			require.Len(t, ai.In[Pile](w.game, islandID, 6), 3)
			w.asleep()
		}
		check()
		require.Len(t, rowsOf[Locker](w), 1, "what belongs to an account needs no location")

		t.Log("the word is taken away, and comes back")
		report = w.upgradeTo("third", w.release(t, before))
		require.Contains(t, report.Text, "class Shed is not persistent any more")
		w.wakeCells(5, 6)
		require.Empty(t, ai.FindAll[oldShed](w.game))
		require.Len(t, rowsOf[oldShed](w), 3)
		late := w.store(&oldShed{Wood: 4})
		_, err = w.Upgrade(w.release(t, after, place, mark))
		require.ErrorContains(t, err, "Shed "+late.String()+": its class becomes persistent")
		places[late] = cell(5)
		w.upgradeTo("fourth", w.release(t, after, place, mark, func(row *migrate.Row) error {
			if row.Location().IsZero() {
				return place(row)
			}
			return nil
		}))
		check()
	})
}

func TestPagedIsTakenAwayAndComesBack(t *testing.T) {
	withEachDatabase(t, func(t *testing.T, db Option) {
		w := newIsland(t, db)
		w.wakeCells(1)
		w.asleep()
		w.wakeCells(2)

		type Island struct {
			do.Object
			Cells do.Grid `do:"required,broadcast,grid"`
		}
		flat := do.NewRegistry()
		require.NoError(t, errors.Join(flat.Class(Island{}), flat.Class(Pile{}), flat.Class(Gull{})))
		_, err := w.Upgrade(flat)
		require.NoError(t, err)
		w.game, err = ai.Connect(w.Context("flat"), ai.Config{Registry: flat, Name: "flat", Role: "island"})
		require.NoError(t, err)
		w.asleep()
		require.Len(t, ai.FindAll[Pile](w.game), 6, "all are loaded, and stay")

		w.upgradeTo("paged", w.classes(t, Pile{}))
		w.asleep()
		require.Empty(t, ai.FindAll[Pile](w.game))
		w.wakeCells(1, 2)
		require.Len(t, ai.FindAll[Pile](w.game), 6, "no cell is generated again")
	})
}
