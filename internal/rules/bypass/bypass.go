// Package bypass has what AIs, States, agents and directors must agree on, so that steps can go from an AI straight to
// the agents. "The bypass" in docs/development/consistency.md has the terms and the rules.
package bypass

import (
	"cmp"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// The time between two reports of an object that keeps moving. The shortest is the default. The longest leaves an AI
// as much time before its loan is revoked as one has whose object rests.
const (
	MinReportInterval = 100 * time.Millisecond
	MaxReportInterval = time.Second
)

// MaxAhead is how far the serial of a step may be ahead of the last one that its AI has heard from the State. A State
// takes steps back by skipping so many serials.
const MaxAhead = 256

// harmless are the keywords that a lent field may have. Any other lets clients set it, keeps it from some viewers, or
// has a server act on its value.
const harmless = fields.Required | fields.RAM | fields.DB | fields.Broadcast | fields.ClRecv | fields.OwnRecv |
	fields.AIRecv | fields.Latest | fields.Predicted | fields.Position

// Field returns the one field of a class that can be lent, or nil. That is the predicted field, else the position, else
// the first latest field that viewers hear.
func Field(c *do.Class) *do.Field {
	first := func(keywords fields.Keyword) *do.Field {
		i := slices.IndexFunc(c.Stored(), func(f *do.Field) bool { return f.Keywords.Has(keywords) })
		if i < 0 {
			return nil
		}
		return c.Stored()[i]
	}

	input, predicted := c.Inputs()
	f := cmp.Or(predicted, first(fields.Latest|fields.Position), first(fields.Latest|fields.Broadcast))
	switch {
	case f == nil, !f.Keywords.Has(fields.Broadcast), f.Keywords&^harmless != 0, f.Has(fields.Ledger):
		return nil
	case f.Keywords.Has(fields.DB) && (f.Save == 0 || !f.Keywords.Has(fields.Position)): // it might hold goods
		return nil
	case input != nil && input.Keywords.Audience() != fields.Runs:
		return nil
	}
	return f
}

// LastInput returns the number of the last input in a checked value of an input field, or 0 if that has none.
func LastInput(value []byte) uint32 {
	first, n := Inputs(value)
	if n == 0 {
		return 0
	}
	return first + uint32(n) - 1
}

// Inputs returns the number of the first input in a checked value of an input field, and how many it has.
func Inputs(value []byte) (first uint32, n int) {
	_, value, _ = fields.ReadArrayHeader(value)
	number, value, _ := fields.ReadUint(value)
	n, _, _ = fields.ReadArrayHeader(value)
	return uint32(number), n
}

// maxInputsLate is how many inputs can overtake another one. Numbers that are further apart have begun anew.
const maxInputsLate = 1024

// Older reports whether a value of an input field ends before another one.
func Older(value, other []byte) bool {
	last, otherLast := LastInput(value), LastInput(other)
	return last != 0 && otherLast != 0 && last != otherLast && otherLast-last <= maxInputsLate
}

// Update returns the update that a stored step stands for.
func Update(step *wire.Step) wire.Update {
	return wire.Update{DO: step.DO, Version: step.Version, Fields: step.Fields, Serial: step.Serial, Latest: true}
}

// TickEnd returns the end of a tick whose steps were sent to some locations.
func TickEnd(to []do.Channel, phase wire.Phase) *wire.TickEnd {
	end := &wire.TickEnd{Locations: make([]do.Location, len(to)), Phase: phase}
	for i, c := range to {
		end.Locations[i] = do.Location{Parent: c.ID, Zone: c.Zone}
	}
	return end
}
