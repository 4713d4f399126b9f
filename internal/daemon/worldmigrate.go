package daemon

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon/worldfile"
	"github.com/otpd/otpd/internal/migration"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

// nextWorldFile is written by a migration before it commits, and replaces worldFile afterwards. If the migration is killed in between,
// whoever comes next can tell by the file's epoch and schema whether the database has committed.
const nextWorldFile = "world.next"

// WorldKeeper is the migration.Keeper of a data directory's world file, and of the shards that a cluster has saved.
type WorldKeeper struct {
	Data   string // the directory, if it is known
	DryRun bool

	stopped migration.Stopped
	written bool
}

// Load implements migration.Keeper.
func (k *WorldKeeper) Load(s migration.Stopped) (*migration.World, error) {
	k.stopped, k.written = s, false
	remains := &stateserver.Remains{Outcome: s.Committed}
	var left *wire.Replica
	var err error
	if len(s.Snapshots) > 0 {
		var saved []sqldb.Saved
		for _, snapshot := range s.Snapshots {
			saved = append(saved, sqldb.Saved(snapshot))
		}
		if left, err = load(remains, saved, s.Schema); err != nil {
			return nil, fmt.Errorf("read the objects that the cluster has saved; to go on without them, delete the rows of otpd_saved: %w", err)
		}
	} else if left, err = k.loadFile(remains); err != nil {
		return nil, fmt.Errorf("read %s; to go on without its objects, remove it: %w", filepath.Join(k.Data, worldFile), err)
	}
	if left == nil {
		return nil, nil
	}
	return &migration.World{Images: left.Images}, nil
}

// loadFile returns nil if the next daemon would not use the file either.
func (k *WorldKeeper) loadFile(remains *stateserver.Remains) (*wire.Replica, error) {
	if k.Data == "" {
		return nil, nil
	}
	s := &k.stopped
	w := &world{path: filepath.Join(k.Data, worldFile), epoch: s.Epoch + 1, header: worldfile.Header{Cluster: s.Cluster, Boot: worldfile.BootID()}}
	c, err := w.migrated(s.Schema), error(nil)
	if c == nil {
		c, err = w.read()
	} else if !k.DryRun {
		err = w.adopt(s.Schema)
	}
	if errors.Is(err, fs.ErrNotExist) || err == nil && w.unfit(c, s.Schema) != "" {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return asleep(remains, c, s.Schema)
}

// Save implements migration.Keeper.
func (k *WorldKeeper) Save(epoch uint32, schema *do.Schema, world *migration.World) ([]byte, error) {
	all := &wire.Replica{Partitions: k.stopped.Partitions, Epoch: epoch, Images: world.Images}
	if len(k.stopped.Snapshots) > 0 {
		return worldfile.Encode(all), nil
	}
	f, err := worldfile.Create(filepath.Join(k.Data, nextWorldFile), epoch, worldfile.Header{Cluster: k.stopped.Cluster, Schema: string(schema.Text())})
	if err != nil {
		return nil, err
	}
	if _, err := f.Add(all); err != nil {
		return nil, errors.Join(err, f.Remove())
	}
	if err := f.End(); err != nil {
		return nil, err
	}
	k.written = true
	return nil, f.Replace(filepath.Join(k.Data, nextWorldFile)) // so that its name survives a power cut
}

// Committed is called when the database has committed the job.
func (k *WorldKeeper) Committed() error {
	if !k.written {
		return nil
	}
	return os.Rename(filepath.Join(k.Data, nextWorldFile), filepath.Join(k.Data, worldFile))
}

// Running reports whether a daemon is using the data directory.
func (k *WorldKeeper) Running() bool {
	if k.Data == "" {
		return false
	}
	unlock, err := lock(k.Data)
	if err == nil {
		_ = unlock() // it only closes the directory
	}
	return errors.Is(err, ErrLocked)
}

func (w *world) beside(name string) string { return filepath.Join(filepath.Dir(w.path), name) }

// migrated returns the file of a migration that has committed and was killed, nil if there is none.
func (w *world) migrated(schema *do.Schema) *worldfile.Content {
	c, err := worldfile.Read(w.beside(nextWorldFile))
	if err != nil || schema == nil || c.Cluster != w.header.Cluster || c.Epoch+1 != w.epoch || c.Schema != string(schema.Text()) {
		return nil
	}
	return c
}

// adopt puts that file in its place, and removes the file of a migration that has not committed.
func (w *world) adopt(schema *do.Schema) error {
	if w.migrated(schema) != nil {
		return os.Rename(w.beside(nextWorldFile), w.path)
	}
	if err := os.Remove(w.beside(nextWorldFile)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
