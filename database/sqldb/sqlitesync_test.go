package sqldb

import (
	"database/sql"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSQLiteCommitsPastTheDrivesCache(t *testing.T) {
	db, err := sql.Open("sqlite", sqliteDSN(filepath.Join(t.TempDir(), "otpd.db"), ""))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, db.Close()) })

	const full = 2
	for pragma, want := range map[string]int{"synchronous": full, "fullfsync": 1} {
		var got int
		require.NoError(t, db.QueryRowContext(t.Context(), "PRAGMA "+pragma).Scan(&got))
		require.Equal(t, want, got, pragma)
	}
}
