package wire

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// An ejection is the step of a Bundle at which its handler has called Eject or Drop. The State passes that order on to
// the sessions before it publishes the bundle's values, and the AI repeats it when the bundle is applied. The step is
// an OpUnset without fields, so it changes nothing in a State that knows no ejections.

// Ejection returns the step for an order to some sessions, or nil if the order needs none. The caller sets DO to an
// object that exists at that step.
func Ejection(sessions do.Channel, order Body) *Op {
	step := Op{Kind: OpUnset, Fields: fields.EmptyMap(), Caller: sessions}
	switch b := order.(type) {
	case *Eject:
		if b.Reason == ReasonLoggedInElsewhere { // a State's order to the account could come after the next login
			return nil
		}
		step.Class, step.Reply.Text = uint32(b.Reason), b.Text
	case *Drop:
		step.Final = true
	default:
		return nil
	}
	return new(step)
}

// IsEjection reports whether the step is from Ejection.
func (m *Op) IsEjection() bool { return m.Kind == OpUnset && !m.Caller.IsZero() }

// EjectionOrder returns the order that an ejection stands for.
func (m *Op) EjectionOrder() Body {
	if m.Final {
		return &Drop{}
	}
	return &Eject{Reason: Reason(m.Class), Text: m.Reply.Text}
}
