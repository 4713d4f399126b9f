package sim

import (
	"context"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/wire"
)

// startBustle starts a game loop that changes latest values all the time, so that small values have bases, and budgets
// run out.
func (a *process) startBustle() {
	var loop *aicore.Timer
	loop = a.ai.StartTicks(25*time.Millisecond, func(context.Context, time.Duration) error {
		if !a.w.playing {
			a.ai.StopTimer(loop)
			return nil
		}

		for _, x := range aicore.FindAll[Avatar](a.ai) {
			if a.w.chance(80) && (!a.w.opts.Bypass || a.w.chance(2)) { // or no loan would last
				x.Look++
			}
			if a.w.opts.Crowds && x.Look%2 == 0 { // as if slow ticks began and ceased to walk it
				a.ai.TellSlowStep(wire.SlowStep{DO: x.ID(), At: x.Location(), Period: x.Look / 16 % 4 * 300})
			}
		}
		for _, spy := range aicore.FindAll[Spy](a.ai) {
			spy.Steps += a.w.rand.Int32N(100)
		}
		return nil
	})
}

// crowded reports whether most objects and interests are in two zones.
func (o *Options) crowded() bool { return o.Crowds || o.Bypass }

// inCrowd returns one of these zones.
func (w *world) inCrowd() do.Location {
	return do.Location{Parent: do.WellKnown(10), Zone: do.Zone(1 + w.rand.IntN(2))}
}

// watchCrowd opens one of those zones.
func (c *player) watchCrowd() {
	at := c.w.inCrowd()
	if h, err := c.client.AddInterest(at.Parent, at.Zone); err == nil {
		c.handles = append(c.handles, h)
	}
}
