package sqldb

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
)

// Connections that were made while the address led to a read-only server stay read-only. They are replaced.
func TestPoolLeavesReadOnlyConnections(t *testing.T) {
	tier.Integration(t)
	address := newPostgres(t)
	s := newStored(t, address, "int32")
	config, err := pgx.ParseConfig(address)
	require.NoError(t, err)
	alter := func(how string) {
		raw(t, address, fmt.Sprintf("BEGIN READ WRITE; ALTER DATABASE %q %s; COMMIT", config.Database, how))
	}
	alter("SET default_transaction_read_only = on")
	s.b = opened(t, address)
	require.ErrorIs(t, s.b.Probe(t.Context()), database.ErrReadOnly)
	alter("RESET default_transaction_read_only") // for new connections only
	require.Eventually(t, func() bool { return s.b.Probe(t.Context()) == nil }, time.Minute, 20*time.Millisecond)
	s.takes(9)
}

func TestAddressWithSeveralHostsLeadsToThePrimary(t *testing.T) {
	tier.Integration(t)
	standby := testpg.Own(t)
	require.NoError(t, standby.Kill())
	require.NoError(t, standby.Standby(t.Context()))
	first, err := pgx.ParseConfig(standby.URL())
	require.NoError(t, err)
	second, err := pgx.ParseConfig(testpg.Own(t).URL())
	require.NoError(t, err)
	address := fmt.Sprintf("postgres:///postgres?user=postgres&host=%s,%s&port=%d,%d", first.Host, second.Host, first.Port, second.Port)

	newStored(t, address, "int32").takes(9)
	_, err = Open(t.Context(), address+"&target_session_attrs=any")
	require.ErrorIs(t, err, errStandby, "what the address says is respected")
}

// In a switchover the former primary is made read-only, but is no standby yet.
func TestAddressWithSeveralHostsLeavesAReadOnlyPrimary(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	ctx, former := t.Context(), testpg.Own(t)
	newStored(t, former.URL(), "int32")
	next := former.Replica(t)
	first, err := pgx.ParseConfig(former.URL())
	require.NoError(t, err)
	second, err := pgx.ParseConfig(next.URL())
	require.NoError(t, err)
	address := fmt.Sprintf("postgres:///postgres?user=postgres&host=%s,%s&port=%d,%d", first.Host, second.Host, first.Port, second.Port)
	running := opened(t, address)
	require.NoError(t, running.Probe(ctx))

	raw(t, former.URL(), "ALTER SYSTEM SET default_transaction_read_only = on")
	raw(t, former.URL(), "SELECT pg_reload_conf()")
	require.Eventually(t, func() bool { return errors.Is(running.Probe(ctx), database.ErrReadOnly) }, time.Minute, 20*time.Millisecond)
	early := opened(t, address)
	for _, b := range []*Backend{running, early} {
		_, err = b.Schema(ctx)
		require.NoError(t, err, "while no host accepts writes, the former primary serves reads")
	}

	require.NoError(t, next.Promote(ctx))
	require.NoError(t, opened(t, address).Probe(ctx), "a new pool goes to the new primary at once")
	for _, b := range []*Backend{running, early} {
		require.Eventually(t, func() bool { return b.Probe(ctx) == nil }, 20*time.Second, 20*time.Millisecond)
		require.NoError(t, b.engine.(*postgres).alone(ctx, "DELETE FROM otpd_outcome"), "as do connections outside of the pool")
	}
}
