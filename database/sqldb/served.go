package sqldb

import (
	"context"
	"fmt"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// A single daemon takes its epoch before it has read its world file, and may be killed in between. So an entry of
// otpd_object says that no daemon has served in the last epochs, and the file is as new as the database.
//
// The entry counts only while it names the last epoch. So a cluster, a migration, a restore and a daemon of an earlier
// release all end it by raising the epoch, without knowing of it.

// unservedEntry is the text of the entry, with the first and the last epoch in which no daemon has served.
const unservedEntry = "no daemon has served in the epochs %d to %d"

func (b *Backend) unservedID() any { return b.d.id(wire.MarkID(do.ID{}, "unserved epochs")) }

// RaiseUnservedEpoch, for otpd's own packages, is RaiseEpoch for a single daemon, which calls MarkServed before it
// serves. served is what ServedEpoch returns until then.
func (b *Backend) RaiseUnservedEpoch(ctx context.Context, all []do.Partition) (epoch, served uint32, err error) {
	err = b.change(ctx, func(tx transaction) error {
		if _, epoch, err = b.raiseEpoch(ctx, tx, all, 0); err != nil {
			return err
		}
		if served, err = b.servedEpoch(ctx, tx, epoch-1); err != nil {
			return err
		}

		q := builder{d: b.d}
		q.text("INSERT INTO otpd_object (otpd_id, class)")
		q.text(" VALUES (%s, %s)", q.param(b.unservedID()), q.param(fmt.Sprintf(unservedEntry, served+1, epoch)))
		q.text(" ON CONFLICT (otpd_id) DO UPDATE SET class = excluded.class")
		return execute(ctx, tx, q.statement())
	})
	if err != nil {
		return 0, 0, fmt.Errorf("database: raise epoch: %w", err)
	}
	return epoch, served, nil
}

// MarkServed, for otpd's own packages, records that the daemon with an epoch begins to serve. It returns
// database.ErrEpoch if another process has taken the database since.
func (b *Backend) MarkServed(ctx context.Context, epoch uint32) error {
	return during("begin to serve", b.change(ctx, func(tx transaction) error {
		for _, lock := range b.d.lockEpochs() {
			if err := execute(ctx, tx, lock); err != nil {
				return err
			}
		}

		last, err := lastEpoch(ctx, tx)
		if err != nil {
			return err
		}
		if last > epoch {
			return fmt.Errorf("%w: another process has taken the database during this start", database.ErrEpoch)
		}

		q := builder{d: b.d}
		q.text("DELETE FROM otpd_object WHERE otpd_id = %s", q.param(b.unservedID()))
		return execute(ctx, tx, q.statement())
	}))
}

// ServedEpoch, for otpd's own packages, returns the last epoch in which a daemon has served or a migration has run.
func (b *Backend) ServedEpoch(ctx context.Context) (uint32, error) {
	return read(ctx, b, "read the epoch", func(tx transaction) (uint32, error) {
		last, err := lastEpoch(ctx, tx)
		if err != nil {
			return 0, err
		}
		return b.servedEpoch(ctx, tx, last)
	})
}

// servedEpoch is ServedEpoch for a database whose last epoch is last.
func (b *Backend) servedEpoch(ctx context.Context, tx transaction, last uint32) (uint32, error) {
	q := builder{d: b.d}
	q.text("SELECT class FROM otpd_object WHERE otpd_id = %s", q.param(b.unservedID()))
	rows, err := tx.query(ctx, q.statement())
	if err != nil || len(rows) == 0 {
		return last, err
	}

	var from, to uint32
	_, _ = fmt.Sscanf(fmt.Sprint(rows[0][0]), unservedEntry, &from, &to) // a damaged entry does not count
	if to != last || from == 0 || from > to {
		return last, nil
	}
	return from - 1, nil
}
