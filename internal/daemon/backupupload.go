package daemon

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/internal/daemon/backup"
	"github.com/otpd/otpd/internal/daemon/backup/bucket"
	"github.com/otpd/otpd/internal/sys/backoff"
	"github.com/otpd/otpd/internal/sys/sleep"
)

// maxUploadPause is the longest time between two attempts to reach the bucket.
const maxUploadPause = 15 * time.Minute

// UploadStatus says how far the bucket of backup_to is behind a daemon's folder.
type UploadStatus struct {
	Last time.Time `json:"last,omitzero"` // of the world's newest backup in the bucket, as far as the daemon knows
	// Waiting is the time for which the daemon has been trying to bring the bucket up to date, or 0.
	Waiting float64 `json:"waiting_seconds"`
	Failing bool    `json:"failing,omitempty"` // the last attempt has failed, and the log says why
}

// uploads copies the folder's backups to the bucket. What is left to do follows from a comparison of the two, so a
// restart forgets nothing.
type uploads struct {
	wake chan struct{} // has a value after a backup was made

	waitingSince atomic.Pointer[time.Time] // nil while the bucket is up to date
	newest       atomic.Pointer[time.Time]
	failures     atomic.Uint64
	inARow       atomic.Int64 // failures since the last success
}

func (u *uploads) lookNow() {
	select {
	case u.wake <- struct{}{}:
	default:
	}
}

func (u *uploads) waited(now time.Time) time.Duration {
	if since := u.waitingSince.Load(); since != nil {
		return max(0, now.Sub(*since))
	}
	return 0
}

// checkBucket leaves the environment alone: without credentials the uploads fail, but the game runs.
func (c *Config) checkBucket() (key string, err error) {
	if c.BackupTo == "" {
		return "", nil
	}

	if _, err := bucket.ParseLocation(c.BackupTo); err != nil {
		return "backup_to", err
	}
	if _, err := bucket.ParsePublicKey(c.BackupKey); err != nil {
		return "backup_public_key", err
	}
	return "", nil
}

// ValidateBucket is the part of Validate for backup_to and its key.
func (c *Config) ValidateBucket() error {
	if key, err := c.checkBucket(); err != nil {
		return &settingError{key, err}
	}
	return nil
}

// Bucket returns the bucket of backup_to, and the key for its backups. It sends no request.
func (c *Config) Bucket() (*bucket.Bucket, bucket.PublicKey, error) {
	key, err := bucket.ParsePublicKey(c.BackupKey)
	if err != nil {
		return nil, key, &settingError{"backup_public_key", err}
	}
	location, err := bucket.ParseLocation(c.BackupTo)
	if err != nil {
		return nil, key, &settingError{"backup_to", err}
	}

	b, err := bucket.Open(location)
	return b, key, err
}

// CheckBucket returns an error if backup_to is set, and its bucket cannot be listed. It changes nothing.
func CheckBucket(ctx context.Context, cfg Config) error {
	if cfg.BackupTo == "" {
		return nil
	}

	b, _, err := cfg.Bucket()
	if err != nil {
		return err
	}
	_, err = b.List(ctx)
	return err
}

// keepUploading compares the bucket with the folder at the start, and whenever the folder has changed.
func (d *Daemon) keepUploading(ctx context.Context) {
	u, look := &d.backups.uploads, d.cfg.backupLook()
	pauses := backoff.Doubling{First: look, Max: min(maxUploadPause, 30*look)}

	var compared []backup.Entry // the folder at the last success
	for upToDate := false; ; {
		now, pause := d.director.Now(), look
		local, err := d.backups.folder.List(now)
		if err == nil && (!upToDate || !slices.EqualFunc(local, compared, sameBackup)) {
			u.waitingSince.CompareAndSwap(nil, &now)

			// A stop must not wait for the library, which takes up to a minute to cancel an upload.
			_, err = sleep.Call(ctx, func() (any, error) { return nil, d.upload(ctx, local, now) })
		}
		if ctx.Err() != nil {
			return
		}

		upToDate, compared = err == nil, local
		if upToDate {
			u.waitingSince.Store(nil)
			u.inARow.Store(0)
		} else {
			u.waitingSince.CompareAndSwap(nil, &now)
			u.failures.Add(1)
			pause = pauses.After(int(u.inARow.Add(1)))
			d.log.Error("backups cannot be uploaded", "to", d.cfg.BackupTo, "retry", pause, "err", err)
		}

		select {
		case <-time.After(pause):
		case <-u.wake:
		case <-ctx.Done():
			return
		}
	}
}

func sameBackup(a, b backup.Entry) bool { return a.Path == b.Path && a.SHA256 == b.SHA256 }

// upload brings the bucket up to date with the backups of the folder.
func (d *Daemon) upload(ctx context.Context, local []backup.Entry, now time.Time) error {
	b, key, err := d.cfg.Bucket()
	if err != nil {
		return err
	}

	mirror := bucket.Mirror{Bucket: b, Key: key, World: d.backups.folder.World, Keep: d.cfg.backupKeep(), Now: now}
	mirror.Uploaded = func(o bucket.Object) { d.log.Info("backup uploaded", "to", b.URL(o), "bytes", o.Size) }
	stored, err := mirror.Update(ctx, local)
	if len(stored) > 0 {
		d.backups.uploads.newest.Store(&stored[0].Time)
	}
	if err != nil || d.backupInterval() == 0 {
		return err
	}

	// Credentials that may not delete are a protection, and no failure.
	if err := mirror.Prune(ctx, stored); err != nil && !errors.Is(err, context.Canceled) {
		d.log.Warn("cannot remove an old backup from the bucket", "err", err)
	}
	return nil
}

// uploadStatus returns nil if this daemon uploads nothing.
func (d *Daemon) uploadStatus(now time.Time) *UploadStatus {
	if d.cfg.BackupTo == "" || d.inDevelopment() {
		return nil
	}

	u := &d.backups.uploads
	s := &UploadStatus{Waiting: u.waited(now).Seconds(), Failing: u.inARow.Load() > 0}
	if newest := u.newest.Load(); newest != nil {
		s.Last = *newest
	}
	return s
}
