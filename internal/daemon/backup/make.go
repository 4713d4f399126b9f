package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/internal/sys/disk"
	"github.com/otpd/otpd/internal/sys/version"
)

// stepSize is how many bytes are written before they are flushed. The commits of a daemon wait for the same disk.
const stepSize = 2 << 20

// Job is a backup that is to be made.
type Job struct {
	Database string            // a postgres:// URL, or sqlite:PATH
	Files    map[string][]byte // for the archive
	Dir      string            // for the backup; it is created if necessary
	Name     string            // of the file; empty: the time and the world
	Time     time.Time
	Regular  bool

	// GameDatabase is the game's own address of Database, which differs behind a pooler. It may be empty.
	GameDatabase string

	// If GaveWay is set, regular backups in Folder are removed when this one needs their room. It is told of each.
	Folder  string
	GaveWay func(Entry)

	space func(dir string) disk.Space // nil: disk.SpaceOf
}

// Run makes and checks the backup. It replaces no file, and leaves none after an error.
func (j Job) Run(ctx context.Context) (Entry, error) {
	if j.space == nil {
		j.space = disk.SpaceOf
	}

	made, err := j.run(ctx)
	path, isFile := strings.CutPrefix(j.Database, "sqlite:")
	if err != nil && isFile && j.space(filepath.Dir(path)).IsFull() { // SQLite only says "disk I/O error"
		err = fmt.Errorf("the disk of %s is full: %w", path, err)
	}
	return made, err
}

func (j Job) run(ctx context.Context) (Entry, error) {
	if err := CheckSame(ctx, j.GameDatabase, j.Database); err != nil {
		return Entry{}, err
	}
	world, err := sqldb.Identify(ctx, j.Database)
	if err != nil {
		return Entry{}, err
	}
	f := &File{Files: j.Files, Manifest: Manifest{
		Format: format, Release: version.Number, World: world.ID.String(), Time: j.Time.UTC(), Regular: j.Regular,
	}}
	if _, err := j.freePath(f.Manifest); err != nil {
		return Entry{}, err
	}

	partial, cleanUp, err := BeginPartial(j.Dir)
	if err != nil {
		return Entry{}, err
	}
	defer cleanUp()

	if err := disk.Create(partial, func(out *os.File) error { return j.write(ctx, f, out) }); err != nil {
		return Entry{}, err
	}

	path, err := j.freePath(f.Manifest)
	if err != nil {
		return Entry{}, err
	}
	if err := os.Rename(partial, path); err != nil {
		return Entry{}, err
	}
	disk.SyncDir(j.Dir)
	return Entry{path, f.Manifest}, nil
}

// freePath returns the path for the backup, or an error if a file has the name that was asked for.
func (j Job) freePath(m Manifest) (string, error) {
	if j.Name == "" {
		path := filepath.Join(j.Dir, m.name())
		for n := 2; disk.Exists(path); n++ {
			path = filepath.Join(j.Dir, fmt.Sprintf("%s_%d%s", strings.TrimSuffix(m.name(), extension), n, extension))
		}
		return path, nil
	}

	path := filepath.Join(j.Dir, j.Name)
	if disk.Exists(path) {
		return "", fmt.Errorf("%s: %w, and a backup replaces none", path, fs.ErrExist)
	}
	return path, nil
}

func (j Job) write(ctx context.Context, f *File, out *os.File) (err error) {
	paced := &pacedFile{file: out, fits: func(size int64) error { return j.makeRoom(f.World, size) }}

	if path, isFile := strings.CutPrefix(j.Database, "sqlite:"); isFile {
		err = backUpSQLite(ctx, path, paced)
	} else {
		err = backUpPostgres(ctx, j.Database, paced)
	}
	if err != nil {
		return err
	}

	f.contents = out
	if f.Size, err = out.Seek(0, io.SeekEnd); err != nil {
		return err
	}
	if f.SHA256, err = checksum(ctx, f.Database()); err != nil {
		return err
	}
	if err := f.writeArchive(paced); err != nil {
		return err
	}

	size, err := out.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	_, err = Read(out, size)
	return err
}

// pacedFile is a file that is written in steps, and only while its disk has room.
type pacedFile struct {
	file *os.File
	fits func(size int64) error

	credit int   // bytes that Write takes before the next step
	err    error // of Write
}

// step waits until all is on disk, and checks that there is room for the bytes that are still to come.
func (p *pacedFile) step(left int64) error {
	if err := p.file.Sync(); err != nil {
		return err
	}
	return p.fits(left)
}

func (p *pacedFile) Write(b []byte) (n int, _ error) {
	if p.credit < len(b) {
		p.credit = max(stepSize, len(b))
		p.err = p.step(int64(len(b)))
	}
	if p.err == nil {
		n, p.err = p.file.Write(b)
		p.credit -= n
	}
	return n, p.err
}

// A backup is written in a hidden folder of its own, which its writer keeps locked. So the next backup can tell the
// remains of a killed one from one that is under way.
const (
	partialFolders = ".otpd-backup-*.partial"
	partialName    = "partial"
)

// BeginPartial returns the path under which a backup is written, and removes what killed ones have left.
func BeginPartial(dir string) (path string, cleanUp func(), err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", nil, cannotWrite(dir, err)
	}

	RemoveAbandoned(dir)

	folder, err := os.MkdirTemp(dir, partialFolders)
	if err != nil {
		return "", nil, cannotWrite(dir, err)
	}
	unlock, err := disk.Lock(folder)
	if err != nil { // the file system has no locks, so nobody else gets this one either
		unlock = func() error { return nil }
	}

	path = filepath.Join(folder, partialName)
	return path, func() { removePartial(path, unlock) }, nil
}

// RemoveAbandoned removes what killed backups and downloads have left in a directory.
func RemoveAbandoned(dir string) {
	all, _ := fs.Glob(os.DirFS(dir), partialFolders+"/"+partialName) // the pattern is valid
	for _, partial := range all {
		path := filepath.Join(dir, partial)
		if unlock, err := disk.Lock(filepath.Dir(path)); err == nil {
			removePartial(path, unlock)
		}
	}
}

// cannotWrite explains an error of the folder for backups.
func cannotWrite(dir string, err error) error {
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		err = failed.Err // its path is a temporary one
	}

	var advice string
	switch {
	case errors.Is(err, syscall.EROFS):
		advice = "; under systemd, add the folder to ReadWritePaths in the unit"
	case errors.Is(err, fs.ErrPermission):
		advice = "; use chown to give the folder to the user who runs the game"
	}
	return fmt.Errorf("cannot write to %s: %w%s", dir, err, advice)
}

// removePartial ignores errors, since the next backup tries again.
func removePartial(path string, unlock func() error) {
	_ = os.Remove(path)
	_ = unlock()
	_ = os.Remove(filepath.Dir(path))
}
