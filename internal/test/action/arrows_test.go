package action

import (
	"context"
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
)

const (
	arrowSpeed = 20
	arrowRange = 18
	arrowStep  = time.Second / 30
)

type Arrow struct {
	do.Object
	Pos    Pos           `do:"required,broadcast,latest,position,timed"`
	Aim    float64       `do:"required,broadcast"`
	Origin do.Origin     `do:"required,broadcast"`
	Rewind time.Duration `do:"required,broadcast"`
}

// aimOf returns the direction of an arrow. The first flies east.
func aimOf(arrow int) float64 { return float64(arrow) / 2 }

func flown(aim, length float64) Pos { return Pos{X: length * math.Cos(aim), Y: length * math.Sin(aim)} }

func (h *HeroAI) loose(in Stick) error {
	for i := range int(in.Bow) {
		a := &Arrow{Aim: aimOf(i), Origin: h.Stick.Origin(), Rewind: h.f.game.Now().Sub(in.Seen)}
		if err := h.f.game.Create(a, cellAt(0, 0)); err != nil {
			return err
		}
	}
	return nil
}

func (f *field) fly(_ context.Context, a *Arrow, dt time.Duration) error {
	now := f.game.Now()
	length := math.Hypot(a.Pos.X, a.Pos.Y) + arrowSpeed*min(dt, now.Sub(a.Pos.At)).Seconds()
	a.Pos = flown(a.Aim, length)

	if len(ai.NearAt[Monster](f.game, a.Location(), a.Pos.X, a.Pos.Y, 0.5, now.Add(-a.Rewind))) > 0 {
		f.struck++
		return a.Delete()
	}
	if length > arrowRange {
		return a.Delete()
	}
	return f.game.Walk(&a.Object)
}

func (p *player) loose(t *testing.T, arrows int) {
	require.NoError(t, p.Input(Stick{Bow: uint8(arrows)}))
	for i := range arrows {
		client.Launch[Arrow](p.Predictor, func(age time.Duration) Pos {
			return flown(aimOf(i), arrowSpeed*age.Seconds())
		})
	}
}

// A monster crosses the line of fire at 3.5 m/s. The player looses an arrow at many moments of that.
func TestOwnArrowHitsWhatItIsDrawnToHit(t *testing.T) {
	for _, roundTrip := range []time.Duration{40 * ms, 150 * ms} {
		for _, distance := range []float64{2, 6, 16} {
			t.Run(fmt.Sprint(distance, " m at ", roundTrip), func(t *testing.T) {
				t.Parallel()
				f := newField(t)
				p := f.join("player", otpdtest.Link{RoundTrip: roundTrip, Jitter: 20 * ms, Loss: 0.05})
				ai.TickEach(f.game, arrowStep, f.fly)
				ai.TickEach(f.game, 50*ms, func(_ context.Context, m *Monster, dt time.Duration) error {
					m.Pos.Y += 3.5 * dt.Seconds()
					return f.game.Walk(&m.Object)
				})

				var hits, misses int
				for early := 0.0; early < 3; early += 0.1 {
					f.struck = 0
					nearest := f.passBy(p, f.monster(distance, -4-distance*3.5/arrowSpeed-early))

					switch {
					case nearest < 0.25:
						hits++
						require.Equal(t, 1, f.struck, "it was drawn %.2f m from the monster", nearest)
					case nearest > 0.7:
						misses++
						require.Zero(t, f.struck, "it was drawn %.2f m from the monster", nearest)
					}
				}
				require.GreaterOrEqual(t, hits, 3)
				require.GreaterOrEqual(t, misses, 10)
			})
		}
	}
}

// passBy looses an arrow, and returns how far beside the monster it is drawn to pass. The monster is deleted then.
func (f *field) passBy(p *player, m *Monster) float64 {
	f.play(1700 * ms)
	p.loose(f.t, 1)

	nearest, passed := math.Inf(1), false
	for range 90 {
		f.play(frame)
		at, _ := p.drawn(m.ID())
		for _, a := range client.Draw[Arrow, Pos](p.c.Timeline()) {
			if !passed {
				nearest = math.Abs(at.Y)
				passed = a.Position.X >= at.X
			}
		}
	}

	f.Do(f.game, func(context.Context) error { return m.Delete() })
	return nearest
}

func TestEachArrowOfAFanKeepsItsPath(t *testing.T) {
	t.Parallel()
	f := newField(t, otpdtest.Shards(4))
	p := f.join("player", otpdtest.Link{RoundTrip: 100 * ms, Jitter: 20 * ms})
	ai.TickEach(f.game, arrowStep, f.fly)

	for range 10 {
		p.loose(t, 5)
		aims, known := map[int]float64{}, map[int]bool{}
		for i, a := range client.Draw[Arrow, Pos](p.c.Timeline()) {
			aims[a.Key] = aimOf(i)
		}

		for range 90 {
			f.play(frame)
			for _, a := range client.Draw[Arrow, Pos](p.c.Timeline()) {
				require.Contains(t, aims, a.Key)
				require.InDelta(t, aims[a.Key], math.Atan2(a.Position.Y, a.Position.X), 0.01)
				if a.Object != nil {
					require.Equal(t, aims[a.Key], a.Object.Aim)
					known[a.Key] = true
				}
			}
		}
		require.Len(t, known, 5)
	}
}
