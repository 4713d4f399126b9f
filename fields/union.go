package fields

import "slices"

// Union returns a type that includes t and u, with limits as tight as a tag can express: two ranges become one that covers both, and
// two different patterns become none. It returns nil if the types differ in more than their limits. Neither may be nil.
func (t *Type) Union(u *Type) *Type {
	switch {
	case t.Includes(u):
		return t
	case u.Includes(t):
		return u
	case !t.bare.Equal(u.bare):
		return nil
	}
	j := *t
	j.hasMin, j.hasMax = t.hasMin && u.hasMin, t.hasMax && u.hasMax
	j.lo, j.ulo, j.flo, j.minLen = min(t.lo, u.lo), min(t.ulo, u.ulo), min(t.flo, u.flo), min(t.minLen, u.minLen)
	j.hi, j.uhi, j.fhi, j.maxLen = max(t.hi, u.hi), max(t.uhi, u.uhi), max(t.fhi, u.fhi), max(t.maxLen, u.maxLen)
	j.oneInt, j.oneStr = eitherOf(t.oneInt, u.oneInt), eitherOf(t.oneStr, u.oneStr)
	if t.pattern != u.pattern {
		j.pattern, j.re = "", nil
	}
	if t.elem != nil {
		j.elem = t.elem.Union(u.elem)
	}
	if t.key != nil {
		j.key = t.key.Union(u.key)
	}
	j.members = slices.Clone(t.members)
	for i := range j.members {
		j.members[i].Type = t.members[i].Type.Union(u.members[i].Type)
	}
	if both, err := ParseType(j.format()); err == nil {
		return both
	}
	return t.bare
}

// eitherOf returns the allowed values of two types. nil allows all.
func eitherOf[T comparable](a, b []T) []T {
	if a == nil || b == nil {
		return nil
	}
	return append(slices.Clone(a), slices.DeleteFunc(slices.Clone(b), func(v T) bool { return slices.Contains(a, v) })...)
}
