package aicore

import (
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
)

// mistakes finds what a game gets wrong without an error: handlers that nothing calls.
// In dev mode these are errors. Otherwise each is reported once.
type mistakes struct {
	s      *State
	warned map[*binding.Behaviour]bool // reported
}

// refuseOverlooked refuses, in dev mode, a behaviour with handlers that nothing would call.
func (m *mistakes) refuseOverlooked(b *binding.Behaviour, side do.Side) error {
	if !m.s.Config.Dev {
		return nil // reportOverlooked does it once
	}
	return binding.Overlooked(m.s.Config.Registry, b, side)
}

// reportOverlooked reports such a behaviour when this process runs its first object.
func (m *mistakes) reportOverlooked(o *Object) {
	if o.Behaviour == nil || m.warned[o.Behaviour] || !o.Runs && !o.UberDOG {
		return
	}
	m.warned[o.Behaviour] = true
	side := do.SideAI
	if o.UberDOG {
		side = do.SideUberDOG
	}
	if err := binding.Overlooked(m.s.Config.Registry, o.Behaviour, side); err != nil {
		m.s.Report(fmt.Errorf("repository: run %s: %w", o, err))
	}
}

// checkBinding checks that the schema binds an UberDOG's id to its class. Otherwise nothing that is sent to it is
// understood.
func (m *mistakes) checkBinding(id do.ID, class *do.Class) error {
	for _, b := range m.s.ClusterSchema.UberDOGs() {
		switch {
		case b.ID != id:
		case class.IsA(m.s.ClusterSchema.Class(b.Class)):
			return nil
		default:
			return fmt.Errorf("%w: the schema has the class %s there, not %s", do.ErrOverlooked, b.Class, class)
		}
	}
	return fmt.Errorf("%w: the schema has no UberDOG there: bind %s to it by Registry.UberDOG", do.ErrOverlooked, class)
}
