package otpdtest

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// The game of docs/games/prediction.md.

// Stick is what the player presses during one step.
type Stick struct {
	X, Y int8      `do:"min=-1,max=1"`
	Fire bool      // to the north
	Seen time.Time // with Fire: the time at which the others were drawn
}

// Body is what the inputs change.
type Body struct {
	X, Y  float32   `do:"as=int32,scale=100"`
	At    time.Time // for the smoothers of other players
	Input uint32    // the number of the last input: otpd sets it
	Stun  uint8     // steps for which it cannot move
}

type Runner struct {
	do.Object
	Stick do.Input[Stick] `do:"rate=30"`
	Body  Body            `do:"required,broadcast,position,predicted"`
	Shots int32           `do:"required,ownrecv"`
	Hits  int32           `do:"required,broadcast"`
}

// Step is one thirtieth of a second, at 5 m/s.
func Step(b Body, in Stick) Body {
	if b.Stun > 0 {
		b.Stun--
		return b
	}
	b.X += float32(in.X) * 5 / 30
	b.Y += float32(in.Y) * 5 / 30
	return b
}

func between(a, b Body, f float64) Body {
	b.X, b.Y = a.X+(b.X-a.X)*float32(f), a.Y+(b.Y-a.Y)*float32(f)
	return b
}

type RunnerAI struct {
	Runner
	repo *ai.Repository
	past ai.History[Body]
}

func (r *RunnerAI) OnStick(in Stick) error {
	r.Body = Step(r.Body, in)
	r.Body.At = r.repo.Now()
	r.past.Add(r.Body.At, r.Body)
	if in.Fire {
		r.fire(in.Seen)
	}
	return nil
}

func (r *RunnerAI) fire(seen time.Time) {
	r.Shots++
	for _, other := range ai.FindAll[RunnerAI](r.repo) {
		then, ok := other.past.At(seen, r.repo.Now())
		if ok && other != r && then.Y > r.Body.Y && math.Abs(float64(then.X-r.Body.X)) < 0.3 {
			other.Hits++
		}
	}
}

// Arena has a grid of 200 by 200 m.
type Arena struct {
	do.Object
	Ground do.Grid `do:"required,broadcast,grid"`
}

func arenaGrid() do.Grid {
	return do.Grid{Start: 100, Cols: 20, Rows: 20, Cell: 10, Radius: 1, Hysteresis: 1}
}

func arenaID() do.ID { return do.WellKnown(7) }

func buildArena(ctx context.Context, r *ai.Repository) error {
	return r.CreateWait(ctx, &Arena{Ground: arenaGrid()}, ai.Place{ID: arenaID()})
}

func arenaClasses(behaviour any) (*do.Registry, error) {
	r := do.NewRegistry()
	return r, errors.Join(r.Class(Arena{}), r.Behave(behaviour))
}
