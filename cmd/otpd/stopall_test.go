package main

import (
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
)

// Daemons that are all stopped at once do not keep asking each other who takes their sessions. Each question costs a transaction.
func TestWholeClusterStopsWithoutAskingAround(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	db, all := daemons(t, 2)
	for _, s := range all {
		s.signal(syscall.SIGTERM)
	}
	for _, s := range all {
		s.succeeds()
	}
	conn, err := pgx.Connect(t.Context(), db)
	require.NoError(t, err)
	defer conn.Close(t.Context())
	var transactions int
	require.NoError(t, conn.QueryRow(t.Context(), "SELECT xact_commit FROM pg_stat_database WHERE datname = current_database()").Scan(&transactions))
	require.Positive(t, transactions)
	require.Less(t, transactions, 1000)
}
