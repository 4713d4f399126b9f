package messagedirector

import (
	"sort"

	"github.com/otpd/otpd/do"
)

// segment is a range of channels of one kind, lo and hi included, that the same members cover.
type segment struct {
	lo, hi  do.Channel
	members []*Member // at least one, in order of joining; never changed
}

// segments are disjoint and ascending. A published slice is never changed.
type segments []segment

// find returns the members that cover c.
func (s segments) find(c do.Channel) []*Member {
	lo, hi := 0, len(s)
	for lo < hi {
		mid := int(uint(lo+hi) >> 1)
		if s[mid].hi.Compare(c) < 0 {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	if lo < len(s) && s[lo].lo.Compare(c) <= 0 {
		return s[lo].members
	}
	return nil
}

// change applies f to the members of every part of r, with nil for parts that nobody covers. It returns a new slice, in which
// equal neighbours are merged.
func (s segments) change(r do.Range, f func(part do.Range, members []*Member) []*Member) segments {
	first := sort.Search(len(s), func(i int) bool { return s[i].hi.Compare(r.Lo) >= 0 })
	last := first + sort.Search(len(s)-first, func(i int) bool { return s[first+i].lo.Compare(r.Hi) > 0 })
	out := append(make(segments, 0, len(s)+2*(last-first)+3), s[:first]...)
	next := r.Lo // the first channel of r that is not done
	done := false
	for _, seg := range s[first:last] {
		if seg.lo.Compare(r.Lo) < 0 {
			out = out.add(segment{lo: seg.lo, hi: before(r.Lo), members: seg.members})
			seg.lo = r.Lo
		}
		if seg.lo.Compare(next) > 0 {
			gap := do.Range{Lo: next, Hi: before(seg.lo)}
			out = out.add(segment{lo: gap.Lo, hi: gap.Hi, members: f(gap, nil)})
		}
		part := do.Range{Lo: seg.lo, Hi: seg.hi}
		if seg.hi.Compare(r.Hi) > 0 {
			part.Hi = r.Hi
		}
		out = out.add(segment{lo: part.Lo, hi: part.Hi, members: f(part, seg.members)})
		if seg.hi.Compare(r.Hi) > 0 {
			out = out.add(segment{lo: after(r.Hi), hi: seg.hi, members: seg.members})
		}
		if done = seg.hi.Compare(r.Hi) >= 0; !done {
			next = after(seg.hi)
		}
	}
	if !done {
		gap := do.Range{Lo: next, Hi: r.Hi}
		out = out.add(segment{lo: gap.Lo, hi: gap.Hi, members: f(gap, nil)})
	}
	for _, seg := range s[last:] {
		out = out.add(seg)
	}
	return out
}

// add appends a segment, or extends the last one if it has the same members and ends where the new one begins.
func (s segments) add(seg segment) segments {
	if len(seg.members) == 0 {
		return s
	}
	if n := len(s) - 1; n >= 0 && adjacent(s[n].hi, seg.lo) && same(s[n].members, seg.members) {
		s[n].hi = seg.hi
		return s
	}
	return append(s, seg)
}

func same(a, b []*Member) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range a {
		if a[i] != b[i] {
			return false
		}
	}
	return true
}

// adjacent reports whether no channel lies between a and b.
func adjacent(a, b do.Channel) bool { return a.Compare(b) < 0 && after(a) == b }

// after returns the next channel of the same kind, by zone and then by id. There must be one.
func after(c do.Channel) do.Channel {
	c.Zone++
	for i := len(c.ID) - 1; c.Zone == 0 && i >= 0; i-- {
		c.ID[i]++
		if c.ID[i] != 0 {
			break
		}
	}
	return c
}

// before is the inverse of after. There must be a channel before c.
func before(c do.Channel) do.Channel {
	c.Zone--
	for i := len(c.ID) - 1; c.Zone == ^do.Zone(0) && i >= 0; i-- {
		c.ID[i]--
		if c.ID[i] != 0xff {
			break
		}
	}
	return c
}

// appendRange appends r, or extends the last range if that ends where r begins.
func appendRange(rs []do.Range, r do.Range) []do.Range {
	if n := len(rs) - 1; n >= 0 && rs[n].Lo.Kind == r.Lo.Kind && adjacent(rs[n].Hi, r.Lo) {
		rs[n].Hi = r.Hi
		return rs
	}
	return append(rs, r)
}
