package daemon

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/internal/daemon/backup"
	"github.com/otpd/otpd/internal/sys/disk"
	"github.com/otpd/otpd/internal/sys/sleep"
)

const (
	// roomLookEvery is how often a daemon looks at the free space. The disk's reserve has to last that long.
	roomLookEvery = 250 * time.Millisecond
	// expireTime is how long the database and the other daemons have for one round of expiry.
	expireTime = 5 * time.Minute
)

// keepRoom removes regular backups when their disk fills up, since the database may be on it.
func (d *Daemon) keepRoom(ctx context.Context) {
	for pause := roomLookEvery; sleep.For(ctx, pause); {
		pause = d.makeRoom(d.backups.folder)
	}
}

// makeRoom removes regular backups if their disk is short of room, and returns when to look again.
func (d *Daemon) makeRoom(folder *backup.Folder) time.Duration {
	lacking := disk.SpaceOf(folder.Dir).Lacks(0)
	if lacking == 0 {
		return roomLookEvery
	}

	going, _ := folder.Expendable(d.director.Now(), folder.Dir, "").Covering(lacking)
	if err := going.Remove(d.logGaveWay); err != nil {
		d.log.Warn("cannot remove an old backup", "err", err)
		return backupLookEvery
	}
	return time.Second // the file system may need a moment to report the new room
}

// makeRoomToStart is for a disk that has filled up while no daemon ran. It is called once the start has admitted its
// database, because a refused one may need any of the backups.
func (d *Daemon) makeRoomToStart() {
	world := lastProduction(d.cfg.Data).World
	if d.isProduction() && d.cfg.BackupEvery > 0 && !world.IsZero() {
		d.makeRoom(&backup.Folder{Dir: d.cfg.BackupFolder(), World: world.String()})
	}
}

// explainFullDisk adds the likely cause to the error of a start, for which SQLite only says "disk I/O error".
func (d *Daemon) explainFullDisk(err error) error {
	if !errors.Is(err, database.ErrUnavailable) || d.cfg.DB != "" || !disk.SpaceOf(d.cfg.Data).IsFull() {
		return err
	}
	return fmt.Errorf("the disk of %s is full: make room on it: %w", d.cfg.Data, err)
}

func (d *Daemon) logGaveWay(e backup.Entry) {
	d.log.Warn("removed a regular backup, because the disk is short of room", "file", e.Path)
}

// keepExpiring removes the copies of the world that nothing else would replace. They have deleted players' data.
func (d *Daemon) keepExpiring(ctx context.Context) {
	// The first rounds come quickly, since the other daemons and the database may not have answered yet.
	for pause := time.Second; sleep.For(ctx, pause); pause = min(time.Hour, 4*pause) {
		if err := d.expire(ctx, d.director.Now()); err != nil && ctx.Err() == nil {
			d.log.Warn("cannot look for expired copies of the world, or remove them", "err", err)
		}
	}
}

func (d *Daemon) expire(ctx context.Context, now time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, expireTime)
	defer cancel()

	backup.RemoveAbandoned(d.cfg.Data) // a download of a restore
	removed, err := backup.ExpireFolders(d.cfg.Data, now)
	switch {
	case d.follows():
		err = errors.Join(err, d.expireFormerLeadersBackups(ctx, now))
	case d.cfg.DB != "":
		dropped, failed := backup.ExpireDatabases(ctx, d.cfg.DirectDatabase(), now)
		removed = append(removed, dropped...)
		err = errors.Join(err, failed)
	}

	for _, name := range removed {
		d.log.Info("removed what a restore had replaced, because it has expired", "name", name)
	}
	return err
}

// expireFormerLeadersBackups removes the old regular backups of a daemon that no longer makes any. They stay unless
// another daemon has a newer backup, which also spares a folder that the daemons share.
func (d *Daemon) expireFormerLeadersBackups(ctx context.Context, now time.Time) error {
	if d.cfg.BackupEvery == 0 {
		return nil
	}

	// The product is a float, since it may be too large for a Duration.
	life := max(backup.Life.Seconds(), float64(d.cfg.backupKeep())*d.cfg.BackupEvery.Seconds())
	expired, err := d.backups.folder.Before(time.Unix(now.Unix()-int64(life), 0))
	if err != nil || len(expired) == 0 {
		return err
	}

	own, err := d.backups.folder.List(now)
	if err != nil || len(own) == 0 {
		return err
	}
	hasNewer := func(other DaemonStatus) bool { return other.Backup != nil && other.Backup.Last.After(own[0].Time) }
	if !slices.ContainsFunc(d.daemonsStatus(ctx).Daemons, hasNewer) {
		return nil
	}

	return expired.Remove(func(e backup.Entry) {
		d.log.Info("removed an expired backup from the time when this daemon led the cluster", "file", e.Path)
	})
}
