package migration

import "slices"

// named is a class, a field or a member.
type named struct {
	name, was string
	retired   bool // only an earlier schema has it
}

// matching says what continues what.
//
// A stored schema keeps the was= of each rename that its values have been through. So a tag that stays in the code is not applied
// twice, and a schema from before the rename is recognised as a rollback.
type matching struct {
	old, next []named
	oldAt     map[string]int
	nextAt    map[string]int

	source []int    // for each of next: the index in old, or -1
	was    []string // for each of next: what the stored schema keeps
	taken  []bool   // for each of old
}

// match pairs two lists. rollback says that next is from an earlier schema of the database, with the was= that that had.
func match(old, next []named, rollback bool) *matching {
	m := &matching{
		old: old, next: next, oldAt: indexOf(old), nextAt: indexOf(next),
		source: slices.Repeat([]int{-1}, len(next)), was: make([]string, len(next)), taken: make([]bool, len(old)),
	}
	m.undoRenames(rollback)
	for i, n := range next {
		j, ok := m.oldAt[n.was]
		k, had := m.oldAt[n.name]
		if ok && (!had || old[k].was != n.was && (old[k].retired || !old[j].retired)) {
			m.pair(i, j)
		}
	}
	for i, n := range next {
		m.was[i] = n.was
		if j, ok := m.oldAt[n.name]; ok && m.pair(i, j) && n.was == "" &&
			!slices.ContainsFunc(next, func(o named) bool { return o.was == old[j].was }) {
			m.was[i] = old[j].was
		}
	}
	return m
}

func indexOf(list []named) map[string]int {
	at := make(map[string]int, len(list))
	for i, n := range list {
		at[n.name] = i
	}
	return at
}

// pair lets next[i] continue old[j], if both are free.
func (m *matching) pair(i, j int) bool {
	if m.source[i] >= 0 || m.taken[j] {
		return false
	}
	m.source[i], m.taken[j] = j, true
	return true
}

// mayUndo reports whether next has the earlier name of old[j], and knows nothing of its rename.
func (m *matching) mayUndo(j int) bool {
	o := m.old[j]
	_, back := m.nextAt[o.was]
	i, stays := m.nextAt[o.name]
	return back && !(stays && m.next[i].was == o.was) &&
		!slices.ContainsFunc(m.next, func(n named) bool { return n.was == o.name && n.name != o.was && !m.has(n) })
}

// has reports whether the rename of n has been applied.
func (m *matching) has(n named) bool {
	j, ok := m.oldAt[n.name]
	return ok && m.old[j].was == n.was
}

// undoRenames pairs what is rolled back to its earlier name. Unless it is known to be a rollback, only the names can tell.
func (m *matching) undoRenames(rollback bool) {
	for again := true; again; {
		again = false
		for j, o := range m.old {
			if m.taken[j] || !m.mayUndo(j) {
				continue
			}
			i, stays := m.nextAt[o.name]
			k, used := m.oldAt[o.was]
			tagRemoved := stays && m.source[i] < 0
			fieldRemoved := used && !m.old[k].retired && !m.mayUndo(k) // and its earlier name is that of another one
			if rollback && !o.retired || !tagRemoved && !fieldRemoved {
				again = m.pair(m.nextAt[o.was], j) || again
			}
		}
	}
}
