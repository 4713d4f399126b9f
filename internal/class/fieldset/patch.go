package fieldset

import (
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// Diff returns a set with patches in the place of those maps and lists for which that is much shorter, or set itself.
// base returns the value that the receiver has of a field, nil if that is not known.
func Diff(c *do.Class, set fields.Map, base func(f *do.Field) []byte) fields.Map {
	out, _ := replace(c, set, func(f *do.Field, value []byte) ([]byte, error) {
		if !f.Patchable() {
			return nil, nil
		}
		return f.Type.Diff(base(f), value), nil
	})
	return out
}

// Patch undoes Diff: it returns a set with whole values, which is set itself if that has no patches. See
// fields.Type.Patch for errors.
func Patch(c *do.Class, set fields.Map, base func(f *do.Field) []byte) (fields.Map, error) {
	return replace(c, set, func(f *do.Field, value []byte) ([]byte, error) {
		if !f.Patchable() || !f.Type.IsPatch(value) {
			return nil, nil
		}
		return f.Type.Patch(base(f), value)
	})
}

// replace returns a set with the values that with returns, unless that is nil. It returns a malformed set as it is.
func replace(c *do.Class, set fields.Map, with func(f *do.Field, value []byte) ([]byte, error)) (fields.Map, error) {
	if !c.Patchable() {
		return set, nil
	}
	if f, _ := Lone(c, set); f != nil && !f.Patchable() {
		return set, nil
	}

	var out fields.Map
	copied := 0 // bytes of set that out stands for
	it := set.Iter()
	for it.Next() {
		f := c.Field(it.Number())
		if f == nil {
			continue
		}
		value, err := with(f, it.Value())
		if err != nil {
			return set, fmt.Errorf("%s: %w", f.Name, err)
		}
		if len(value) > fields.MaxValueLen {
			return set, fmt.Errorf("%s: %w: %d bytes, and the limit of a value is %d bytes", f.Name, fields.ErrLength,
				len(value), fields.MaxValueLen)
		}
		if value != nil {
			end := len(set) - len(it.Rest())
			before := set[copied : end-len(it.Value())]
			out = slices.Grow(out, len(before)+len(value))
			out = append(append(out, before...), value...)
			copied = end
		}
	}

	if out == nil || it.Err() != nil || len(it.Rest()) > 0 {
		return set, nil
	}
	return slices.Clip(append(out, set[copied:]...)), nil
}

// castagnoli is the polynomial for which processors have an instruction.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Had returns a sum of the values that the fields of a set had before it. Molecular fields count as their parts. value
// returns the value of a slot, nil if there is none. A writer sends the sum of the values that it knows, and the State
// compares it with that of the present ones, so that no unknown value is overwritten. Latest fields do not count,
// because their newest value wins, and neither do fields that are not kept in memory. A predicted field counts, so that
// no input is used twice. The sum is 0 if no field counts.
func Had(c *do.Class, set fields.Map, value func(slot int) []byte) uint32 {
	h := had{value: value}
	for f := range Entries(c, set) {
		switch {
		case f == nil:
		case f.Kind == do.FieldMolecular:
			for _, part := range f.Parts {
				h.add(part)
			}
		default:
			h.add(f)
		}
	}
	return h.result()
}

// result is 0 only if no field counts.
func (h *had) result() uint32 {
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
func (h *had) add(f *do.Field) {
	if !f.Stored() || f.Keywords&(fields.Latest|fields.Predicted) == fields.Latest {
		return
	}
	v := h.value(f.Slot)
	if v == nil {
		v = f.Initial()
	}
	h.sum, h.counts = crc32.Update(h.sum, castagnoli, v), true
}
