package sqldb

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
)

var twoPartitions = []do.Partition{0, 1}

// beginStart takes an epoch as a single daemon does.
func beginStart(t *testing.T, b *Backend, wantServed uint32) uint32 {
	t.Helper()
	epoch, served, err := b.RaiseUnservedEpoch(t.Context(), twoPartitions)
	require.NoError(t, err)
	require.Equal(t, wantServed, served)
	return epoch
}

func TestEpochsAreUnservedUntilADaemonServesOrAnotherProcessRaisesThem(t *testing.T) {
	both(t, func(t *testing.T, address string) {
		ctx, b := t.Context(), opened(t, address)
		beginStart(t, b, 0)
		served := beginStart(t, b, 0)
		require.NoError(t, b.MarkServed(ctx, served))

		overtaken := beginStart(t, b, served)
		beginStart(t, b, served)
		require.ErrorIs(t, b.MarkServed(ctx, overtaken), database.ErrEpoch)
		beginStart(t, b, served)

		served, err := b.RaiseEpoch(ctx, twoPartitions[1:])
		require.NoError(t, err)
		beginStart(t, b, served)
	})
}

func TestACopyHasTheUnservedEpochsAndARestoreEndsThem(t *testing.T) {
	ctx, from, to := t.Context(), newPostgres(t), newSQLite(t)
	b, err := Open(ctx, from)
	require.NoError(t, err)
	cluster := database.Cluster{ID: do.WellKnown(1), Partitions: 1, Created: time.Now().Truncate(time.Second)}
	opening, err := database.Begin(ctx, b, cluster)
	require.NoError(t, err)
	_, err = b.Replace(ctx, declared(t, "Jar", "Gold required,db int64"))
	require.NoError(t, err)
	last := beginStart(t, b, opening.Epoch)
	require.NoError(t, b.Close())

	_, err = Copy(ctx, from, to, nil)
	require.NoError(t, err)
	copied := opened(t, to)
	served, err := copied.ServedEpoch(ctx)
	require.NoError(t, err)
	require.Equal(t, opening.Epoch, served)

	_, err = ReconcileForRestore(ctx, to, "", last)
	require.NoError(t, err)
	beginStart(t, copied, last+1)
}
