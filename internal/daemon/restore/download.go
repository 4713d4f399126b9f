package restore

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/backup"
	"github.com/otpd/otpd/internal/daemon/backup/bucket"
	"github.com/otpd/otpd/internal/sys/disk"
)

// Download is a backup that is to be fetched from a bucket.
type Download struct {
	Bucket *bucket.Bucket
	Object bucket.Object
	Key    bucket.SecretKey
	Warn   func(text string)
}

// Fetch returns the Source for a Job that has none yet. The decrypted file is hidden in the data directory until the
// Source is closed, because the folder for temporary files may be in memory.
func (j Job) Fetch(ctx context.Context, d Download) (_ *Source, err error) {
	url := d.Bucket.URL(d.Object)
	contents, err := d.Bucket.Read(ctx, d.Object, d.Key)
	if err != nil {
		return nil, err
	}
	defer func() { _ = contents.Close() }() // nothing was written

	isNew := !disk.Exists(j.Config.Data)
	path, removeFile, err := backup.BeginPartial(j.Config.Data)
	if err != nil {
		return nil, err
	}
	cleanUp := func() {
		removeFile()
		if isNew {
			_ = os.Remove(j.Config.Data) // which fails unless it has stayed empty
		}
	}
	defer func() {
		if err != nil {
			cleanUp()
		}
	}()

	if err := j.makeRoomFor(ctx, d); err != nil {
		return nil, err
	}
	if err := disk.CreateFrom(path, contents); err != nil {
		return nil, fmt.Errorf("cannot download %s: %w", url, err)
	}

	s := &Source{path: url}
	file, closeFile, err := backup.Open(path)
	if err != nil {
		return nil, s.blame(err)
	}

	s.File = file
	s.Close = func() {
		closeFile()
		cleanUp()
	}
	return s, nil
}

// makeRoomFor refuses a running game before the download has cost it any room.
func (j Job) makeRoomFor(ctx context.Context, d Download) (err error) {
	unlock, err := daemon.Lock(j.Config.Data)
	if errors.Is(err, daemon.ErrLocked) {
		return fmt.Errorf("%w: stop the game first", err)
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, unlock()) }()

	size := d.Object.Size
	if j.Config.DB == "" {
		size *= 2 // SQLite's file is unpacked beside the download
	}
	going, err := j.inTheWay(ctx, size, "", "")
	if err != nil {
		return err
	}
	return going.Remove(func(e backup.Entry) { d.Warn(gaveWay(e)) })
}
