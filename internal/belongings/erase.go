package belongings

import (
	"slices"

	"github.com/otpd/otpd/do"
)

// Containers returns the rows of a set whose deletion could take the object of another account along.
func (w *World) Containers(set *Set) map[do.ID]*Row {
	if !slices.ContainsFunc(w.Schema.Classes(), func(c *do.Class) bool { return c.Traits().OnMap }) {
		return nil
	}
	return byID(slices.DeleteFunc(slices.Clone(set.Rows), func(r *Row) bool { return !r.Class.Traits().Persistent }))
}

// IsShared reports whether one of the Containers has changed hands since they were read, or holds the object of another
// account by now.
func (w *World) IsShared(id do.ID, containers map[do.ID]*Row) (bool, error) {
	row, err := w.Get(id)
	if row == nil {
		return false, err
	}
	inside, err := w.Complete([]*Row{row})
	if err != nil {
		return false, err
	}

	return slices.ContainsFunc(append(inside.Foreign, row), func(r *Row) bool {
		known := containers[r.ID]
		return known == nil || known.Account() != r.Account()
	}), nil
}

// GoneWith returns the rows of a set that are among some deleted objects, or inside of these.
func (s *Set) GoneWith(deleted map[do.ID]bool) (rows []*Row) {
	gone := map[do.ID]bool{}
	for _, row := range parentsFirst(s.Rows, func(r *Row) (id, parent do.ID) { return r.ID, r.Location().Parent }) {
		if deleted[row.ID] || (row.Class.ComesWithZone() && gone[row.Location().Parent]) {
			gone[row.ID] = true
			rows = append(rows, row)
		}
	}
	return rows
}
