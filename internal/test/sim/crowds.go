package sim

import (
	"context"
	"time"

	"github.com/otpd/otpd/internal/repository"
)

// startBustle starts a game loop that changes latest values all the time, so that small values have bases, and budgets
// run out.
func (a *process) startBustle() {
	var loop *repository.Timer
	loop = a.ai.StartTicks(25*time.Millisecond, func(context.Context, time.Duration) error {
		if !a.w.playing {
			a.ai.StopTimer(loop)
			return nil
		}

		for _, x := range repository.FindAll[Avatar](&a.ai.State) {
			if a.w.chance(80) {
				x.Look++
			}
		}
		return nil
	})
}
