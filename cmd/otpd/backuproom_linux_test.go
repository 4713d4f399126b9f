package main

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/backup"
	"github.com/otpd/otpd/internal/rig/tests3"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/sys/disk"
)

// crowdedDisk is a data directory on a small disk of its own.
type crowdedDisk struct {
	t    *testing.T
	data string
}

func (d crowdedDisk) reserve() int64 { return disk.SpaceOf(d.data).Total / 10 }

func (d crowdedDisk) leaveFree(bytes int64) {
	path := filepath.Join(d.data, "filling")
	require.NoError(d.t, os.RemoveAll(path))
	require.NoError(d.t, os.WriteFile(path, make([]byte, disk.SpaceOf(d.data).Free-bytes), 0o600))
}

// backUp makes a backup that is dated so many days after a Monday in the past. An empty dir is the default.
func (d crowdedDisk) backUp(dir string, day int, regular bool) backup.Entry {
	job, _ := daemon.BackupJob(daemon.Config{Data: d.data, BackupDir: dir}, "")
	job.Time, job.Regular = time.Date(2026, 1, 5+day, 0, 0, 0, 0, time.UTC), regular
	e, err := job.Run(d.t.Context())
	require.NoError(d.t, err)
	return e
}

func TestRegularBackupsGiveWayToNewOnesAndToADownload(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	d := crowdedDisk{t, smallDisk(t)}
	s := serve(t, d.data, "--dev=false", "--proxies=127.0.0.9", "--backup-every=1s", "--backup-keep=100")
	var size int64
	for day := range 12 {
		size = d.backUp("", day, true).Size
	}

	d.leaveFree(d.reserve() + size/2)
	made := func() int { return strings.Count(s.errs.String(), "backup made") }
	before := made()
	s.until(func() bool { return made() >= before+2 }, "two more backups")
	s.signal(syscall.SIGINT).succeeds()

	const url, gaveWay = "s3://" + tests3.Bucket, "removed the regular backup"
	public, secret := newBackupKeys(t)
	env := append(tests3.Start(t).Env(),
		"OTPD_DATA="+d.data, "OTPD_BACKUP_TO="+url, "OTPD_BACKUP_PUBLIC_KEY="+public, "OTPD_BACKUP_SECRET_KEY="+secret)

	d.leaveFree(d.reserve() + size/2)
	require.Contains(t, start(t, env, otpd(t), "backup").succeeds().errs.String(), gaveWay)

	// The download alone does not fit. Neither would the helper files, without the room of the old backups.
	require.NoError(t, os.Remove(filepath.Join(d.data, "filling")))
	for day := range int(1<<20/size) + 3 {
		d.backUp("", 20+day, true)
	}
	d.leaveFree(size / 2)
	require.Contains(t, start(t, env, otpd(t), "restore", url, "--yes").succeeds().errs.String(), gaveWay)
}

func TestRegularBackupsGiveWayToTheDatabaseAndToARestore(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	data := smallDisk(t)
	d := crowdedDisk{t, data}

	s := serve(t, data, "--dev=false", "--proxies=127.0.0.9", "--migrate=auto")
	runCastle(t, s)
	require.EqualValues(t, 24*60*60, s.metric("otpd_backup_interval_seconds"), "backups are on by default")
	byHand := d.backUp("", 0, false)
	var regular []backup.Entry
	for day := range 4 {
		regular = append(regular, d.backUp("", day, true))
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

	d.leaveFree(d.reserve() - byHand.Size/2)
	s.says("short of room")
	s.signal(syscall.SIGINT).succeeds()
	require.Equal(t, []int{0, 2, 3}, left())

	// A restore takes neither its own source nor the newest, and nothing from another disk.
	elsewhere := t.TempDir()
	otherDisk := d.backUp(elsewhere, 0, true)
	d.backUp(elsewhere, 1, true)
	d.leaveFree(1<<20 + byHand.Size/2)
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
