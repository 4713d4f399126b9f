package stateserver

import (
	"cmp"
	"slices"

	"github.com/otpd/otpd/wire"
)

// lastInputs has the last input of each sender. A sender is forgotten when maxSenders others have been heard since, at the earliest.
type lastInputs struct {
	young, old map[uint64]*lastInput
	recent     *lastInput   // inputs come in runs
	changed    []*lastInput // since news was called
}

type lastInput struct {
	wire.Stamp
	changed bool
}

const maxSenders = 1 << 14

// add notes an input, and reports whether it is new.
func (h *lastInputs) add(s wire.Stamp) bool {
	last := h.recent
	if last == nil || last.Sender != s.Sender {
		if last = h.young[s.Sender]; last == nil {
			last = cmp.Or(h.old[s.Sender], &lastInput{Stamp: wire.Stamp{Sender: s.Sender}})
			if delete(h.old, s.Sender); h.young == nil || len(h.young) == maxSenders {
				h.changed = slices.DeleteFunc(h.changed, func(in *lastInput) bool { return h.old[in.Sender] == in })
				h.old, h.young = h.young, make(map[uint64]*lastInput)
			}
			h.young[s.Sender] = last
		}
		h.recent = last
	}
	if s.Number <= last.Number {
		return false
	}
	if last.Number = s.Number; !last.changed {
		last.changed, h.changed = true, append(h.changed, last)
	}
	return true
}

// has reports whether an input, or a later one of its sender, was added.
func (h *lastInputs) has(s wire.Stamp) bool {
	last := cmp.Or(h.young[s.Sender], h.old[s.Sender])
	return last != nil && s.Number <= last.Number
}

// news returns the last inputs of the senders that were heard since the last call.
func (h *lastInputs) news() (stamps []wire.Stamp) {
	for _, last := range h.changed {
		stamps, last.changed = append(stamps, last.Stamp), false
	}
	h.changed = h.changed[:0]
	return stamps
}

// all returns the last input of every sender.
func (h *lastInputs) all() (stamps []wire.Stamp) {
	for _, generation := range [...]map[uint64]*lastInput{h.old, h.young} {
		for _, last := range generation {
			stamps = append(stamps, last.Stamp)
		}
	}
	slices.SortFunc(stamps, func(a, b wire.Stamp) int { return cmp.Compare(a.Sender, b.Sender) })
	return stamps
}
