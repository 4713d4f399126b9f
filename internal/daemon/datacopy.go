package daemon

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/otpd/otpd/internal/daemon/backup"
	"github.com/otpd/otpd/internal/sys/disk"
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

	if err := copyDataInto(ctx, data, partial, files); err != nil {
		return "", err
	}

	dir := filepath.Join(data, "before-dev-"+time.Now().UTC().Format("20060102-150405.000"))
	if err := os.Rename(partial, dir); err != nil {
		return "", err
	}
	disk.SyncDir(dir)
	disk.SyncDir(data)
	return dir, nil
}

// copyDataInto copies the SQLite database of a data directory, and those of some files that exist, into a folder.
func copyDataInto(ctx context.Context, data, folder string, files []string) error {
	err := backup.CopySQLite(ctx, filepath.Join(data, DatabaseFile), filepath.Join(folder, DatabaseFile))
	if err != nil {
		return err
	}

	for _, name := range files {
		err := copyDataFile(filepath.Join(data, name), filepath.Join(folder, name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

func copyDataFile(from, to string) error {
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer source.Close()

	return disk.CreateFrom(to, source)
}
