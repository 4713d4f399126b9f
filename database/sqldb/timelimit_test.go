package sqldb

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
)

// endless finds a row at once, and looks for a second one for ever.
const endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT 2 FROM n) SELECT i FROM n WHERE i = 1"

func TestTimeLimitHoldsUntilTheLastRow(t *testing.T) {
	reads := map[string]func(context.Context, transaction) error{
		"query": func(ctx context.Context, tx transaction) error {
			_, err := tx.query(ctx, statement{sql: endless})
			return err
		},
		"stream": func(ctx context.Context, tx transaction) error {
			return tx.(streamer).stream(ctx, endless, func(sqlRow) error { return nil })
		},
	}

	both(t, func(t *testing.T, address string) {
		b := opened(t, address)
		for name, read := range reads {
			for _, mode := range []mode{reading, writing} {
				ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
				err := b.engine.transact(ctx, mode, func(tx transaction) error { return read(ctx, tx) })
				cancel()

				require.Error(t, err, name)
				if !b.isPostgres() {
					require.ErrorIs(t, err, database.ErrUnavailable, name)
					require.ErrorIs(t, err, context.DeadlineExceeded, name)
				}
				require.NoError(t, b.Probe(t.Context()), name)
			}
		}
	})
}

// A statement that finds its row by id can still take long, here because of an operator's trigger.
func TestTimeLimitHoldsInABatchWithoutQueries(t *testing.T) {
	address, s := newSQLite(t), declared(t, "Avatar", "Gold db int64")
	b, class := opened(t, address), s.Class("Avatar")
	_, err := b.SetSchema(t.Context(), 0, s)
	require.NoError(t, err)
	done(t, b, s, database.Op{Kind: database.OpCreate, ID: nth(1), Class: class})
	raw(t, address, `CREATE TRIGGER slow BEFORE DELETE ON otpd_object BEGIN SELECT count(*) FROM (`+endless+`); END`)

	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	_, err = b.Do(ctx, s, []database.Op{{Kind: database.OpDelete, ID: nth(1), Class: class}})
	require.ErrorIs(t, err, database.ErrUnavailable)
	require.ErrorIs(t, err, context.DeadlineExceeded)

	get := database.Op{Kind: database.OpGet, ID: nth(1), Class: class}
	_, err = b.Do(ctx, s, []database.Op{get})
	require.ErrorIs(t, err, context.DeadlineExceeded, "a read that is too late does not begin")
	done(t, b, s, get) // the deletion was rolled back
}

// The context of each first statement ends at about the same time as the statement.
func TestInterruptSparesTheNextStatement(t *testing.T) {
	const count = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 300) SELECT max(i) FROM n"

	b := opened(t, newSQLite(t))
	require.NoError(t, b.engine.transact(t.Context(), reading, func(tx transaction) error {
		for range 300 {
			ctx, cancel := context.WithCancel(t.Context())
			_ = tx.(streamer).stream(ctx, "SELECT 1", func(sqlRow) error {
				cancel()
				return nil
			})
			cancel()

			if _, err := tx.query(t.Context(), statement{sql: count}); err != nil {
				return err
			}
		}
		return nil
	}))
}

func TestInterruptReachesAStatementThatBeginsLater(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()

	b := opened(t, newSQLite(t))
	err := b.engine.transact(t.Context(), reading, func(tx transaction) error {
		defer tx.(sqliteTx).interruptWhenDone(ctx)()

		for range 2 { // the second one certainly begins after the first interrupt
			_, err := tx.query(t.Context(), statement{sql: endless})
			require.ErrorContains(t, err, "interrupted")
		}
		return nil
	})
	require.NoError(t, err)
}
