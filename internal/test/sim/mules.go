package sim

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/wire"
)

// With Options.Secrets and Options.Bypass, spies and mules leave a trail of markers in each tick. A mule cannot hide,
// so its steps take the bypass until it, or a mule that carries it, climbs on a spy.

// Mule counts among the spies: lenses name it, and others climb on it.
type Mule struct {
	do.Object
	Trail string `do:"ram,broadcast,latest"`
}

type muleHere struct {
	Mule
	life
}

// runMules makes a mule, or moves one.
func (a *process) runMules() {
	w := a.w
	mule := oneOf[muleHere](a, nil)
	if mule != nil && w.chance(60) {
		a.attempt("climb", mule.Move(w.hideout()))
		return
	}

	place := aicore.Place{ID: w.newID(0, "mule"), At: w.hideout()}
	if mule != nil && w.chance(50) {
		place.At = do.Location{Parent: mule.ID(), Zone: 1}
	}
	if a.create(made[muleHere](a), place, "mule") {
		w.spies = append(w.spies, place.ID)
	}
}

// leaveTrails has the spies and mules of an AI make a step.
func (a *process) leaveTrails() {
	w := a.w
	if !w.opts.Secrets {
		return
	}

	for _, spy := range repository.FindAll[Spy](&a.ai.State) {
		if a.ai.Runs(spy.ID()) && w.chance(30) {
			spy.Trail = w.leaks.marker()
		}
	}
	for _, mule := range repository.FindAll[Mule](&a.ai.State) {
		if a.ai.Runs(mule.ID()) && w.chance(60) {
			mule.Trail = w.leaks.marker()
		}
	}
}

// observeTrail tells the oracle of secrets of a step that an AI sends to the agents. That of a mule counts as a value
// that it has from now on, wherever its State has it. The step of a spy stays a value that no State has published.
func (w *world) observeTrail(step *wire.Step) {
	if !slices.Contains(w.spies, step.DO) {
		return
	}

	life := w.leaks.lives[step.DO]
	if last := life[len(life)-1]; last.class.Name() == "Mule" {
		w.count.TrailsDirect++
		w.leaks.change(step.DO, last.version, step.Fields, func(*phase) {})
	}
}
