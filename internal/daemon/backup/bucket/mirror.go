package bucket

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"time"

	"github.com/otpd/otpd/internal/daemon/backup"
)

// Mirror copies the backups of one world to a bucket. It never touches those of another world.
type Mirror struct {
	Bucket   *Bucket
	Key      PublicKey
	World    string // the whole id
	Keep     int    // regular backups, at most
	Now      time.Time
	Uploaded func(Object)
}

// Update uploads the local backups that the bucket lacks, except for those that Prune would remove. A backup that fails
// does not hold up the others. Update returns the world's backups in the bucket, the newest first, also with an error.
func (m Mirror) Update(ctx context.Context, local []backup.Entry) (stored []Object, err error) {
	stored, err = m.Bucket.List(ctx)
	if err != nil {
		return nil, err
	}
	stored = slices.DeleteFunc(stored, func(o Object) bool { return o.World != backup.ShortWorld(m.World) })

	missing := slices.DeleteFunc(slices.Clone(local), func(e backup.Entry) bool { return has(stored, objectOf(e)) })
	all := slices.Clone(stored)
	for _, e := range missing {
		all = append(all, objectOf(e))
	}
	surplus := m.surplus(all)

	for _, e := range missing {
		if has(surplus, objectOf(e)) {
			continue
		}

		switch o, failed := m.Bucket.Upload(ctx, e, m.Key); {
		case failed == nil:
			stored = append(stored, o)
			m.Uploaded(o)
		case !errors.Is(failed, fs.ErrNotExist): // else the file has been removed meanwhile
			err = errors.Join(err, failed)
		}
	}

	sortNewestFirst(stored)
	return stored, err
}

// Prune thins out the regular backups among those that Update has returned.
func (m Mirror) Prune(ctx context.Context, stored []Object) error {
	for _, o := range m.surplus(stored) {
		if err := m.Bucket.remove(ctx, o); err != nil {
			return err
		}
	}
	return nil
}

// surplus applies the rule of the folder, where a backup from the future neither counts nor is removed.
func (m Mirror) surplus(objects []Object) []Object {
	isSpared := func(o Object) bool { return !o.Regular || o.Time.After(m.Now) }
	regular := slices.DeleteFunc(slices.Clone(objects), isSpared)
	sortNewestFirst(regular)
	return backup.Surplus(regular, m.Keep, Object.made)
}

func has(objects []Object, wanted Object) bool {
	return slices.ContainsFunc(objects, func(o Object) bool { return o.Name == wanted.Name })
}
