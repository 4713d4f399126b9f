package database

import (
	"context"
	"errors"
	"slices"
)

// After a loss that cannot be repaired, States write their objects again. These then have what operators have added to
// them, but the receipts stay lost. So the loss is recorded before any State hears of it, and the admin API no longer
// trusts a missing receipt.

// lossKeeper is a Backend that records when it has last lost transactions for good.
type lossKeeper interface {
	NoteLoss(ctx context.Context) error
}

// noteLoss fails only while the database is away. A missing privilege must not stop all writes.
func (b *numbered) noteLoss(ctx context.Context) error {
	keeper, ok := b.Backend.(lossKeeper)
	if !ok {
		return nil
	}

	if err := keeper.NoteLoss(ctx); errors.Is(err, ErrUnavailable) {
		return err
	}
	return nil
}

// showsLoss reports whether a State's write was refused because its row has a lower version than it once had. That is
// how a role learns of a loss that happened before its start.
func showsLoss(ops []Op, results []Result) bool {
	for i := range results {
		r := &results[i]
		if r.Err == nil || ops[i].Kind != OpGroup || len(r.Rows) != 1 || r.Rows[0].Version == 0 {
			continue
		}

		row := r.Rows[0]
		if slices.ContainsFunc(ops[i].Parts, func(p Op) bool { return p.ID == row.ID && row.Version < p.Expect }) {
			return true
		}
	}
	return false
}
