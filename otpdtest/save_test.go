package otpdtest

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// Cistern has water that flows all the time, and water in barrels that is written at once.
type Cistern struct {
	do.Object `do:"persistent"`
	Water     int64  `do:"required,db,latest,save=10s,broadcast"`
	Barrels   int64  `do:"required,db"`
	Name      string `do:"required,db,unique,max=20"`
}

const waterOfCistern = 1000

// waterworks is an island with a cistern in each of its first cells.
type waterworks struct {
	*islandWorld
	cisterns []do.ID // by cell
}

func newWaterworks(t *testing.T, cisterns int, options ...Option) *waterworks {
	w := &waterworks{islandWorld: &islandWorld{hooks: map[do.Zone]string{}}}
	classes := w.classes(t, Pile{})
	require.NoError(t, classes.Class(Cistern{}))
	w.World = New(t, classes, append(options, Interests("any"))...)
	w.join("game")

	for z := range do.Zone(cisterns) {
		var c *Cistern
		w.Do(w.game, func(context.Context) error {
			c = &Cistern{Water: waterOfCistern, Name: fmt.Sprint("cell ", z)}
			return w.game.CreateAs(c, ai.Place{At: cell(z), Partition: do.Partition(1 + z%3)})
		})
		w.cisterns = append(w.cisterns, c.ID())
	}
	w.Advance(100 * time.Millisecond)
	return w
}

// with runs a handler with the cisterns of two cells, if both exist.
func (w *waterworks) with(from, to do.Zone, fn func(ctx context.Context, from, to *Cistern) error) {
	w.Do(w.game, func(ctx context.Context) error {
		if err := w.game.WakeZones(ctx, islandID, from, to); err != nil {
			return err
		}

		a, b := ai.Find[Cistern](w.game, w.cisterns[from]), ai.Find[Cistern](w.game, w.cisterns[to])
		if a == nil || b == nil {
			return nil
		}
		return fn(ctx, a, b)
	})
}

func (w *waterworks) storedWater() (sum int64) {
	for _, row := range rowsOf[Cistern](w.islandWorld) {
		sum += row.Object.Water + row.Object.Barrels
	}
	return sum
}

func pump(_ context.Context, from, to *Cistern) error {
	from.Water -= 7
	to.Water += 7
	return nil
}

// pumpInTick pumps in one of the next ticks.
func (w *waterworks) pumpInTick(_ context.Context, from, to *Cistern) error {
	fromID, toID, done := from.ID(), to.ID(), false
	w.game.Tick(20*time.Millisecond, func(ctx context.Context, _ time.Duration) error {
		if done {
			return nil
		}

		done = true
		return ai.Atomic(ctx, func(ctx context.Context) error {
			return pump(ctx, ai.Find[Cistern](w.game, fromID), ai.Find[Cistern](w.game, toID))
		})
	})
	return nil
}

// The rows are what a crash would leave. Cells that no step has used for 2 s go to sleep in between.
func TestRowsNeverHaveHalfOfATransferBetweenSavedFields(t *testing.T) {
	const cisterns = 9
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		for seed := range uint64(6) {
			random := rand.New(rand.NewPCG(seed, 0))
			w := newWaterworks(t, cisterns, shards, Seed(seed))
			steps := []func(ctx context.Context, from, to *Cistern) error{
				pump, pump, pump, pump, pump, pump, w.pumpInTick, w.pumpInTick,
				func(_ context.Context, from, _ *Cistern) error {
					from.Water--
					from.Barrels++
					return nil
				},
				func(ctx context.Context, from, _ *Cistern) error { return from.Commit(ctx) },
				func(_ context.Context, from, _ *Cistern) error {
					from.Name = fmt.Sprint(random.Uint32())
					from.Barrels += from.Water
					from.Water = 0
					return nil
				},
				func(ctx context.Context, from, to *Cistern) error {
					return w.game.Transact(ctx, func() error { return pump(ctx, from, to) }, &from.Object, &to.Object)
				},
				func(_ context.Context, from, to *Cistern) error {
					to.Water += from.Water + from.Barrels
					return from.Delete()
				},
			}

			for step := range 50 {
				cells := random.Perm(cisterns)
				w.with(do.Zone(cells[0]), do.Zone(cells[1]), steps[random.IntN(len(steps))])
				w.Advance(time.Duration(50+random.IntN(700)) * time.Millisecond)
				require.EqualValues(t, cisterns*waterOfCistern, w.storedWater(), "seed %d, step %d", seed, step)
			}

			w.RestartDaemon()
			w.Advance(10 * time.Second)
			require.EqualValues(t, cisterns*waterOfCistern, w.storedWater(), "seed %d", seed)
		}
	})
}

func TestTransfersBetweenSavedFieldsCostOneRowInTenSeconds(t *testing.T) {
	t.Parallel()
	w := newWaterworks(t, 4)
	_, err := w.look("ann", 0, 1, 2, 3)
	require.NoError(t, err)

	for range 250 {
		w.Do(w.game, func(ctx context.Context) error {
			var c [4]*Cistern
			for i, id := range w.cisterns {
				c[i] = ai.Find[Cistern](w.game, id)
			}
			return errors.Join(pump(ctx, c[0], c[1]), pump(ctx, c[2], c[3]))
		})
		w.Advance(100 * time.Millisecond)
	}

	for _, row := range rowsOf[Cistern](w.islandWorld) {
		require.EqualValues(t, 3, row.Version, "its creation, and two writes in 25 s")
	}
}
