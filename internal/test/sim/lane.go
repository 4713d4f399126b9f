package sim

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/wire"
)

// countLane counts what the sets of ticks and inputs meet in their State, which is about to handle them. inherited says
// that it has the message from its time as a standby.
func (w *world) countLane(s *shard, from do.Channel, b *wire.SetEach, inherited bool) {
	if inherited {
		w.count.SetsInherited += len(b.Sets)
	}

	for _, set := range b.Sets {
		o, here := s.state.Object(set.DO)
		if !here || b.Phase.Part <= b.Phase.Parts {
			continue
		}

		if o.AI() != from {
			w.count.StepsOfFormerAIs++
		}

		_, predicted := o.Class().Inputs()
		switch {
		case set.After != 0:
			w.count.StepsInARow++
		case set.Had != fieldset.Had(o.Class(), set.Fields, func(int) []byte { return o.Value(predicted) }):
			w.count.StepsInConflict++
		}
	}
}
