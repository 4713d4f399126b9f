package daemon

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/otpd/otpd/internal/daemon/backup"
	"github.com/otpd/otpd/internal/sys/backoff"
	"github.com/otpd/otpd/internal/sys/sleep"
)

const (
	defaultBackupKeep = 7
	// backupLookEvery is how often a daemon looks whether a backup is due. So the first does not slow down its start.
	backupLookEvery = time.Minute
)

// BackupStatus describes the backups of a daemon's world in its folder.
type BackupStatus struct {
	Every float64   `json:"every_seconds"` // 0: this daemon makes none
	Last  time.Time `json:"last,omitzero"` // of the last good one
	// Age is that of the last good one. Without any, it is the time for which the daemon has been waiting for one.
	Age     float64 `json:"age_seconds"`
	Failing bool    `json:"failing,omitempty"` // the last attempt has failed, and the log says why

	Upload *UploadStatus `json:"upload,omitempty"` // nil without backup_to
}

// backups makes the regular backups. The files in the folder are its only lasting state.
type backups struct {
	folder   *backup.Folder
	since    atomic.Pointer[time.Time] // the start, or when this daemon last found that another one makes them
	failures atomic.Uint64
	inARow   atomic.Int64 // failures since the last success

	uploads uploads
}

// prepareBackups is called when the world is known, and before anybody can ask for the status.
func (d *Daemon) prepareBackups() {
	now := d.director.Now()
	d.backups.folder = &backup.Folder{Dir: d.cfg.BackupFolder(), World: d.worldID.String()}
	d.backups.since.Store(&now)
	d.backups.uploads.wake = make(chan struct{}, 1)
}

func (c *Config) checkBackups() (key string, err error) {
	switch {
	case c.BackupEvery != 0 && c.BackupEvery < time.Second:
		return "backup_every", fmt.Errorf("%v is too short: use a time such as 1d, or 0 for none", c.BackupEvery)
	case c.BackupKeep < 0:
		return "backup_keep", fmt.Errorf("%d is negative", c.BackupKeep)
	}
	return c.checkBucket()
}

func (c *Config) backupKeep() int { return cmp.Or(c.BackupKeep, defaultBackupKeep) }

// backupLook returns how often a daemon looks whether its backups need any work.
func (c *Config) backupLook() time.Duration {
	if c.BackupEvery == 0 {
		return backupLookEvery
	}
	return min(backupLookEvery, c.BackupEvery/2)
}

// inDevelopment reports whether dev mode runs on data of its own, which needs no backups.
func (d *Daemon) inDevelopment() bool { return d.cfg.Dev && d.guard != handsOff }

// follows reports whether this daemon is in a cluster that it does not lead.
func (d *Daemon) follows() bool { return d.cluster != nil && d.node.Leads() == 0 }

// backupInterval returns the time between this daemon's backups, or 0 if it makes none at the moment.
func (d *Daemon) backupInterval() time.Duration {
	if d.inDevelopment() || d.follows() {
		return 0
	}
	return d.cfg.BackupEvery
}

// keepBackups makes, uploads and removes backups until ctx ends. No failure of these stops the daemon, and none of
// them waits for another.
func (d *Daemon) keepBackups(ctx context.Context) error {
	var tasks sync.WaitGroup
	if !d.inDevelopment() {
		tasks.Go(func() { d.keepExpiring(ctx) })
		if d.cfg.BackupEvery > 0 {
			tasks.Go(func() { d.keepMakingBackups(ctx) })
			tasks.Go(func() { d.keepRoom(ctx) })
		}
		if d.cfg.BackupTo != "" {
			tasks.Go(func() { d.keepUploading(ctx) })
		}
	} else if d.cfg.BackupTo != "" {
		d.log.Warn("backup_to: dev mode makes and uploads no regular backups: use production's settings for them")
	}

	<-ctx.Done()
	tasks.Wait()
	return nil
}

func (d *Daemon) keepMakingBackups(ctx context.Context) {
	look := d.cfg.backupLook()
	pauses := backoff.Doubling{First: look, Max: min(d.cfg.BackupEvery, time.Hour)}

	for retry := (time.Time{}); sleep.For(ctx, look); {
		now := d.director.Now()
		if d.backupInterval() == 0 {
			d.backups.since.Store(&now)
			continue
		}
		if now.Before(retry) {
			continue
		}

		err := d.backUpIfDue(ctx, now)
		if err == nil || ctx.Err() != nil {
			d.backups.inARow.Store(0)
			continue
		}

		d.backups.failures.Add(1)
		pause := pauses.After(int(d.backups.inARow.Add(1)))
		retry = d.director.Now().Add(pause)
		d.log.Error("no backup was made", "dir", d.cfg.BackupFolder(), "retry", pause, "err", err)
	}
}

// backUpIfDue makes a backup unless the present interval has a regular one.
func (d *Daemon) backUpIfDue(ctx context.Context, now time.Time) error {
	earlier, err := d.backups.folder.List(now)
	if err != nil {
		return err
	}
	began := now.Truncate(d.cfg.BackupEvery)
	if slices.ContainsFunc(earlier, func(e backup.Entry) bool { return e.Regular && !e.Time.Before(began) }) {
		return nil
	}

	job, skipped := BackupJob(d.cfg, d.game.ConfigFile)
	job.Time, job.Regular = now, true
	job.GaveWay = d.logGaveWay
	if skipped != nil {
		d.log.Warn("the backup lacks files that cannot be read", "err", skipped)
	}

	made, err := job.Run(ctx)
	if err == nil {
		d.log.Info("backup made", "file", made.Path, "bytes", made.Size,
			"took", d.director.Now().Sub(now).Round(time.Millisecond))
		d.backups.uploads.lookNow()
	}

	// Such a start may lack the settings of production, whose backup_keep may be higher.
	if d.guard == handsOff {
		return err
	}

	// Also after a failure, so that a lower backup_keep makes room for the next attempt.
	if err := d.backups.folder.Prune(now, d.cfg.backupKeep()); err != nil {
		d.log.Warn("cannot remove an old backup", "err", err)
	}
	return err
}

// backupStatus returns nil if this daemon neither makes backups nor has any.
func (d *Daemon) backupStatus() *BackupStatus {
	now := d.director.Now()
	s := &BackupStatus{Every: d.backupInterval().Seconds(), Last: d.backups.folder.Newest(now)}
	s.Upload = d.uploadStatus(now)
	if s.Every == 0 && s.Last.IsZero() && (s.Upload == nil || !s.Upload.Failing) {
		return nil
	}

	s.Failing = s.Every > 0 && d.backups.inARow.Load() > 0
	s.Age = max(0, now.Sub(cmp.Or(s.Last, *d.backups.since.Load())).Seconds())
	return s
}

func (h health) collectBackups(ch chan<- prometheus.Metric) {
	emit := func(name, help string, kind prometheus.ValueType, v float64) {
		ch <- prometheus.MustNewConstMetric(describe(name, help, nil), kind, v)
	}

	emit("backup_failures_total", "Regular backups that have failed.",
		prometheus.CounterValue, float64(h.d.backups.failures.Load()))
	emit("backup_upload_failures_total", "Attempts to bring the bucket of backup_to up to date that have failed.",
		prometheus.CounterValue, float64(h.d.backups.uploads.failures.Load()))
	emit("backup_upload_wait_seconds", "How long backups have been waiting for the bucket of backup_to; 0 if none is.",
		prometheus.GaugeValue, h.d.backups.uploads.waited(h.d.director.Now()).Seconds())

	if s := h.d.backupStatus(); s != nil && s.Every > 0 {
		emit("backup_age_seconds", "Age of the last good backup, or how long there has been none.",
			prometheus.GaugeValue, s.Age)
		emit("backup_interval_seconds", "The setting backup_every.", prometheus.GaugeValue, s.Every)
	}
}
