package sqldb

import (
	"net/url"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/sys/userfile"
)

func TestABackupIsNoCertificateOfADatabase(t *testing.T) {
	backup := filepath.Join(t.TempDir(), "a backup")
	require.NoError(t, os.WriteFile(backup, []byte("PGDMP"), 0o600))
	require.NoError(t, os.Truncate(backup, 5<<20))
	const address = "postgres://127.0.0.1:1/game?sslmode=require"

	for _, key := range []string{"sslrootcert", "sslcert", "sslkey"} {
		_, err := parseAddress(address + "&" + key + "=" + url.PathEscape(backup))
		require.ErrorIs(t, err, userfile.ErrWrongFile)
		require.ErrorContains(t, err, key+": "+backup+" has 5 MiB")
	}

	t.Setenv("PGSSLROOTCERT", backup)
	_, err := parseAddress(address)
	require.ErrorIs(t, err, userfile.ErrWrongFile)

	_, err = parseAddress(address + "&sslrootcert=system")
	require.NoError(t, err, "the URL overrides the variable")
}
