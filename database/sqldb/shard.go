package sqldb

import (
	"context"
	"fmt"
	"maps"
	"math"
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
		if saved, err = ds.savedFor(ctx, tx, before); err != nil {
			return err
		}
		if err := execute(ctx, tx, statement{sql: "DELETE FROM otpd_saved WHERE epoch NOT IN (SELECT epoch FROM otpd_partition)"}); err != nil {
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

// savedFor reads the snapshots that are valid for some epochs.
func (ds *Daemons) savedFor(ctx context.Context, tx transaction, stored epochs) (saved []Saved, err error) {
	valid := map[uint32][]do.Partition{}
	for _, p := range stored.partitions() {
		valid[stored[p]] = append(valid[stored[p]], p)
	}
	for _, epoch := range slices.Sorted(maps.Keys(valid)) {
		data, err := ds.readSaved(ctx, tx, epoch)
		if err != nil {
			return nil, err
		}
		if len(data) > 0 {
			saved = append(saved, Saved{valid[epoch], data})
		}
	}
	return saved, nil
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
	return during(fmt.Sprint("save shard ", partitions[0]), err)
}

// The owner of a shard and its standby agree on a version. When they lose each other, both ask for the next one, and the first gets it.
// The methods for an owner and its standby use the Epoch and the Version of a ShardRow. Each may be repeated, and a late one changes nothing.

// Own enters this daemon as the owner of a shard, with its complete standby or the zero id: after a change, and regularly, which restores a
// row that has gone back. It returns database.ErrEpoch if the shard has a later epoch or version, or another daemon has this one.
func (ds *Daemons) Own(ctx context.Context, partitions []do.Partition, row ShardRow, standby do.ID) error {
	err := ds.b.engine.transact(ctx, writing, func(tx transaction) error { return ds.own(ctx, tx, partitions, row, standby) })
	return during(fmt.Sprint("own shard ", partitions[0]), err)
}

// DropStandby is Own for an owner whose standby is gone, and may be asking for the same version. For 3 s after a failover it returns
// ErrFailover: the standby may have won on the previous server.
func (ds *Daemons) DropStandby(ctx context.Context, partitions []do.Partition, row ShardRow) error {
	err := ds.b.decide(ctx, lease, func(tx transaction, _ uint32) error { return ds.own(ctx, tx, partitions, row, do.ID{}) })
	return during(fmt.Sprint("drop the standby of shard ", partitions[0]), err)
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

// epochs has an epoch for each of some partitions, 0 for one that nobody has ever taken over.
type epochs map[do.Partition]uint32

// sameEpoch gives all partitions one epoch.
func sameEpoch(partitions []do.Partition, epoch uint32) epochs {
	e := make(epochs, len(partitions))
	for _, p := range partitions {
		e[p] = epoch
	}
	return e
}

func (e epochs) partitions() []do.Partition { return slices.Sorted(maps.Keys(e)) }

func (e epochs) highest() (epoch uint32) {
	for _, n := range e {
		epoch = max(epoch, n)
	}
	return epoch
}

// RaiseEpoch implements database.Backend.
func (b *Backend) RaiseEpoch(ctx context.Context, partitions []do.Partition) (epoch uint32, err error) {
	err = b.change(ctx, func(tx transaction) error {
		_, epoch, err = b.raiseEpoch(ctx, tx, partitions, 0)
		return err
	})
	if err != nil {
		return 0, fmt.Errorf("database: raise epoch: %w", err)
	}
	return epoch, nil
}

// raiseEpoch waits for running writes, and gives the partitions an epoch above floor and above those of all partitions. So an epoch
// is given only once.
func (b *Backend) raiseEpoch(ctx context.Context, tx transaction, partitions []do.Partition, floor uint32) (before epochs, next uint32, err error) {
	before, err = storedEpochs(ctx, tx, b.d, append(b.d.lockEpochs(), b.d.fence(partitions, true)...), partitions)
	if err != nil {
		return nil, 0, err
	}
	last, err := lastEpoch(ctx, tx)
	if err != nil {
		return nil, 0, err
	}
	next = max(last, floor) + 1
	return before, next, writeEpochs(ctx, tx, b.d, sameEpoch(partitions, next))
}

func lastEpoch(ctx context.Context, tx transaction) (uint32, error) {
	rows, err := tx.query(ctx, statement{sql: "SELECT COALESCE(MAX(epoch), 0) FROM otpd_partition"})
	if err != nil {
		return 0, err
	}
	last, ok := asInt(rows[0][0])
	if !ok || last < 0 || last >= math.MaxUint32 {
		return 0, fmt.Errorf("%w: %v is the last epoch", database.ErrValue, rows[0][0])
	}
	return uint32(last), nil
}

// fenceEpochs returns the epochs of the writers' partitions, and keeps them from being raised until the transaction ends: no write of
// an old owner is stored after RaiseEpoch has returned. A stored epoch below that of its writer means that the database has gone
// back, and is restored.
func fenceEpochs(ctx context.Context, tx transaction, d dialect, writers epochs) (epochs, error) {
	if len(writers) == 0 {
		return nil, nil
	}
	partitions := writers.partitions()
	stored, err := storedEpochs(ctx, tx, d, d.fence(partitions, false), partitions)
	if err != nil {
		return nil, err
	}
	lost := maps.Clone(writers)
	maps.DeleteFunc(lost, func(p do.Partition, epoch uint32) bool { return stored[p] >= epoch })
	maps.Copy(stored, lost)
	return stored, writeEpochs(ctx, tx, d, lost)
}

// storedEpochs takes locks, and then reads the epochs of partitions.
func storedEpochs(ctx context.Context, tx transaction, d dialect, locks []statement, partitions []do.Partition) (epochs, error) {
	statements := locks
	for part := range slices.Chunk(partitions, maxIn) {
		q := builder{d: d}
		q.text("SELECT partition, epoch FROM otpd_partition WHERE partition IN (")
		params := make([]any, len(part))
		for i, p := range part {
			params[i] = int64(p)
		}
		q.list(params)
		q.text(")")
		statements = append(statements, q.statement())
	}
	answers, err := exchange(ctx, tx, statements)
	if err != nil {
		return nil, err
	}
	stored := sameEpoch(partitions, 0)
	for _, r := range slices.Concat(answers[len(locks):]...) {
		p, okP := asInt(r[0])
		epoch, okEpoch := asInt(r[1])
		if !okP || !okEpoch {
			return nil, fmt.Errorf("%w: otpd_partition has %v", database.ErrValue, r)
		}
		stored[do.Partition(p)] = uint32(epoch)
	}
	return stored, nil
}

// writeEpochs stores epochs. It never lowers one.
func writeEpochs(ctx context.Context, tx transaction, d dialect, e epochs) error {
	if len(e) == 0 {
		return nil
	}
	var statements []statement
	for _, p := range e.partitions() {
		q := builder{d: d}
		q.text("INSERT INTO otpd_partition (partition, epoch) VALUES (%s, %s)", q.param(int64(p)), q.param(int64(e[p])))
		q.text(" ON CONFLICT (partition) DO UPDATE SET epoch = excluded.epoch WHERE otpd_partition.epoch < excluded.epoch")
		statements = append(statements, q.statement())
	}
	_, err := exchange(ctx, tx, statements)
	return err
}
