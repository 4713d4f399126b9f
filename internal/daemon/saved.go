package daemon

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon/worldfile"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

// A cluster keeps its world files in the database, one for each shard: the next owner may run on any machine.

// save stores what a State that has stopped had in memory, including rows that it could not write. It may be repeated, and returns
// database.ErrEpoch if the shard was claimed since.
func (c *cluster) save(ctx context.Context, row sqldb.ShardRow, last *wire.Replica) error {
	if !c.d.cfg.keepsWorld() {
		return nil
	}
	data := worldfile.Encode(last, c.d.level())
	ctx, cancel := c.untilStalled(ctx, orderTime)
	defer cancel()
	return c.daemons.SaveShard(ctx, last.Partitions, row, data)
}

// untilStalled returns a context that ends when no part of a snapshot was read or written for limit. With a fixed deadline, a large
// world would fail in every attempt.
func (c *cluster) untilStalled(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		look := time.Tick(limit / 50)
		for parts, since := c.daemons.Progress(), time.Now(); time.Since(since) < limit; {
			select {
			case <-look:
			case <-ctx.Done():
				return
			}
			if n := c.daemons.Progress(); n != parts {
				parts, since = n, time.Now()
			}
		}
		cancel()
	}()
	return ctx, cancel
}

// adoptWorldFile saves the file of a single daemon in the database, if that daemon was the last to use it and has ended in order. So a
// world keeps its objects when it grows into a cluster.
func (c *cluster) adoptWorldFile(ctx context.Context, id do.ID) error {
	path := filepath.Join(c.d.cfg.Data, worldFile)
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) || !c.d.cfg.keepsWorld() {
		return nil
	}
	if err != nil {
		return err
	}
	row, err := c.daemons.Row(ctx, c.partitions)
	if err != nil {
		return err
	}
	err = database.ErrEpoch
	if content, bad := worldfile.Decode(data); bad == nil && content.Ended && content.Cluster == id && content.Epoch == row.Epoch {
		err = c.daemons.SaveShard(ctx, c.partitions, row, data)
	}
	if errors.Is(err, database.ErrEpoch) {
		c.d.log.Info("ignoring the world file: it is not from a clean shutdown of the last daemon on this database", "file", path+".old")
	} else if err != nil {
		return err
	}
	return os.Rename(path, path+".old")
}

// claim is sqldb.Daemons.ClaimShard. world has the objects that were saved, which wait for their AIs; nil: there are none.
func (c *cluster) claim(ctx context.Context, partitions []do.Partition, seen sqldb.ShardRow, term uint64) (epoch uint32, world *wire.Replica, err error) {
	schema, err := c.d.storedSchema() // first: nothing may fail once the claim has taken what was saved
	if err != nil {
		return 0, nil, err
	}
	reading, cancel := c.untilStalled(ctx, orderTime)
	defer cancel()
	epoch, saved, err := c.daemons.ClaimShard(reading, partitions, seen, term)
	if err != nil || len(saved) == 0 || schema == nil || !c.d.cfg.keepsWorld() {
		if err == nil && seen.Epoch > 0 && schema != nil {
			c.d.log.Warn("objects in memory are lost: no daemon had a copy of this shard or had saved it, so it starts from the database alone",
				"shard", partitions[0], "partitions", partitions, "lost", lostMemory)
		}
		return epoch, nil, err
	}
	remains := &stateserver.Remains{Outcome: func(tx do.ID) (bool, error) {
		ctx, cancel := context.WithTimeout(ctx, orderTime) // however long the snapshot takes to decode
		defer cancel()
		return c.d.remains(ctx, schema).Outcome(tx)
	}}
	if world, err = load(remains, saved, schema); err != nil {
		files, unwritten := c.setAside(partitions[0], saved)
		c.d.log.Warn(beginsAnew+": cannot read the saved objects", "shard", partitions[0],
			"file", strings.Join(files, " "), "lost", lostMemory, "err", errors.Join(err, unwritten))
		return epoch, nil, nil
	}
	c.d.log.Info(goesOn, "shard", partitions[0], "objects", len(world.Images))
	return epoch, world, nil
}

// setAside writes snapshots that cannot be loaded to the data directory, since the claim has removed them from the
// database. No daemon reads these files: the world goes on without their objects, which would then be there twice.
func (c *cluster) setAside(shard do.Partition, saved []sqldb.Saved) (files []string, err error) {
	for i, s := range saved {
		path := filepath.Join(c.d.cfg.Data, fmt.Sprintf("%s.shard-%d-%d.old", worldFile, shard, i+1))
		if err := os.WriteFile(path, s.Data, 0o600); err != nil {
			return files, err
		}
		files = append(files, path)
	}
	return files, nil
}

// load puts together what is valid of saved shards.
func load(remains *stateserver.Remains, saved []sqldb.Saved, schema *do.Schema) (*wire.Replica, error) {
	for _, s := range saved {
		content, err := worldfile.Decode(s.Data)
		if err != nil {
			return nil, err
		}
		for _, r := range content.Replicas {
			r.Partitions = s.Partitions
			remains.Add(r)
		}
	}
	world, err := remains.Asleep(schema, true) // sessions at other daemons may have outlived the shard
	if err == nil {
		world.Schema = schema.Text()
	}
	return world, err
}

// journal adds to the world file what changes in the States, before anybody hears of it. When the file has become much larger than the
// world, another one is begun, and replaces it when all States have written all that they know there.
type journal struct {
	w     *world
	file  atomic.Pointer[worldfile.File] // nil: none can be written
	size  atomic.Int64
	limit atomic.Int64
	renew chan struct{}
}

const (
	journalLeast = 64 << 20         // bytes before another file is begun
	journalTimes = 4                // or so many times the size of the world
	journalAgain = 30 * time.Second // the pause before a file is begun after the last could not be written
)

// open begins the first file, before the States are there. If that fails, keep tries again.
func (j *journal) open(w *world) {
	j.w, j.renew = w, make(chan struct{}, 1)
	j.limit.Store(journalLeast)
	f, err := worldfile.Create(j.path(), w.epoch, w.headerNow())
	if err == nil && w.left != nil { // until the new file is complete, both together have the world
		err = worldfile.Restamp(w.path, w.epoch)
	}
	if err != nil {
		j.complain(err)
		return
	}
	j.file.Store(f)
}

func (j *journal) path() string { return filepath.Join(j.w.d.cfg.Data, newWorldFile) }

// keeper returns a function that a State calls on its goroutine; nil: nothing is kept before the end.
func (j *journal) keeper() func(*stateserver.Images) {
	if j.w == nil {
		return nil
	}
	var has *worldfile.File // the file with all that the State knows
	return func(im *stateserver.Images) {
		f := j.file.Load()
		switch {
		case f == nil && has != nil:
			im.Unfollow()
			has = nil
			return
		case f == nil:
			return
		}
		if f != has {
			im.Follow()
			has = f
		}
		changes := im.Changes(math.MaxInt)
		if changes == nil {
			return
		}
		n, err := f.Add(changes)
		if err != nil {
			j.failed(f, err)
			return
		}
		if j.size.Add(int64(n)) > j.limit.Load() {
			j.renewSoon()
		}
	}
}

// renewSoon has another file begun, if the world has a journal.
func (j *journal) renewSoon() {
	select {
	case j.renew <- struct{}{}:
	default:
	}
}

// failed gives up a file: the next daemon must not take it for the whole world.
func (j *journal) failed(f *worldfile.File, err error) {
	if !j.file.CompareAndSwap(f, nil) {
		return // another State has noticed
	}
	for _, path := range []string{j.w.path, j.path()} {
		if gone := os.Remove(path); !errors.Is(gone, fs.ErrNotExist) {
			err = errors.Join(err, gone)
		}
	}
	j.complain(err)
}

func (j *journal) complain(err error) {
	j.w.d.log.Error("cannot write the world file: objects in memory will be lost if the daemon is killed now. Free some disk space", "err", err)
}

// begin puts the first file in its place, now that all States have written to it, and has the journal renewed from time to time.
func (j *journal) begin() {
	if f := j.file.Load(); f != nil {
		j.complete(f)
	}
	s, ctx := j.w.d.begin()
	j.w.d.serve(s, ctx, "world", func(ctx context.Context) error {
		again := time.Tick(journalAgain)
		for {
			select {
			case <-ctx.Done():
				return nil
			case <-j.renew:
			case <-again:
				if j.file.Load() != nil {
					continue
				}
			}
			j.startOver(ctx)
		}
	})
}

// complete puts a file in its place that has all.
func (j *journal) complete(f *worldfile.File) {
	j.limit.Store(max(journalLeast, journalTimes*j.size.Load()))
	if err := f.Replace(j.w.path); err != nil {
		j.failed(f, err)
	}
}

// startOver begins another file, and has all States write to it.
func (j *journal) startOver(ctx context.Context) {
	f, err := worldfile.Create(j.path(), j.w.epoch, j.w.headerNow())
	if err != nil {
		return // keep the current file; if writing to it has failed, that is already logged
	}
	j.size.Store(0)
	old := j.file.Swap(f)
	for _, s := range j.w.d.hosting.stateServers() {
		if s.Keep(ctx) != nil {
			return // the daemon ends, and the States write all
		}
	}
	if old != nil {
		_ = old.Close()
	} else {
		j.w.d.log.Info("writing the world file again")
	}
	j.complete(f)
}

// end is called when a file that has all is about to replace that of the journal.
func (j *journal) end() {
	if f := j.file.Load(); f != nil {
		_ = f.Close()
		_ = os.Remove(j.path()) // it is there if the daemon has ended while it was being renewed
	}
}
