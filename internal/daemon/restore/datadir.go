package restore

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/backup"
	"github.com/otpd/otpd/internal/sys/disk"
)

// Several files cannot be exchanged in one step. So the new ones are staged in a folder, whose name says how far the
// restore has come:
//
//	restore.partial      It has the new files in new/. Nothing else has changed, and the next restore removes it.
//	restoring            The present files move into it, and the new ones out. No daemon starts until that is done.
//	replaced-until-TIME  It has what was replaced, until a daemon removes it at that time.
const (
	stagingFolder = "restore.partial"
	newFolder     = "new"

	// settingsFolder gets the backup's configuration file. No daemon reads it there.
	settingsFolder = "settings-of-backup"
)

// dataDir is a locked data directory.
type dataDir struct {
	path   string
	rename func(from, to string) error
}

func (d dataDir) file(names ...string) string { return filepath.Join(d.path, filepath.Join(names...)) }

func (d dataDir) staged(name string) string { return d.file(stagingFolder, newFolder, name) }

func (d dataDir) interrupted() bool { return disk.Exists(d.file(daemon.RestoringFolder)) }

func (d dataDir) beginStaging() error {
	if err := os.RemoveAll(d.file(stagingFolder)); err != nil {
		return err
	}
	return os.MkdirAll(d.staged(""), 0o700)
}

func (d dataDir) dropStaging() {
	_ = os.RemoveAll(d.file(stagingFolder)) // the next restore tries again
}

// stageFiles stages a backup's keys and certificates, and returns where its settings will be, if it has any. Those of
// the same world are newer than the backup's, and stay.
func (d dataDir) stageFiles(files map[string][]byte, sameWorld bool) (settings string, err error) {
	for name, contents := range files {
		folder, name, _ := strings.Cut(name, "/")
		top, _, _ := strings.Cut(name, "/")

		switch {
		case folder == backup.SettingsFolder:
			settings = d.file(settingsFolder)
			name = filepath.Join(settingsFolder, name)
		case !daemon.IsBackedUp(top), sameWorld && disk.Exists(d.file(top)):
			continue
		}

		path := d.staged(name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return "", err
		}
		if err := disk.CreateFrom(path, bytes.NewReader(contents)); err != nil {
			return "", err
		}
	}
	return settings, nil
}

// exchange puts the staged files in their places. It returns the folder with those that they replace, if there are any.
func (d dataDir) exchange() (kept string, err error) {
	disk.SyncDir(d.staged(""))
	disk.SyncDir(d.file(stagingFolder))
	if err := d.move(d.file(stagingFolder), d.file(daemon.RestoringFolder)); err != nil {
		return "", err
	}
	return d.finish()
}

// finish does what is left of an exchange.
func (d dataDir) finish() (kept string, err error) {
	folder := d.file(daemon.RestoringFolder)
	arriving, err := os.ReadDir(filepath.Join(folder, newFolder))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}

	leaving := daemon.MemoryFiles()
	for _, entry := range arriving {
		leaving = append(leaving, entry.Name())
		if entry.Name() == daemon.DatabaseFile { // SQLite would apply the old log to the new file
			leaving = append(leaving, entry.Name()+"-wal", entry.Name()+"-shm", entry.Name()+"-journal")
		}
	}
	for _, name := range leaving {
		if err := d.setAside(name); err != nil {
			return "", err
		}
	}

	for _, entry := range arriving {
		if err := d.move(filepath.Join(folder, newFolder, entry.Name()), d.file(entry.Name())); err != nil {
			return "", err
		}
	}

	// Remove fails for a folder that has files.
	_ = os.Remove(filepath.Join(folder, newFolder))
	if os.Remove(folder) == nil {
		disk.SyncDir(d.path)
		return "", nil
	}
	kept = d.file(backup.ReplacedFolder(time.Now()))
	return kept, d.move(folder, kept)
}

// setAside moves a present file away, if it exists. Another program may have made it anew after an interruption, so it
// never replaces the one that was set aside before.
func (d dataDir) setAside(name string) error {
	if !disk.Exists(d.file(name)) {
		return nil
	}

	to := d.file(daemon.RestoringFolder, name)
	for disk.Exists(to) {
		to += ".later"
	}
	return d.move(d.file(name), to)
}

// move renames a file, so that a power cut keeps the order of the steps.
func (d dataDir) move(from, to string) error {
	if err := d.rename(from, to); err != nil {
		return err
	}

	disk.SyncDir(filepath.Dir(to))
	disk.SyncDir(filepath.Dir(from))
	return nil
}

// exchangeFiles puts the staged files into the data directory.
func (r *restorer) exchangeFiles() error {
	kept, err := r.dir.exchange()
	r.keep(kept)
	return err
}

func (r *restorer) keep(place string) {
	if place != "" {
		r.result.Kept = append(r.result.Kept, place)
	}
}
