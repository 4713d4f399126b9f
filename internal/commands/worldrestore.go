package commands

import (
	"errors"
	"path/filepath"

	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/restore"
	"github.com/otpd/otpd/internal/sys/disk"
)

// restoreWorldCmd is `otpd restore`.
type restoreWorldCmd struct {
	storedWorld
	Backup string `arg:"" help:"The backup: a path, a name in the folder of the backups, or a postgres:// URL."`
	Yes    bool   `help:"Really restore. Without it, the command shows what would be lost, and fails."`

	AccountsFromBackup bool `help:"Also take accounts and operators back, after an intruder or mistaken deletions."`
}

// Run restores a backup.
func (c *restoreWorldCmd) Run() error {
	ctx, cfg := daemon.UntilSignal(), c.config()
	if inFolder := filepath.Join(cfg.BackupFolder(), c.Backup); !disk.Exists(c.Backup) && disk.Exists(inFolder) {
		c.Backup = inFolder
	}

	source, err := restore.Open(c.Backup)
	if err != nil {
		return err
	}
	defer source.Close()
	if err := becomeOwner(cfg.Data); err != nil {
		return err
	}

	job := restore.Job{Config: cfg, Source: source, AccountsFromBackup: c.AccountsFromBackup, Preview: !c.Yes}
	result, err := job.Run(ctx)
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

	for _, warning := range result.Warnings {
		Notef("warning: %s", warning)
	}
	warnOfDropped(result.Reconciled)
	if err := c.print(result, func(p *Printer) { c.describe(p, result) }); err != nil || c.Yes {
		return err
	}
	return errors.New("nothing was changed: add --yes")
}
