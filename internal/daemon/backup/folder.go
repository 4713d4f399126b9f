package backup

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

const extension = ".backup"

// ShortWorld returns the end of a world's id, which is random, and stands for the world in the names of backups.
func ShortWorld(id string) string { return id[max(0, len(id)-8):] }

// name returns the default name of a backup's file.
func (m Manifest) name() string {
	name := m.Time.UTC().Format("20060102-150405-") + ShortWorld(m.World)
	if m.Regular {
		name += "-auto"
	}
	return name + extension
}

// Entry is a backup in a folder.
type Entry struct {
	Path string `json:"path"`
	Manifest
}

// Folder has backups of a world, and perhaps other files. It is safe for concurrent use.
type Folder struct {
	Dir   string
	World string

	mu sync.Mutex
	// Guarded by mu.
	newest  time.Time     // as of the last look
	looking chan struct{} // closed when the look that is under way has ended; nil without one
}

// lookTime is how long Newest waits for the disk.
const lookTime = 200 * time.Millisecond

// Newest returns the time of the newest backup, or zero. If the folder is on a network disk that hangs, it returns what
// it knew before, so that a daemon's status and metrics go on.
func (f *Folder) Newest(now time.Time) time.Time {
	f.mu.Lock()
	if f.looking == nil {
		f.looking = make(chan struct{})
		go f.look(now)
	}
	looking := f.looking
	f.mu.Unlock()

	select {
	case <-looking:
	case <-time.After(lookTime):
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	return f.newest
}

func (f *Folder) look(now time.Time) {
	var newest time.Time
	if all, _ := f.List(now); len(all) > 0 { // a backup that cannot be read is not a good one
		newest = all[0].Time
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	f.newest = newest
	close(f.looking)
	f.looking = nil
}

// List returns the world's backups, the newest first, except for those that a wrong clock has dated in the future.
func (f *Folder) List(now time.Time) ([]Entry, error) {
	all, err := ListAll(f.Dir)
	return slices.DeleteFunc(all, func(e Entry) bool { return e.World != f.World || e.Time.After(now) }), err
}

// ListAll returns the backups of all worlds in a folder, the newest first. It leaves out those whose archive cannot be
// read.
func ListAll(dir string) (all []Entry, err error) {
	files, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}

	for _, file := range files {
		if !file.Type().IsRegular() || !strings.HasSuffix(file.Name(), extension) {
			continue
		}

		path := filepath.Join(dir, file.Name())
		if m, ok := readManifest(path); ok && m.World != "" {
			all = append(all, Entry{path, m})
		}
	}

	slices.SortFunc(all, func(a, b Entry) int { return b.Time.Compare(a.Time) })
	return all, err
}

func readManifest(path string) (Manifest, bool) {
	f, closeFile, err := Open(path)
	if err != nil {
		return Manifest{}, false
	}
	closeFile()
	return f.Manifest, true
}

// IsAutomatic reports whether a daemon has made the backup, and nobody has renamed it since.
func (e Entry) IsAutomatic() bool { return e.Regular && filepath.Base(e.Path) == e.name() }

// regular returns the backups that otpd may remove, the newest first.
func (f *Folder) regular(now time.Time) ([]Entry, error) {
	all, err := f.List(now)
	return slices.DeleteFunc(all, func(e Entry) bool { return !e.IsAutomatic() }), err
}

// Prune thins the regular backups out, so that at most keep are left.
func (f *Folder) Prune(now time.Time, keep int) error {
	regular, err := f.regular(now)
	if err != nil {
		return err
	}
	return Expendable(Surplus(regular, keep, Entry.made)).Remove(func(Entry) {})
}

// Before returns the regular backups that are older than a time. The newest may be among them.
func (f *Folder) Before(t time.Time) (Expendable, error) { return f.regular(t) }
