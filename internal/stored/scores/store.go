package scores

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// Store is the way to the boards of a cluster.
type Store struct {
	Classes

	// Ask sends the request that build makes, and waits for its answer. The error of a refusal wraps its wire.Code.
	Ask func(ctx context.Context, to do.Channel, build func(context uint32) wire.Body) (wire.Body, error)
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

// query asks the database, and waits for an answer of the type A.
func query[A wire.Body](ctx context.Context, s *Store, build func(context uint32) wire.Body) (answer A, err error) {
	body, err := s.Ask(ctx, do.Control(do.RoleDatabase), build)
	if err != nil {
		return answer, err
	}

	answer, ok := body.(A)
	if !ok {
		return answer, fmt.Errorf("the database has answered with %s", body.Type())
	}
	return answer, nil
}

// get returns a row, or nil if there is none.
func (s *Store) get(ctx context.Context, id do.ID) (*wire.DBObject, error) {
	o, err := query[*wire.DBObject](ctx, s, func(c uint32) wire.Body { return &wire.DBGet{Context: c, DO: id} })
	if errors.Is(err, wire.CodeNoObject) {
		return nil, nil
	}
	return o, err
}

// keyRange is the rows of a class whose first field is from one text up to, and without, another.
type keyRange struct {
	class    *do.Class
	from, to string
}

// afterAllNames sorts after the name of every board, and after the key of every change.
func afterAllNames() string { return strings.Repeat(string(unicode.MaxRune), MaxBoardName) }

// keyOf returns the first field of a row in a keyRange.
func keyOf(row *wire.DBObject) string { return values(row.Fields).text(0) }

// justAfter returns the start of a range that follows a key directly. Stored texts have no NUL.
func justAfter(key string) string { return key + "\x01" }

func (r keyRange) request(context uint32) *wire.DBSelect {
	return &wire.DBSelect{Context: context, Class: r.class.Number(), Where: []wire.DBCondition{
		{Is: wire.GreaterOrEqual, Value: text(r.from)},
		{Is: wire.Less, Value: text(r.to)},
	}}
}

// first returns the first rows of a range. n is 1 to MaxPage.
func (s *Store) first(ctx context.Context, r keyRange, n int) ([]wire.DBObject, error) {
	return s.page(ctx, r, n, false)
}

// page is first, or backward the last rows, in reverse.
func (s *Store) page(ctx context.Context, r keyRange, n int, backward bool) ([]wire.DBObject, error) {
	found, err := query[*wire.DBFound](ctx, s, func(c uint32) wire.Body {
		q := r.request(c)
		q.Order, q.Limit, q.Backward = []wire.DBOrder{{}}, uint32(n), backward
		return q
	})
	if err != nil {
		return nil, err
	}
	return found.Objects, nil
}

func (s *Store) count(ctx context.Context, r keyRange) (int, error) {
	counted, err := query[*wire.DBCounted](ctx, s, func(c uint32) wire.Body {
		q := r.request(c)
		q.Count = true
		return q
	})
	if err != nil {
		return 0, err
	}
	return int(counted.Count), nil
}

// entries returns the range of a board's entries between two positions.
func (s *Store) entries(b *Board, from, to string) keyRange {
	return keyRange{s.Entry, keyPrefix(b.id) + from, keyPrefix(b.id) + to}
}

// changes returns the range of a board's waiting changes.
func (s *Store) changes(board string) keyRange {
	return keyRange{s.Change, changePrefix(board), changePrefix(board) + afterAll}
}

// board reads the row of a board, which need not exist.
func (s *Store) board(ctx context.Context, name string) (*Board, error) {
	found, err := query[*wire.DBFound](ctx, s, func(c uint32) wire.Body {
		return &wire.DBFind{Context: c, Class: s.Board.Number(), Field: boardName, Value: text(name), Limit: 1}
	})
	switch {
	case err != nil:
		return nil, err
	case len(found.Objects) == 0:
		return &Board{Name: name, counts: counts{{}}}, nil
	}
	return readBoard(&found.Objects[0]), nil
}

// entry reads an entrant's row on a board. It returns nil if there is none.
func (s *Store) entry(ctx context.Context, board, entrant do.ID) (*Entry, error) {
	o, err := s.get(ctx, entryID(board, entrant))
	if o == nil {
		return nil, err
	}

	e := readEntry(o)
	return &e, nil
}

// commit writes some rows in one transaction.
func (s *Store) commit(ctx context.Context, rows []wire.DBWrite) error {
	_, err := s.Ask(ctx, do.ObjectChannel(rows[0].DO), func(c uint32) wire.Body {
		return &wire.Bundle{Context: c, DO: rows[0].DO, Rows: rows}
	})
	return err
}

func creation(c *do.Class, id do.ID, row fields.Map) wire.DBWrite {
	return wire.DBWrite{Kind: wire.DBWriteCreate, DO: id, Class: c.Number(), Fields: row}
}

// removal fails its transaction if the row is gone.
func removal(c *do.Class, id do.ID) wire.DBWrite {
	return wire.DBWrite{Kind: wire.DBWriteDelete, DO: id, Class: c.Number()}
}

// removeAll removes some rows in one transaction. There is at least one.
func (s *Store) removeAll(ctx context.Context, c *do.Class, rows []wire.DBObject) error {
	writes := make([]wire.DBWrite, len(rows))
	for i := range rows {
		writes[i] = removal(c, rows[i].DO)
	}
	return s.commit(ctx, writes)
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
