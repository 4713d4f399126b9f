package bench

import (
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/rig/tier"
)

func TestDatabaseIsMeasured(t *testing.T) {
	tier.Integration(t)
	address := "sqlite:" + filepath.Join(t.TempDir(), "bench.db")
	c := dbCmd{
		DB: address, Rate: []int{200}, Objects: 20, Activate: 30, List: 2500,
		For: 300 * time.Millisecond, Warmup: 100 * time.Millisecond, log: slog.New(slog.DiscardHandler),
	}
	jobs, err := c.jobs()
	require.NoError(t, err)
	r, err := measure(t.Context(), 2, jobs, func(string) {}) // the second run finds the rows of the first
	require.NoError(t, err)
	require.Len(t, r.Rows, 3)
	for _, row := range r.Rows {
		require.Positive(t, row.Values["operations_per_s"].Min, row.Name)
	}
	commit := r.Rows[0].Values
	require.LessOrEqual(t, commit["operations_per_s"].Max, 210.0, "no more than was asked for")
	require.Positive(t, commit["p50_ms"].Min)
	require.LessOrEqual(t, commit["p50_ms"].Median, commit["p99_ms"].Median)

	// What was acknowledged is in the rows.
	b, err := sqldb.Open(t.Context(), address)
	require.NoError(t, err)
	defer b.Close()
	s, err := dbSchema()
	require.NoError(t, err)
	results, err := b.Do(t.Context(), s, []database.Op{{Kind: database.OpList, Class: s.Class("BenchUpdated"), All: true}, {Kind: database.OpList, Class: s.Class("BenchListed"), Limit: 1}})
	require.NoError(t, err)
	updated := 0
	for _, row := range results[0].Rows {
		gold, ok := row.Fields.Get(s.Class("BenchUpdated").FieldByName("Gold").Number)
		require.True(t, ok)
		n, _, err := fields.ReadInt(gold)
		require.NoError(t, err)
		if row.Version > 1 {
			updated++
			require.GreaterOrEqual(t, n, int64(60), "the last of its four updates")
		}
	}
	require.Equal(t, 2*20, updated)
	require.Len(t, results[1].Rows, 1)
}

func TestWrongDatabaseMeasuresAreRefused(t *testing.T) {
	for _, c := range []dbCmd{{}, {Objects: 1}, {For: time.Second}, {Objects: 1, For: time.Second, Rate: []int{0}}} {
		_, err := c.jobs()
		require.ErrorIs(t, err, ErrConfig)
	}
}
