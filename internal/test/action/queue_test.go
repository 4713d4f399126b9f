package action

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/otpdtest"
)

func newRange(t *testing.T, link otpdtest.Link, options ...otpdtest.Option) (*field, *player) {
	f := newField(t, options...)
	p := f.join("player", link)
	p.target = f.monster(9, 5).ID()
	f.circle(100 * ms)
	f.play(2 * time.Second)
	return f, p
}

func TestShotsHitTwoSecondsAfterAnOutage(t *testing.T) {
	for _, outage := range []time.Duration{300 * ms, 600 * ms, 700 * ms, time.Second, 3 * time.Second} {
		for _, sendRate := range []float64{0, 10} {
			t.Run(fmt.Sprint(outage, " at the send rate ", sendRate), func(t *testing.T) {
				t.Parallel()
				f, p := newRange(t, clean(150*ms), otpdtest.DirectSteps())
				p.SendRate = sendRate
				f.allHit(2 * time.Second)

				for range 2 {
					f.SetLink("player", otpdtest.Link{RoundTrip: 150 * ms, Loss: 1})
					f.play(outage)
					f.SetLink("player", clean(150*ms))
					f.play(2 * time.Second)
					f.allHit(3 * time.Second)
				}
			})
		}
	}
}

func TestShotsHitTwoSecondsAfterTheGameWasAway(t *testing.T) {
	for _, away := range []time.Duration{200 * ms, 400 * ms, 2 * time.Second} {
		t.Run(away.String(), func(t *testing.T) {
			t.Parallel()
			f, _ := newRange(t, clean(150*ms))

			f.Kill("game")
			f.play(away)
			f.startGame("next")
			f.circle(100 * ms)
			f.play(2 * time.Second)
			f.allHit(3 * time.Second)
		})
	}
}

// Only a queue slows a player down, and nothing that makes confirmations late for another reason.
func TestPlayerWithoutAQueueMakesAllSteps(t *testing.T) {
	t.Parallel()
	f, p := newRange(t, otpdtest.Link{RoundTrip: 100 * ms, Jitter: 40 * ms, Loss: 0.05})

	for _, roundTrip := range []time.Duration{100 * ms, 200 * ms, 100 * ms} {
		f.SetLink("player", otpdtest.Link{RoundTrip: roundTrip, Jitter: 40 * ms, Loss: 0.05})
		before := p.inputs
		f.play(20 * time.Second)
		require.InDelta(t, 20*inputRate, p.inputs-before, 3, "at %v", roundTrip)
	}
}
