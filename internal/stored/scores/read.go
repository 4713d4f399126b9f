package scores

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/table"
)

// The methods in this file take a board that was read a moment ago. Entries may have moved since, so they make sure
// that the ranks of one answer rise, and that none is above the total.

// Page is some entries of a board, best first.
type Page struct {
	Entries []Entry
	Total   int
	Next    string // the position of the last entry, if more follow
}

func newPage(b *Board, entries []Entry) Page {
	page := Page{Entries: entries, Total: b.Total()}
	if len(entries) > 0 {
		page.Total = max(page.Total, entries[len(entries)-1].Rank)
	}
	return page
}

// listPage is how many boards List reads at once. Their rows can be large.
const listPage = 50

// List iterates over the boards whose names follow a text. An error ends it.
func (s *Store) List(ctx context.Context, after string) iter.Seq2[*Board, error] {
	return func(yield func(*Board, error) bool) {
		for from := max(justAfter(after), " "); ; { // the names of dropped boards come before a space
			rows, err := s.boardTable().Range(from, afterAllNames()).First(ctx, listPage)
			if err != nil {
				yield(nil, err)
				return
			}

			for i := range rows {
				b := readBoard(&rows[i])
				from = justAfter(b.Name)
				if !yield(b, nil) {
					return
				}
			}
			if len(rows) < listPage {
				return
			}
		}
	}
}

// CheckCursor returns an error unless a text is empty, or has the form of Page.Next.
func CheckCursor(after string) error {
	if after != "" && !isPosition(after) {
		return fmt.Errorf("%w: after is neither empty nor the Next of a page", ErrInvalid)
	}
	return nil
}

// Top returns the n best entries after a checked cursor. n is 1 to MaxPage.
func (s *Store) Top(ctx context.Context, b *Board, after string, n int) (Page, error) {
	if !b.Exists() {
		return Page{}, nil
	}

	entries, more, err := s.following(ctx, b, after, n)
	if err != nil || len(entries) == 0 {
		return newPage(b, nil), err
	}

	rank := 1
	if after != "" {
		if rank, err = s.rank(ctx, b, &entries[0]); err != nil {
			return Page{}, err
		}
	}

	page := newPage(b, numbered(entries, rank))
	if more {
		page.Next = entries[len(entries)-1].position()
	}
	return page, nil
}

// following returns the first n entries after a position, and whether there are more.
func (s *Store) following(ctx context.Context, b *Board, after string, n int) (_ []Entry, more bool, _ error) {
	rows, err := s.entries(b, justAfter(after), afterAll).First(ctx, min(n+1, MaxPage))
	if err != nil {
		return nil, false, err
	}

	entries := readEntries(rows[:min(n, len(rows))])
	if n == MaxPage && len(rows) == n {
		rest, err := s.entries(b, justAfter(entries[n-1].position()), afterAll).First(ctx, 1)
		return entries, len(rest) > 0, err
	}
	return entries, len(rows) > n, nil
}

// Around returns an entrant's entry with up to n neighbours on each side. Without such an entry the page is empty.
func (s *Store) Around(ctx context.Context, b *Board, entrant do.ID, n int) (Page, error) {
	own, err := s.ranked(ctx, b, entrant)
	switch {
	case own == nil:
		return newPage(b, nil), err
	case n == 0:
		return newPage(b, []Entry{*own}), nil
	}

	rows, err := s.entries(b, "", own.position()).Last(ctx, n)
	if err != nil {
		return Page{}, err
	}
	above := readEntries(rows)
	slices.Reverse(above)

	below, more, err := s.following(ctx, b, own.position(), n)
	if err != nil {
		return Page{}, err
	}

	seen := map[do.ID]bool{entrant: true}
	isRepeated := func(e Entry) bool {
		repeated := seen[e.Entrant]
		seen[e.Entrant] = true
		return repeated
	}
	above, below = slices.DeleteFunc(above, isRepeated), slices.DeleteFunc(below, isRepeated)

	entries := slices.Concat(above, []Entry{*own}, below)
	page := newPage(b, numbered(entries, max(1, own.Rank-len(above))))
	if more {
		page.Next = entries[len(entries)-1].position()
	}
	return page, nil
}

// Among returns the entries that some entrants have.
func (s *Store) Among(ctx context.Context, b *Board, entrants []do.ID) (Page, error) {
	entrants = slices.Compact(slices.SortedFunc(slices.Values(entrants), do.ID.Compare))
	found := make([]*Entry, len(entrants))
	err := s.each(ctx, len(entrants), func(ctx context.Context, i int) (err error) {
		found[i], err = s.ranked(ctx, b, entrants[i])
		return err
	})
	if err != nil {
		return Page{}, err
	}

	var entries []Entry
	for _, e := range found {
		if e != nil {
			entries = append(entries, *e)
		}
	}
	slices.SortFunc(entries, func(x, y Entry) int { return strings.Compare(x.key, y.key) })
	for i := 1; i < len(entries); i++ {
		entries[i].Rank = max(entries[i].Rank, entries[i-1].Rank+1)
	}
	return newPage(b, entries), nil
}

// ranked returns an entrant's entry with its rank, or nil.
func (s *Store) ranked(ctx context.Context, b *Board, entrant do.ID) (*Entry, error) {
	if !b.Exists() {
		return nil, nil
	}

	e, err := s.entry(ctx, b.id, entrant)
	if e == nil {
		return nil, err
	}
	if e.Rank, err = s.rank(ctx, b, e); err != nil {
		return nil, err
	}
	return e, nil
}

func (s *Store) rank(ctx context.Context, b *Board, e *Entry) (int, error) {
	i := b.counts.find(e.position())
	ahead, err := s.entries(b, b.counts[i].start, e.position()).Count(ctx)
	return b.counts.before(i) + ahead + 1, err
}

func readEntries(rows []table.Row[RankedEntry]) []Entry {
	entries := make([]Entry, len(rows))
	for i := range rows {
		entries[i] = readEntry(&rows[i])
	}
	return entries
}

// numbered gives consecutive ranks to entries.
func numbered(entries []Entry, first int) []Entry {
	for i := range entries {
		entries[i].Rank = first + i
	}
	return entries
}
