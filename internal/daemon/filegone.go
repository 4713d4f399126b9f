package daemon

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/internal/sys/sleep"
)

// errFileGone says that the database takes no writes, because they would go to a file that ends with the process.
var errFileGone = errors.New(DatabaseFile + " or its -wal was deleted, moved or replaced under the running daemon: " +
	"put it back, or stop the daemon and restore the copy that the log names")

// watchDatabaseFile sets fileGone until ctx ends. Ready does not look itself, because a disk may hang.
func (d *Daemon) watchDatabaseFile(ctx context.Context) error {
	rescued := ""
	for running := true; running; {
		running = sleep.For(ctx, healthLookEvery) // the last look is at the stop

		gone := d.backend.CheckFiles() != nil
		switch wasGone := d.fileGone.Swap(gone); {
		case gone && !wasGone:
			rescued = d.rescueDatabase()
		case !gone && rescued != "":
			_ = os.Remove(rescued) // it is outdated by the next commit
			rescued = ""
		}
	}
	return nil
}

// rescuedFiles is the pattern for the copies that rescueDatabase makes.
const rescuedFiles = "rescued-*.db"

// rescuedCopy returns the path of a rescued copy that has the last commit of a data directory, or "".
func rescuedCopy(ctx context.Context, data string) string {
	seen := lastProduction(data).Sighting
	names, _ := fs.Glob(os.DirFS(data), rescuedFiles) // the pattern is valid

	for _, name := range names {
		path := filepath.Join(data, name)
		if found, err := sqldb.ReadLineage(ctx, "sqlite:"+path); err == nil && found.Has(seen) {
			return path
		}
	}
	return ""
}

// rescueDatabase copies the open database, whose file may have been deleted. It returns the copy's path, or "".
func (d *Daemon) rescueDatabase() string {
	f, err := os.CreateTemp(d.cfg.Data, rescuedFiles)
	if err != nil {
		d.log.Error("the database's file is gone, and no copy can be saved", "err", err)
		return ""
	}
	defer f.Close()

	err = d.backend.Rescue(context.Background(), f.Name())
	if err == nil {
		err = f.Sync()
	}
	if err != nil {
		_ = os.Remove(f.Name()) // it is incomplete
		d.log.Error("the database's file is gone, and no copy can be saved", "err", err)
		return ""
	}

	d.log.Error("the database's file is gone, so nothing more is stored: put it back, "+
		"or stop the daemon and run otpd restore with this copy", "copy", f.Name())
	return f.Name()
}
