package main

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
)

// A daemon that was started before its database waits for it.
func TestDaemonWaitsForItsDatabase(t *testing.T) {
	pg := testpg.Own(t)
	require.NoError(t, pg.Kill())
	s := launch(t, t.TempDir(), "--db="+pg.URL())
	s.says("waiting for the database")
	require.NoError(t, pg.Restart(t.Context()))
	s.ready()
}

// A daemon that starts during a failover waits until the standby is promoted.
func TestDaemonWaitsForAPrimary(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	pg := testpg.Own(t)
	require.NoError(t, pg.Kill())
	require.NoError(t, pg.Standby(t.Context()))
	s := launch(t, t.TempDir(), "--db="+pg.URL())
	s.says("waiting for the database")
	s.says("this server is a standby")
	conn, err := pgx.Connect(t.Context(), pg.URL())
	require.NoError(t, err)
	defer conn.Close(t.Context())
	_, err = conn.Exec(t.Context(), "SELECT pg_promote()")
	require.NoError(t, err)
	s.ready()
}
