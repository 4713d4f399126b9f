package daemon

import (
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/internal/rig/testpg"
)

// madeWith returns the configuration for a database that was created with 16 partitions.
func madeWith(t *testing.T, db string) (Config, *sqldb.Backend) {
	b, err := sqldb.Open(t.Context(), db)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, b.Close()) })
	_, err = b.Cluster(t.Context(), database.Cluster{ID: newID(), Partitions: 16, Created: time.Unix(1e9, 0)})
	require.NoError(t, err)
	return Config{Listen: "127.0.0.1:0", Data: t.TempDir(), Dev: true, DB: db, Partitions: 16, Shards: 1, Agents: 1}, b
}

func TestShardsAreLimitedByTheStoredPartitions(t *testing.T) {
	t.Parallel()
	cfg, _ := madeWith(t, testpg.URL(t))
	cfg.Partitions, cfg.Shards = 32, 17
	notices, err := Check(t.Context(), cfg)
	require.NoError(t, err)
	require.Contains(t, notices, partitionsIgnored+", 16")

	cfg.Shards = 18
	_, checked := Check(t.Context(), cfg)
	_, started := Start(t.Context(), cfg, slog.New(slog.DiscardHandler))
	for _, err := range []error{checked, started} {
		require.ErrorIs(t, err, ErrConfig)
		require.ErrorContains(t, err, "shards: 18 is not between 1 and 17: the database was created with 16 partitions")
	}
}

func TestCheckComparesShardsWithTheRunningCluster(t *testing.T) {
	t.Parallel()
	cfg, b := madeWith(t, testpg.URL(t))
	cfg.Cluster, cfg.Bus, cfg.BusToken = true, "127.0.0.1:0", "a-long-random-word"
	running, _, err := b.Enter(t.Context(), sqldb.Daemon{ID: newID(), Name: "alpha", Route: "127.0.0.1:1", Shards: 4})
	require.NoError(t, err)
	conn, err := pgx.Connect(t.Context(), cfg.DB)
	require.NoError(t, err)
	_, err = conn.Exec(t.Context(), "UPDATE otpd_daemon SET seen = now() + interval '1 hour'") // it stays alive without beats
	require.NoError(t, errors.Join(err, conn.Close(t.Context())))
	check := func(shards int) error {
		cfg.Shards = shards
		_, err := Check(t.Context(), cfg)
		return err
	}
	require.NoError(t, check(4))
	require.ErrorContains(t, check(2), "this one has 2, and [alpha at 127.0.0.1:1] have 4")
	require.NoError(t, running.Leave(t.Context()))
	require.NoError(t, check(2), "a stopped cluster can change the number")
}
