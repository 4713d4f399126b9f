package sqldb

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// counting is an engine that counts transactions and exchanges with the database. In SQLite each statement is one.
type counting struct {
	engine
	transactions, exchanges int
}

type countedTx struct {
	transaction
	c *counting
}

func (c *counting) transact(ctx context.Context, mode mode, f func(tx transaction) error) error {
	c.transactions++
	return c.engine.transact(ctx, mode, func(tx transaction) error { return f(countedTx{tx, c}) })
}

func (t countedTx) query(ctx context.Context, s statement) ([]sqlRow, error) {
	t.c.exchanges++
	return t.transaction.query(ctx, s)
}

func (t countedTx) exchange(ctx context.Context, statements []statement) ([][]sqlRow, error) {
	if _, ok := t.transaction.(exchanger); ok {
		t.c.exchanges++
	} else {
		t.c.exchanges += len(statements)
	}
	return exchange(ctx, t.transaction, statements)
}

// purses are rows that are written as the database role writes the batch of a State.
type purses struct {
	*stored
	count  *counting
	ids    []do.ID
	number uint64
}

func newPurses(t *testing.T, address string, n int) *purses {
	p := &purses{stored: newStored(t, address, "int32")}
	var creates []database.Op
	for i := range n {
		p.ids = append(p.ids, do.NewID(1, 9, uint64(i)))
		creates = append(creates, database.Op{Kind: database.OpCreate, ID: p.ids[i], Class: p.schema.Class("Thing")})
	}
	done(t, p.b, p.schema, creates...)
	p.count = &counting{engine: p.b.engine}
	p.b.engine = p.count
	return p
}

// write sets A of all rows, in groups of a size, and returns the errors of the groups that fail, by their index.
func (p *purses) write(size int, expect uint64, value func(i int) int64) map[int]error {
	var sets, ops []database.Op
	for i, id := range p.ids {
		sets = append(sets, database.Op{Kind: database.OpSet, ID: id, Class: p.schema.Class("Thing"), Expect: expect, Fields: p.values(value(i))})
	}
	for parts := range slices.Chunk(sets, size) {
		ops = append(ops, database.Op{Kind: database.OpGroup, Parts: parts})
	}
	ctx, cancel := context.WithTimeout(p.t.Context(), time.Minute)
	defer cancel()
	p.count.transactions, p.count.exchanges = 0, 0
	results, err := p.b.Do(ctx, p.schema, append(ops, database.Op{Kind: database.OpNumber, Expect: p.number, Next: p.number + 1}))
	require.NoError(p.t, err)
	p.number++
	failed := map[int]error{}
	for i := range ops {
		if results[i].Err != nil {
			failed[i] = results[i].Err
		}
	}
	return failed
}

func (p *purses) version(i int) uint64 {
	return done(p.t, p.b, p.schema, database.Op{Kind: database.OpGet, ID: p.ids[i]})[0].Version
}

func one(int) int64 { return 1 }

func TestBatchIsOneTransactionOfFewStatements(t *testing.T) {
	both(t, func(t *testing.T, address string) {
		p := newPurses(t, address, 2560)
		for n, size := range []int{1, 2, 2560} {
			require.Empty(t, p.write(size, uint64(n+1), one))
			require.Equal(t, 1, p.count.transactions)
			require.Equal(t, map[bool]int{true: 3, false: 40}[p.b.CanGoBack()], p.count.exchanges, "groups of %d", size)
		}
	})
}

// Each transaction pays from a purse and inserts a receipt.
func TestTransactionsShareExchangesAndFailAlone(t *testing.T) {
	both(t, func(t *testing.T, address string) {
		p := newPurses(t, address, 100)
		epoch, err := p.b.RaiseEpoch(t.Context(), []do.Partition{1})
		require.NoError(t, err)
		require.Empty(t, p.write(1, 0, one))
		class, made := p.schema.Class("Thing"), uint64(0)
		payment := func(purse int, has int64) database.Op {
			made++
			return database.Op{Kind: database.OpTransact, ID: do.NewID(1, 10, made<<8|1), Parts: []database.Op{
				{Kind: database.OpCreate, ID: do.NewID(1, 11, made), Class: class, Epoch: epoch},
				{Kind: database.OpSet, ID: p.ids[purse], Class: class, Epoch: epoch, Equals: p.values(has), Fields: p.values(has + 1)},
			}}
		}
		payments := func(has int64) (ops []database.Op) {
			for i := range p.ids {
				ops = append(ops, payment(i, has))
			}
			return ops
		}
		pay := func(ops []database.Op, failures map[int]error) {
			t.Helper()
			p.count.transactions, p.count.exchanges = 0, 0
			results, err := p.b.Do(t.Context(), p.schema, append(ops, database.Op{Kind: database.OpNumber, Expect: p.number, Next: p.number + 1}))
			require.NoError(t, err)
			p.number++
			for i := range ops {
				require.ErrorIs(t, results[i].Err, failures[i], "payment %d", i)
				require.Equal(t, failures[i] == nil, results[i].Committed, "payment %d", i)
			}
		}
		receipts := func() uint64 {
			return done(t, p.b, p.schema, database.Op{Kind: database.OpCount, Class: class})[0].Count - 101 // the purses, and the row of newStored
		}

		// What a transaction finds when it reads its rows costs the others nothing.
		first := payments(1)
		pay(first[:1:1], nil)
		done(t, p.b, p.schema, database.Op{Kind: database.OpOutcome, ID: first[50].ID})
		first[70] = payment(70, 9)
		pay(first, map[int]error{50: database.ErrAborted, 70: database.ErrCondition})
		if require.Equal(t, 1, p.count.transactions); p.b.CanGoBack() {
			require.Equal(t, 3, p.count.exchanges)
		}
		require.EqualValues(t, 98, receipts())

		// A write that is refused takes only its own transaction back.
		second := payments(2)
		second[30].Parts[0].ID = p.ids[50]
		second[50], second[70] = payment(1, 3), second[2] // after another about the same purse, and a repetition
		pay(second, map[int]error{30: database.ErrExists})
		require.EqualValues(t, 98+98, receipts())

		// Without a failure, too, the later of two about one row sees the earlier.
		again := payment(5, 3)
		pay([]database.Op{payment(4, 3), payment(4, 3), payment(4, 4), again, again}, map[int]error{1: database.ErrCondition})
		require.Equal(t, 1, p.count.transactions)
		require.Equal(t, []uint64{4, 5, 4, 6, 5, 3}, []uint64{p.version(0), p.version(1), p.version(2), p.version(4), p.version(5), p.version(30)})
	})
}

// One wrong value among many rows is found by halving, whether it is in a small group or in the only one.
func TestWrongValueFailsItsGroupAlone(t *testing.T) {
	address := newPostgres(t)
	p := newPurses(t, address, 1000)
	raw(t, address, `ALTER TABLE "Thing" ADD CHECK ("A" <> 777)`)
	for size, group := range map[int]int{2: 388, 1000: 0} {
		failed := p.write(size, 0, func(i int) int64 { return int64(i) })
		require.Len(t, failed, 1)
		require.ErrorIs(t, failed[group], database.ErrValue)
		require.ErrorContains(t, failed[group], p.ids[777].String())
		require.Less(t, p.count.exchanges, 40)
	}
	require.Equal(t, []uint64{2, 1, 1, 2}, []uint64{p.version(775), p.version(776), p.version(777), p.version(778)})
}

// Locks of other programs are not waited for, and finding the groups behind them takes as few exchanges as one group would.
func TestLockedRowsDelayNobodyElse(t *testing.T) {
	address := newPostgres(t)
	p := newPurses(t, address, 1000)
	require.Empty(t, p.write(2, 1, func(i int) int64 { return int64(i) }))
	conn, err := pgx.Connect(t.Context(), address)
	require.NoError(t, err)
	defer conn.Close(context.Background())
	for _, c := range []struct {
		lock   string
		expect uint64
		failed int
		err    error
	}{
		{`SELECT FROM "Thing" WHERE "A" >= 600 AND "A" % 2 = 1 FOR UPDATE`, 2, 200, database.ErrFailed},
		{`LOCK TABLE "Thing" IN SHARE MODE`, 0, 500, database.ErrLocked},
		{`SELECT 1`, 2, 300, database.ErrVersion}, // the first 300 were written, and the others were not
	} {
		_, err = conn.Exec(t.Context(), "BEGIN; "+c.lock)
		require.NoError(t, err)
		failed := p.write(2, c.expect, one)
		require.Len(t, failed, c.failed, c.lock)
		for _, err := range failed {
			require.ErrorIs(t, err, c.err)
			require.NotContains(t, err.Error(), "statement timeout")
		}
		require.Less(t, p.count.exchanges, 15, c.lock)
		_, err = conn.Exec(t.Context(), "ROLLBACK")
		require.NoError(t, err)
	}
}

// Rows that share their statements are the same as one that is written alone.
func TestRepeatableCreatesShareStatements(t *testing.T) {
	both(t, func(t *testing.T, address string) {
		b := opened(t, address)
		s := declared(t, "Wall", "Wood db int64", "Name db string", "Tilt db float32", "Seen db time", "Bag db map int32", "Level db,required,index int32")
		_, err := b.SetSchema(t.Context(), 0, s)
		require.NoError(t, err)
		count, class := &counting{engine: b.engine}, s.Class("Wall")
		b.engine = count
		create := func(n uint64, wood int64, values int) database.Op {
			var pairs []fields.Pair
			for i, value := range [][]byte{
				fields.AppendInt(nil, wood), fields.AppendString(nil, "it's"), fields.AppendFloat32(nil, 0.5), fields.AppendInt(nil, 1e18),
				fields.AppendInt(fields.AppendString(fields.AppendMapHeader(nil, 1), "nails"), 3), fields.AppendInt(nil, 0),
			}[:values] {
				pairs = append(pairs, fields.Pair{Number: class.Fields()[i].Number, Value: value})
			}
			return database.Op{Kind: database.OpCreate, ID: do.NewID(1, 9, n), Class: class, Fields: fields.MapOf(pairs...), Repeatable: true}
		}
		write := func(from, to uint64, wood int64, values int) (exchanges int) {
			var ops []database.Op
			for n := from; n < to; n += 2 {
				ops = append(ops, database.Op{Kind: database.OpGroup, Parts: []database.Op{create(n, wood, values), create(n+1, wood, values)}})
			}
			count.exchanges = 0
			done(t, b, s, ops...)
			return count.exchanges
		}
		has := func(n, version uint64, wood int64) {
			t.Helper()
			row := done(t, b, s, database.Op{Kind: database.OpGet, ID: do.NewID(1, 9, n), All: true})[0] // otpd_object has its class
			require.Equal(t, create(n, wood, 6).Fields, row.Fields)
			require.Equal(t, version, row.Version)
		}

		require.LessOrEqual(t, write(0, 128, 5, 6), 4)
		has(0, 1, 5)
		has(127, 1, 5)

		write(100, 200, 6, 6) // as after an unknown outcome
		has(99, 1, 5)
		has(100, 2, 6)
		has(199, 1, 6)

		write(200, 208, 7, 5)
		has(200, 1, 7)
		found := done(t, b, s, database.Op{Kind: database.OpFind, Class: class, Field: class.FieldByName("Level").Number, Value: fields.AppendInt(nil, 0)})
		require.Len(t, found[0].Rows, 208)
	})
}
