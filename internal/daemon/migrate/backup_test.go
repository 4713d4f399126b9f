package migrate

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestBackupOfARehearsalDoesNotTakeProductionsDirectAddress(t *testing.T) {
	t.Setenv("OTPD_DB", "postgres://pooler/live")
	t.Setenv("OTPD_DB_DIRECT", "postgres://server/live")
	direct := func(db, given string) string {
		return (&Command{DB: db, BackupFlags: BackupFlags{DBDirect: given}}).direct()
	}

	require.Equal(t, "postgres://server/live", direct("postgres://pooler/live", "postgres://server/live"))
	require.Empty(t, direct("postgres://pooler/copy", "postgres://server/live"))
	require.Empty(t, direct("", "postgres://server/live"))
	require.Equal(t, "postgres://server/copy", direct("postgres://pooler/copy", "postgres://server/copy"))
}
