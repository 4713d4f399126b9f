package commands

import (
	"context"
	"errors"
	"path/filepath"

	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/backup/bucket"
	"github.com/otpd/otpd/internal/daemon/restore"
	"github.com/otpd/otpd/internal/sys/disk"
)

// restoreWorldCmd is `otpd restore`.
type restoreWorldCmd struct {
	storedWorld
	Backup string `arg:"" help:"A path, a name in the backups' folder, s3://BUCKET/PREFIX, or a postgres:// URL."`
	Yes    bool   `help:"Really restore. Without it, the command shows what would be lost, and fails."`

	AccountsFromBackup bool `help:"Also take accounts and operators back, after an intruder or mistaken deletions."`
}

// Run restores a backup.
func (c *restoreWorldCmd) Run() error {
	ctx := daemon.UntilSignal()
	job := restore.Job{Config: c.config(), AccountsFromBackup: c.AccountsFromBackup, Preview: !c.Yes}

	open := c.open
	if bucket.IsURL(c.Backup) {
		open = c.fetch
	}
	source, err := open(ctx, job)
	if err != nil {
		return err
	}
	defer source.Close()

	job.Source = source
	result, err := job.Run(ctx)
	for _, warning := range result.Warnings { // also after an error, since backups may have given way
		Notef("warning: %s", warning)
	}
	if err != nil {
		for _, place := range result.Kept { // by an earlier restore, which this one has finished
			Notef("what was replaced is kept in %s", place)
		}
	}
	if err != nil && ctx.Err() != nil {
		return errors.New("interrupted: run the command again")
	}
	if err != nil {
		return err
	}

	warnOfDropped(result.Reconciled)
	if err := c.print(result, func(p *Printer) { c.describe(p, result) }); err != nil || c.Yes {
		return err
	}
	return errors.New("nothing was changed: add --yes")
}

// open opens a backup on this machine, with the privileges that the command was started with, and then drops these.
func (c *restoreWorldCmd) open(_ context.Context, job restore.Job) (*restore.Source, error) {
	inFolder := filepath.Join(job.Config.BackupFolder(), c.Backup)
	if !disk.Exists(c.Backup) && disk.Exists(inFolder) {
		c.Backup = inFolder
	}

	source, err := restore.Open(c.Backup)
	if err != nil {
		return nil, err
	}
	if err := becomeOwner(job.Config.Data); err != nil {
		source.Close()
		return nil, err
	}
	return source, nil
}
