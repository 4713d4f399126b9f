package sqldb

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	"modernc.org/libc"
	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
)

// stepsPerRow is about how many instructions SQLite runs to read a row and to test it.
const stepsPerRow = 10

// effort is what a database has done, by its own counters.
type effort struct {
	rows  int // rows and entries of indexes. For SQLite that is an estimate, from its instructions
	pages int // only of SQLite
}

// metered is an engine that adds up the effort of its transactions. It asks the connection that did the work, and so
// sees the plans that this has kept.
type metered struct {
	engine
	t     testing.TB
	total *effort
}

func (m metered) transact(ctx context.Context, mode mode, f func(transaction) error) error {
	return m.engine.transact(ctx, mode, func(tx transaction) error {
		// A connection that drops its statements drops their counters, too. That must not happen in between.
		if lite, ok := tx.(sqliteTx); ok && len(lite.prepared) > maxPrepared-50 {
			require.NoError(m.t, lite.forget())
		}

		before := m.counters(ctx, tx)
		if err := f(tx); err != nil {
			return err
		}

		after := m.counters(ctx, tx)
		m.total.rows += after.rows - before.rows
		m.total.pages += after.pages - before.pages
		return nil
	})
}

func (m metered) counters(ctx context.Context, tx transaction) (sum effort) {
	lite, isSQLite := tx.(sqliteTx)
	if !isSQLite {
		// Parallel workers would keep counters of their own.
		rows, err := tx.query(ctx, statement{sql: `SELECT sum(pg_stat_get_xact_tuples_returned(oid))::bigint,
			set_config('max_parallel_workers_per_gather', '0', true) FROM pg_class WHERE relnamespace = ` + ownSchema})
		require.NoError(m.t, err)
		return effort{rows: int(rows[0][0].(int64))}
	}

	tls := libc.NewTLS()
	defer tls.Close()
	next := func(stmt uintptr) uintptr { return sqlite3.Xsqlite3_next_stmt(tls, lite.handle, stmt) }
	for stmt := next(0); stmt != 0; stmt = next(stmt) {
		sum.rows += int(sqlite3.Xsqlite3_stmt_status(tls, stmt, sqlite3.SQLITE_STMTSTATUS_VM_STEP, 0))
	}
	sum.rows /= stepsPerRow

	require.NoError(m.t, lite.conn.Raw(func(c any) error {
		for _, op := range []sqlite.DBStatusOp{sqlite.DBStatusCacheHit, sqlite.DBStatusCacheMiss} {
			pages, _, err := c.(sqlite.DBStatus).Status(op, false)
			if err != nil {
				return err
			}
			sum.pages += pages
		}
		return nil
	}))
	return sum
}

// effortOf runs a query, and returns its result with what it took.
func effortOf(t testing.TB, b *Backend, s *do.Schema, op database.Op) (r database.Result, total effort) {
	t.Helper()
	engine := b.engine
	b.engine = metered{engine, t, &total}
	defer func() { b.engine = engine }()

	results, err := b.Do(t.Context(), s, []database.Op{op})
	require.NoError(t, err)
	return results[0], total
}

// readsOf runs a query that has to succeed, and returns how much it reads: rows in PostgreSQL, pages in SQLite.
func readsOf(t *testing.T, b *Backend, s *do.Schema, op database.Op) (database.Result, int) {
	t.Helper()
	r, total := effortOf(t, b, s, op)
	require.NoError(t, r.Err)

	if b.isPostgres() {
		return r, total.rows
	}
	return r, total.pages
}
