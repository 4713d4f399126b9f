package do

import (
	"fmt"

	"github.com/otpd/otpd/fields"
)

// Diff returns a set with patches in the place of those maps and lists for which that is much shorter, or set itself. base returns
// the value that the receiver has of a field, nil if that is not known.
func (c *Class) Diff(set fields.Map, base func(f *Field) []byte) fields.Map {
	out, _ := c.replace(set, func(f *Field, value []byte) ([]byte, error) {
		if !f.Patchable() {
			return nil, nil
		}
		return f.Type.Diff(base(f), value), nil
	})
	return out
}

// Patch undoes Diff: it returns a set with whole values, which is set itself if that has no patches. See fields.Type.Patch for errors.
func (c *Class) Patch(set fields.Map, base func(f *Field) []byte) (fields.Map, error) {
	return c.replace(set, func(f *Field, value []byte) ([]byte, error) {
		if !f.Patchable() || !f.Type.IsPatch(value) {
			return nil, nil
		}
		return f.Type.Patch(base(f), value)
	})
}

// Patchable reports whether the changes of a field may travel as patches: it is a map, slice or array that is kept in memory and
// is not latest.
func (f *Field) Patchable() bool {
	return f.Type.HasEntries() && f.Stored() && !f.Keywords.Has(fields.Latest)
}

// replace returns a set with the values that with returns, unless that is nil. It returns a malformed set as it is.
func (c *Class) replace(set fields.Map, with func(f *Field, value []byte) ([]byte, error)) (fields.Map, error) {
	if !c.patchable {
		return set, nil
	}
	var replaced []fields.Pair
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
			return set, fmt.Errorf("%s: %w: %d bytes, and the limit of a value is %d bytes", f.Name, fields.ErrLength, len(value), fields.MaxValueLen)
		}
		if value != nil {
			replaced = append(replaced, fields.Pair{Number: f.Number, Value: value})
		}
	}
	if replaced == nil || it.Err() != nil || len(it.Rest()) > 0 {
		return set, nil
	}
	return fields.Merge(set, fields.MapOf(replaced...)), nil
}

// Patchable reports whether the class has a field that is.
func (c *Class) Patchable() bool { return c.patchable }
