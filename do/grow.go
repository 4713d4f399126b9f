package do

import (
	"slices"

	"github.com/otpd/otpd/fields"
)

// Grow returns s with the types that other has made longer: structs with more members at their end, and longer arrays, at any
// depth. It returns s itself if there are none. A program can work with a cluster if Grow(its schema, the cluster's) is compatible
// with the cluster's: its objects keep the parts that their Go types lack.
func Grow(s, other *Schema) *Schema {
	if s.summary == other.summary {
		return s
	}
	decls, grew := mapped(s.classes, (*Class).decl), false
	for _, d := range decls {
		o := other.byName[d.Name]
		for i := 0; o != nil && i < min(len(d.Fields), len(o.own)); i++ {
			grew = d.Fields[i].grow(&o.own[i]) || grew
		}
	}
	if !grew {
		return s
	}
	grown, err := NewSchema(decls, slices.Clone(s.uberdogs))
	if err != nil {
		return s // Compare names the difference
	}
	return grown.WithStep(s.step)
}

// grow gives f the longer types of o, and the defaults of their new parts. It reports whether there were any.
func (f *FieldDecl) grow(o *FieldDecl) bool {
	t, reply := f.Type.Grown(o.Type), f.Reply.Grown(o.Reply)
	if f.Name != o.Name || f.Kind != o.Kind || t == f.Type && reply == f.Reply {
		return false
	}
	if f.Default != nil || o.Default != nil {
		theirs, err := t.Reshape(o.Type, o.initial(), nil)
		if err == nil {
			theirs, err = t.Reshape(f.Type, f.initial(), theirs)
		}
		if err != nil {
			return false
		}
		f.Default = theirs
	}
	f.Type, f.Reply = t, reply
	return true
}

// Reshape converts a value of the same field in another schema, whose types are longer or shorter, into a value of f. See
// fields.Type.Reshape; before is not used for a molecular field.
func (f *Field) Reshape(from *Field, value, before []byte) ([]byte, error) {
	if f.Kind != FieldMolecular {
		return f.Type.Reshape(from.Type, value, before)
	}
	if err := from.CheckForm(value); err != nil {
		return nil, err
	}
	out, parts := fields.AppendArrayHeader(nil, len(f.Parts)), f.Parts
	var failed error
	_ = from.Split(value, func(part *Field, v []byte) {
		if failed == nil {
			v, failed = parts[0].Reshape(part, v, nil)
			out, parts = append(out, v...), parts[1:]
		}
	})
	return out, failed
}

// hasLongerTypes reports whether a field has another shape in c, the class in the cluster's schema, than in the plan.
func (p *plan) hasLongerTypes(c *Class) bool {
	differ := func(a, b *fields.Type) bool { return a != nil && b != nil && !a.Bare().Equal(b.Bare()) }
	return c.summary != p.class.summary && slices.ContainsFunc(p.members, func(m member) bool {
		f := c.Field(m.field.Number)
		return f != nil && (differ(f.Type, m.field.Type) || differ(f.Reply, m.field.Reply))
	})
}

// SetClass gives the instance its class in the cluster's schema, as Attach does. If that has longer types than the Go type, all encoded
// values that the instance takes and returns have these. A nil class changes nothing. If c is a subclass, the instance uses its field numbers.
func (in *Instance) SetClass(c *Class) {
	if c == nil || c == in.class {
		return
	}
	old, wasLonger, before := in.class, in.longer, in.plan
	if in.plan = before.numberedAs(c); in.plan != before {
		for i := range in.plan.members {
			if m := &in.plan.members[i]; m.field.Kind != FieldState || m.input != nil {
				(*handle)(in.pointer(i)).m = m
			}
		}
	}
	if in.class, in.longer = c, in.plan.hasLongerTypes(c); !in.longer && !wasLonger {
		return
	}
	in.copies = nil // the encodings change
	for i := range in.slots {
		m, s := &in.plan.members[i], &in.slots[i]
		if f := old.Field(before.members[i].field.Number); f != nil && len(s.saved) > 0 {
			s.saved = reshaped(in.declared(m), f, s.saved, nil)
		}
	}
}

// narrowed returns a value of the cluster's field as the Go type of m has it.
func (in *Instance) narrowed(m *member, value []byte) []byte {
	if !in.longer {
		return value
	}
	return reshaped(m.field, in.declared(m), value, nil)
}

// widened returns an encoded Go value as the cluster's field has it. What the Go type lacks is taken from before, which may be nil.
func (in *Instance) widened(m *member, value, before []byte) []byte {
	if !in.longer {
		return value
	}
	return reshaped(in.declared(m), m.field, value, before)
}

// reshaped is Reshape for callers that check the result: an invalid value stays as it is, and fails that check.
func reshaped[T interface {
	Reshape(from T, value, before []byte) ([]byte, error)
}](to, from T, value, before []byte) []byte {
	if out, err := to.Reshape(from, value, before); err == nil {
		return out
	}
	return value
}
