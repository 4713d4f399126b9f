package main

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/backup"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/sys/disk"
)

func TestRegularBackupsGiveWayToTheDatabaseAndToARestore(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	data := smallDisk(t)
	leaveFree := func(bytes int64) {
		path := filepath.Join(data, "filling")
		require.NoError(t, os.RemoveAll(path))
		require.NoError(t, os.WriteFile(path, make([]byte, disk.SpaceOf(data).Free-bytes), 0o600))
	}
	backUp := func(dir string, day int, regular bool) backup.Entry {
		job, _ := daemon.BackupJob(daemon.Config{Data: data, BackupDir: dir}, "")
		job.Time, job.Regular = time.Date(2026, 1, 5+day, 0, 0, 0, 0, time.UTC), regular
		e, err := job.Run(t.Context())
		require.NoError(t, err)
		return e
	}

	s := serve(t, data, "--dev=false", "--proxies=127.0.0.9", "--migrate=auto")
	runCastle(t, s)
	require.EqualValues(t, 24*60*60, s.metric("otpd_backup_interval_seconds"), "backups are on by default")
	byHand := backUp("", 0, false)
	var regular []backup.Entry
	for day := range 4 {
		regular = append(regular, backUp("", day, true))
	}
	left := func() (days []int) {
		require.FileExists(t, byHand.Path)
		for day, e := range regular {
			if disk.Exists(e.Path) {
				days = append(days, day)
			}
		}
		return days
	}

	leaveFree(disk.SpaceOf(data).Total/10 - byHand.Size/2)
	s.says("short of room")
	s.signal(syscall.SIGINT).succeeds()
	require.Equal(t, []int{0, 2, 3}, left())

	// A restore takes neither its own source nor the newest, and nothing from another disk.
	elsewhere := t.TempDir()
	otherDisk := backUp(elsewhere, 0, true)
	backUp(elsewhere, 1, true)
	leaveFree(1<<20 + byHand.Size/2)
	onWorld(t, data, "", "restore", byHand.Path, "--backup-dir="+elsewhere).failsWith("nothing was changed")
	require.FileExists(t, otherDisk.Path)

	source := regular[2].Path
	onWorld(t, data, "", "restore", source).failsWith("add --yes, which removes " + filepath.Base(regular[0].Path))

	file, err := os.ReadFile(source)
	require.NoError(t, err)
	file[regular[2].Size-1] ^= 1
	damaged := filepath.Join(elsewhere, "damaged")
	require.NoError(t, os.WriteFile(damaged, file, 0o600))
	onWorld(t, data, "", "restore", damaged, "--yes").failsWith("damaged")
	require.Equal(t, []int{0, 2, 3}, left())

	restored := onWorld(t, data, "", "restore", source, "--yes").succeeds()
	require.Contains(t, restored.errs.String(), "removed the regular backup "+regular[0].Path)
	require.Equal(t, []int{2, 3}, left())
}
