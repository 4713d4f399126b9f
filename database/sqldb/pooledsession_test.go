package sqldb

import (
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/testpg"
)

// The tests in this file use a pooler from one client at a time, so each client gets the same session on the server.

// likeDump is what pg_dump --role=pg_monitor --quote-all-identifiers sends before it begins its transaction. Under
// load, the pooler hands the session to the game at that point.
var likeDump = []string{
	"SELECT pg_catalog.set_config('search_path', '', false)", "SET ROLE pg_monitor",
	"SET DATESTYLE = ISO", "SET INTERVALSTYLE = POSTGRES", "SET extra_float_digits TO 3",
	"SET synchronize_seqscans TO off", "SET statement_timeout = 0", "SET lock_timeout = 0",
	"SET idle_in_transaction_session_timeout = 0", "SET quote_all_identifiers = true", "SET row_security = off",
	"SELECT set_config(name, 'view, foreign-table', false) FROM pg_settings " +
		"WHERE name = 'restrict_nonsystem_relation_kind'",
}

func TestWhatPgDumpLeavesOnAPooledSessionDoesNoHarm(t *testing.T) {
	for _, option := range []string{"", "&" + execMode + "=cache_describe"} {
		t.Run("option "+option, func(t *testing.T) {
			ctx, direct := t.Context(), newPostgres(t)
			raw(t, direct, "CREATE SCHEMA world", "CREATE VIEW world.sight AS SELECT 1", `DO $$ BEGIN
				EXECUTE format('ALTER DATABASE %I SET search_path = world', current_database()); END $$`)
			pooled := testpg.Pooled(t, direct)
			s := newStored(t, pooled+option, "int32")
			daemons, _, err := s.b.Enter(ctx, Daemon{ID: do.NewID(0, 1, 1), Name: "one", Route: "127.0.0.1:7200"})
			require.NoError(t, err)

			raw(t, pooled, likeDump...)
			s.takes(9)
			_, err = daemons.Beat(ctx)
			require.NoError(t, err)

			plan, err := opened(t, pooled+option).Plan(ctx, s.schema)
			require.NoError(t, err)
			require.Zero(t, plan)

			// A user's trigger may read a view, or a table with a policy.
			rows, err := s.b.readRows(ctx, "test", "SELECT current_setting('row_security') FROM sight")
			require.NoError(t, err)
			require.Equal(t, []sqlRow{{"on"}}, rows)

			require.NoError(t, s.b.engine.(*postgres).alone(ctx, `CREATE INDEX CONCURRENTLY ON "Thing" ("A")`))
		})
	}
}

func TestARealPgDumpThroughAPoolerDoesNoHarm(t *testing.T) {
	pooled := testpg.Pooled(t, newPostgres(t))
	s := newStored(t, pooled, "int32")
	program, err := testpg.Program("pg_dump")
	require.NoError(t, err)

	// A pooler closes a session that is left in a transaction. With a wrong role, pg_dump ends before it begins one.
	out, _ := exec.CommandContext(t.Context(), program, "--role=stranger", "--dbname="+pooled).CombinedOutput()
	require.Contains(t, string(out), `role "stranger" does not exist`)
	s.takes(9)
}

func TestASearchPathThatAPoolerSetsIsKept(t *testing.T) {
	pooled := testpg.Pooled(t, newPostgres(t))
	raw(t, pooled, "CREATE SCHEMA world", "SET search_path = world")

	newStored(t, pooled, "int32").takes(9)
	raw(t, pooled, `SELECT FROM world."Thing"`)
}

func TestDirectTransactionsUndoNothing(t *testing.T) {
	b := opened(t, newPostgres(t))
	rows, err := read(t.Context(), b, "test", func(tx transaction) ([]sqlRow, error) {
		conn := tx.(*postgresTx).tx.Conn().PgConn()
		return []sqlRow{{beginSQL(t.Context(), conn, reading)}}, nil
	})
	require.NoError(t, err)
	require.NotContains(t, rows[0][0], "search_path")
}
