package restore

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/internal/daemon/backup"
	"github.com/otpd/otpd/internal/sys/disk"
)

// makeRoom removes regular backups if the restored SQLite file needs their room.
func (r *restorer) makeRoom(ctx context.Context) error {
	if r.Source.Postgres {
		return nil
	}

	going, err := r.inTheWay(ctx, r.Source.Size, r.Source.World, r.Source.path)
	if err != nil || len(going) == 0 {
		return err
	}

	// The other backups are all that is left if this one is damaged.
	if r.Source.SHA256 != "" {
		if err := r.Source.CopyDatabase(ctx, io.Discard); err != nil {
			return r.Source.blame(err)
		}
	}
	return going.Remove(func(e backup.Entry) { r.result.warn("%s", gaveWay(e)) })
}

func gaveWay(e backup.Entry) string {
	return "removed the regular backup " + e.Path + ", because the disk is short of room"
}

// helperFiles is the room in bytes that a restore needs besides the database, for its log and the backup's other files.
const helperFiles = 1 << 20

// inTheWay returns the regular backups that have to go so that size bytes fit into the data directory. It returns none
// if that would not help. world is used if the present database cannot say which world it has.
//
// A preview removes nothing, since its user may still choose one of these backups. It gets an error that names them.
func (j Job) inTheWay(ctx context.Context, size int64, world, spared string) (backup.Expendable, error) {
	space := disk.SpaceOf(j.Config.Data)
	lacking := size + helperFiles - space.Free
	if space.Total == 0 || lacking <= 0 {
		return nil, nil
	}

	if present, err := sqldb.Identify(ctx, j.Config.Database()); err == nil {
		world = present.ID.String()
	}
	folder := backup.Folder{Dir: j.Config.BackupFolder(), World: world}
	going, enough := folder.Expendable(time.Now(), j.Config.Data, spared).Covering(lacking)
	if !enough {
		return nil, nil
	}
	if !j.Preview {
		return going, nil
	}

	var names []string
	for _, e := range going {
		names = append(names, filepath.Base(e.Path))
	}
	return nil, fmt.Errorf("a preview needs %s, and %s has %s free: make room, or add --yes, which removes %s first",
		disk.Size(size+helperFiles), j.Config.Data, disk.Size(space.Free), strings.Join(names, ", "))
}
