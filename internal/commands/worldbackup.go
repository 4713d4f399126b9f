package commands

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/backup"
	"github.com/otpd/otpd/internal/daemon/migrate"
	"github.com/otpd/otpd/internal/operator/when"
	"github.com/otpd/otpd/internal/sys/disk"
)

// whichWorld has the settings that say where a world is.
type whichWorld struct {
	ConfigFile string `name:"config" short:"c" placeholder:"FILE" help:"The daemon's YAML file, as for run."`
	Data       string `default:"otpd-data" env:"OTPD_DATA" path:"" help:"The data directory."`
	DB         string `placeholder:"URL" env:"OTPD_DB" help:"The postgres:// URL, if the world is not in SQLite."`
	JSON       bool   `help:"Print JSON."`
}

// storedWorld has the settings that say where a world and its backups are.
type storedWorld struct {
	whichWorld
	DBDirect  string `name:"db-direct" placeholder:"URL" env:"OTPD_DB_DIRECT" help:"A URL that bypasses db's pooler."`
	BackupDir string `placeholder:"DIR" env:"OTPD_BACKUP_DIR" path:"" help:"The folder of the backups."`
}

// Validate is called by the parser. It does not quote what it refuses, which may have a password.
func (w *whichWorld) Validate() error {
	if w.DB != "" && !daemon.IsPostgresURL(w.DB) {
		return usageError("db: want a postgres:// URL, or nothing for SQLite")
	}
	return nil
}

func (w *storedWorld) config() daemon.Config {
	return daemon.Config{Data: w.Data, DB: w.DB, DBDirect: w.DBDirect, BackupDir: w.BackupDir}
}

func (w *whichWorld) print(answer any, forPeople func(p *Printer)) error {
	return (&Flags{JSON: w.JSON}).Print(answer, forPeople)
}

func noWorld(cfg daemon.Config) error {
	return fmt.Errorf("there is no world in %s: name the game's settings with -c, or its data with --data",
		migrate.Shown(cfg.Database()))
}

// backupCmd is `otpd backup`.
type backupCmd struct {
	storedWorld
	To string `arg:"" optional:"" name:"file" help:"A new file, or a folder. Without it: the folder of the backups."`

	List   bool `xor:"task" help:"List the backups in the folder and the bucket, or at an s3:// URL, and make none."`
	NewKey bool `xor:"task" help:"Print a new pair of keys for the backups in a bucket, and make no backup."`

	BackupTo  string `placeholder:"URL" env:"OTPD_BACKUP_TO" help:"The s3:// bucket that gets an encrypted copy."`
	BackupKey string `name:"backup-public-key" placeholder:"KEY" env:"OTPD_BACKUP_PUBLIC_KEY" help:"The key for that."`

	// These settings name files that go into the backup.
	Cert   string `hidden:"" env:"OTPD_CERT" path:""`
	Key    string `hidden:"" env:"OTPD_KEY" path:""`
	Schema string `hidden:"" env:"OTPD_SCHEMA" path:"" list:""`
}

// likeSubcommands are words with which nobody means to name a backup.
var likeSubcommands = []string{"list", "ls", "status", "create", "restore", "check", "verify", "help"}

// Run makes a backup, unless a flag asks for something else.
func (c *backupCmd) Run(parsed daemon.Parsed) error {
	ctx, cfg := daemon.UntilSignal(), c.config()
	cfg.Cert, cfg.Key, cfg.Schema = c.Cert, c.Key, c.Schema
	cfg.BackupTo, cfg.BackupKey = c.BackupTo, c.BackupKey

	switch {
	case c.NewKey && c.To != "":
		return usageError("--new-key writes no file: save the secret key that it prints in your password manager")
	case c.NewKey:
		return c.newKey()
	case c.List:
		return c.list(ctx, cfg)
	case strings.Contains(c.To, "://"):
		return usageError("a backup is a file on this machine first: name a bucket with backup_to")
	}

	if err := cfg.ValidateBucket(); err != nil {
		return parsed.Sources.Locate(err)
	}
	if err := c.guardAgainstWrongDatabase(ctx, &cfg); err != nil {
		return err
	}
	made, err := c.write(ctx, cfg, parsed.File)
	if err != nil {
		return err
	}

	result := madeBackup{Entry: made}
	if cfg.BackupTo != "" {
		result.Uploaded, err = upload(ctx, cfg, made)
		if err != nil {
			return notUploaded(cfg, made, err)
		}
	}
	return c.print(result, result.describe)
}

// madeBackup is the answer of `otpd backup`.
type madeBackup struct {
	backup.Entry
	Uploaded string `json:"uploaded,omitempty"` // the URL
}

func (m madeBackup) describe(p *Printer) {
	p.Linef("wrote and checked %s (%s)", m.Path, disk.Size(m.Size))
	if m.Uploaded != "" {
		p.Linef("uploaded it to %s", m.Uploaded)
	}
}

// guardAgainstWrongDatabase keeps a database that a start would refuse out of the folder of the backups and the bucket.
// With today's date, it would pass for the newest state of the world.
func (c *backupCmd) guardAgainstWrongDatabase(ctx context.Context, cfg *daemon.Config) error {
	if err := daemon.RefuseForgottenDB(ctx, *cfg); err != nil {
		return err
	}
	if err := daemon.RefuseLostWorld(ctx, *cfg); err != nil {
		return err
	}

	wrong, isWrong := errors.AsType[*daemon.WrongDatabase](daemon.RefuseWrongDatabase(ctx, *cfg))
	switch {
	case !isWrong: // the backup meets any other error itself
		return nil
	case c.To == "" || isInside(c.To, cfg.BackupFolder()):
		return fmt.Errorf("no backup was made: %s\nTo copy this database anyway, name a file outside of %s",
			wrong.Problem, cfg.BackupFolder())
	}

	Notef("warning: this copy is not uploaded, because a start would refuse its database")
	cfg.BackupTo = ""
	return nil
}

// write makes the backup's file.
func (c *backupCmd) write(ctx context.Context, cfg daemon.Config, configFile string) (none backup.Entry, _ error) {
	job, skipped := daemon.BackupJob(cfg, configFile)
	job.Time = time.Now()
	job.GaveWay = func(e backup.Entry) {
		Notef("warning: removed the regular backup %s, because the disk is short of room", e.Path)
	}

	switch info, err := os.Stat(c.To); {
	case c.To == "-":
		return none, usageError("a backup is checked before it counts, so it cannot go to a pipe: name a file")
	case slices.Contains(likeSubcommands, c.To):
		return none, usageError("backup has no subcommands, but --list: for a file of that name, write ./%s", c.To)
	case c.To == "":
	case (err == nil && info.IsDir()) || os.IsPathSeparator(c.To[len(c.To)-1]):
		job.Dir = c.To
	default:
		job.Dir, job.Name = filepath.Dir(c.To), filepath.Base(c.To)
	}
	if isInside(job.Dir, cfg.BackupFolder()) || isInside(job.Dir, cfg.Data) {
		if err := becomeOwner(cfg.Data); err != nil {
			return none, err
		}
	}

	made, err := job.Run(ctx)
	switch {
	case errors.Is(err, sqldb.ErrNoWorld):
		return none, noWorld(cfg)
	case err != nil && ctx.Err() != nil:
		return none, errors.New("interrupted: no backup was made")
	case err != nil:
		return none, fmt.Errorf("no backup was made: %w", err)
	case skipped != nil:
		Notef("warning: the backup lacks files that cannot be read: %v", skipped)
	}
	return made, nil
}

// isInside reports whether a path is a folder, or below it.
func isInside(path, folder string) bool {
	path, _ = filepath.Abs(path) // after an error, Rel fails too
	folder, _ = filepath.Abs(folder)
	relative, err := filepath.Rel(folder, path)
	return err == nil && filepath.IsLocal(relative)
}

// describeBackups returns the lines of otpd status about backups.
func describeBackups(daemons []daemon.DaemonStatus) (lines []string) {
	for _, d := range daemons {
		b := d.Backup
		if b == nil {
			continue
		}

		var where string
		if len(daemons) > 1 {
			where = " on " + d.Name
		}

		line := "last backup" + where
		if b.Last.IsZero() {
			line += ": none yet"
		} else {
			line += fmt.Sprintf(": %s ago, at %s", formatSeconds(b.Age), text(b.Last))
		}
		if b.Every > 0 {
			line += "; one is made every " + formatSeconds(b.Every)
		}
		if b.Failing {
			line += ", but the last attempt has failed: see the log"
		}
		lines = append(lines, line)

		if b.Upload != nil {
			lines = append(lines, "upload of backups"+where+": "+describeUpload(b.Upload))
		}
	}
	return lines
}

func describeUpload(u *daemon.UploadStatus) string {
	state := "up to date"
	switch {
	case u.Failing:
		state = "failing for " + formatSeconds(u.Waiting) + ", see the log"
	case u.Waiting > 0:
		state = "under way for " + formatSeconds(u.Waiting)
	}

	if u.Last.IsZero() && !u.Failing && u.Waiting == 0 {
		return "the bucket has no backup of this world yet"
	}
	if u.Last.IsZero() {
		return state
	}
	return state + "; the bucket's newest is from " + text(u.Last)
}

func formatSeconds(s float64) string { return when.Format(time.Duration(s) * time.Second) }
