package do

import (
	"hash/crc32"

	"github.com/otpd/otpd/fields"
)

// castagnoli is the polynomial for which processors have an instruction.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Had returns a sum of the values that the fields of a set had before it. Molecular fields count as their parts. value returns
// the value of a slot, nil if there is none. A writer sends the sum of the values that it knows, and the State compares it with
// that of the present ones, so that no unknown value is overwritten. Latest fields do not count, because their newest value wins,
// and neither do fields that are not kept in memory. A predicted field counts, so that no input is used twice. The sum is 0 if no field counts.
func (c *Class) Had(set fields.Map, value func(slot int) []byte) uint32 {
	h := had{value: value}
	for it := set.Iter(); it.Next(); {
		f := c.Field(it.Number())
		switch {
		case f == nil:
		case f.Kind == FieldMolecular:
			for _, part := range f.Parts {
				h.add(part)
			}
		default:
			h.add(f)
		}
	}
	if h.counts && h.sum == 0 {
		return 1
	}
	return h.sum
}

type had struct {
	value  func(slot int) []byte
	sum    uint32
	counts bool
}

// add adds a field. One without a value counts as having its initial value, because either side may know it as that.
func (h *had) add(f *Field) {
	if !f.Stored() || f.Keywords&(fields.Latest|fields.Predicted) == fields.Latest {
		return
	}
	v := h.value(f.Slot)
	if v == nil {
		v = f.initial
	}
	h.sum, h.counts = crc32.Update(h.sum, castagnoli, v), true
}
