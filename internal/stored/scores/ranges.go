package scores

import (
	"context"
	"slices"
)

// maxSplits is how many ranges one transaction splits. On a board that grows evenly, all get full at about the same
// time.
const maxSplits = 8

// tendRanges splits the fullest ranges. It runs before the changes, while the counts are those of the stored entries.
func (t *transaction) tendRanges(ctx context.Context) error {
	b := &t.next
	if b.version == 0 {
		return nil
	}
	if err := t.recount(ctx, int(b.version%uint64(len(b.counts)))); err != nil {
		return err
	}

	for range maxSplits {
		fullest := 0
		for i, s := range b.counts {
			if s.count > b.counts[fullest].count {
				fullest = i
			}
		}
		if b.counts[fullest].count <= b.counts.limit() {
			break
		}

		parts, err := t.split(ctx, fullest)
		if err != nil {
			return err
		}
		b.counts = slices.Replace(b.counts, fullest, fullest+1, parts...)
	}
	return nil
}

// recount corrects one range. Each transaction takes the next, so a board recovers from rows that somebody has deleted
// by hand.
func (t *transaction) recount(ctx context.Context, i int) (err error) {
	c := t.next.counts
	c[i].count, err = t.entries(&t.next, c[i].start, c.end(i)).Count(ctx)
	return err
}

// split reads the entries of a range, and returns ranges of about half the limit in its place.
func (t *transaction) split(ctx context.Context, i int) (counts, error) {
	c := t.next.counts
	pieces := max(2, c[i].count/(c.limit()/2))
	size := (c[i].count + pieces - 1) / pieces

	parts, last := counts{{start: c[i].start}}, ""
	for from := c[i].start; ; from = justAfter(last) {
		rows, err := t.entries(&t.next, from, c.end(i)).First(ctx, MaxPage)
		if err != nil {
			return nil, err
		}

		for j := range rows {
			position := rows[j].Value.Key[len(keyPrefix(t.next.id)):]
			if parts[len(parts)-1].count >= size {
				parts = append(parts, span{start: separator(last, position)})
			}
			parts[len(parts)-1].count++
			last = position
		}
		if len(rows) < MaxPage {
			return parts, nil
		}
	}
}
