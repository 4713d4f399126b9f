package daemon

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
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
	served, err := c.d.backend.ServedEpoch(ctx)
	if err != nil {
		return err
	}

	err = database.ErrEpoch
	content, bad := worldfile.Decode(data)
	if bad == nil && content.Ended && content.Cluster == id && served <= content.Epoch && content.Epoch <= row.Epoch {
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
