package do

import "slices"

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
