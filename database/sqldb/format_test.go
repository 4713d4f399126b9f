package sqldb

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// format is the one to which an older database is converted.
const format = int(wire.OldestLevel)

// olderFormat gives a database the tables of an older release: of a single daemon (3), a cluster (4), or both (5). internal/test/compat
// has the same with the released programs.
func olderFormat(t *testing.T, address string, n int) {
	t.Helper()
	opened(t, address)
	later := format6
	if n < 5 {
		later = slices.Concat(format5, format6)
	}
	for _, text := range later {
		if name, ok := strings.CutPrefix(text, "CREATE TABLE "); ok {
			raw(t, address, "DROP TABLE "+strings.Fields(name)[0])
		}
	}
	if n < 5 && strings.HasPrefix(address, "postgres") {
		raw(t, address, "DROP TABLE otpd_cluster, otpd_shard, otpd_saved")
		if n == 3 {
			raw(t, address, "DROP TABLE otpd_daemon, otpd_authority")
		}
	}
	raw(t, address, fmt.Sprint("UPDATE otpd_meta SET format = ", n))
}

// formatOf reads the format as a tool does.
func formatOf(t *testing.T, address string) (n int) {
	t.Helper()
	b, err := OpenAsIs(t.Context(), address)
	require.NoError(t, err)
	defer b.Close()
	require.NoError(t, b.engine.transact(t.Context(), reading, func(tx transaction) error {
		n, err = b.readFormat(t.Context(), tx)
		return err
	}))
	return n
}

func TestOlderFormatIsConverted(t *testing.T) {
	for _, older := range []int{3, 5} {
		t.Run(fmt.Sprint(older), func(t *testing.T) { isConverted(t, older) })
	}
}

func isConverted(t *testing.T, older int) {
	both(t, func(t *testing.T, address string) {
		s := newStored(t, address, "int32")
		before, err := s.b.RaiseEpoch(t.Context(), []do.Partition{1})
		require.NoError(t, err)
		olderFormat(t, address, older)

		checked, ready, err := Examine(t.Context(), address)
		require.NoError(t, err)
		require.True(t, ready)
		require.NoError(t, checked.Probe(t.Context()))
		require.NoError(t, checked.Close())
		require.Equal(t, older, formatOf(t, address), "neither a check nor a tool converts it")

		s.b = opened(t, address)
		require.Greater(t, formatOf(t, address), 5, "released daemons accept up to 5")
		s.has(7)
		s.takes(8)
		after, err := s.b.RaiseEpoch(t.Context(), []do.Partition{1})
		require.NoError(t, err)
		require.Equal(t, before+1, after, "the world file depends on it")
	})
}

func TestConversionWaitsForOlderDaemonsButNotForABackup(t *testing.T) {
	address := newPostgres(t)
	ds, _, err := opened(t, address).Enter(t.Context(), Daemon{ID: do.NewID(0, 1, 1), Name: "alpha", Route: "10.0.0.1:7200"})
	require.NoError(t, err)
	olderFormat(t, address, 4)
	raw(t, address, "UPDATE otpd_daemon SET seen = now() + interval '1 hour'")
	holding(t, address, likeBackup)

	_, err = Open(t.Context(), address)
	require.ErrorIs(t, err, ErrOlderDaemons)
	require.ErrorContains(t, err, "alpha at 10.0.0.1:7200")
	require.Equal(t, 4, formatOf(t, address))

	require.NoError(t, ds.Leave(t.Context()))
	startInCluster(t, opened(t, address), 2) // a wait for a lock would end with ErrLocked
}

// A writer with a higher epoch than the stored one is the owner of a database that has gone back.
func TestWriteRestoresALostEpoch(t *testing.T) {
	test := func(t *testing.T, b database.Backend) {
		schema := declared(t, "Thing", "A db int32")
		_, err := b.SetSchema(t.Context(), 0, schema)
		require.NoError(t, err)
		n := uint64(0)
		write := func(epoch uint32) error {
			n++
			results, err := b.Do(t.Context(), schema, []database.Op{{Kind: database.OpCreate, ID: do.NewID(1, 1, n), Class: schema.Class("Thing"), Epoch: epoch}})
			require.NoError(t, err)
			return results[0].Err
		}
		stored, err := b.RaiseEpoch(t.Context(), []do.Partition{1})
		require.NoError(t, err)
		require.NoError(t, write(stored+2))
		require.ErrorIs(t, write(stored), database.ErrEpoch)
		next, err := b.RaiseEpoch(t.Context(), []do.Partition{1})
		require.NoError(t, err)
		require.Equal(t, stored+3, next)
	}
	both(t, func(t *testing.T, address string) { test(t, opened(t, address)) })
	t.Run("Memory", func(t *testing.T) { test(t, database.NewMemory()) })
}
