package main

import (
	"context"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/otpdtest"
)

// changeGolem changes the golem on the server, and returns its wounds.
func (d *duel) changeGolem(fn func(*Golem)) (wounds int) {
	d.Do(d.repo, func(context.Context) error {
		g := ai.Find[Golem](d.repo, golemID)
		fn(g)
		wounds = int(g.Wounds)
		return nil
	})
	return wounds
}

func (d *duel) drawnGolem() Spot {
	at := client.Draw[Golem, Pos](d.shooter.timeline)[0].Position
	return Spot{at.X, at.Y}
}

// The shooter never stops sending inputs, so a queue of them would last. Only the shots count that are fired at the
// target from two seconds after the trouble on.
func TestShotsHitTwoSecondsAfterTrouble(t *testing.T) {
	troubles := map[string]func(d *duel, play func(time.Duration)){
		"an outage": func(d *duel, play func(time.Duration)) {
			d.SetLink("shooter", otpdtest.Link{RoundTrip: d.link.RoundTrip, Loss: 1})
			play(time.Second)
			d.SetLink("shooter", d.link)
		},
		"an update": func(d *duel, play func(time.Duration)) {
			d.stopGame()
			play(500 * time.Millisecond)
			d.startGame()
		},
	}

	for name, trouble := range troubles {
		t.Run(name+", and a fighter who walks", func(t *testing.T) {
			t.Parallel()
			d := newDuel(t, 0.05)
			walk := func(frame int) { d.press(d.target, Stick{X: side(frame, 70)}) }
			d.recovers(trouble, walk, d.drawn, func() int { return int(d.target.me.Wounds) })
		})

		t.Run(name+", and a golem that is knocked back", func(t *testing.T) {
			t.Parallel()
			d := newDuel(t, 0.02) // a push is one datagram, whose loss can cost a shot
			knock := func(frame int) {
				if frame%24 == 0 && d.running {
					d.changeGolem(func(g *Golem) { g.Pos.Y += float64(side(frame, 96)) })
				}
			}
			d.recovers(trouble, knock, d.drawnGolem, func() int { return d.changeGolem(func(*Golem) {}) })
		})
	}
}

// recovers has some trouble twenty times, while a target moves. 99 % of the later shots must wound it.
func (d *duel) recovers(
	trouble func(*duel, func(time.Duration)), move func(frame int), drawn func() Spot, wounds func() int,
) {
	frame, shots := 0, 0
	play := func(span time.Duration, act uint8) {
		for end := frame + int(span/frameTime); frame < end; frame++ {
			move(frame)
			shots += d.press(d.shooter, Stick{Act: act, Aim: d.aimAt(drawn())})
			d.frame()
		}
	}

	for range 20 {
		trouble(d, func(span time.Duration) { play(span, actNone) })
		play(2*time.Second, actNone)
		play(8*time.Second, actRifle)
		play(time.Second, actNone)
	}

	d.t.Logf("%d of %d shots hit", wounds(), shots)
	require.Greater(d.t, shots, 450)
	require.InEpsilon(d.t, shots, wounds(), 0.01)
}

// The target walks across the line of fire. An arrow wounds it exactly if the shooter has seen it pass through.
func TestArrowHitsWhatItIsDrawnToHit(t *testing.T) {
	for _, distance := range []float64{2, 10} {
		d := newDuel(t, 0)
		d.push(d.target, Spot{Y: distance - 10})
		hits, misses := 0, 0

		for delay := range 40 {
			d.change(d.target, func(f *FighterAI) error {
				f.Body.X, f.Body.Y, f.Wounds = -4-distance*walkSpeed/arrowSpeed, distance-10, 0
				return d.repo.Teleport(&f.Object)
			})
			d.wait(time.Second)

			aside := d.passBy(40 + delay)
			switch wounds := d.target.me.Wounds; {
			case aside < bodyRadius-0.2:
				hits++
				require.EqualValues(t, 1, wounds, "%.2f m beside it, at %v m", aside, distance)
			case aside > bodyRadius+0.25:
				misses++
				require.Zero(t, wounds, "%.2f m beside it, at %v m", aside, distance)
			}
		}
		require.Greater(t, hits, 2)
		require.Greater(t, misses, 10)
	}
}

// passBy walks the target to the east, and looses an arrow to the north from some frame on. It returns how far beside
// the target the arrow is drawn to pass.
func (d *duel) passBy(from int) (aside float64) {
	aside, loosed := math.Inf(1), false
	for frame := range from + 120 {
		d.press(d.target, Stick{X: 1})
		if frame < from || loosed {
			d.press(d.shooter, Stick{})
		} else if loosed = d.press(d.shooter, Stick{Act: actBow, Aim: math.Pi / 2}) > 0; loosed {
			flight := func(age time.Duration) Pos { return Pos{Y: arrowSpeed*age.Seconds() - 10} }
			client.Launch[Arrow](d.shooter.stick, flight)
		}
		d.frame()

		for _, arrow := range client.Draw[Arrow, Pos](d.shooter.timeline) {
			if target := d.drawn(); math.IsInf(aside, 1) && arrow.Position.Y >= target.Y-bodyRadius {
				aside = math.Abs(target.X)
			}
		}
	}
	return aside
}
