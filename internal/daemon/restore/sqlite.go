package restore

import (
	"context"
	"fmt"
	"os"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/backup"
	"github.com/otpd/otpd/internal/sys/disk"
)

// sqlite is the engine whose database is one of the staged files.
type sqlite struct{ *restorer }

func (s sqlite) examine(ctx context.Context) (sqldb.World, error) {
	// First, because on a full disk a sound database looks damaged.
	if space := disk.SpaceOf(s.dir.path); space.Total > 0 && space.Free < s.Source.Size {
		return sqldb.World{}, fmt.Errorf("restoring needs %s beside it, and %s has %s free",
			disk.Size(s.Source.Size), s.dir.path, disk.Size(space.Free))
	}
	if target, err := os.Readlink(s.dir.file(daemon.DatabaseFile)); err == nil {
		s.result.warn("%s is a link to %s, which stays as it is: the restored file takes the link's place",
			daemon.DatabaseFile, target)
	}

	if err := s.refuseOtherUsers(); err != nil {
		return sqldb.World{}, err
	}

	world, err := sqldb.Identify(ctx, s.Config.Database())
	if err != nil || s.AccountsFromBackup {
		return world, s.explainUnreadable(err)
	}

	// SQLite may read a damaged table without an error, and the accounts that it missed would count as deleted.
	err = backup.CheckSQLiteTables(ctx, s.dir.file(daemon.DatabaseFile), sqldb.AccessTables())
	return world, s.explainUnreadable(err)
}

// refuseOtherUsers keeps a restore from exchanging the file under another program. Litestream would go on with the
// old file and the new one's log, which could ruin its replica.
func (s sqlite) refuseOtherUsers() error {
	path := s.dir.file(daemon.DatabaseFile)
	if !s.Preview && (isOpenElsewhere(path) || isOpenElsewhere(path+"-shm")) {
		return fmt.Errorf("another program, such as Litestream or sqlite3, has %s open: stop it first", path)
	}
	return nil
}

func (s sqlite) unpack(ctx context.Context) (address string, err error) {
	path := s.dir.staged(daemon.DatabaseFile)
	if s.Source.hasLog {
		err = backup.CopySQLite(ctx, s.Source.path, path)
	} else {
		err = disk.Create(path, func(f *os.File) error { return s.Source.CopyDatabase(ctx, f) })
	}
	if err != nil {
		return "", err
	}
	return "sqlite:" + path, backup.CheckSQLite(ctx, path)
}

func (s sqlite) exchange(context.Context) error { return s.exchangeFiles() }

func (sqlite) close() {}
