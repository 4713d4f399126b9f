package belongings

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/stored/scores"
	"github.com/otpd/otpd/wire"
)

// Scores on leaderboards are a player's data, but no belongings: their rows may only change together with the counts of
// their boards.

// Boards returns the way to the world's leaderboards, or nil if the game has none. It ignores contexts, because Ask has
// its own.
func (w *World) Boards() *scores.Store {
	classes, ok := scores.ClassesIn(w.Schema)
	if !ok {
		return nil
	}

	return &scores.Store{
		Classes: classes, Now: w.Now, Random: random,
		Ask: func(_ context.Context, to do.Channel, build func(uint32) wire.Body) (wire.Body, error) {
			return w.Ask(to, build)
		},
		Sleep: func(_ context.Context, d time.Duration) error { return w.Sleep(d) },
	}
}

// random reads crypto/rand, which a simulation can seed.
func random() uint64 {
	var b [8]byte
	_, _ = rand.Read(b[:]) // it never fails
	return binary.BigEndian.Uint64(b[:])
}

// ShowScore returns an entry of a board for people.
func ShowScore(board string, e *scores.Entry) api.Score {
	return api.Score{
		Board: board, Rank: e.Rank, ID: e.Entrant, Name: e.Name,
		Points: e.Points, Tiebreak: e.Tiebreak, Time: e.Reached,
	}
}

// Standings returns the entries of an account and of some of its rows. A running world first applies their changes.
func (w *World) Standings(account do.ID, rows []*Row) ([]scores.Standing, error) {
	ctx, boards, entrants := context.Background(), w.Boards(), append(IDs(rows), account)
	if boards == nil {
		return nil, nil
	}

	if w.Sleep != nil {
		if err := boards.SettleFor(ctx, entrants...); err != nil {
			return nil, err
		}
	}
	return boards.Standings(ctx, entrants...)
}

// ScoresOf returns the scores of an account and of its belongings as an export has them.
func (w *World) ScoresOf(account do.ID, set *Set) (list []api.Score, _ error) {
	standings, err := w.Standings(account, set.Rows)
	if err != nil {
		return nil, fmt.Errorf("read the scores: %w", err)
	}

	for i := range standings {
		list = append(list, ShowScore(standings[i].Board.Name, &standings[i].Entry))
	}
	return list, nil
}

// EraseScores takes an account and some of its rows off all boards.
func (w *World) EraseScores(account do.ID, rows []*Row) error {
	if boards := w.Boards(); boards != nil {
		if err := boards.Erase(context.Background(), append(IDs(rows), account)...); err != nil {
			return fmt.Errorf("remove the scores: %w", err)
		}
	}
	return nil
}

// maxCharacters is the most rows of one class that can be the characters of an account. More are items.
const maxCharacters = 100

// RefuseLateScores keeps an account and its characters off the boards once they are deleted, in case one of their
// matches is still running.
func (w *World) RefuseLateScores(account do.ID, rows []*Row) error {
	boards := w.Boards()
	if boards == nil {
		return nil
	}

	perClass := map[*do.Class]int{}
	for _, row := range rows {
		perClass[row.Class]++
	}
	entrants := []do.ID{account}
	for _, row := range rows {
		if row.Class.Name() != LoginClass && !row.Account().IsZero() && perClass[row.Class] <= maxCharacters {
			entrants = append(entrants, row.ID)
		}
	}

	if err := boards.Bury(context.Background(), entrants...); err != nil {
		return fmt.Errorf("close the boards to the account: %w", err)
	}
	return nil
}
