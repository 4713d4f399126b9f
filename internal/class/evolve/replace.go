package evolve

import (
	"errors"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
)

// Replace returns the schema of a cluster after it has accepted the classes of a game, even if they contradict its own.
// It has the offered classes unchanged, and those others of the cluster that still fit. left names those that do not.
// Existing objects and rows are not valid in the new schema, so the world has to start over.
func Replace(cluster, offered *do.Schema) (s *do.Schema, left []string) {
	s = offered
	classes, uberdogs := mapped(offered.Classes(), Declaration), slices.Clone(offered.UberDOGs())
	for _, c := range cluster.Classes() {
		if offered.Class(c.Name()) != nil {
			continue
		}
		grown := append(slices.Clone(classes), Declaration(c))
		if next, err := NewSchema(grown, uberdogs); err != nil {
			left = append(left, c.Name())
		} else {
			s, classes = next, grown
		}
	}
	for _, u := range cluster.UberDOGs() {
		if _, taken := uberdog(offered, u.ID); taken {
			continue
		}
		grown := append(slices.Clone(uberdogs), u)
		if next, err := NewSchema(classes, grown); err == nil {
			s, uberdogs = next, grown
		}
	}
	return WithStep(s, cluster.Step()), left
}

// Unbind returns a schema without the UberDOGs that another one does not have.
func Unbind(s, other *do.Schema) (*do.Schema, error) {
	kept := slices.DeleteFunc(slices.Clone(s.UberDOGs()), func(u do.Binding) bool {
		_, has := uberdog(other, u.ID)
		return !has
	})
	unbound, err := NewSchema(mapped(s.Classes(), Declaration), kept)
	if err != nil {
		return nil, err
	}
	return WithStep(unbound, s.Step()), nil
}

// Grow returns s with the types that other has made longer: structs with more members at their end, and longer arrays,
// at any depth. It returns s itself if there are none. A program can work with a cluster if Grow(its schema, the
// cluster's) is compatible with the cluster's: its objects keep the parts that their Go types lack.
func Grow(s, other *do.Schema) *do.Schema {
	if s.Fingerprint() == other.Fingerprint() {
		return s
	}
	decls, grew := mapped(s.Classes(), Declaration), false
	for _, d := range decls {
		o := other.Class(d.Name)
		for i := 0; o != nil && i < min(len(d.Fields), len(Own(o))); i++ {
			grew = grow(&d.Fields[i], &Own(o)[i]) || grew
		}
	}
	if !grew {
		return s
	}
	grown, err := NewSchema(decls, slices.Clone(s.UberDOGs()))
	if err != nil {
		return s // Compare names the difference
	}
	return WithStep(grown, s.Step())
}

// grow gives f the longer types of o, and the defaults of their new parts. It reports whether there were any.
func grow(f, o *decl.Field) bool {
	t, reply := f.Type.Grown(o.Type), f.Reply.Grown(o.Reply)
	if f.Name != o.Name || f.Kind != o.Kind || t == f.Type && reply == f.Reply {
		return false
	}
	if f.Default != nil || o.Default != nil {
		theirs, err := t.Reshape(o.Type, o.Initial(), nil)
		if err == nil {
			theirs, err = t.Reshape(f.Type, f.Initial(), theirs)
		}
		if errors.Is(err, fields.ErrUnknownParts) { // the two defaults have other entries
			theirs, err = t.Reshape(f.Type, f.Initial(), nil)
		}
		if err != nil {
			return false
		}
		f.Default = theirs
	}
	f.Type, f.Reply = t, reply
	return true
}
