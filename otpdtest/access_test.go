package otpdtest

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
)

// Keep has an open zone 1, a closed zone 2, and a grid of two cells.
type Keep struct {
	do.Object
	Open  []do.Zone `do:"required,broadcast,open,default=[1]"`
	Court do.Grid   `do:"required,broadcast,grid"`
}

// Caller is steered by its client, and Parcel is not.
type (
	Caller struct {
		do.Object
		Pos struct{ X, Y float32 } `do:"required,broadcast,ownsend,position"`
	}
	Parcel struct{ do.Object }
)

type leavingCallerAI struct{ Caller }

func (*leavingCallerAI) OnBeforeLeave(do.Location) {}

const (
	keepHall, keepVault do.Zone = 1, 2
	westCell, eastCell  do.Zone = 100, 101
)

// keepWorld has one keep, and a player who owns a caller in its hall.
type keepWorld struct {
	*World
	t      testing.TB
	game   *ai.Repository
	player *client.Repository
	keep   do.ID
	caller do.ID
	hooked bool // callers have OnBeforeLeave
}

func newKeepWorld(t testing.TB, hooked bool, options ...Option) *keepWorld {
	classes := do.NewRegistry()
	require.NoError(t, errors.Join(classes.Class(Keep{}), classes.Class(Caller{}), classes.Class(Parcel{})))
	if hooked {
		require.NoError(t, classes.Behave(func() *leavingCallerAI { return &leavingCallerAI{} }))
	}

	w := &keepWorld{World: New(t, classes, options...), t: t, hooked: hooked}
	w.game = w.AI("game")
	w.keep = w.build(w.game, 1)
	w.player = w.Client("player", w.LetIn)
	w.caller = w.give(w.newCaller(), w.in(keepHall))
	return w
}

func (w *keepWorld) newCaller() interface{ ID() do.ID } {
	if w.hooked {
		return do.New[leavingCallerAI]()
	}
	return do.New[Caller]()
}

func (w *keepWorld) in(zone do.Zone) do.Location { return do.Location{Parent: w.keep, Zone: zone} }

// build creates a keep that a process runs.
func (w *keepWorld) build(r *ai.Repository, partition do.Partition) do.ID {
	keep := do.New[Keep]()
	keep.Court = do.Grid{Start: westCell, Cols: 2, Rows: 1, Cell: 10, Radius: 1}
	w.Do(r, func(ctx context.Context) error { return r.CreateWait(ctx, keep, ai.Place{Partition: partition}) })
	return keep.ID()
}

// give creates an object that the player owns.
func (w *keepWorld) give(object interface{ ID() do.ID }, at do.Location) do.ID {
	place := ai.Place{At: at, Owner: w.player.Session().Channel(), NoAI: true, Partition: 1}
	w.Do(w.game, func(ctx context.Context) error { return w.game.CreateWait(ctx, object, place) })
	return object.ID()
}

func (w *keepWorld) session() ai.Session { return w.game.Session(w.player.Session().Channel()) }

func (w *keepWorld) open(at do.Location) (view client.Interest, err error) {
	err = w.player.DoWait(w.ctx, func(ctx context.Context) (err error) {
		if view, err = w.player.AddInterest(at.Parent, at.Zone); err != nil {
			return err
		}
		return view.Wait(ctx)
	})
	return view, err
}

func (w *keepWorld) owned(id do.ID) *do.Object {
	if caller := client.Find[Caller](w.player, id); caller != nil {
		return &caller.Object
	}
	return &client.Find[Parcel](w.player, id).Object
}

// moves has the client move an object, and reports whether that is there then. If not, the move must be taken back.
func (w *keepWorld) moves(id do.ID, to do.Location) bool {
	w.Do(w.player, func(context.Context) error { return w.owned(id).Move(to) })
	w.Advance(time.Second)

	at := w.locationOf(id)
	require.Equal(w.t, at, w.owned(id).Location())
	return at == to
}

func (w *keepWorld) locationOf(id do.ID) (at do.Location) {
	w.Do(w.game, func(ctx context.Context) (err error) {
		at, err = w.game.LocationOf(ctx, id)
		return err
	})
	return at
}

func (w *keepWorld) seesParcel() bool { return len(client.FindAll[Parcel](w.player)) > 0 }

func (w *keepWorld) putParcel(at do.Location) {
	w.Do(w.game, func(context.Context) error { return w.game.Create(do.New[Parcel](), at) })
}

func TestZonesAreClosedByDefault(t *testing.T) {
	t.Parallel()
	w := newKeepWorld(t, false)
	w.putParcel(w.in(keepVault))

	_, err := w.open(w.in(keepVault))
	require.ErrorIs(t, err, ai.CodeDenied)
	require.ErrorContains(t, err, "keyword open")
	require.False(t, w.seesParcel())

	w.Expect("Session.PermitInterest")
	require.False(t, w.moves(w.caller, w.in(keepVault)))

	_, err = w.open(w.in(keepHall))
	require.NoError(t, err, "the session goes on")
}

func TestInterestsAnyOpensAllZones(t *testing.T) {
	t.Parallel()
	w := newKeepWorld(t, false, Interests("any"))
	w.putParcel(w.in(keepVault))

	_, err := w.open(w.in(keepVault))
	require.NoError(t, err)
	require.True(t, w.seesParcel())
	require.True(t, w.moves(w.caller, w.in(keepVault)))

	require.Contains(t, failure(t, func(t testing.TB) { New(t, nil, Interests("all")) }), `"all" is no interest policy`)
}

// countingLog counts the lines that a world logs.
type countingLog struct {
	testing.TB
	lines int
}

func (l *countingLog) Logf(string, ...any) { l.lines++ }

func TestRefusedInterestsDoNotFloodTheLog(t *testing.T) {
	t.Parallel()
	log := &countingLog{TB: t}
	w := newKeepWorld(log, false)

	for range 3 {
		_, _ = w.open(w.in(keepVault))
	}
	require.Equal(t, 1, log.lines)

	refused := []do.Location{{Parent: do.WellKnown(1000), Zone: 1}, w.in(keepVault)} // for different reasons
	for i := range 500 {
		_, err := w.open(refused[i%2])
		require.Error(t, err)
	}
	require.Equal(t, 10, log.lines)

	w.Advance(10 * time.Second)
	_, _ = w.open(w.in(keepVault))
	require.Equal(t, 11, log.lines)
}

func TestAnInterestClosesWhenItsRightIsWithdrawn(t *testing.T) {
	t.Parallel()
	for zone, withdraw := range map[do.Zone]func(context.Context, *keepWorld) error{
		keepHall: func(_ context.Context, w *keepWorld) error {
			ai.Find[Keep](w.game, w.keep).Open = nil
			return nil
		},
		keepVault: func(ctx context.Context, w *keepWorld) error { return w.session().PermitInterest(ctx, w.keep) },
	} {
		w := newKeepWorld(t, false)
		w.putParcel(w.in(zone))
		w.Do(w.game, func(ctx context.Context) error { return w.session().PermitInterest(ctx, w.keep, keepVault) })
		_, err := w.open(w.in(zone))
		require.NoError(t, err)
		require.True(t, w.seesParcel())

		w.Do(w.game, func(ctx context.Context) error { return withdraw(ctx, w) })
		require.False(t, w.seesParcel(), "zone %d", zone)
	}
}

func TestALoginWaitsForTheParentOfAnOpenZone(t *testing.T) {
	t.Parallel()
	w := newKeepWorld(t, false)
	hall := do.Location{Parent: do.WellKnown(7), Zone: keepHall}
	w.game.After(2*time.Second, func(context.Context) error {
		if err := w.game.CreateAs(do.New[Keep](), ai.Place{ID: hall.Parent}); err != nil {
			return err
		}
		return w.game.Create(do.New[Parcel](), hall)
	})

	login := func(ctx context.Context, c *client.Repository) error {
		if err := w.LetIn(ctx, c); err != nil {
			return err
		}
		view, err := c.AddInterest(hall.Parent, hall.Zone)
		if err != nil {
			return err
		}
		return view.Wait(ctx)
	}
	var err error
	w.player, err = client.Dial(w.Context("ann"), "", client.Config{Registry: w.registry, Login: login})
	require.NoError(t, err)
	w.Advance(3 * time.Second)
	require.True(t, w.seesParcel())
}

func TestSeeingAZoneDoesNotLetAClientEnterIt(t *testing.T) {
	t.Parallel()
	w := newKeepWorld(t, false)
	w.Expect("not open or permitted")

	w.Do(w.game, func(ctx context.Context) error { return w.session().Interest(ctx, 1, w.keep, keepVault) })
	second := w.give(do.New[Parcel](), w.in(keepVault))
	require.False(t, w.moves(w.caller, w.in(keepVault)), "it sees the zone, and has another object there")
	require.False(t, w.moves(w.caller, do.Location{Parent: second, Zone: 1}), "it owns the parent")

	steered, still := w.give(do.New[Caller](), w.in(westCell)), w.give(do.New[Parcel](), w.in(westCell))
	require.False(t, w.moves(still, w.in(eastCell)), "it has no position that the client may set")
	w.Do(w.player, func(context.Context) error {
		client.Find[Caller](w.player, steered).Pos.X = 5
		return w.owned(steered).Move(w.in(eastCell))
	})
	require.Equal(t, w.in(eastCell), w.locationOf(steered))

	w.Do(w.game, func(ctx context.Context) error { return w.session().PermitInterest(ctx, w.keep, keepVault) })
	require.True(t, w.moves(w.caller, w.in(keepVault)))
}

func TestNoMoveOfAClientSkipsOnBeforeLeave(t *testing.T) {
	t.Parallel()
	hall := func(keep do.ID) do.Location { return do.Location{Parent: keep, Zone: keepHall} }

	for _, policy := range []string{"permitted", "any"} {
		for _, shards := range []int{1, 3} {
			t.Run(fmt.Sprintf("%s, %d shards", policy, shards), func(t *testing.T) {
				w := newKeepWorld(t, true, Interests(policy), Shards(shards))
				near, far := w.build(w.game, 2), w.build(w.AI("other"), 2)
				cart := w.give(do.New[Parcel](), w.in(keepHall))
				w.give(w.newCaller(), do.Location{Parent: cart, Zone: 1})

				w.Expect("OnBeforeLeave has to run")
				require.False(t, w.moves(w.caller, hall(far)))
				require.False(t, w.moves(cart, hall(far)), "its passenger has the hook")
				require.True(t, w.moves(w.caller, hall(near)), "the same process runs that keep")

				w = newKeepWorld(t, false, Interests(policy), Shards(shards))
				require.True(t, w.moves(w.caller, hall(w.build(w.AI("other"), 2))), "a game without the hook")
			})
		}
	}
}
