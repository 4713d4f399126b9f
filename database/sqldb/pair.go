package sqldb

import (
	"context"
	"fmt"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
)

// The owner of a shard and its standby agree on a version. When they lose each other, both ask for the next one, and the first gets it.
// The methods in this file use the Epoch and the Version of a ShardRow. Each may be repeated, and a late one changes nothing.

// Own enters this daemon as the owner of a shard, with its complete standby or the zero id: after a change, and regularly, which restores a
// row that has gone back. It returns database.ErrEpoch if the shard has a later epoch or version, or another daemon has this one.
func (ds *Daemons) Own(ctx context.Context, partitions []do.Partition, row ShardRow, standby do.ID) error {
	if err := ds.b.engine.transact(ctx, writing, func(tx transaction) error { return ds.own(ctx, tx, partitions, row, standby) }); err != nil {
		return fmt.Errorf("database: own shard %d: %w", partitions[0], err)
	}
	return nil
}

// DropStandby is Own for an owner whose standby is gone, and may be asking for the same version. For 3 s after a failover it returns
// ErrFailover: the standby may have won on the previous server.
func (ds *Daemons) DropStandby(ctx context.Context, partitions []do.Partition, row ShardRow) error {
	if err := ds.b.decide(ctx, lease, func(tx transaction, _ uint32) error { return ds.own(ctx, tx, partitions, row, do.ID{}) }); err != nil {
		return fmt.Errorf("database: drop the standby of shard %d: %w", partitions[0], err)
	}
	return nil
}

// TakeOver is DropStandby for a standby whose owner is gone. It returns a new epoch, which fences the writes of that one.
func (ds *Daemons) TakeOver(ctx context.Context, partitions []do.Partition, row ShardRow) (epoch uint32, err error) {
	err = ds.b.decide(ctx, lease, func(tx transaction, floor uint32) error {
		stored, err := storedEpochs(ctx, tx, ds.b.d, append(ds.b.d.lockEpochs(), ds.b.d.fence(partitions, true)...), partitions)
		if err != nil {
			return err
		}
		if epoch = stored.highest(); epoch > row.Epoch {
			now, err := readShard(ctx, tx, partitions[0], stored)
			if err != nil || now.Owner == ds.me.ID { // the answer to an earlier attempt was lost
				return err
			}
			return fmt.Errorf("%w: daemon %v has it with epoch %d", database.ErrEpoch, now.Owner, epoch)
		}
		if err = ds.enterPair(ctx, tx, partitions[0], row, do.ID{}); err != nil {
			return err
		}
		if _, epoch, err = ds.b.raiseEpoch(ctx, tx, partitions, max(floor, row.Epoch)); err != nil { // the database may have gone back
			return err
		}
		return ds.enterPair(ctx, tx, partitions[0], ShardRow{Epoch: epoch}, do.ID{})
	})
	if err != nil {
		return 0, fmt.Errorf("database: take over shard %d: %w", partitions[0], err)
	}
	return epoch, nil
}

func (ds *Daemons) own(ctx context.Context, tx transaction, partitions []do.Partition, row ShardRow, standby do.ID) error {
	stored, err := fenceEpochs(ctx, tx, ds.b.d, sameEpoch(partitions, row.Epoch))
	if err != nil {
		return err
	}
	if last := stored.highest(); last > row.Epoch {
		return fmt.Errorf("%w: taken over with epoch %d, after epoch %d", database.ErrEpoch, last, row.Epoch)
	}
	return ds.enterPair(ctx, tx, partitions[0], row, standby)
}

// pairText writes a shard's row unless it has a later version, or the same one with another owner. It writes nothing if nothing changes.
const pairText = `INSERT INTO otpd_shard AS s VALUES ($1, $2, $3, $4, nullif($5::uuid, '00000000-0000-0000-0000-000000000000'))
	ON CONFLICT (shard) DO UPDATE SET epoch = excluded.epoch, version = excluded.version, owner = excluded.owner, standby = excluded.standby
	WHERE (s.epoch, s.version) < (excluded.epoch, excluded.version)
		OR (s.epoch, s.version, s.owner) = (excluded.epoch, excluded.version, excluded.owner) AND s.standby IS DISTINCT FROM excluded.standby`

func (ds *Daemons) enterPair(ctx context.Context, tx transaction, shard do.Partition, row ShardRow, standby do.ID) error {
	enter := statement{pairText, []any{int64(shard), int64(row.Epoch), int64(row.Version), ds.b.d.id(ds.me.ID), ds.b.d.id(standby)}}
	answers, err := exchange(ctx, tx, []statement{enter, selectShard(shard)})
	if err != nil {
		return err
	}
	if now := shardOf(answers[1], nil); now.Version != row.Version || now.Owner != ds.me.ID {
		return fmt.Errorf("%w: daemon %v has it with version %d", database.ErrEpoch, now.Owner, now.Version)
	}
	return nil
}
