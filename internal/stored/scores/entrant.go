package scores

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// Settle returns a board once it has all changes that were committed before.
func (s *Store) Settle(ctx context.Context, name string) (*Board, error) {
	var first Round
	for {
		round, err := s.Apply(ctx, name)
		if err != nil {
			return nil, err
		}
		if first.Board == nil {
			first = round
		}
		if round.Follows(first) {
			return round.Board, nil
		}

		if !round.Behind {
			if err := s.Sleep(ctx, Pause); err != nil {
				return nil, err
			}
		}
	}
}

// Standing is an entry together with its board.
type Standing struct {
	Board *Board
	Entry
}

// Standings returns the stored entries of an entrant, by the names of their boards, and without ranks. It only reads.
func (s *Store) Standings(ctx context.Context, entrant do.ID) ([]Standing, error) {
	all, err := s.standings(ctx, entrant)
	return slices.DeleteFunc(all, func(st Standing) bool { return st.Board.dropped() }), err
}

// standings includes the entries of dropped boards.
func (s *Store) standings(ctx context.Context, entrant do.ID) ([]Standing, error) {
	rows, err := s.find(ctx, s.Entry, entryEntrant, idValue(entrant))
	if err != nil {
		return nil, err
	}

	all := make([]Standing, len(rows))
	err = s.each(ctx, len(rows), func(ctx context.Context, i int) error {
		e := readEntry(&rows[i])
		all[i] = Standing{&Board{Name: droppedName(e.board)}, e}

		row, err := s.get(ctx, e.board)
		if row != nil {
			all[i].Board = readBoard(row)
		}
		return err
	})
	if err != nil {
		return nil, err
	}

	slices.SortFunc(all, func(a, b Standing) int { return strings.Compare(a.Board.Name, b.Board.Name) })
	return all, nil
}

// Rank gives a standing its rank.
func (s *Store) Rank(ctx context.Context, st *Standing) (err error) {
	st.Rank, err = s.rank(ctx, st.Board, &st.Entry)
	return err
}

// Waiting returns the names of the boards on which an entrant has changes that are not applied yet.
func (s *Store) Waiting(ctx context.Context, entrant do.ID) ([]string, error) {
	rows, err := s.find(ctx, s.Change, changeEntrant, idValue(entrant))
	names := map[string]bool{}
	for i := range rows {
		names[BoardOfChange(rows[i].Fields)] = true
	}
	return slices.Sorted(maps.Keys(names)), err
}

// SettleFor applies the waiting changes of an entrant, on all boards.
func (s *Store) SettleFor(ctx context.Context, entrant do.ID) error {
	names, err := s.Waiting(ctx, entrant)
	if err != nil {
		return err
	}
	return s.settleAll(ctx, names)
}

func (s *Store) settleAll(ctx context.Context, names []string) error {
	return s.each(ctx, len(names), func(ctx context.Context, i int) error {
		_, err := s.Settle(ctx, names[i])
		return err
	})
}

// RemoveFrom removes an entrant from some boards, and waits until that is applied. It queues like any other change, or
// many removals would keep undoing the work of the boards' keepers.
func (s *Store) RemoveFrom(ctx context.Context, entrant do.ID, names []string) error {
	for some := range slices.Chunk(names, MaxPage) {
		rows := make([]wire.DBWrite, len(some))
		for i, name := range some {
			c := Change{Board: name, Action: Remove, Entrant: entrant, Made: s.Now().UnixNano()}
			rows[i] = creation(s.Change, s.newID(1), c.fields())
		}
		if err := s.commit(ctx, rows); err != nil {
			return err
		}
	}
	return s.settleAll(ctx, names)
}

// Erase removes all rows of an entrant, also from boards that are dropped and not swept yet.
func (s *Store) Erase(ctx context.Context, entrant do.ID) error {
	if err := s.SettleFor(ctx, entrant); err != nil {
		return err
	}
	all, err := s.standings(ctx, entrant)
	if err != nil {
		return err
	}

	var names []string
	for _, st := range all {
		if !st.Board.dropped() {
			names = append(names, st.Board.Name)
		} else if err := s.commit(ctx, []wire.DBWrite{removal(s.Entry, st.id)}); err != nil && !isRace(err) {
			return err
		}
	}
	return s.RemoveFrom(ctx, entrant, names)
}

// A match may end after one of its players was deleted. A tombstone keeps that score off the boards. It only counts
// while the entrant has no row, so a restored player needs nothing.
const (
	tombstonePrefix = "x" // sorts after the keys of all boards
	tombstoneLife   = 7 * 24 * time.Hour
)

func tombstoneKey(made time.Time) string { return tombstonePrefix + hexOf(uint64(made.UnixNano())) }

// Bury writes or renews the tombstone of an entrant whose row is about to be deleted. Erase has to follow the deletion.
func (s *Store) Bury(ctx context.Context, entrant do.ID) error {
	old, err := s.entry(ctx, do.ID{}, entrant)
	if err != nil {
		return err
	}

	e := Entry{Reached: s.Now(), key: tombstoneKey(s.Now())}
	write := creation(s.Entry, entryID(do.ID{}, entrant), e.fields())
	if old != nil {
		write.Kind, write.Row = wire.DBWriteSet, old.version
	}
	return s.commit(ctx, []wire.DBWrite{write})
}

// isDeleted reports whether an entrant has a tombstone, and no row.
func (s *Store) isDeleted(ctx context.Context, entrant do.ID) (bool, error) {
	tombstone, err := s.entry(ctx, do.ID{}, entrant)
	if tombstone == nil {
		return false, err
	}

	row, err := s.get(ctx, entrant)
	return row == nil, err
}
