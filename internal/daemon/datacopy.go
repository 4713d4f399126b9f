package daemon

import (
	"context"
	"database/sql"
	"errors"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"time"
)

// copyData copies the SQLite database of a data directory, and those of some files that exist, into a new folder there.
// The folder gets its name, which is returned, only when it is complete.
func copyData(ctx context.Context, data string, files []string) (string, error) {
	partial := filepath.Join(data, "copy.partial")
	if err := os.RemoveAll(partial); err != nil {
		return "", err
	}
	if err := os.Mkdir(partial, 0o700); err != nil {
		return "", err
	}
	defer os.RemoveAll(partial)

	if err := copySQLite(ctx, filepath.Join(data, DatabaseFile), filepath.Join(partial, DatabaseFile)); err != nil {
		return "", err
	}
	for _, name := range files {
		err := copyDataFile(filepath.Join(data, name), filepath.Join(partial, name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
	}

	dir := filepath.Join(data, "before-dev-"+time.Now().UTC().Format("20060102-150405.000"))
	if err := os.Rename(partial, dir); err != nil {
		return "", err
	}
	syncFolder(dir)
	syncFolder(data)
	return dir, nil
}

// copySQLite includes the changes that are still in the write-ahead log.
func copySQLite(ctx context.Context, from, to string) error {
	file := url.URL{Path: from}
	db, err := sql.Open("sqlite", "file:"+file.EscapedPath()+"?mode=ro&_pragma=busy_timeout(5000)")
	if err != nil {
		return err
	}
	defer db.Close()

	return createSynced(to, func(io.Writer) error {
		_, err := db.ExecContext(ctx, "VACUUM INTO ?", to)
		return err
	})
}

func copyDataFile(from, to string) error {
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer source.Close()

	return createSynced(to, func(w io.Writer) error {
		_, err := io.Copy(w, source)
		return err
	})
}

// createSynced creates a file that only this user can read, calls fill, and waits until the file is on disk.
func createSynced(path string, fill func(io.Writer) error) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()

	if err := fill(f); err != nil {
		return err
	}
	return f.Sync()
}

// syncFolder makes the names in a folder survive a power cut.
func syncFolder(path string) {
	if f, err := os.Open(path); err == nil {
		_ = f.Sync() // not all systems can
		_ = f.Close()
	}
}
