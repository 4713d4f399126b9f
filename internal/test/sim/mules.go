package sim

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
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
	w.after(0, w.sendStaleStep)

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

	for _, spy := range aicore.FindAll[Spy](a.ai) {
		if a.ai.Runs(spy.ID()) && w.chance(30) {
			spy.Trail = w.leaks.marker()
		}
	}
	for _, mule := range aicore.FindAll[Mule](a.ai) {
		if a.ai.Runs(mule.ID()) && w.chance(60) {
			mule.Trail = w.leaks.marker()
		}
	}
}

// observeTrail tells the oracle of secrets of a step that an AI sends to the agents. That of a mule counts as a value
// that it has from now on, wherever its State has it. The step of a spy stays a value that no State has published.
func (w *world) observeTrail(from *participant, step *wire.Step) {
	if !slices.Contains(w.spies, step.DO) {
		return
	}

	life := w.leaks.lives[step.DO]
	if last := life[len(life)-1]; last.class.Name() == "Mule" {
		w.count.TrailsDirect++
		w.leaks.change(step.DO, last.version, step.Fields, func(*phase) {})
	}

	// An AI that was cut off may have missed the end of its loan.
	disturbed := from.late > w.now-repaired || w.statesLost > w.now-repaired
	if spy := w.leaks.spyAtOrAbove(step.DO); !spy.IsZero() && !disturbed {
		w.problem("%s has sent a step of %s straight to the agents, although %s can hide it",
			from.name, w.nameOf(step.DO), w.nameOf(spy))
	}
}

// spyAtOrAbove returns the nearest spy among an object and its ancestors, as the States have published them, or zero.
func (l *leaks) spyAtOrAbove(id do.ID) do.ID {
	for range len(l.lives) { // States may have published the halves of a swap
		life := l.lives[id]
		if len(life) == 0 {
			break
		}

		last := life[len(life)-1]
		if last.class.Name() == "Spy" {
			return id
		}
		id = last.parent
	}
	return do.ID{}
}

// sendStaleStep gives the agents a step of a spy, or of a mule on a spy, as from an AI that has missed the end of its
// loan. No State publishes its marker, so no client may get it.
func (w *world) sendStaleStep() {
	if len(w.spies) == 0 {
		return
	}
	life := w.leaks.lives[w.someSpy()]
	if len(life) == 0 {
		return
	}

	last := life[len(life)-1]
	if spy := w.leaks.spyAtOrAbove(last.id); spy.IsZero() || (spy != last.id && spy != last.parent) {
		return
	}

	marker := fields.AppendString(nil, w.leaks.marker())
	trail := fields.Pair{Number: last.class.FieldByName("Trail").Number, Value: marker}
	steps := &wire.Steps{Steps: []wire.Step{{
		DO: last.id, Version: last.version, Serial: uint16(w.rand.Uint32()), Fields: fields.MapOf(trail),
	}}}
	w.count.StaleSteps++
	for _, a := range w.agents {
		if !a.gone {
			a.step(wire.Message{To: []do.Channel{do.At(do.Location{Parent: last.parent, Zone: 1})}, Body: steps})
		}
	}
}
