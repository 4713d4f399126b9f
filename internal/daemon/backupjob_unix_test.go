//go:build unix

package daemon

import (
	"os"
	"path"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/daemon/backup"
)

// Opening a pipe that nobody writes to would hold up the backup for ever.
func TestBackupNamesAPipeAndKeepsTheOtherFiles(t *testing.T) {
	dir := t.TempDir()
	pipe, schema := filepath.Join(dir, "otpd.yaml"), filepath.Join(dir, "game.dc")
	require.NoError(t, syscall.Mkfifo(pipe, 0o600))
	require.NoError(t, os.WriteFile(schema, []byte("dclass Hero {};"), 0o600))

	job, skipped := BackupJob(Config{Data: dir, Schema: schema}, pipe)
	require.EqualError(t, skipped, pipe+" is no regular file")
	require.Equal(t, map[string][]byte{
		path.Join(backup.SettingsFolder, "game.dc"): []byte("dclass Hero {};"),
	}, job.Files)
}
