package do

import (
	"bytes"
	"errors"
	"slices"
	"strconv"
	"sync"

	"github.com/otpd/otpd/fields"
)

// Schema is an ordered set of classes with the bindings of UberDOGs. It is immutable.
type Schema struct {
	classes  []*Class
	byName   map[string]*Class
	uberdogs []Binding
	fields   int // over all classes, inherited ones included
	marks    fields.Keyword
	traits   Traits
	step     int
	text     []byte
	summary  [32]byte

	hasLedger bool
}

// MaxUberDOG is the highest number of an UberDOG. On the client link, UberDOGs and the aliases of objects share 32 bits.
const MaxUberDOG = 1<<31 - 1

// Binding says which class an UberDOG has, and whether clients can reach it before login.
type Binding struct {
	ID        ID
	Class     string
	Anonymous bool
}

// ErrSchema is wrapped by errors about contradictory declarations.
var ErrSchema = errors.New("wrong schema")

// ErrIncompatible is wrapped by errors about two schemas that contradict each other.
var ErrIncompatible = errors.New("incompatible schema")

// Classes returns the classes in order. A class's number is its index here. The caller must not change the slice.
func (s *Schema) Classes() []*Class { return s.classes }

// Class returns the class with a name, nil if there is none.
func (s *Schema) Class(name string) *Class { return s.byName[name] }

// ByNumber returns the class with a number, nil if there is none.
func (s *Schema) ByNumber(n uint32) *Class {
	if uint64(n) >= uint64(len(s.classes)) {
		return nil
	}
	return s.classes[n]
}

// UberDOGs returns the bindings, ascending by id. The caller must not change the slice.
func (s *Schema) UberDOGs() []Binding { return s.uberdogs }

// Marks returns which of fields.Marks, Watch, Awake, Hidden and Watched any of the classes has.
func (s *Schema) Marks() fields.Keyword { return s.marks }

// Text returns the canonical text of the schema, which ParseSchema parses. The caller must not change it.
// If the schema has keywords that some releases would skip, a line names them, and these releases refuse the text.
func (s *Schema) Text() []byte { return s.text }

// Fingerprint returns the SHA-256 of Text, without the marks of secret fields and earlier names.
func (s *Schema) Fingerprint() [32]byte { return s.summary }

// Replace returns the schema of a cluster after it has accepted the classes of a game, even if they contradict its own. It has
// the offered classes unchanged, and those others of the cluster that still fit. left names those that do not. Existing objects
// and rows are not valid in the new schema, so the world has to start over.
func Replace(cluster, offered *Schema) (s *Schema, left []string) {
	s = offered
	classes, uberdogs := mapped(offered.classes, (*Class).decl), slices.Clone(offered.uberdogs)
	for _, c := range cluster.classes {
		if offered.byName[c.name] != nil {
			continue
		}
		grown := append(slices.Clone(classes), c.decl())
		if next, err := NewSchema(grown, uberdogs); err != nil {
			left = append(left, c.name)
		} else {
			s, classes = next, grown
		}
	}
	for _, u := range cluster.uberdogs {
		if _, taken := offered.uberdog(u.ID); taken {
			continue
		}
		grown := append(slices.Clone(uberdogs), u)
		if next, err := NewSchema(classes, grown); err == nil {
			s, uberdogs = next, grown
		}
	}
	return s.WithStep(cluster.step), left
}

// Unbind returns a schema without the UberDOGs that another one does not have.
func Unbind(s, other *Schema) (*Schema, error) {
	unbound, err := NewSchema(mapped(s.classes, (*Class).decl), slices.DeleteFunc(slices.Clone(s.uberdogs), func(u Binding) bool {
		_, has := other.uberdog(u.ID)
		return !has
	}))
	if err != nil {
		return nil, err
	}
	return unbound.WithStep(s.step), nil
}

// Step returns the number of the last step that converts the game's data, 0 if there is none: see package migrate. In the schema of a
// cluster it is the last one that has run. It is part of Text, but not of the fingerprint, and Compare ignores it.
func (s *Schema) Step() int { return s.step }

// WithStep, for otpd's own packages, returns the same classes with another Step. [Merge], [Grow], [Replace] and [Unbind] keep that of their first
// argument, so that only a migration that has run the steps changes a cluster's.
func (s *Schema) WithStep(n int) *Schema {
	if n = max(n, 0); n == s.step {
		return s
	}
	t, err := NewSchema(mapped(s.classes, (*Class).decl), s.uberdogs) // a class knows its schema
	if err != nil {
		panic(err) // s was made of the same declarations
	}
	t.step, t.text = n, append(bytes.Clone(bytes.TrimSuffix(s.text, stepText(s.step))), stepText(n)...)
	return t
}

// stepText is the last line of a schema's text.
func stepText(n int) []byte {
	if n == 0 {
		return nil
	}
	return []byte(fourthOpen + " step " + strconv.Itoa(n) + "; " + laterClose + "\n")
}

// SetSteps, for otpd's own packages, keeps a game's steps with its classes. last becomes the schema's Step. Games call migrate.Register.
func (r *Registry) SetSteps(last int, steps any) {
	r.step, r.steps, r.schema = last, steps, sync.OnceValue(r.build)
}

// Steps, for otpd's own packages, returns what SetSteps was given, or nil.
func (r *Registry) Steps() any { return r.steps }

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
