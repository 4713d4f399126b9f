package stateserver

import (
	"errors"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// An AI may send a patch in the place of a map or list. The State applies it when the message has its turn, and from then on treats
// the message as if it had come with whole values.

// whole returns a set with its patches applied. value returns the present value of a field, nil if it is unset. A patch of another
// value is a conflict.
func (k *class) whole(set fields.Map, value func(*do.Field) []byte) (fields.Map, *wire.Failed) {
	whole, err := k.Patch(set, func(f *do.Field) []byte {
		if v := value(f); v != nil {
			return v
		}
		return f.Initial()
	})
	switch {
	case errors.Is(err, fields.ErrOtherBase):
		return set, refused(wire.CodeConflict, overwrites)
	case err != nil:
		return set, refused(wire.CodeValue, err.Error())
	}
	return whole, nil
}

// whole is class.whole with the values of o.
func (o *object) whole(set fields.Map) (fields.Map, *wire.Failed) {
	if !o.class.Patchable() {
		return set, nil
	}
	return o.class.whole(set, func(f *do.Field) []byte { return o.value(f.Slot) })
}

// sameMap reports whether a and b are the same memory.
func sameMap(a, b fields.Map) bool { return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0]) }

// wholeSet returns the body of m with whole values. If it had patches, that is a copy, which replaces it in m.
func (o *object) wholeSet(m *wire.Message, b *wire.SetFields) (*wire.SetFields, *wire.Failed) {
	set, refusal := o.whole(b.Fields)
	if sameMap(set, b.Fields) {
		return b, refusal
	}
	whole := *b
	whole.Fields, m.Body = set, &whole
	return &whole, nil
}

// wholeBundle returns a bundle with whole values for the objects of this State: b itself, or a copy. The base of a patch is the value
// before the bundle.
func (s *State) wholeBundle(b *wire.Bundle) (*wire.Bundle, *wire.Failed) {
	whole := b
	for i := range b.Ops {
		op := &b.Ops[i]
		o := s.objects[op.DO]
		if op.Kind != wire.OpSet || o == nil {
			continue
		}
		set, refusal := o.whole(op.Fields)
		if refusal != nil {
			return b, (&draft{state: s}).atStep(refusal, op, i)
		}
		if sameMap(set, op.Fields) {
			continue
		}
		if whole == b {
			copied := *b
			copied.Ops, whole = slices.Clone(b.Ops), &copied
		}
		whole.Ops[i].Fields = set
	}
	return whole, nil
}

// whole returns a set for the row with its patches applied. Patches of fields that the row does not have are left out.
func (d *dormant) whole(set fields.Map) (fields.Map, *wire.Failed) {
	if !d.class.Patchable() || set.Valid() != nil {
		return set, nil
	}
	return d.class.whole(set.Filter(func(n fields.Number) bool {
		f := d.class.Field(n)
		v, _ := set.Get(n)
		return f == nil || f.Keywords.Has(fields.DB) || !f.Type.IsPatch(v)
	}), d.value)
}
