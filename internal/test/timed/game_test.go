package timed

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
	"github.com/otpd/otpd/otpdtest"
)

type Stick struct {
	X, Y int8 `do:"min=-1,max=1"`
	Fire bool
	Seen time.Time
}

type Body struct {
	X, Y      float32 `do:"as=int32,scale=100"`
	Dash      uint8
	Stunned   bool
	Input     uint32
	At        time.Time
	Teleports uint8
}

type Runner struct {
	do.Object
	Stick do.Input[Stick] `do:"rate=30"`
	Body  Body            `do:"required,broadcast,position,predicted,timed"`
	Hits  int32           `do:"required,broadcast"`

	StunnedUntil time.Time `do:"required"`
}

func Step(b Body, in Stick) Body {
	if b.Stunned {
		return b
	}

	speed := float32(5)
	if b.Dash > 0 {
		b.Dash--
		speed = 15
	}
	b.X += float32(in.X) * speed / 30
	b.Y += float32(in.Y) * speed / 30
	return b
}

type RunnerAI struct {
	Runner
	repo *ai.Repository
}

func (r *RunnerAI) stun(span time.Duration) {
	r.StunnedUntil = r.repo.Now().Add(span)
	r.Body.Stunned = true
	r.repo.After(span, func(context.Context) error { // the player may send no input
		r.Body.Stunned = r.repo.Now().Before(r.StunnedUntil)
		return nil
	}).For(&r.Object)
}

func (r *RunnerAI) OnStick(in Stick) {
	r.Body.Stunned = r.repo.Now().Before(r.StunnedUntil)
	r.Body = Step(r.Body, in)
	if in.Fire {
		r.fire(in.Seen)
	}
}

func (r *RunnerAI) fire(seen time.Time) {
	x, y := float64(r.Body.X), float64(r.Body.Y)
	for _, then := range ai.NearAt[RunnerAI](r.repo, r.Location(), x, y, 20, seen) {
		if then.Object != r && then.Y > y && math.Abs(then.X-x) < 0.3 {
			then.Object.Hits++
		}
	}
}

func (r *RunnerAI) respawn() error {
	r.Body = Body{X: 50, Y: 50}
	return r.repo.Teleport(&r.Object)
}

// Glider has no handler, so a tick takes its inputs.
type Glider struct {
	do.Object
	Stick do.Input[Stick] `do:"rate=30,idle"`
	Body  Body            `do:"required,broadcast,position,predicted,timed"`
}

type Crate struct {
	do.Object
	Body Body `do:"required,db,broadcast,position,timed"`
}

type Field struct {
	do.Object
	Cells do.Grid `do:"required,broadcast,grid"`
}

const (
	ms     = time.Millisecond
	period = time.Second / 30
)

var (
	cells  = do.Grid{Start: 100, Cols: 21, Rows: 21, Cell: 10, Radius: 1, Hysteresis: 1}
	middle = do.Location{Parent: do.WellKnown(7), Zone: 320}
)

type world struct {
	*otpdtest.World
	t    testing.TB
	repo *ai.Repository
}

func newWorld(t testing.TB, options ...otpdtest.Option) *world {
	w, r := &world{t: t}, do.NewRegistry()
	require.NoError(t, errors.Join(
		r.Class(Field{}), r.Class(Glider{}), r.Class(Crate{}), r.Class(Sheep{}), r.Class(TimedSheep{}),
		r.Behave(func() *RunnerAI { return &RunnerAI{repo: w.repo} }),
	))

	w.World = otpdtest.New(t, r, options...)
	w.repo = w.AI("game", func(ctx context.Context, repo *ai.Repository) error {
		return repo.CreateWait(ctx, &Field{Cells: cells}, ai.Place{ID: middle.Parent})
	})
	return w
}

// add creates an object in the middle, and lets it stand for a second.
func add[T any](w *world) *T {
	object := do.New[T]()
	w.Do(w.repo, func(ctx context.Context) error { return w.repo.CreateWait(ctx, object, ai.Place{At: middle}) })
	w.Advance(time.Second)
	return object
}

// change runs a handler that changes an object.
func (w *world) change(o *do.Object, fn func() error) {
	w.Do(w.repo, func(context.Context) error { return errors.Join(w.repo.Change(o), fn()) })
}

func (w *world) push(r *RunnerAI, x float32) {
	w.change(&r.Object, func() error { r.Body = Body{X: x}; return nil })
}

// xs returns the X of each runner within 5 m of a point, some time ago.
func (w *world) xs(at do.Location, x, y float64, ago time.Duration) (all []float64) {
	seen := w.Now().Add(-ago)
	w.Do(w.repo, func(context.Context) error {
		for _, then := range ai.NearAt[Runner](w.repo, at, x, y, 5, seen) {
			all = append(all, then.X)
		}
		return nil
	})
	return all
}

// own gives an object to a new client.
func own[T any](w *world, id do.ID, link otpdtest.Link) (*client.Repository, *T) {
	c := w.Client("player", w.LetIn)
	w.Do(w.repo, func(ctx context.Context) error { return w.repo.SetOwner(ctx, id, c.Session().Channel()) })
	w.Advance(time.Second)
	w.SetLink("player", link)
	return c, client.FindAll[T](c)[0]
}
