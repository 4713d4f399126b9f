package otpdtest

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

func (y *airfield) lift(id do.ID, height uint16) {
	y.Do(y.game, func(context.Context) error { ai.Find[Glider](y.game, id).Body.Height = height; return nil })
}

// tickedGlider has no handler for its inputs.
type tickedGlider struct{ Glider }

func TestObjectFallsWithoutAnOwnerAndThenRests(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func() (*airfield, *Glider){
		"by a handler": func() (*airfield, *Glider) {
			y := newAirfield(t)
			return y, &y.glider(Flight{Height: 30}).Glider
		},
		"by Take": func() (*airfield, *Glider) {
			classes, err := arenaClasses(func() *tickedGlider { return &tickedGlider{} })
			require.NoError(t, err)
			y, g := &airfield{World: New(t, classes), t: t}, do.New[tickedGlider]()
			y.game, g.Body.Height = y.AI("game", buildArena), 30
			y.Do(y.game, func(context.Context) error { return y.game.Create(g, cellAt(0, 0)) })
			y.game.Tick(50*time.Millisecond, func(context.Context, time.Duration) error {
				for in := range ai.Find[Glider](y.game, g.ID()).Stick.Take() {
					g.Body = fly(g.Body, in)
					g.Body.At = y.game.Now()
					y.steps++
				}
				return nil
			})
			return y, &g.Glider
		},
	} {
		y, g := start()
		y.Advance(time.Minute)
		require.Zero(t, g.Body.Height, name)
		require.Equal(t, 31, y.steps, "%s: the last one has changed nothing", name)

		y.lift(g.ID(), 60)
		y.Advance(time.Second)
		require.InDelta(t, 30, g.Body.Height, 2, name)
		y.Advance(time.Minute)
		require.Equal(t, 31+61, y.steps, name)
		require.Zero(t, g.Body.Input, name)
	}
}

func TestIdleStepsKeepTheRateWhateverTheOwnerSends(t *testing.T) {
	t.Parallel()
	for _, every := range []int{1, 3, 18, 31, 600} { // frames
		y := newAirfield(t)
		g := y.glider(Flight{})
		_, me := give[Glider](y, g.ID(), Link{})
		y.lift(g.ID(), 1000)
		for i := range 600 {
			if i%every == 0 {
				me.Stick.First, me.Stick.Inputs = me.Body.Input+1, make([]Stick, 1)
				require.NoError(t, me.Save())
			}
			y.Advance(frame)
		}
		require.LessOrEqual(t, int(1000-g.Body.Height), 309, "an input every %d frames", every)
		require.GreaterOrEqual(t, int(1000-g.Body.Height), 300-16, "an input every %d frames: half a second of steps may be to come", every)
	}
}

func TestIdleStepsGoWithPrediction(t *testing.T) {
	t.Parallel()
	y := newAirfield(t)
	g := y.glider(Flight{})
	p, me := y.pilot(&g.Glider, badLink())
	y.lift(g.ID(), 300)
	y.Advance(time.Second)
	require.InDelta(t, 272, p.Value().Height, 4, "the player who presses nothing sees the fall")
	y.steer(p, Stick{X: 1})
	corrections := 0
	p.Corrected = func(_, _ Flight) { corrections++ }
	for range 4 {
		y.steer(p, Stick{X: 1})
	}
	require.Zero(t, corrections, "no step comes between inputs that are a little late")
	y.Advance(10 * time.Second)
	require.Equal(t, me.Body, p.Value())
	require.Zero(t, me.Body.Height)
	require.EqualValues(t, me.Body.Input, 4*me.Body.X, "each input has counted")
}

func TestFailingIdleStepIsNotRepeated(t *testing.T) {
	t.Parallel()
	y := newAirfield(t)
	y.Expect("it stalls")
	y.fails = errors.New("it stalls")
	y.glider(Flight{Height: 30})
	y.Advance(time.Minute)
	require.Equal(t, 1, y.steps)
}

func TestIdleIsOnlyForInputs(t *testing.T) {
	t.Parallel()
	type Lamp struct {
		do.Object
		On bool `do:"required,idle"`
	}
	require.ErrorContains(t, do.NewRegistry().Class(Lamp{}), "idle is for a member of the type do.Input")
}

func TestIdleStepsBeginHalfASecondAfterTheLastInput(t *testing.T) {
	t.Parallel()
	for _, height := range []uint16{0, 1000} { // it has rested, or was falling
		y := newAirfield(t)
		g := y.glider(Flight{Height: height})
		p, _ := y.pilot(&g.Glider, Link{})
		y.steer(p, Stick{X: 1})
		y.lift(g.ID(), 1000)
		y.Advance(450 * time.Millisecond)
		require.EqualValues(t, 1000, g.Body.Height)
		y.Advance(100 * time.Millisecond)
		require.Less(t, g.Body.Height, uint16(1000))
	}
}

func TestStepsThatKeepLeavingTheGridGetAdvice(t *testing.T) {
	t.Parallel()
	y := newAirfield(t)
	g := y.glider(Flight{})
	var log *bytes.Buffer
	y.game, log = advised(t, y.World, "other")
	y.Do(y.game, func(ctx context.Context) error { return y.game.TakeOver(ctx, arenaID()) })
	y.Do(y.game, func(ctx context.Context) error { return y.game.TakeOver(ctx, g.ID()) })
	p, _ := y.pilot(&g.Glider, Link{})
	y.Do(y.game, func(context.Context) error { ai.Find[Glider](y.game, g.ID()).Body.X = 95; return nil })
	y.steer(p, Stick{X: 1})
	require.Empty(t, log.String(), "it has only touched the edge")
	for range 3 {
		y.steer(p, Stick{X: 1})
	}
	require.Equal(t, 1, strings.Count(log.String(), "steps of a Glider"), log.String())
}
