package migrate

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/testpg"
)

func TestUpMakesNewerTablesOnlyOnRequest(t *testing.T) {
	ctx, address := t.Context(), testpg.URL(t)
	conn, err := pgx.Connect(ctx, address)
	require.NoError(t, err)
	defer func() { require.NoError(t, conn.Close(ctx)) }()

	newer := func() (names []string) {
		const query = `SELECT array_agg(tablename::text) FROM pg_tables
			WHERE tablename IN ('otpd_jump', 'otpd_ledger', 'otpd_restriction')`
		require.NoError(t, conn.QueryRow(ctx, query).Scan(&names))
		return names
	}

	c := command(t, address, "", short)
	require.NoError(t, c.Up(ctx))
	require.Empty(t, newer())

	c.Schema, c.AllTables = nil, true
	require.NoError(t, c.Up(ctx))
	require.ElementsMatch(t, []string{"otpd_jump", "otpd_restriction"}, newer())
}
