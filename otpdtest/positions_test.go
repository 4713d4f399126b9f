package otpdtest

import (
	"context"
	"errors"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
)

type Point struct{ X, Y float64 }

// Barrel is moved by the game, or by its owner.
type Barrel struct {
	do.Object `do:"manualrow"`
	Pos       Point              `do:"required,db,broadcast,ownsend,position"`
	Thud      do.Event[struct{}] `do:"broadcast"`
}

// Glider has a position that can be NaN, and falls.
type Glider struct {
	do.Object
	Stick do.Input[Stick] `do:"rate=30,idle"`
	Body  Flight          `do:"required,broadcast,position,predicted"`
}

type Flight struct {
	X, Y   float64
	Height uint16 // in steps
	At     time.Time
	Input  uint32
}

func fly(f Flight, in Stick) Flight {
	f.X += float64(in.X) / 4
	f.Height -= min(f.Height, 1)
	return f
}

type gliderAI struct {
	Glider
	y *airfield
}

func (g *gliderAI) OnStick(in Stick) error {
	g.Body = fly(g.Body, in)
	g.Body.At = g.y.game.Now()
	g.y.steps++
	return g.y.fails
}

// airfield is an arena with barrels and gliders.
type airfield struct {
	*World
	t     *testing.T
	game  *ai.Repository
	steps int   // of all gliders
	fails error // what their steps return
}

func newAirfield(t *testing.T, options ...Option) *airfield {
	y := &airfield{t: t}
	classes, err := arenaClasses(func() *gliderAI { return &gliderAI{y: y} })
	require.NoError(t, errors.Join(err, classes.Class(Barrel{})))
	y.World = New(t, classes, append(options, Interests("any"))...)
	y.game = y.AI("game", buildArena)
	return y
}

func cellAt(x, y float64) do.Location {
	zone, _ := arenaGrid().ZoneAt(x, y)
	return do.Location{Parent: arenaID(), Zone: zone}
}

// barrel has an AI activate a stored barrel in the middle.
func (y *airfield) barrel(r *ai.Repository) (c *Barrel) {
	y.Do(r, func(ctx context.Context) error {
		id, err := r.CreateStored(ctx, do.New[Barrel](), ai.Place{})
		require.NoError(y.t, err)
		_, err = r.Activate(ctx, id, ai.Place{At: cellAt(0, 0)})
		c = ai.Find[Barrel](r, id)
		return err
	})
	return c
}

// where asks the cluster.
func (y *airfield) where(id do.ID) (at do.Location) {
	y.Do(y.game, func(ctx context.Context) (err error) { at, err = y.game.LocationOf(ctx, id); return err })
	return at
}

// give makes a new player the owner of an object, which it follows.
func give[T any](y *airfield, id do.ID, l Link) (*client.Repository, *T) {
	y.SetLink("flippy", l)
	c := y.Client("flippy", y.LetIn)
	y.Do(y.game, func(ctx context.Context) error { return y.game.SetOwner(ctx, id, c.Session().Channel()) })
	y.Advance(time.Second)
	me := client.Find[T](c, id)
	y.Do(c, func(ctx context.Context) error {
		in, err := binding.Bind(me)
		require.NoError(y.t, err)
		view, err := c.Follow(in.Object(), 0)
		require.NoError(y.t, err)
		return view.Wait(ctx)
	})
	return c, me
}

func (y *airfield) glider(f Flight) *gliderAI {
	g := do.New[gliderAI]()
	g.Body = f
	y.Do(y.game, func(context.Context) error { return y.game.Create(g, cellAt(0, 0)) })
	return g
}

func TestSettingAPositionMovesTheObject(t *testing.T) {
	t.Parallel()
	start, far, room := cellAt(0, 0), cellAt(55, 0), do.Location{Parent: arenaID(), Zone: 1}
	undone := errors.New("undone")
	y := newAirfield(t, Shards(3))
	for name, c := range map[string]struct {
		handler func(ctx context.Context, c *Barrel) error
		want    do.Location
	}{
		"far":                   {func(_ context.Context, c *Barrel) error { c.Pos.X = 55; return nil }, far},
		"within the hysteresis": {func(_ context.Context, c *Barrel) error { c.Pos.X = 10.5; return nil }, start},
		"off the grid":          {func(_ context.Context, c *Barrel) error { c.Pos.X = 300; return nil }, cellAt(99, 0)},
		"saved":                 {func(_ context.Context, c *Barrel) error { c.Pos.X = 55; return c.Save() }, far},
		"with an event":         {func(_ context.Context, c *Barrel) error { c.Pos.X = 55; return c.Thud.Send(struct{}{}) }, far},
		"committed":             {func(ctx context.Context, c *Barrel) error { c.Pos.X = 55; return c.Commit(ctx) }, far},
		"before a wait":         {func(ctx context.Context, c *Barrel) error { c.Pos.X = 55; return y.game.Sleep(ctx, time.Second) }, far},
		"and moved":             {func(_ context.Context, c *Barrel) error { c.Pos.X = 55; return c.Move(cellAt(-55, 0)) }, cellAt(-55, 0)},
		"after a move": {func(_ context.Context, c *Barrel) error {
			err := c.Move(cellAt(-55, 0))
			c.Pos.X = 55
			return err
		}, cellAt(-55, 0)},
		"after a walk": {func(_ context.Context, c *Barrel) error {
			c.Pos.X = -55
			err := y.game.Walk(&c.Object)
			c.Pos.X = 55
			return err
		}, far},
		"in a zone that is no cell": {func(ctx context.Context, c *Barrel) error {
			err := errors.Join(c.Move(room), c.Commit(ctx))
			c.Pos.X = 55
			return err
		}, room},
		"in Atomic": {func(ctx context.Context, c *Barrel) error {
			return ai.Atomic(ctx, func(context.Context) error { c.Pos.X = 55; return nil })
		}, far},
		"undone": {func(ctx context.Context, c *Barrel) error {
			require.ErrorIs(t, ai.Atomic(ctx, func(context.Context) error { c.Pos.X = 55; return undone }), undone)
			return nil
		}, start},
		"in Transact": {func(ctx context.Context, c *Barrel) error {
			return y.game.Transact(ctx, func() error { c.Pos.X = 55; return nil }, &c.Object)
		}, far},
	} {
		barrel := y.barrel(y.game)
		y.Do(y.game, func(ctx context.Context) error { return c.handler(ctx, ai.Find[Barrel](y.game, barrel.ID())) })
		if at := y.where(barrel.ID()); at != c.want {
			t.Errorf("%s: it is in %s, want %s", name, at, c.want)
		}
	}

	created := do.New[Barrel]()
	y.Do(y.game, func(context.Context) error {
		err := y.game.Create(created, start)
		created.Pos.X = 55
		return err
	})
	require.Equal(t, far, y.where(created.ID()))
	y.Do(y.game, func(context.Context) error { ai.Find[Barrel](y.game, created.ID()).Pos.X = 0; return created.Delete() })
}

func TestTicksTakeObjectsToTheCellsOfTheirPositions(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(y *airfield, step func(*Barrel) error){
		"Tick": func(y *airfield, step func(*Barrel) error) {
			y.game.Tick(period, func(context.Context, time.Duration) error {
				return step(ai.FindAll[Barrel](y.game)[0])
			})
		},
		"Atomic": func(y *airfield, step func(*Barrel) error) {
			y.game.Tick(period, func(ctx context.Context, _ time.Duration) error {
				return ai.Atomic(ctx, func(context.Context) error { return step(ai.FindAll[Barrel](y.game)[0]) })
			})
		},
		"TickEach": func(y *airfield, step func(*Barrel) error) {
			ai.TickEach(y.game, period, func(_ context.Context, b *Barrel, _ time.Duration) error { return step(b) })
		},
	} {
		for _, then := range []func(*Barrel) error{
			func(*Barrel) error { return nil }, (*Barrel).Save,
			func(b *Barrel) error { return b.Thud.Send(struct{}{}) },
		} {
			y := newAirfield(t)
			barrel := y.barrel(y.game)
			start(y, func(b *Barrel) error { b.Pos.X = 55; return then(b) })

			y.Advance(2 * period)
			require.Equal(t, cellAt(55, 0), y.where(barrel.ID()), name)
		}
	}
}

func TestATickCannotSetAPositionThatIsNoNumber(t *testing.T) {
	t.Parallel()
	y := newAirfield(t)
	barrel := y.barrel(y.game)
	ai.TickEach(y.game, period, func(_ context.Context, b *Barrel, _ time.Duration) error {
		b.Pos.X = math.NaN()
		return nil
	})

	y.Expect("must be finite")
	y.Advance(2 * period)
	require.Zero(t, barrel.Pos)
}

func TestAnObjectBeginsInTheCellOfItsPosition(t *testing.T) {
	t.Parallel()
	for _, x := range []float64{55, 0} {
		y := newAirfield(t)
		created := &gliderAI{Glider: Glider{Body: Flight{X: x}}, y: y}
		var activated do.ID
		y.Do(y.game, func(ctx context.Context) (err error) {
			activated, err = y.game.CreateStored(ctx, &Barrel{Pos: Point{X: x}}, ai.Place{})
			require.NoError(t, err)

			_, err = y.game.Activate(ctx, activated, ai.Place{At: cellAt(-55, 0)})
			return errors.Join(err, y.game.Create(created, cellAt(-55, 0)))
		})

		require.Equal(t, cellAt(x, 0), y.where(created.ID()))
		require.Equal(t, cellAt(x, 0), y.where(activated))
	}
}

func TestAnObjectIsNotPutWhereZoneAtHasFoundNoCell(t *testing.T) {
	t.Parallel()
	y := newAirfield(t)
	barrel := y.barrel(y.game)

	for _, put := range []func() error{
		func() error {
			return y.game.Create(&gliderAI{Glider: Glider{Body: Flight{X: 1e6}}, y: y}, cellAt(1e6, 0))
		},
		func() error {
			ai.Find[Barrel](y.game, barrel.ID()).Pos.X = 1e6
			return barrel.Move(cellAt(1e6, 0))
		},
	} {
		err := y.game.DoWait(t.Context(), func(context.Context) error { return put() })
		require.ErrorIs(t, err, ai.ErrOffGrid)
		require.ErrorContains(t, err, "second result of Grid.ZoneAt")
	}

	y.Do(y.game, func(context.Context) error { return y.game.Create(&gliderAI{y: y}, do.Location{Parent: arenaID()}) })
}

func TestPositionMovesTheObjectOnTheGridOfAnotherProcess(t *testing.T) {
	t.Parallel()
	y := newAirfield(t)
	other := y.AI("other")
	barrel := y.barrel(other)
	put := func(x float64) {
		y.Do(other, func(context.Context) error { ai.Find[Barrel](other, barrel.ID()).Pos.X = x; return nil })
	}
	for _, x := range []float64{55, -55} {
		put(x)
		require.Equal(t, cellAt(x, 0), y.where(barrel.ID()))
	}

	y.Do(y.game, func(context.Context) error { ai.Find[Arena](y.game, arenaID()).Ground.Start += 1000; return nil })
	y.Do(other, func(context.Context) error {
		return ai.Find[Barrel](other, barrel.ID()).Move(do.Location{Parent: arenaID(), Zone: cellAt(-55, 0).Zone + 1000})
	})
	y.Advance(time.Minute)
	put(55)
	require.Equal(t, cellAt(55, 0).Zone+1000, y.where(barrel.ID()).Zone, "it has learned of the new grid")
}

func TestPositionOnAGridMustBeFinite(t *testing.T) {
	t.Parallel()
	y := newAirfield(t)
	barrel := y.barrel(y.game)
	for _, x := range []float64{math.NaN(), math.Inf(1), math.Inf(-1)} {
		err := y.game.DoWait(context.Background(), func(context.Context) error { ai.Find[Barrel](y.game, barrel.ID()).Pos.Y = x; return nil })
		require.ErrorIs(t, err, ai.ErrOffGrid)
		require.ErrorContains(t, err, "Barrel.Pos")
		require.Zero(t, barrel.Pos)
		err = y.game.DoWait(context.Background(), func(context.Context) error { return y.game.Create(&Barrel{Pos: Point{X: x}}, cellAt(0, 0)) })
		require.ErrorIs(t, err, ai.ErrOffGrid)
	}
}

// steer gives inputs for a second, and waits for the server.
func (y *airfield) steer(p *client.Predictor[Flight, Stick], in Stick) {
	for range time.Second / frame {
		for range p.Due() {
			require.NoError(y.t, p.Input(in))
		}
		y.Advance(frame)
	}
}

func (y *airfield) pilot(g *Glider, l Link) (*client.Predictor[Flight, Stick], *Glider) {
	c, me := give[Glider](y, g.ID(), l)
	p, err := client.Predict(c, &me.Stick, fly)
	require.NoError(y.t, err)
	return p, me
}

func TestKnockbackOffTheGridTrapsNobody(t *testing.T) {
	t.Parallel()
	y := newAirfield(t)
	g := y.glider(Flight{})
	p, me := y.pilot(&g.Glider, Link{})
	y.Do(y.game, func(context.Context) error { ai.Find[gliderAI](y.game, g.ID()).Body.X = 105; return nil })
	y.steer(p, Stick{X: 1})
	require.EqualValues(t, 105, me.Body.X, "not further out")
	y.Do(y.game, func(context.Context) error { ai.Find[gliderAI](y.game, g.ID()).Body.Height = 10; return nil })
	y.steer(p, Stick{})
	require.Zero(t, me.Body.Height, "steps on the spot count")
	y.steer(p, Stick{X: -1})
	require.InDelta(t, 97.5, me.Body.X, 0.3)
	require.Equal(t, cellAt(97, 0), me.Location())
}

func TestInputsRecoverFromAPositionThatIsNoNumber(t *testing.T) {
	t.Parallel()
	y := newAirfield(t)
	y.Expect("the middle of its cell")
	g := y.glider(Flight{Y: 2})

	// Only another process can set it, which does not know of the grid yet.
	other := y.AI("other")
	y.Do(y.game, func(ctx context.Context) error { return y.game.SetOwner(ctx, g.ID(), other.Channel()) })
	y.Do(other, func(context.Context) error { ai.Find[Glider](other, g.ID()).Body.X = math.NaN(); return nil })

	p, me := y.pilot(&g.Glider, Link{})
	y.steer(p, Stick{X: 1})
	require.InDelta(t, 12.5, me.Body.X, 0.3)
	require.EqualValues(t, 2, me.Body.Y)
}

func TestOwnerWalksBackOntoTheGrid(t *testing.T) {
	t.Parallel()
	y := newAirfield(t)
	y.Expect("position is not in")
	barrel := y.barrel(y.game)
	c, me := give[Barrel](y, barrel.ID(), Link{})
	y.Do(y.game, func(context.Context) error { ai.Find[Barrel](y.game, barrel.ID()).Pos.X = 105; return nil })
	y.Advance(time.Second)
	for x := 104.0; x > 85; x-- {
		me.Pos = Point{X: x, Y: 3 * (105 - x)}
		require.NoError(t, c.Walk(&me.Object))
		y.Advance(100 * time.Millisecond)
		require.Equal(t, x, barrel.Pos.X)

		me.Pos.X = max(x, 101) + 0.5
		require.ErrorIs(t, c.Walk(&me.Object), client.ErrOffGrid)
		require.NoError(t, me.Save())
		y.Advance(100 * time.Millisecond)
		require.Equal(t, x, barrel.Pos.X, "the agent refuses a step outwards")
	}
	require.Equal(t, cellAt(86, 57), y.where(barrel.ID()))
}

func TestAVisitThatFailsTakesBackAMoveTogetherWithItsPosition(t *testing.T) {
	t.Parallel()
	y := newAirfield(t)
	barrel := y.barrel(y.game)
	y.Expect(errPoor.Error())
	ai.TickEach(y.game, period, func(_ context.Context, b *Barrel, _ time.Duration) error {
		b.Pos.X = 35
		require.NoError(t, b.Move(cellAt(35, 0)))
		return errPoor
	})
	y.Advance(time.Second)

	require.Zero(t, barrel.Pos)
	require.Equal(t, cellAt(0, 0), y.where(barrel.ID()))
}

func TestAnObjectThatComesWithItsZoneWakesNoOtherOne(t *testing.T) {
	t.Parallel()
	w := newIsland(t)
	w.wakeCells(0)
	raft := &Raft{Pos: Spot{shore, shore}}
	w.put(raft, ai.Place{At: cell(0)})
	w.asleep()

	w.Do(w.game, func(ctx context.Context) error {
		row, err := ai.Load[Raft](ctx, w.game, raft.ID())
		require.NoError(t, err)
		return w.game.Transact(ctx, func() error { row.Object.Pos.X += 55; return nil }, &row.Object.Object)
	})
	w.wakeCells(0)
	w.Advance(time.Second)
	require.Equal(t, cell(0), ai.Find[Raft](w.game, raft.ID()).Location())
	require.Empty(t, w.hooks[5])
}
