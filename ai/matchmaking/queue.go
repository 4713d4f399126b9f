package matchmaking

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// entry is a valid ticket.
type entry struct {
	index int // among the arguments of Fill
	size  int
	skill float64
	wait  time.Duration

	age   int  // the position in queue.byAge
	taken bool // it is in a match
}

func (e *entry) distance(other *entry) float64 { return math.Abs(e.skill - other.skill) }

// compare puts the entry first that is nearer to e in skill, or else the older one.
func (e *entry) compare(a, b *entry) int {
	if da, db := e.distance(a), e.distance(b); da != db {
		return cmp.Compare(da, db)
	}
	return a.age - b.age
}

// queue finds the free entries near a skill, in a time that does not depend on how many others wait.
type queue struct {
	rules Rules
	byAge []*entry // the oldest first
	sizes []*sizeClass
	near  [][]*entry // the result of around, whose memory is used again
}

// sizeClass has the entries of one size. They are sorted twice, so that a walk in either direction meets the oldest
// of equal skills first.
type sizeClass struct {
	size     int
	up, down lane
}

func newQueue(entries []entry, rules Rules) *queue {
	q := &queue{rules: rules, byAge: make([]*entry, len(entries)), near: make([][]*entry, rules.Size+1)}
	for i := range entries {
		q.byAge[i] = &entries[i]
	}
	slices.SortFunc(q.byAge, func(a, b *entry) int { return cmp.Or(cmp.Compare(b.wait, a.wait), a.index-b.index) })

	bySize := make([][]*entry, rules.Size+1)
	for age, e := range q.byAge {
		e.age = age
		bySize[e.size] = append(bySize[e.size], e)
	}

	for size, same := range bySize {
		if len(same) > 0 {
			q.sizes = append(q.sizes, &sizeClass{size: size, up: newLane(same, 1), down: newLane(same, -1)})
		}
	}
	return q
}

// around returns the other free entries in the window of first, by size and with the nearest first. Of each size it
// has only as many as a match could hold. The result is valid until the next call.
func (q *queue) around(first *entry) [][]*entry {
	window := q.rules.windowAfter(first.wait)

	for _, class := range q.sizes {
		limit := q.rules.Teams * (q.rules.Size / class.size)
		q.near[class.size] = class.nearest(q.near[class.size][:0], first, window, limit)
	}
	return q.near
}

// nearest appends free entries in the window of first to found, until that has limit of them.
func (c *sizeClass) nearest(found []*entry, first *entry, window float64, limit int) []*entry {
	up := c.up.free(c.up.search(first.skill))
	down := c.down.free(c.down.search(math.Nextafter(-first.skill, math.Inf(1)))) // equal skills count as above

	for len(found) < limit {
		next, below := c.up.slots[up].entry, c.down.slots[down].entry
		if next == nil || (below != nil && first.compare(below, next) < 0) {
			next = below
			if next == nil {
				break
			}
			down = c.down.free(down + 1)
		} else {
			up = c.up.free(up + 1)
		}

		if first.distance(next) > window {
			break
		}
		if next != first {
			found = append(found, next)
		}
	}
	return found
}

// lane has entries in the order of a key, and then by age. Its last slot has no entry.
type lane struct{ slots []slot }

type slot struct {
	key   float64
	entry *entry
	skip  int // if the entry is taken, so are those before this position
}

// newLane sorts entries by their skill times a sign.
func newLane(entries []*entry, sign float64) lane {
	slots := make([]slot, len(entries), len(entries)+1)
	for i, e := range entries {
		slots[i] = slot{key: sign * e.skill, entry: e}
	}

	slices.SortFunc(slots, func(a, b slot) int {
		if a.key != b.key {
			return cmp.Compare(a.key, b.key)
		}
		return a.entry.age - b.entry.age
	})
	return lane{append(slots, slot{key: math.Inf(1)})}
}

// search returns the first position whose key is at least the given one.
func (l lane) search(key float64) int {
	at, _ := slices.BinarySearchFunc(l.slots, key, func(s slot, key float64) int { return cmp.Compare(s.key, key) })
	return at
}

// free returns the first position from start on that has no taken entry. It leaves shortcuts for later calls.
func (l lane) free(start int) int {
	end := start
	for l.slots[end].entry != nil && l.slots[end].entry.taken {
		end = max(end+1, l.slots[end].skip)
	}

	for at := start; at < end; {
		next := max(at+1, l.slots[at].skip)
		l.slots[at].skip = end
		at = next
	}
	return end
}
