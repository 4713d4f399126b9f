package daemon

import (
	"bytes"
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/daemon/backup"
)

// Otherwise a daemon that restarts again and again would push all older backups out.
func TestEachIntervalHasOneRegularBackup(t *testing.T) {
	cfg := Config{
		Listen: "127.0.0.1:0", Data: t.TempDir(), Dev: true, Partitions: 16, Shards: 1, Agents: 1,
		Heartbeat: time.Minute, BackupEvery: 24 * time.Hour,
	}
	d, err := Start(t.Context(), cfg, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	defer func() { require.NoError(t, d.Stop()) }()

	noon := time.Date(2027, 1, 3, 12, 0, 0, 0, time.UTC)
	byHand, _ := BackupJob(cfg, "")
	byHand.Time = noon
	_, err = byHand.Run(t.Context())
	require.NoError(t, err)

	for _, step := range []struct {
		after time.Duration
		files int
	}{{time.Minute, 2}, {12*time.Hour - time.Second, 2}, {12 * time.Hour, 3}, {13 * time.Hour, 3}} {
		now := noon.Add(step.after)
		require.NoError(t, d.backUpIfDue(t.Context(), now))

		all, err := d.backups.folder.List(now)
		require.NoError(t, err)
		require.Len(t, all, step.files, step.after)
	}
}

func TestDevModeSaysThatItUploadsNothing(t *testing.T) {
	var log bytes.Buffer
	d := &Daemon{cfg: Config{Dev: true, BackupTo: "s3://bucket"}, log: slog.New(slog.NewTextHandler(&log, nil))}
	ended, cancel := context.WithCancel(t.Context())
	cancel()

	require.NoError(t, d.keepBackups(ended))
	require.Regexp(t, "WARN.*backup_to: dev mode", log.String())
}

// A start without settings has the default of backup_keep, and production may have had a higher one.
func TestAStartWithoutProductionsSettingsRemovesNoBackupForItsAge(t *testing.T) {
	cfg := Config{
		Listen: "127.0.0.1:0", Data: t.TempDir(), Proxies: "127.0.0.9", Partitions: 16, Shards: 1, Agents: 1,
		Migrate: "auto", BackupEvery: 24 * time.Hour, BackupKeep: 1,
	}
	noon, log := time.Date(2027, 1, 3, 12, 0, 0, 0, time.UTC), slog.New(slog.DiscardHandler)

	for day, implied := range []bool{false, true} {
		cfg.Dev = implied
		d, err := StartWith(t.Context(), cfg, log, Hosted{ImpliedDev: implied})
		require.NoError(t, err)
		require.NoError(t, d.backUpIfDue(t.Context(), noon.AddDate(0, 0, day)))
		require.NoError(t, d.Stop())
	}

	all, err := backup.ListAll(cfg.BackupFolder())
	require.NoError(t, err)
	require.Len(t, all, 2)
}
