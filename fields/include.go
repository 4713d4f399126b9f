package fields

import (
	"math"
	"slices"
)

// Bare returns t without its limits, including those of its parts: it accepts every value that a Go type of this shape can have.
// Receivers decode with it, because a sender may know a newer schema with looser limits.
func (t *Type) Bare() *Type { return t.bare }

// setBare sets t.bare, which is t itself if there are no limits.
func (t *Type) setBare() {
	b := *t
	switch {
	case t.kind == KindPacked && t.modInt > 0:
		b.lo, b.hi = 0, t.modInt-1
	case t.kind == KindPacked:
		b.lo, b.hi = t.as.limits()
	case t.kind.isInt():
		b.lo, b.hi = t.kind.limits()
	case t.kind == KindUint64:
		b.ulo, b.uhi = 0, math.MaxUint64
	case t.kind.hasLength():
		b.minLen, b.maxLen = 0, MaxValueLen
	}
	b.hasMin, b.hasMax, b.flo, b.fhi = false, false, 0, 0
	b.oneInt, b.oneStr, b.pattern, b.re = nil, nil, "", nil
	if t.elem != nil {
		b.elem = t.elem.bare
	}
	if t.key != nil {
		b.key = t.key.bare
	}
	b.members = slices.Clone(t.members)
	for i := range b.members {
		b.members[i].Type = b.members[i].Type.bare
	}
	if b.text = b.format(); b.text == t.text {
		t.bare = t
		return
	}
	b.zeroLen = zeroSize(&b)
	t.bare = &b
	b.bare = &b
}

// Includes reports whether every value of u is also one of t, with the same encoding: t equals u, or has looser limits.
func (t *Type) Includes(u *Type) bool {
	if t.Equal(u) {
		return true
	}
	if t == nil || u == nil || !t.bare.Equal(u.bare) {
		return false
	}
	for i := range t.members {
		if !t.members[i].Type.Includes(u.members[i].Type) {
			return false
		}
	}
	if t.elem != nil && !t.elem.Includes(u.elem) || t.key != nil && !t.key.Includes(u.key) {
		return false
	}
	if one := u.oneOf(); one != nil {
		return !slices.ContainsFunc(one, func(v []byte) bool { return t.Check(v) != nil })
	}
	return t.oneInt == nil && t.oneStr == nil && (t.pattern == "" || t.pattern == u.pattern) &&
		t.minLen <= u.minLen && u.maxLen <= t.maxLen && t.lo <= u.lo && u.hi <= t.hi && t.ulo <= u.ulo && u.uhi <= t.uhi &&
		(!t.kind.isFloat() || t.includesFloats(u))
}

// includesFloats compares the bounds of floats. NaN is a value only without bounds.
func (t *Type) includesFloats(u *Type) bool {
	if (t.hasMin || t.hasMax) && !u.hasMin && !u.hasMax {
		return false
	}
	return (!t.hasMin || u.hasMin && t.flo <= u.flo) && (!t.hasMax || u.hasMax && u.fhi <= t.fhi)
}

// oneOf returns the encodings of the allowed values, nil if there is no such list.
func (t *Type) oneOf() (list [][]byte) {
	for _, s := range t.oneStr {
		list = append(list, AppendString(nil, s))
	}
	for _, v := range t.oneInt {
		if t.kind == KindUint64 {
			list = append(list, AppendUint(nil, uint64(v)))
		} else {
			list = append(list, AppendInt(nil, v))
		}
	}
	return list
}

// Union, for otpd's own packages, returns a type that includes t and u, with limits as tight as a tag can express: two ranges become one that
// covers both, and two different patterns become none. It returns nil if the types differ in more than their limits. Neither may be nil.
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
