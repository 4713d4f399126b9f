package scores

import (
	"context"
	"errors"
	"strings"
	"time"
	"unicode"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/table"
	"github.com/otpd/otpd/wire"
)

// Store is the way to the boards of a cluster.
type Store struct {
	Classes

	Ask table.Bus
	// Each calls task for 0 to n-1, several at a time, and returns the first error. nil: one after the other.
	Each func(ctx context.Context, n int, task func(ctx context.Context, i int) error) error
	// Sleep waits. Only Settle and its callers need it.
	Sleep  func(ctx context.Context, d time.Duration) error
	Now    func() time.Time
	Random func() uint64

	// Keeper identifies a process that goes on applying a board's changes as long as there are any. 0: it is none.
	Keeper uint64
}

// MaxPage is the most rows that one query returns.
const MaxPage = 1000

func (s *Store) each(ctx context.Context, n int, task func(ctx context.Context, i int) error) error {
	if s.Each != nil && n > 1 {
		return s.Each(ctx, n, task)
	}

	for i := range n {
		if err := task(ctx, i); err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) boardTable() table.Table[RankedBoard] { return table.Of[RankedBoard](s.Board, s.Ask) }

func (s *Store) entryTable() table.Table[RankedEntry] { return table.Of[RankedEntry](s.Entry, s.Ask) }

func (s *Store) changeTable() table.Table[RankedChange] {
	return table.Of[RankedChange](s.Change, s.Ask)
}

// afterAllNames sorts after the name of every board, and after the key of every change.
func afterAllNames() string { return strings.Repeat(string(unicode.MaxRune), MaxBoardName) }

// justAfter returns the start of a range that follows a key directly. Stored texts have no NUL.
func justAfter(key string) string { return key + "\x01" }

// afterChanges sorts after the keys of a board's changes, and before those of the next board.
func afterChanges(board string) string { return changePrefix(board) + afterAll }

// entries returns the range of a board's entries between two positions.
func (s *Store) entries(b *Board, from, to string) table.Range[RankedEntry] {
	return s.entryTable().Range(keyPrefix(b.id)+from, keyPrefix(b.id)+to)
}

// changes returns the range of a board's waiting changes.
func (s *Store) changes(board string) table.Range[RankedChange] {
	return s.changeTable().Range(changePrefix(board), afterChanges(board))
}

// board reads the row of a board, which need not exist.
func (s *Store) board(ctx context.Context, name string) (*Board, error) {
	row, err := s.boardTable().Find(ctx, name)
	switch {
	case err != nil:
		return nil, err
	case row == nil:
		return &Board{Name: name, counts: counts{{}}}, nil
	}
	return readBoard(row), nil
}

// entry reads an entrant's row on a board. It returns nil if there is none.
func (s *Store) entry(ctx context.Context, board, entrant do.ID) (*Entry, error) {
	row, err := s.entryTable().Get(ctx, entryID(board, entrant))
	if row == nil {
		return nil, err
	}
	return new(readEntry(row)), nil
}

// isRace reports whether a transaction was refused because another process was faster.
func isRace(err error) bool {
	for _, code := range []wire.Code{wire.CodeConflict, wire.CodeUnique, wire.CodeExists, wire.CodeNoObject} {
		if errors.Is(err, code) {
			return true
		}
	}
	return false
}

func (s *Store) newID(p do.Partition) do.ID { return do.NewID(p, s.Now().UnixMilli(), s.Random()) }
