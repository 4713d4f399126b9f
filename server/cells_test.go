package server_test

import (
	"context"
	"errors"
	"image"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/server"
)

// The recipe of docs/games/grids.md: one steppe in two games, whose border is at X = 0.

var steppe = do.WellKnown(30)

type Steppe struct {
	do.Object
	Ground do.Grid `do:"required,broadcast,grid"`
}

type Tundra struct {
	do.Object `do:"paged=2s"`
	Ground    do.Grid `do:"required,broadcast,grid"`
}

type Wolf struct {
	do.Object
	Pos   struct{ X, Y float64 } `do:"required,broadcast,position"`
	Speed float64                `do:"required"`
	Bones int32                  `do:"required,broadcast"`
}

var steppeGround = do.Grid{Start: 1, Cols: 8, Rows: 4, Cell: 10, Radius: 1, Hysteresis: 1}

// half is what the handlers of one side share.
type half struct {
	cells image.Rectangle
	repo  *ai.Repository
}

func (h *half) game(name string) server.Game {
	return server.Game{Name: name, Classes: h.classes, Start: h.start, Restore: h.restore}
}

func (h *half) classes(r *do.Registry) error {
	return errors.Join(r.Class(Steppe{}), r.Class(Tundra{}), r.Class(Wolf{}))
}

func (h *half) restore(ctx context.Context, repo *ai.Repository) error {
	exists, err := repo.IsActive(ctx, steppe)
	if err == nil && !exists {
		err = repo.CreateWait(ctx, &Steppe{Ground: steppeGround}, ai.Place{ID: steppe})
	}
	if err != nil && !errors.Is(err, ai.CodeExists) { // the other half may have been faster
		return err
	}
	return repo.TakeCells(ctx, steppe, h.cells)
}

func (h *half) start(repo *ai.Repository) error {
	h.repo = repo
	ai.TickEach(repo, 100*time.Millisecond, func(_ context.Context, w *Wolf, _ time.Duration) error {
		w.Pos.X += w.Speed
		if w.Pos.X*w.Speed >= 25 {
			w.Speed = -w.Speed
		}
		return repo.Walk(&w.Object)
	})
	return nil
}

func sharedSteppe(t *testing.T) (w *otpdtest.World, west, east *half) {
	w = otpdtest.New(t, nil, otpdtest.Shards(3), otpdtest.Seed(1))
	west, east = &half{cells: image.Rect(0, 0, 4, 4)}, &half{cells: image.Rect(4, 0, 8, 4)}
	launch(w, "west", west.game("west"))
	launch(w, "east", east.game("east"))
	return w, west, east
}

func (h *half) wolf(w *otpdtest.World, x, speed float64) do.ID {
	wolf := &Wolf{Speed: speed}
	wolf.Pos.X = x
	zone, _ := steppeGround.ZoneAt(x, 0)
	w.Do(h.repo, func(context.Context) error { return h.repo.Create(wolf, do.Location{Parent: steppe, Zone: zone}) })
	return wolf.ID()
}

func (h *half) runs(w *otpdtest.World, id do.ID) (runs bool) {
	w.Do(h.repo, func(context.Context) error {
		runs = h.repo.Runs(id)
		return nil
	})
	return runs
}

func TestCellsPassAWalkerBackAndForth(t *testing.T) {
	w, west, east := sharedSteppe(t)
	id := west.wolf(w, -25, 1)

	for crossing := range 6 {
		w.Advance(5 * time.Second)
		require.Equal(t, crossing%2 == 0, east.runs(w, id))
		require.Equal(t, crossing%2 == 1, west.runs(w, id))
	}
}

func TestCellsSeeAndPayAcrossTheBorder(t *testing.T) {
	w, west, east := sharedSteppe(t)
	ids := []do.ID{west.wolf(w, -4, 0), east.wolf(w, 4, 0), east.wolf(w, 13, 0)}

	for i, h := range []*half{west, east} {
		w.Do(h.repo, func(context.Context) error {
			wolf := ai.Find[Wolf](h.repo, ids[i])
			for _, other := range ai.Near[Wolf](h.repo, &wolf.Object, 9) {
				wolf.Bones--
				other.Bones++
			}
			return nil
		})
	}

	w.Do(east.repo, func(context.Context) error {
		for i, bones := range []int32{0, -1, 1} {
			require.Equal(t, bones, ai.Find[Wolf](east.repo, ids[i]).Bones)
		}
		return nil
	})
}

func TestCellsAreTakenAgain(t *testing.T) {
	events := map[string]func(w *otpdtest.World, west, east *half){
		"the process restarts": func(w *otpdtest.World, _, east *half) {
			w.Kill("east")
			launch(w, "east", east.game("east"))
		},
		"the daemon restarts": func(w *otpdtest.World, _, _ *half) { w.RestartDaemon() },
		"the map is lost": func(w *otpdtest.World, west, _ *half) {
			w.Kill("west")
			w.Advance(31 * time.Second)
			launch(w, "west", west.game("west"))
		},
	}
	for name, event := range events {
		t.Run(name, func(t *testing.T) {
			w, west, east := sharedSteppe(t)
			event(w, west, east)
			w.Advance(5 * time.Second)
			require.True(t, east.runs(w, west.wolf(w, 25, 0)))
			require.True(t, west.runs(w, east.wolf(w, -25, 0)))
		})
	}
}

func TestCellsReplaceAnEarlierPart(t *testing.T) {
	w, west, east := sharedSteppe(t)
	w.Do(east.repo, func(ctx context.Context) error { return east.repo.TakeCells(ctx, steppe, image.Rect(6, 0, 8, 4)) })
	require.False(t, east.runs(w, west.wolf(w, 15, 0)))
	require.True(t, east.runs(w, west.wolf(w, 25, 0)))
}

func TestCellsThatCannotBeTaken(t *testing.T) {
	w, west, _ := sharedSteppe(t)
	repo, wolf := west.repo, west.wolf(w, -5, 0)

	w.Do(repo, func(ctx context.Context) error {
		huge, paged := &Steppe{Ground: do.Grid{Cols: 999, Rows: 999, Cell: 1}}, &Tundra{Ground: steppeGround}
		require.NoError(t, repo.CreateWait(ctx, huge, ai.Place{}))
		require.NoError(t, repo.CreateWait(ctx, paged, ai.Place{ID: do.WellKnown(31)}))

		require.ErrorIs(t, repo.TakeCells(ctx, do.WellKnown(99), west.cells), ai.CodeNoObject)
		require.ErrorIs(t, repo.TakeCells(ctx, wolf, west.cells), do.ErrGrid)
		require.ErrorIs(t, repo.TakeCells(ctx, paged.ID(), west.cells), do.ErrGrid)
		require.ErrorIs(t, repo.TakeCells(ctx, steppe, image.Rectangle{}), do.ErrGrid)
		require.ErrorIs(t, repo.TakeCells(ctx, steppe, image.Rect(4, 0, 9, 4)), do.ErrGrid)
		require.ErrorIs(t, repo.TakeCells(ctx, huge.ID(), image.Rect(0, 0, 129, 128)), do.ErrGrid)
		return repo.TakeCells(ctx, huge.ID(), image.Rect(0, 0, 128, 128))
	})
}
