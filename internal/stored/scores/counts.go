package scores

import (
	"encoding/binary"
	"math"
	"sort"
)

const (
	// leastLimit is how many entries a range may have on any board. The database counts half of a range for each rank.
	leastLimit = 512
	// fullRanges is into how many full ranges a large board would fit. Beyond that, ranges grow instead of the row.
	fullRanges = 2048
)

// span is a range of positions, up to the start of the next one.
type span struct {
	start string
	count int
}

// counts divides all positions of a board into ranges. There is at least one, and the first starts with "".
type counts []span

// find returns the index of the range that has a position.
func (c counts) find(position string) int {
	return sort.Search(len(c), func(i int) bool { return c[i].start > position }) - 1
}

// end returns the first position after a range.
func (c counts) end(i int) string {
	if i+1 < len(c) {
		return c[i+1].start
	}
	return afterAll
}

// before returns the number of entries in the first ranges.
func (c counts) before(ranges int) (n int) {
	for _, s := range c[:ranges] {
		n += s.count
	}
	return n
}

func (c counts) total() int { return c.before(len(c)) }

// limit returns the number of entries above which a range is split.
func (c counts) limit() int { return max(leastLimit, c.total()/fullRanges) }

// add counts entries that come to a position, or leave it.
func (c counts) add(position string, n int) {
	s := &c[c.find(position)]
	s.count = max(0, s.count+n)
}

// merged joins neighbours that have few entries together. It reuses the memory of c.
func (c counts) merged() counts {
	few, out := c.limit()/2, c[:1]
	for _, s := range c[1:] {
		if last := &out[len(out)-1]; last.count+s.count <= few {
			last.count += s.count
		} else {
			out = append(out, s)
		}
	}
	return out
}

// separator returns the shortest text that sorts after one position, and not after a later one.
func separator(earlier, later string) string {
	return later[:min(shared(earlier, later)+1, len(later))]
}

// shared returns the length of the common prefix of two texts.
func shared(a, b string) (n int) {
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}

// encode returns the stored form. Each range has:
//
//	byte     how much of its start is as in the range before
//	byte     the length of the rest
//	bytes    the rest
//	uvarint  its count
func (c counts) encode() (b []byte) {
	previous := ""
	for _, s := range c {
		same := shared(previous, s.start)
		b = append(b, byte(same), byte(len(s.start)-same))
		b = append(b, s.start[same:]...)
		b = binary.AppendUvarint(b, uint64(s.count))
		previous = s.start
	}
	return b
}

// decodeCounts reads the stored form. If that is damaged, it returns one empty range: ranks are then slow but right,
// and the next change has the board counted again.
func decodeCounts(b []byte) counts {
	var c counts
	previous := ""
	for len(b) >= 2 {
		same, rest := int(b[0]), int(b[1])
		if same > len(previous) || same+rest > positionLength || 2+rest > len(b) {
			break
		}

		start := previous[:same] + string(b[2:2+rest])
		count, size := binary.Uvarint(b[2+rest:])
		inOrder := (len(c) == 0 && start == "") || (len(c) > 0 && start > previous)
		if size <= 0 || count > math.MaxInt32 || !inOrder {
			break
		}
		c = append(c, span{start, int(count)})
		previous, b = start, b[2+rest+size:]
	}

	if len(b) > 0 || len(c) == 0 {
		return counts{{}}
	}
	return c
}
