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
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/wire"
)

func (w *world) stamped(b Body, ago time.Duration, why string) {
	w.t.Helper()
	require.Equal(w.t, ago, w.Now().Sub(b.At), why)
}

func TestOnlyChangesAreStamped(t *testing.T) {
	w := newWorld(t)
	r := add[RunnerAI](w)
	w.stamped(r.Body, time.Second, "a creation")

	w.push(r, 1)
	w.stamped(r.Body, 0, "a push")

	w.Advance(time.Second)
	w.push(r, 1)
	w.change(&r.Object, func() error { r.Hits++; return nil })
	w.stamped(r.Body, time.Second, "the same value, and another field")

	w.change(&r.Object, func() error { r.Body.Dash++; return nil })
	w.stamped(r.Body, 0, "another member")
}

func TestRewindFollowsThePathWithinItsBound(t *testing.T) {
	w := newWorld(t)
	r := add[RunnerAI](w)
	require.Equal(t, []float64{0}, w.xs(middle, 0, 0, 200*ms), "it has never moved")

	for i := range 100 {
		w.Advance(10 * ms)
		w.push(r, float32(i+1)/25)
	}
	for ago, want := range map[time.Duration]float64{
		0: 4, 105 * ms: 3.58, ai.MaxRewind: 2, 900 * ms: 2, math.MaxInt64: 2, -math.MaxInt64: 4,
	} {
		require.InDeltaSlice(t, []float64{want}, w.xs(middle, 0, 0, ago), 1e-9, "%v ago", ago)
	}

	require.Empty(t, w.xs(middle, math.NaN(), 0, 0))
	require.EqualValues(t, 4, ai.NearAt[Runner](w.repo, middle, 0, 0, math.Inf(1), time.Time{})[0].X)
}

func TestTeleportHasNoWayInBetween(t *testing.T) {
	w := newWorld(t)
	r := add[RunnerAI](w)
	w.change(&r.Object, r.respawn)
	require.EqualValues(t, 1, r.Body.Teleports)
	require.NotEqual(t, middle, r.Location())

	require.Equal(t, []float64{0}, w.xs(middle, 0, 0, ms), "in the cell that it has left")
	require.Empty(t, w.xs(middle, 50, 50, ms))
	require.Equal(t, []float64{50}, w.xs(middle, 50, 50, 0))

	w.push(r, 2)
	require.EqualValues(t, 1, r.Body.Teleports, "the game has replaced the whole value")

	w.change(&r.Object, r.Delete)
	require.Empty(t, w.xs(middle, 0, 0, ms))
	require.ErrorIs(t, w.repo.Teleport(&add[Sheep](w).Object), do.ErrSchema)
}

func TestBoardingIsATeleport(t *testing.T) {
	w := newWorld(t)
	r, deck := add[RunnerAI](w), do.Location{Parent: add[Sheep](w).ID(), Zone: 1}
	w.change(&r.Object, func() error { r.Body.X = 1; return r.Move(deck) })
	require.EqualValues(t, 16, r.Body.Teleports)

	require.Equal(t, []float64{0}, w.xs(middle, 0, 0, ms))
	require.Empty(t, w.xs(deck, 0, 0, ms))
	require.Equal(t, []float64{1}, w.xs(deck, 0, 0, 0))
	require.Empty(t, w.xs(middle, 0, 0, 0))
}

func TestUndoneChangeLeavesNoTrace(t *testing.T) {
	w := newWorld(t)
	r, deck := add[RunnerAI](w), do.Location{Parent: add[Sheep](w).ID(), Zone: 1}
	w.push(r, 2)
	w.Advance(100 * ms)
	before := r.Body

	w.Do(w.repo, func(ctx context.Context) error {
		_ = ai.Atomic(ctx, func(context.Context) error {
			return errors.Join(w.repo.Change(&r.Object), r.respawn(), r.Move(deck), errors.New("no"))
		})
		return nil
	})
	require.Equal(t, before, r.Body)
	require.Equal(t, []float64{2}, w.xs(middle, 0, 0, 0))
	require.Equal(t, []float64{1}, w.xs(middle, 0, 0, 125*ms))
}

// walk sends inputs, and checks that the stamps of the server's body are evenly spaced.
func (w *world) walk(c *client.Repository, stick *do.Input[Stick], body *Body) {
	p, err := client.Predict(c, stick, Step)
	require.NoError(w.t, err)

	for i := range 150 {
		before := *body
		require.NoError(w.t, p.Input(Stick{X: 1}))
		w.Advance(period)

		if steps := time.Duration(body.Input - before.Input); i > 15 && steps > 0 {
			require.InEpsilon(w.t, period, body.At.Sub(before.At)/steps, 0.06, "input %d", i)
			require.WithinDuration(w.t, w.Now(), body.At, 100*ms)
		}
	}
	w.Advance(2 * time.Second)
	require.EqualValues(w.t, 150, body.Input)
}

func TestInputsWithJitterGetEvenTimes(t *testing.T) {
	for _, option := range []otpdtest.Option{otpdtest.Seed(1), otpdtest.DirectSteps()} {
		w := newWorld(t, option)
		r := add[RunnerAI](w)
		c, me := own[Runner](w, r.ID(), otpdtest.Link{RoundTrip: 100 * ms, Jitter: 30 * ms, Loss: 0.05})
		w.walk(c, &me.Stick, &r.Body)
		require.Equal(t, r.Body.At, me.Body.At)
		require.Equal(t, do.Origin{By: r.ID(), Input: 150}, r.Stick.Origin())
	}
}

func TestTickTakesInputsAndIdleStepsComeToRest(t *testing.T) {
	w := newWorld(t)
	g, steps := add[Glider](w), 0
	ai.TickEach(w.repo, 50*ms, func(_ context.Context, g *Glider, _ time.Duration) error {
		for in := range g.Stick.Take() {
			g.Body = Step(g.Body, in)
			steps++
		}
		return nil
	})
	c, me := own[Glider](w, g.ID(), otpdtest.Link{RoundTrip: 100 * ms, Jitter: 10 * ms})
	w.walk(c, &me.Stick, &g.Body)

	began := w.Now()
	steps = 0
	w.change(&g.Object, func() error { g.Body.Dash = 30; return nil })
	w.Advance(3 * time.Second)
	require.Equal(t, 31, steps)
	require.WithinDuration(t, began.Add(time.Second), g.Body.At, 50*ms)
}

func TestFloodOfInputsCannotChooseItsTimes(t *testing.T) {
	w := newWorld(t)
	r := add[RunnerAI](w)
	_, me := own[Runner](w, r.ID(), otpdtest.Link{})
	me.Stick.First = 1
	me.Stick.Inputs = make([]Stick, 128)
	require.NoError(t, me.Save())

	for range 100 {
		before := r.Body.At
		w.Advance(period)
		require.WithinRange(t, r.Body.At, w.Now().Add(-100*ms-period), w.Now().Add(period))
		require.False(t, r.Body.At.Before(before))
	}
}

func TestOtherProcessStampsRewindsAndTakesOver(t *testing.T) {
	w := newWorld(t)
	r := add[RunnerAI](w)
	other := &world{World: w.World, t: t, repo: w.AI("other")}
	_, err := other.repo.AddInterest(middle.Parent, middle.Zone)
	require.NoError(t, err)
	w.Settle()

	other.push(ai.Find[RunnerAI](other.repo, r.ID()), 2)
	w.Advance(100 * ms)
	w.stamped(r.Body, 100*ms, "once")
	w.push(r, 4)
	require.Equal(t, []float64{3}, w.xs(middle, 0, 0, 50*ms))
	require.Equal(t, []float64{3}, other.xs(middle, 0, 0, 50*ms))

	next := &world{World: w.World, t: t, repo: w.AI("next")}
	w.Do(next.repo, func(ctx context.Context) error { return next.repo.TakeOver(ctx, r.ID()) })
	require.Equal(t, []float64{4}, next.xs(middle, 0, 0, 50*ms), "it knows only the present")
}

func TestValueFromTheConsoleIsStampedAfterwards(t *testing.T) {
	w := newWorld(t)
	r, console := add[RunnerAI](w), w.AI("console")
	for i, at := range []time.Time{r.Body.At, {}, w.Now().Add(time.Hour)} {
		in, err := binding.Bind(&Runner{Body: Body{X: float32(i + 1), At: at}})
		require.NoError(t, err)
		var set fields.MapBuilder
		require.NoError(t, in.Changed(&set))
		require.NoError(t, console.Send(do.ObjectChannel(r.ID()), &wire.SetFields{DO: r.ID(), Fields: set.Map()}))

		w.Settle()
		w.Advance(time.Second)
		require.EqualValues(t, i+1, r.Body.X)
		w.stamped(r.Body, 950*ms, at.String())
	}
}

func TestStoredPositionIsStampedByATransaction(t *testing.T) {
	w := newWorld(t)
	var crate *Crate
	w.Do(w.repo, func(ctx context.Context) error {
		id, err := w.repo.CreateStored(ctx, &Crate{Body: Body{X: 1}}, ai.Place{At: middle})
		if err == nil {
			crate, err = ai.Activate[Crate](ctx, w.repo, id, ai.Place{At: middle})
		}
		return err
	})
	w.Advance(time.Second)

	w.Do(w.repo, func(ctx context.Context) error {
		return w.repo.Transact(ctx, func() error { crate.Body.X = 3; return nil }, &crate.Object)
	})
	w.Advance(100 * ms)
	w.stamped(crate.Body, 100*ms, "once")
	require.EqualValues(t, 1, ai.NearAt[Crate](w.repo, middle, 0, 0, 5, w.Now().Add(-200*ms))[0].X)
}

func TestWrongDeclarationsAreRefused(t *testing.T) {
	type NoPosition struct {
		do.Object
		Body Body `do:"required,timed"`
	}
	type NoTime struct {
		do.Object
		Pos struct{ X, Y float32 } `do:"required,position,timed"`
	}
	type WideCount struct {
		do.Object
		Pos struct{ X, Y, Teleports int32 } `do:"required,position,timed"`
	}
	type ByClient struct {
		do.Object
		Body Body `do:"required,position,ownsend,timed"`
	}

	for want, class := range map[string]any{
		"position and required": NoPosition{}, "At time.Time": NoTime{}, "uint8": WideCount{}, "do.Input": ByClient{},
	} {
		err := do.NewRegistry().Class(class)
		require.ErrorIs(t, err, do.ErrSchema)
		require.ErrorContains(t, err, want)
	}
}
