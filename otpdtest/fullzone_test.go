package otpdtest

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/rig/tier"
)

const zoneLimit = 100_000

// crowdedMine returns a mine whose zone 1 sleeps, and has so many things directly in it.
func crowdedMine(t *testing.T, things int, db database.Backend, options ...Option) *mineWorld {
	w := newMine(t, append(options, Database(db))...)
	w.wake(1)
	w.rest()

	schema := w.game.Schema()
	row := fields.MapOf(fields.Pair{Number: decl.PlaceField, Value: fields.AppendString(nil, gallery(1).String())})
	ops := make([]database.Op, things-2)
	for i := range ops {
		id := do.NewID(do.Partition(1+i%4), 1, uint64(i))
		ops[i] = database.Op{Kind: database.OpCreate, ID: id, Class: schema.Class("Bothy"), Fields: row}
	}
	for chunk := range slices.Chunk(ops, database.MaxBatch) {
		_, err := db.Do(t.Context(), schema, chunk)
		require.NoError(t, err)
	}
	return w
}

func TestAZoneRefusesTheThingThatWouldOverfillIt(t *testing.T) {
	t.Run("one shard", func(t *testing.T) { tier.Integration(t); refusesToOverfill(t, Shards(1)) })
	t.Run("three shards", func(t *testing.T) { tier.Long(t); refusesToOverfill(t, Shards(3)) })
}

func refusesToOverfill(t *testing.T, shards Option) {
	w := crowdedMine(t, zoneLimit-1, sqlite(t), shards)
	w.wake(1, 2)
	try := func(f func() error) error {
		defer w.Advance(100 * time.Millisecond)
		return w.game.DoWait(w.ctx, func(context.Context) error { return f() })
	}
	build := func() error { return w.create(new(Bothy), gallery(1)) }

	require.ErrorIs(t, try(func() error { return errors.Join(build(), build()) }), ai.CodeFull)
	require.NoError(t, try(build))
	for range 4 { // in each partition
		require.ErrorContains(t, try(build), "zone #71/1 takes at most 100000 persistent objects")
	}
	require.ErrorIs(t, try(func() error { return ai.In[Tub](w.game, mineID, 2)[0].Move(gallery(1)) }), ai.CodeFull)

	require.NoError(t, try(func() error { return w.create(new(Castaway), gallery(1)) }), "players still get in")
	require.NoError(t, try(func() error {
		lode := ai.In[Lode](w.game, mineID, 1)[0]
		replacement := ai.Place{At: gallery(1), Partition: lode.ID().Partition()}
		return errors.Join(w.game.CreateAs(new(Bothy), replacement), lode.Delete())
	}))

	w.rest()
	w.generate = func(do.Zone) error { return build() } // nobody has counted the sleeping zone
	w.wake(3)
	w.wake(1)
	require.Len(t, ai.In[Bothy](w.game, mineID, 1), zoneLimit)
}

func TestAnOverfullZoneCanBeCleared(t *testing.T) {
	const overfull = zoneLimit * 111 / 100

	t.Run("DeleteZones", func(t *testing.T) {
		tier.Integration(t)
		w := crowdedMine(t, overfull, sqlite(t))
		w.run(func(ctx context.Context) error { return w.game.DeleteZones(ctx, mineID, 1, 2) })

		require.Zero(t, w.ore(1)+w.ore(2))
		require.Empty(t, mineRows[Bothy](w))
		require.Empty(t, mineRows[Lode](w))
	})

	t.Run("ResetZones while somebody waits for it", func(t *testing.T) {
		tier.Long(t)
		w := crowdedMine(t, overfull, postgres(t), Shards(3))
		w.run(func(ctx context.Context) error {
			view, err := w.game.AddInterest(mineID, 1)
			if err == nil && view.Wait(ctx) == nil {
				return errors.New("the zone has opened")
			}
			return err
		})

		require.Equal(t, []do.Zone{1}, w.reset(1))
		require.Equal(t, oreOfZone, w.ore(1))
		require.Empty(t, mineRows[Bothy](w))
	})
}

func TestALargeZoneIsResetInSeveralTransactions(t *testing.T) {
	w := crowdedMine(t, 2100, database.NewMemory())
	require.Equal(t, 2101, w.stored()[0].Things)
	require.Equal(t, []do.Zone{1}, w.reset(1))
	require.Empty(t, w.stored())
}
