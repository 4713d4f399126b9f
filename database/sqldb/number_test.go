package sqldb

import (
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
)

// A backup keeps deleted rows alive. Each deletion of old numbers must not visit them again.
func TestNumbersArePrunedQuicklyDuringABackup(t *testing.T) {
	t.Parallel()
	const old = 50_000
	address := newPostgres(t)
	s := newStored(t, address, "int32")
	raw(t, address, fmt.Sprintf("INSERT INTO otpd_transaction SELECT i, i + 1 FROM generate_series(0, %d) i", old-1), "ANALYZE otpd_transaction")
	backup, err := pgx.Connect(t.Context(), address)
	require.NoError(t, err)
	defer backup.Close(t.Context())
	_, err = backup.Exec(t.Context(), "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM otpd_transaction")
	require.NoError(t, err)

	var statements, deletes []statement
	s.b.engine = watched{s.b.engine, &statements}
	for n := uint64(old); len(deletes) < 2; n++ {
		statements = nil
		_, err := s.b.Do(t.Context(), s.schema, []database.Op{{Kind: database.OpNumber, Expect: n, Next: n + 1}})
		require.NoError(t, err)
		for _, q := range statements {
			if strings.HasPrefix(q.sql, "DELETE") {
				deletes = append(deletes, q)
			}
		}
	}
	require.Equal(t, 1, count(t, address, "SELECT count(*) FROM otpd_transaction"))

	conn, err := pgx.Connect(t.Context(), address)
	require.NoError(t, err)
	defer conn.Close(t.Context())
	var plans []struct {
		Plan struct {
			Blocks int `json:"Shared Hit Blocks"`
		}
	}
	require.NoError(t, conn.QueryRow(t.Context(), "EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) "+deletes[1].sql, deletes[1].args...).Scan(&plans))
	require.Less(t, plans[0].Plan.Blocks, 100, "the old rows have 270")
}
