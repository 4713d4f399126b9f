package messagedirector

import "github.com/otpd/otpd/wire"

// baseWeight is about what any message holds: its envelope and a small body.
const baseWeight = 192

// What a wire.Applied takes, and a wire.Set without its values.
const (
	appliedWeight = 40
	setWeight     = 56
)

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
	case *wire.SetEach:
		w := baseWeight + len(b.Sets)*setWeight
		for i := range b.Sets {
			w += len(b.Sets[i].Fields)
		}
		return w
	case *wire.DoneEach:
		return baseWeight + len(b.Sets)*appliedWeight
	}
	return baseWeight + s.Weigh(m.Body)
}
