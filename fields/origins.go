package fields

import (
	"bytes"
	"fmt"
	"slices"
)

// The entries of a list have no identity. A program with a shorter type writes a whole list, and all that tells which
// earlier entry each of its entries continues is how that looks: the parts which the program knows. So an entry keeps
// its unknown parts only if it looks as before. An edit is refused if it may have changed an entry whose unknown parts
// are not zero, or if it is unclear which of several that look the same it has meant.
//
// The clients for TypeScript, C# and Godot have the same rules.

// lookalikes are the entries that look the same, by their indexes.
type lookalikes struct {
	before, now []int
	loaded      bool // an earlier one has unknown parts that are not zero
	differ      bool // the earlier ones are not all equal
}

// listEdit compares the list that a program has written with the earlier one, as that program has seen it.
type listEdit struct {
	seen, list [][]byte
	groups     []*lookalikes // in the order of their first entries
}

// origins returns, for each entry of a list of the type from, the entry of the earlier list of t whose unknown parts it
// gets, or nil.
func (t *Type) origins(from *Type, list, earlier [][]byte) ([][]byte, error) {
	if len(earlier) == 0 || t.elem.bare.Equal(from.elem.bare) {
		return nil, nil
	}

	edit := t.elem.compareLooks(from.elem, list, earlier)
	adds := slices.ContainsFunc(edit.groups, func(g *lookalikes) bool { return len(g.now) > len(g.before) })
	keepsOrder := isSubsequence(edit.list, edit.seen) || isSubsequence(edit.seen, edit.list)

	origins := make([][]byte, len(list))
	for _, g := range edit.groups {
		if !g.loaded {
			continue
		}

		places, certain := edit.placesOf(g, adds, keepsOrder)
		if !certain {
			return nil, fmt.Errorf("fields: entry %d: %w", g.before[0], ErrUnknownParts)
		}
		for k, j := range places {
			origins[j] = earlier[g.before[k]]
		}
	}
	return origins, nil
}

// compareLooks groups the entries of an earlier list of t, and those of a list of from.
func (t *Type) compareLooks(from *Type, list, earlier [][]byte) listEdit {
	edit := listEdit{list: list}
	byLook := make(map[string]*lookalikes)
	group := func(look []byte) *lookalikes {
		g := byLook[string(look)]
		if g == nil {
			g = new(lookalikes)
			byLook[string(look)] = g
			edit.groups = append(edit.groups, g)
		}
		return g
	}

	for i, entry := range earlier {
		look, _ := from.reshape(nil, t, entry, nil) // only an earlier value can make it fail
		stripped, _ := t.reshape(nil, from, look, nil)
		edit.seen = append(edit.seen, look)

		g := group(look)
		g.before = append(g.before, i)
		g.loaded = g.loaded || !bytes.Equal(stripped, entry)
		g.differ = g.differ || !bytes.Equal(earlier[g.before[0]], entry)
	}
	for j, look := range list {
		g := group(look)
		g.now = append(g.now, j)
	}
	return edit
}

// placesOf returns the new indexes of the earlier entries of a group, as far as they are left. adds says that the list
// has gained an entry, and keepsOrder that it has only lost or only gained some.
func (e *listEdit) placesOf(g *lookalikes, adds, keepsOrder bool) (places []int, certain bool) {
	moved := func(i int) bool { return !bytes.Equal(at(e.list, i), e.seen[i]) }
	switch {
	case !slices.ContainsFunc(g.before, moved):
		return g.before, true
	case len(g.now) > len(g.before): // any of them may be the new one
		return nil, false
	case len(g.now) == len(g.before):
		return g.now, !g.differ || keepsOrder
	}

	// What is missing was removed, unless it has become the entry that was added.
	return g.now, !adds && (!g.differ || len(g.now) == 0)
}

// isSubsequence reports whether a can be made of b by leaving out entries.
func isSubsequence(a, b [][]byte) bool {
	for _, entry := range b {
		if len(a) > 0 && bytes.Equal(a[0], entry) {
			a = a[1:]
		}
	}
	return len(a) == 0
}
