package scores

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/table"
	"github.com/otpd/otpd/wire"
)

// Standing is an entry together with its board.
type Standing struct {
	Board *Board
	Entry
}

// Standings returns the stored entries of some entrants, by the names of their boards and without ranks. It only reads.
func (s *Store) Standings(ctx context.Context, entrants ...do.ID) ([]Standing, error) {
	all, err := s.standings(ctx, entrants)
	return slices.DeleteFunc(all, func(st Standing) bool { return st.Board.dropped() }), err
}

// standings includes the entries of dropped boards.
func (s *Store) standings(ctx context.Context, entrants []do.ID) (all []Standing, _ error) {
	var boards []*Board
	byID := map[do.ID]*Board{}
	err := s.entryTable().Scan(ctx, "Entrant", entrants, func(row *table.Row[RankedEntry]) {
		e := readEntry(row)
		if byID[e.board] == nil {
			byID[e.board] = &Board{Name: droppedName(e.board), id: e.board}
			boards = append(boards, byID[e.board])
		}
		all = append(all, Standing{byID[e.board], e})
	})
	if err != nil {
		return nil, err
	}

	err = s.each(ctx, len(boards), func(ctx context.Context, i int) error {
		row, err := s.boardTable().Get(ctx, boards[i].id)
		if row != nil {
			*boards[i] = *readBoard(row)
		}
		return err
	})
	if err != nil {
		return nil, err
	}

	slices.SortStableFunc(all, func(a, b Standing) int { return strings.Compare(a.Board.Name, b.Board.Name) })
	return all, nil
}

// Rank gives a standing its rank.
func (s *Store) Rank(ctx context.Context, st *Standing) (err error) {
	st.Rank, err = s.rank(ctx, st.Board, &st.Entry)
	return err
}

// Waiting returns the names of the boards on which some entrants have changes that are not applied yet.
func (s *Store) Waiting(ctx context.Context, entrants ...do.ID) ([]string, error) {
	names := map[string]bool{}
	err := s.changeTable().Scan(ctx, "Entrant", entrants, func(row *table.Row[RankedChange]) {
		names[boardOf(&row.Value)] = true
	})
	return slices.Sorted(maps.Keys(names)), err
}

// SettleFor has the waiting changes of some entrants applied, on all boards.
func (s *Store) SettleFor(ctx context.Context, entrants ...do.ID) error {
	names, err := s.Waiting(ctx, entrants...)
	if err != nil {
		return err
	}

	return s.each(ctx, len(names), func(ctx context.Context, i int) error {
		_, err := s.Settle(ctx, names[i])
		return err
	})
}

// RemoveAll removes some entries, and waits until that is applied. The removals queue like any other changes, or many
// of them would keep undoing the work of the boards' keepers.
func (s *Store) RemoveAll(ctx context.Context, standings []Standing) error {
	var entrants []do.ID
	for some := range slices.Chunk(standings, MaxPage) {
		rows := make([]wire.DBWrite, len(some))
		for i, st := range some {
			c := Change{Board: st.Board.Name, Action: Remove, Entrant: st.Entrant, Made: s.Now().UnixNano()}
			rows[i] = s.changeTable().Put(s.newID(1), 0, c.Row())
			entrants = append(entrants, st.Entrant)
		}
		if err := s.Ask.Commit(ctx, rows...); err != nil {
			return err
		}
	}
	return s.SettleFor(ctx, entrants...)
}

// Erase removes all rows of some entrants, also from boards that are dropped and not swept yet.
func (s *Store) Erase(ctx context.Context, entrants ...do.ID) error {
	if err := s.SettleFor(ctx, entrants...); err != nil {
		return err
	}
	all, err := s.standings(ctx, entrants)
	if err != nil {
		return err
	}

	var listed []Standing
	for _, st := range all {
		if !st.Board.dropped() {
			listed = append(listed, st)
		} else if err := s.Ask.Commit(ctx, s.entryTable().Delete(st.id)); err != nil && !isRace(err) {
			return err
		}
	}
	return s.RemoveAll(ctx, listed)
}

// A match may end after one of its players was deleted. A tombstone keeps that score off the boards. It only counts
// while the entrant has no row, so a restored player needs nothing.
const (
	tombstonePrefix = "x" // sorts after the keys of all boards
	tombstoneLife   = 7 * 24 * time.Hour
)

func tombstoneKey(made time.Time) string { return tombstonePrefix + hexOf(uint64(made.UnixNano())) }

// Bury writes or renews the tombstones of entrants whose rows are about to be deleted. Erase has to follow the
// deletion.
func (s *Store) Bury(ctx context.Context, entrants ...do.ID) error {
	tombstone := Entry{Reached: s.Now(), key: tombstoneKey(s.Now())}
	rows := make([]wire.DBWrite, len(entrants))
	for i, entrant := range entrants {
		old, err := s.entry(ctx, do.ID{}, entrant)
		if err != nil {
			return err
		}

		var version uint64
		if old != nil {
			version = old.version
		}
		rows[i] = s.entryTable().Put(entryID(do.ID{}, entrant), version, tombstone.row())
	}
	return s.Ask.Commit(ctx, rows...)
}

// isDeleted reports whether an entrant has a tombstone, and no row.
func (s *Store) isDeleted(ctx context.Context, entrant do.ID) (bool, error) {
	tombstone, err := s.entry(ctx, do.ID{}, entrant)
	if tombstone == nil {
		return false, err
	}

	exists, err := s.Ask.Exists(ctx, entrant)
	return !exists, err
}
