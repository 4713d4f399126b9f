package sqldb

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/rig/testpg"
)

// The read ends only after the writes, so this hangs if they wait for it.
func TestLongReadStopsNoWriteOfSQLite(t *testing.T) {
	const size = 900_000
	file := filepath.Join(t.TempDir(), "otpd.db")
	s := newStored(t, "sqlite:"+file, "bytes")
	number := s.schema.Class("Thing").FieldByName("A").Number

	write := func(times int) (journal int) {
		for n := range times {
			value := fields.Pair{Number: number, Value: fields.AppendBin(nil, bytes.Repeat([]byte{byte(n)}, size))}
			done(t, s.b, s.schema, database.Op{Kind: database.OpSet, ID: s.id, Fields: fields.MapOf(value)})
			done(t, s.b, s.schema, database.Op{Kind: database.OpGet, ID: s.id})
		}

		info, err := os.Stat(file + "-wal")
		require.NoError(t, err)
		return int(info.Size())
	}

	require.NoError(t, s.b.engine.transact(t.Context(), reading, func(tx transaction) error {
		_, err := tx.query(t.Context(), statement{sql: `SELECT count(*) FROM "Thing"`})
		require.Greater(t, write(journalLimit/size+3), journalLimit)
		return err
	}))
	require.Less(t, write(3), journalLimit, "the journal shrinks after the read")
}

func TestLongWorkOutlastsTheServersStatementTimeout(t *testing.T) {
	for _, route := range []string{"direct", "pooled"} {
		t.Run(route, func(t *testing.T) {
			ctx, address := t.Context(), newPostgres(t)
			raw(t, address, "CREATE TABLE seen (timeout text)", `DO $$ BEGIN
				EXECUTE format('ALTER DATABASE %I SET statement_timeout = 77000', current_database()); END $$`)
			if route == "pooled" {
				address = testpg.Pooled(t, address)
			}
			b := opened(t, address)

			// Another program takes turns on the pooler's connections, and must keep the server's limit.
			other, err := pgx.Connect(ctx, address)
			require.NoError(t, err)
			defer other.Close(context.Background())

			const note = "INSERT INTO seen SELECT current_setting('statement_timeout')"
			for range 20 {
				seen := make(chan string, 1)
				go func() {
					timeout := "no answer"
					_ = other.QueryRow(ctx, "SHOW statement_timeout", pgx.QueryExecModeSimpleProtocol).Scan(&timeout)
					seen <- timeout
				}()

				require.NoError(t, b.engine.(*postgres).alone(ctx, note))
				require.ErrorContains(t, b.engine.(*postgres).alone(ctx, "SELECT 1/0"), "division by zero")
				require.Equal(t, "77s", <-seen)
			}

			require.NoError(t, b.engine.(*postgres).alone(ctx, "CREATE INDEX CONCURRENTLY ON seen (timeout)"))
			require.NoError(t, b.change(ctx, running(ctx, statement{sql: note})))

			const all = "SELECT timeout FROM seen UNION SELECT current_setting('statement_timeout')"
			rows, err := b.readRows(ctx, "timeouts", all)
			require.NoError(t, err)
			require.Equal(t, []sqlRow{{"0"}}, rows)
		})
	}
}
