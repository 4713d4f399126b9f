package migrate

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/backup"
	"github.com/otpd/otpd/internal/sys/disk"
)

// BackupFlags are the flags of migrate up about the backup that Replace makes first.
type BackupFlags struct {
	NoBackup  bool   `help:"With --replace: make no backup first."`
	BackupDir string `placeholder:"DIR" env:"OTPD_BACKUP_DIR" help:"The folder for that backup."`
	DBDirect  string `name:"db-direct" placeholder:"URL" env:"OTPD_DB_DIRECT" help:"For that backup: a URL without a pooler."`
}

// direct returns DBDirect, unless that is the environment's and belongs to another database than the command's.
func (c *Command) direct() string {
	ofEnvironment := c.DBDirect == os.Getenv("OTPD_DB_DIRECT")
	if db := os.Getenv("OTPD_DB"); c.DB == "" || (ofEnvironment && db != "" && db != c.DB) {
		return ""
	}
	return c.DBDirect
}

// backUp makes a backup before Replace converts a world. Dev mode's own data needs none.
func (s *session) backUp(ctx context.Context) error {
	if !s.Replace || s.NoBackup || s.hasLock || s.state.Cluster == "" {
		return nil
	}

	usage, err := s.backend.Usage(ctx)
	if err != nil {
		return fmt.Errorf("migrate: %w", err)
	}
	if usage.Scratch {
		return nil
	}

	cfg := daemon.Config{Data: s.dataDir(), DB: s.DB, DBDirect: s.direct(), BackupDir: s.BackupDir}
	job, _ := daemon.BackupJob(cfg, "") // a migration changes none of the other files
	job.Time = time.Now()

	// The copy of a rehearsal must not pass for the world's newest backup.
	hasFolder := cfg.Data != "" || cfg.BackupDir != ""
	if !hasFolder || daemon.RefuseWrongDatabase(ctx, cfg) != nil {
		job.Dir = "."
	}
	job.GaveWay = func(e backup.Entry) {
		s.log().Warn("removed a regular backup, because the disk is short of room", "file", e.Path)
	}

	isNewFolder := !disk.Exists(job.Dir)
	made, err := job.Run(ctx)
	if isNewFolder {
		disk.Inherit(job.Dir) // root may run this, and the daemon uses the same folder
	}
	if err != nil {
		return fmt.Errorf("migrate: nothing was changed, because no backup could be made first: %w; "+
			"if you have a backup, add --no-backup", err)
	}

	disk.Inherit(made.Path)
	s.log().Info("backup made", "file", made.Path)
	return nil
}
