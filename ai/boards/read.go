package boards

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/scores"
)

// rankAge is for how long a process ranks by the counts that it has read.
const rankAge = 500 * time.Millisecond

// Entry is a line of a board.
type Entry struct {
	Rank     int32 // from 1
	ID       do.ID
	Name     string
	Points   int64
	Tiebreak int64
	Time     time.Time // when it got these points and this tiebreak
}

// Page is a part of a board. It can be the result of a call.
type Page struct {
	Entries []Entry // best first
	Own     Entry   // the entry that Around was asked for; zero if there is none
	Total   int32   // of entries on the whole board
	Next    string  // pass it to Top for the entries that follow; empty if there are none, and after Among
}

// Top returns the n best entries that follow after, which is empty or the Next of a page. n is 1 to 1,000. after may
// come from a player. An entry that does not change between two calls is on exactly one page.
//
// The page has every change that was saved before the call, in any process. So once a board gets no more scores, its
// ranks and its total are exact.
func (b Board) Top(ctx context.Context, after string, n int) (Page, error) {
	const verb = "read the top of"
	if n < 1 || n > scores.MaxPage {
		return Page{}, b.wrap(verb, invalid("a page has 1 to %d entries, not %d", scores.MaxPage, n))
	}
	if err := scores.CheckCursor(after); err != nil {
		return Page{}, b.wrap(verb, err)
	}

	return b.read(ctx, verb, 0, func(s *scores.Store, board *scores.Board) (scores.Page, error) {
		return s.Top(ctx, board, after, n)
	})
}

// Around returns the entry of an id with up to n neighbours on each side. n is 0 to 1,000. If the id has no score, the
// page has only its Total.
func (b Board) Around(ctx context.Context, id do.ID, n int) (Page, error) {
	const verb = "find a rank on"
	if n < 0 || n > scores.MaxPage {
		return Page{}, b.wrap(verb, invalid("there are 0 to %d neighbours on each side, not %d", scores.MaxPage, n))
	}

	page, err := b.read(ctx, verb, rankAge, func(s *scores.Store, board *scores.Board) (scores.Page, error) {
		return s.Around(ctx, board, id, n)
	})
	if i := slices.IndexFunc(page.Entries, func(e Entry) bool { return e.ID == id }); i >= 0 {
		page.Own = page.Entries[i]
	}
	return page, err
}

// Among returns the entries of up to 1,000 ids, with their ranks on the whole board. Ids without a score are left out.
func (b Board) Among(ctx context.Context, ids ...do.ID) (Page, error) {
	const verb = "find ranks on"
	if len(ids) > scores.MaxPage {
		return Page{}, b.wrap(verb, invalid("the limit is %d ids, not %d", scores.MaxPage, len(ids)))
	}

	return b.read(ctx, verb, rankAge, func(s *scores.Store, board *scores.Board) (scores.Page, error) {
		return s.Among(ctx, board, ids)
	})
}

// finder finds a page on a board.
type finder func(*scores.Store, *scores.Board) (scores.Page, error)

// read finds a page on the board as it was at most maxAge ago.
func (b Board) read(ctx context.Context, verb string, maxAge time.Duration, find finder) (Page, error) {
	if err := scores.CheckName(b.name); err != nil {
		return Page{}, b.wrap(verb, err)
	}

	var found scores.Page
	keeper := keeperOf(b.r)
	err := keeper.Read(ctx, func(s *scores.Store) error {
		board, err := keeper.Board(ctx, b.name, maxAge)
		if err == nil {
			found, err = find(s, board)
		}
		return err
	})
	if err != nil {
		return Page{}, b.wrap(verb, err)
	}

	page := Page{Total: int32(found.Total), Next: found.Next}
	for _, e := range found.Entries {
		page.Entries = append(page.Entries, Entry{
			Rank: int32(e.Rank), ID: e.Entrant, Name: e.Name, Points: e.Points, Tiebreak: e.Tiebreak, Time: e.Reached,
		})
	}
	return page, nil
}

// Of returns the names of all boards on which an id has a score, in order. Use it to remove a cheater everywhere, or a
// character that your game deletes.
func Of(ctx context.Context, r *ai.Repository, id do.ID) (names []string, _ error) {
	if id.IsZero() {
		return nil, nil
	}

	keeper := keeperOf(r)
	err := keeper.Read(ctx, func(s *scores.Store) error {
		waiting, err := s.Waiting(ctx, id)
		for i := 0; err == nil && i < len(waiting); i++ {
			_, err = keeper.Board(ctx, waiting[i], 0)
		}
		if err != nil {
			return err
		}

		standings, err := s.Standings(ctx, id)
		for _, standing := range standings {
			names = append(names, standing.Board.Name)
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("boards: find the boards of %s: %w", id, err)
	}
	return names, nil
}
