package sqldb

import (
	"context"
	"fmt"
	"slices"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
)

// The methods in this file name a shard by its partitions, in ascending order. The first is the shard's number.

const (
	// shardTable says which daemons have a shard. The shard's epoch is that of its partitions: the one here is that of the version.
	shardTable = `CREATE TABLE otpd_shard (shard integer PRIMARY KEY, epoch bigint NOT NULL, version bigint NOT NULL, owner uuid NOT NULL, standby uuid)`
	// savedTable has what shards had in memory when nobody could take them. A snapshot is valid for the partitions that still have
	// its epoch, so any takeover invalidates it.
	savedTable = `CREATE TABLE otpd_saved (epoch bigint, part integer, data bytea NOT NULL, PRIMARY KEY (epoch, part))`
	savedPart  = 1 << 20 // bytes in a row
)

// ShardRow is what the database knows about a shard. It is zero for one that was never claimed.
type ShardRow struct {
	Epoch   uint32
	Version uint32 // counts the changes of owner and standby within the epoch
	Owner   do.ID  // the daemon that had it last, which may be dead
}

// Saved is a snapshot that SaveShard has stored.
type Saved struct {
	Partitions []do.Partition // those of the claim for which it is valid. It has others, too, if the number of shards has changed
	Data       []byte
}

// Row reads the row of a shard.
func (ds *Daemons) Row(ctx context.Context, partitions []do.Partition) (ShardRow, error) {
	return read(ctx, ds.b, fmt.Sprint("read shard ", partitions[0]), func(tx transaction) (ShardRow, error) {
		stored, err := storedEpochs(ctx, tx, ds.b.d, nil, partitions)
		if err != nil {
			return ShardRow{}, err
		}
		return readShard(ctx, tx, partitions[0], stored)
	})
}

func readShard(ctx context.Context, tx transaction, shard do.Partition, stored epochs) (ShardRow, error) {
	rows, err := tx.query(ctx, selectShard(shard))
	return shardOf(rows, stored), err
}

func selectShard(shard do.Partition) statement {
	return statement{"SELECT owner, version FROM otpd_shard WHERE shard = $1", []any{int64(shard)}}
}

func shardOf(rows []sqlRow, stored epochs) ShardRow {
	row := ShardRow{Epoch: stored.highest()}
	if len(rows) > 0 {
		owner, _ := asUUID(rows[0][0])
		version, _ := asInt(rows[0][1])
		row.Owner, row.Version = do.ID(owner), uint32(version)
	}
	return row
}

// ClaimShard makes this daemon the owner of a shard, with an epoch that was never given before. It returns what was saved of the shard,
// which no later claim gets again. It changes nothing and returns database.ErrEpoch unless the row is the one seen, ErrFailover
// for 3 s after a failover, and another error if term is not 0 and a later leader exists.
func (ds *Daemons) ClaimShard(ctx context.Context, partitions []do.Partition, seen ShardRow, term uint64) (epoch uint32, saved []Saved, err error) {
	err = ds.b.decide(ctx, lease, func(tx transaction, floor uint32) error {
		var before epochs
		if before, epoch, err = ds.b.raiseEpoch(ctx, tx, partitions, floor); err != nil {
			return err
		}
		row, err := readShard(ctx, tx, partitions[0], before)
		switch {
		case err != nil:
		case row != seen:
			err = fmt.Errorf("%w: daemon %v has it with epoch %d", database.ErrEpoch, row.Owner, row.Epoch)
		case term != 0:
			err = leads(ctx, tx, term)
		}
		if err != nil {
			return err
		}
		if saved, err = ds.takeSaved(ctx, tx, before); err != nil {
			return err
		}
		if earlier, ok := ds.inDoubt.Load(row); ok { // this daemon's last claim was committed, but the answer was lost
			saved = earlier.([]Saved)
		}
		ds.inDoubt.Store(ShardRow{epoch, 0, ds.me.ID}, saved)
		return ds.enterPair(ctx, tx, partitions[0], ShardRow{Epoch: epoch}, do.ID{})
	})
	if err != nil {
		return 0, nil, fmt.Errorf("database: claim shard %d: %w", partitions[0], err)
	}
	ds.inDoubt.Delete(seen)
	ds.inDoubt.Delete(ShardRow{epoch, 0, ds.me.ID})
	return epoch, saved, nil
}

// takeSaved reads the snapshots that were valid for the epochs before a takeover, and deletes those that are of no use any more.
func (ds *Daemons) takeSaved(ctx context.Context, tx transaction, before epochs) (saved []Saved, err error) {
	valid := map[uint32][]do.Partition{}
	for _, p := range before.partitions() {
		valid[before[p]] = append(valid[before[p]], p)
	}
	for epoch, partitions := range valid {
		data, err := ds.readSaved(ctx, tx, epoch)
		if err != nil {
			return nil, err
		}
		if len(data) > 0 {
			saved = append(saved, Saved{partitions, data})
		}
	}
	_, err = tx.query(ctx, statement{sql: "DELETE FROM otpd_saved WHERE epoch NOT IN (SELECT epoch FROM otpd_partition)"})
	return saved, err
}

// readSaved reads a snapshot one part at a time, so that no statement and no pause takes longer for a large one.
func (ds *Daemons) readSaved(ctx context.Context, tx transaction, epoch uint32) ([]byte, error) {
	parts, err := tx.query(ctx, statement{"SELECT part FROM otpd_saved WHERE epoch = $1 ORDER BY part", []any{int64(epoch)}})
	if err != nil {
		return nil, err
	}
	data := make([]byte, 0, len(parts)*savedPart)
	for _, part := range parts {
		rows, err := tx.query(ctx, statement{"SELECT data FROM otpd_saved WHERE epoch = $1 AND part = $2", []any{int64(epoch), part[0]}})
		if err != nil {
			return nil, err
		}
		for _, row := range rows {
			more, _ := row[0].([]byte)
			data = append(data, more...)
		}
		ds.parts.Add(1)
	}
	return data, nil
}

// Progress returns how many parts of snapshots, of up to 1 MiB each, ClaimShard and SaveShard have read or written so far. It tells a
// large snapshot from a database that hangs.
func (ds *Daemons) Progress() uint64 { return ds.parts.Load() }

// SaveShard stores a snapshot of a shard that has stopped for good, for the next ClaimShard. It may be repeated. It returns
// database.ErrEpoch as Own does.
func (ds *Daemons) SaveShard(ctx context.Context, partitions []do.Partition, row ShardRow, data []byte) error {
	epoch := row.Epoch
	err := ds.b.change(ctx, func(tx transaction) error {
		if err := ds.own(ctx, tx, partitions, row, do.ID{}); err != nil {
			return err
		}
		if _, err := tx.query(ctx, statement{"DELETE FROM otpd_saved WHERE epoch = $1", []any{int64(epoch)}}); err != nil {
			return err
		}
		for n, part := range slices.Collect(slices.Chunk(data, savedPart)) {
			if _, err := tx.query(ctx, statement{"INSERT INTO otpd_saved VALUES ($1, $2, $3)", []any{int64(epoch), int64(n + 1), part}}); err != nil {
				return err
			}
			ds.parts.Add(1)
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("database: save shard %d: %w", partitions[0], err)
	}
	return nil
}
