package aicore

import (
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// sharesMessage reports whether a write of the one set p joins others in a SetEach, and with which phase. Those of a tick do, and so do the
// steps of inputs that change nothing but the predicted field. An older State would take these for a tick.
func (a *AI) sharesMessage(w *repository.Write, p *repository.Op) (wire.Phase, bool) {
	if w.OfTick() {
		return a.Phase, true
	}
	_, f := p.Object.Class.Inputs()
	if f == nil || w.Commit != nil || a.Shards.Before(3) || p.Fields.Len() != 1 {
		return wire.Phase{}, false
	}
	_, step := p.Fields.Get(f.Number)
	return wire.Phase{Part: 1}, step
}
