package scores_test

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"maps"
	"math"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/stored/scores"
	"github.com/otpd/otpd/wire"
)

var update = flag.Bool("update", false, "rewrite testdata/stored.txt")

// database keeps rows in a map, and records each request with the bytes of the rows that it writes.
type database struct {
	rows map[do.ID]wire.DBObject
	log  strings.Builder
}

func (d *database) ask(_ context.Context, to do.Channel, build func(uint32) wire.Body) (wire.Body, error) {
	request := build(1)
	fmt.Fprintln(&d.log, wire.Message{To: []do.Channel{to}, Body: request})

	switch q := request.(type) {
	case *wire.DBGet:
		row, ok := d.rows[q.DO]
		if !ok {
			return nil, wire.CodeNoObject
		}
		return &row, nil
	case *wire.DBFind:
		where := []wire.DBCondition{{Field: q.Field, Is: wire.Equal, Value: q.Value}}
		return d.selectRows(&wire.DBSelect{Class: q.Class, Where: where, Limit: q.Limit}), nil
	case *wire.DBSelect:
		return d.selectRows(q), nil
	}

	for _, w := range request.(*wire.Bundle).Rows {
		d.write(w)
	}
	return nil, nil
}

func (d *database) write(w wire.DBWrite) {
	if w.Kind == wire.DBWriteDelete {
		delete(d.rows, w.DO)
		return
	}

	fmt.Fprintf(&d.log, "\trow %x\n", []byte(w.Fields))
	d.rows[w.DO] = wire.DBObject{DO: w.DO, Class: w.Class, Row: w.Row + 1, Fields: w.Fields}
}

func (d *database) selectRows(q *wire.DBSelect) wire.Body {
	rows := slices.DeleteFunc(slices.Collect(maps.Values(d.rows)), func(row wire.DBObject) bool {
		fails := func(c wire.DBCondition) bool { return !meets(row, c) }
		return row.Class != q.Class || slices.ContainsFunc(q.Where, fails)
	})
	if q.Count {
		return &wire.DBCounted{Count: uint64(len(rows))}
	}

	var by fields.Number
	if len(q.Order) > 0 {
		by = q.Order[0].Field
	}
	slices.SortFunc(rows, func(a, b wire.DBObject) int {
		return cmp.Or(cmp.Compare(column(a, by), column(b, by)), a.DO.Compare(b.DO))
	})
	if q.Backward {
		slices.Reverse(rows)
	}
	return &wire.DBFound{Objects: rows[:min(len(rows), int(q.Limit))]}
}

func meets(row wire.DBObject, c wire.DBCondition) bool {
	switch have, want := column(row, c.Field), content(c.Value); c.Is {
	case wire.GreaterOrEqual:
		return have >= want
	case wire.Less:
		return have < want
	default:
		return have == want
	}
}

func column(row wire.DBObject, n fields.Number) string {
	value, _ := row.Fields.Get(n)
	return content(value)
}

// content returns the bytes of an encoded string or id.
func content(value []byte) string {
	b, _, err := fields.ReadString(value)
	if err != nil {
		b, _, _ = fields.ReadBin(value)
	}
	return string(b)
}

func newStore(t *testing.T) (*scores.Store, *database) {
	registry := do.NewRegistry()
	require.NoError(t, scores.Register(registry))
	classes, ok := scores.ClassesIn(registry.Schema())
	require.True(t, ok)

	db, random := &database{rows: map[do.ID]wire.DBObject{}}, uint64(0)
	return &scores.Store{
		Classes: classes, Ask: db.ask, Keeper: math.MaxUint64,
		Now:    func() time.Time { return time.Unix(1_800_000_000, 123) },
		Random: func() uint64 { random++; return random },
	}, db
}

// insert stores a change as a handler does.
func insert(s *scores.Store, db *database, c scores.Change) {
	c.Made = int64(s.Random())
	row := c.Row()
	values := [][]byte{
		fields.AppendString(nil, row.Key), fields.AppendBin(nil, row.Entrant[:]),
		fields.AppendUint(nil, uint64(row.Action)), fields.AppendUint(nil, uint64(row.Order)),
		fields.AppendString(nil, row.Name), fields.AppendInt(nil, row.Points), fields.AppendInt(nil, row.Tiebreak),
		fields.AppendInt(nil, row.Made),
	}

	var pairs []fields.Pair
	for i, value := range values {
		pairs = append(pairs, fields.Pair{Number: fields.Number(i), Value: value})
	}
	db.write(wire.DBWrite{DO: do.NewID(2, 0, s.Random()), Class: s.Change.Number(), Fields: fields.MapOf(pairs...)})
}

// Databases have these rows, and programs of other releases read them. A line "row" of the file must never change.
func TestStoredRowsAndRequests(t *testing.T) {
	s, db := newStore(t)
	ctx, ann, bob := t.Context(), do.NewID(3, 0, 1), do.NewID(3, 0, 2)
	step := func(name string, do func() (any, error)) {
		fmt.Fprintf(&db.log, "\n# %s\n", name)
		result, err := do()
		require.NoError(t, err, name)
		fmt.Fprintf(&db.log, "= %+v\n", result)
	}

	var board *scores.Board
	settle := func(changes ...scores.Change) func() (any, error) {
		return func() (_ any, err error) {
			for _, c := range changes {
				c.Board, c.Order = "día", scores.LowTiebreakWins
				insert(s, db, c)
			}
			board, err = s.Settle(ctx, "día")
			return []any{board.Name, board.Order, board.Closed, board.Total()}, err
		}
	}
	show := func(entries ...scores.Entry) (all []any) {
		for _, e := range entries {
			all = append(all, e.Rank, e.Entrant, e.Score, e.Reached)
		}
		return all
	}

	step("create a board", settle(
		scores.Change{Action: scores.Set, Entrant: ann, Points: math.MinInt64, Tiebreak: 300, Name: "Änn"},
		scores.Change{Action: scores.Best, Entrant: bob, Points: 70_000, Tiebreak: -1},
	))
	step("add, and close", settle(
		scores.Change{Action: scores.Add, Entrant: bob, Points: 1, Name: "Bob"},
		scores.Change{Action: scores.Close},
	))
	step("neighbours", func() (any, error) {
		page, err := s.Around(ctx, board, ann, 1)
		return show(page.Entries...), err
	})
	step("list", func() (names any, err error) {
		for b, err := range s.List(ctx, "") {
			return []any{b.Name, b.Order, b.Closed, b.Total()}, err
		}
		return nil, nil
	})
	step("standings", func() (any, error) {
		all, err := s.Standings(ctx, bob)
		return append(show(all[0].Entry), all[0].Board.Name), err
	})
	step("bury", func() (any, error) { return nil, s.Bury(ctx, bob) })
	step("bury again", func() (any, error) { return nil, s.Bury(ctx, bob) })
	step("erase", func() (any, error) { return nil, s.Erase(ctx, bob) })
	step("neglected", func() (any, error) {
		insert(s, db, scores.Change{Board: "día", Action: scores.Drop})
		return s.Neglected(ctx, time.Minute)
	})
	step("drop", settle())
	for range 3 {
		step("sweep", func() (any, error) { return s.Sweep(ctx) })
	}

	const file = "testdata/stored.txt"
	if *update {
		require.NoError(t, os.WriteFile(file, []byte(db.log.String()), 0o644))
	}
	want, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, string(want), db.log.String())
}

func TestAScoreRightAfterARemovalReplacesTheStoredEntry(t *testing.T) {
	s, db := newStore(t)
	for _, actions := range [][]scores.Action{{scores.Set}, {scores.Remove, scores.Set}} {
		for _, action := range actions {
			insert(s, db, scores.Change{Board: "day", Action: action, Entrant: do.NewID(3, 0, 1)})
		}
		_, err := s.Settle(t.Context(), "day")
		require.NoError(t, err)
	}

	require.Len(t, db.rows, 2, "the board and the entry")
	for _, row := range db.rows {
		require.EqualValues(t, 2, row.Row, "the second write names the version of the first")
	}
}
