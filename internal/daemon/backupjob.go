package daemon

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/otpd/otpd/internal/daemon/backup"
	"github.com/otpd/otpd/internal/sys/userfile"
)

// backupFolder is the default of backup_dir, in the data directory.
const backupFolder = "backups"

// BackupFolder returns the folder of the backups.
func (c *Config) BackupFolder() string {
	return cmp.Or(c.BackupDir, filepath.Join(c.Data, backupFolder))
}

// backedUp are the files and folders of the data directory that a new machine needs besides the database.
var backedUp = []string{acmeFolder, resetFile, devCertFile, productionFile}

// IsBackedUp reports whether a backup can have a file or folder of the data directory.
func IsBackedUp(name string) bool { return slices.Contains(backedUp, name) }

// BackupJob describes a backup of the world that has these settings. configFile may be empty. skipped names the files
// that cannot be read, without which a backup is still much better than none.
func BackupJob(cfg Config, configFile string) (job backup.Job, skipped error) {
	job = backup.Job{Database: cfg.DirectDatabase(), Dir: cfg.BackupFolder(), Files: map[string][]byte{}}
	job.GameDatabase = cfg.Database()
	job.Folder = cfg.BackupFolder()
	add := func(folder, name string, contents []byte, err error) {
		if err == nil {
			job.Files[path.Join(folder, name)] = contents
		} else if !errors.Is(err, fs.ErrNotExist) {
			skipped = errors.Join(skipped, err)
		}
	}

	// Root may run this, so it must not follow links that the game's user has made to other places.
	if data, err := os.OpenRoot(cfg.Data); err == nil {
		for _, top := range backedUp {
			_ = fs.WalkDir(data.FS(), top, func(name string, entry fs.DirEntry, err error) error { // it never fails
				if err != nil || entry.Type().IsRegular() {
					contents, err := data.ReadFile(name)
					add(backup.DataFolder, name, contents, err)
				}
				return nil
			})
		}
		_ = data.Close() // nothing was written
	}

	for _, file := range append([]string{configFile, cfg.Cert, cfg.Key}, strings.Split(cfg.Schema, ",")...) {
		if info, err := os.Stat(file); err == nil && !info.Mode().IsRegular() { // a pipe would hang
			skipped = errors.Join(skipped, fmt.Errorf("%s is no regular file", file))
			continue
		}

		name := filepath.Base(file)
		for job.Files[path.Join(backup.SettingsFolder, name)] != nil {
			name = "other-" + name
		}
		contents, err := userfile.Read(file, userfile.Schema) // the largest kind among these files
		add(backup.SettingsFolder, name, contents, err)
	}
	return job, skipped
}
