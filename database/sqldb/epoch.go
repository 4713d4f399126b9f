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
