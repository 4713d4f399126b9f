package messagedirector

import "github.com/otpd/otpd/wire"

// baseWeight is about what any message holds: its envelope and a small body.
const baseWeight = 192

// appliedWeight is what a wire.Applied takes.
const appliedWeight = 40

// weight is about how many bytes of memory a message holds, so that an inbox can be bounded. What makes up nearly all of the
// traffic need not be put on the scale.
func weight(s *wire.Scale, m *wire.Message) int {
	switch b := m.Body.(type) {
	case *wire.Update:
		return baseWeight + len(b.Fields)
	case *wire.SetFields:
		return baseWeight + len(b.Fields)
	case *wire.Done:
		return baseWeight + len(b.Others)*appliedWeight
	case *wire.DoneEach:
		return baseWeight + len(b.Sets)*appliedWeight
	}
	return baseWeight + s.Weigh(m.Body)
}
