package sqldb

import (
	"context"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/ledger"
)

// A pruned thing is as it was generated. Unless something has happened to it in between, its entries go with its row,
// and its deletion gets none. An object with neither a row nor entries still adds up.

// selectTouched finds the objects that have more to tell than their generation and pruning.
const selectTouched = "SELECT DISTINCT object FROM otpd_ledger WHERE kind <> 'create' AND (handler IS NULL OR " +
	"(handler <> '" + ledger.Pruning + "' AND handler NOT LIKE '%.OnZoneGenerate')) AND object"

// eraseScenery removes the entries of the untouched things that a job prunes, and returns these things. The list begins
// with the writes of that job.
func (b *batch) eraseScenery(ctx context.Context, tx transaction, writes []bookedWrite) (map[do.ID]bool, error) {
	var pruned []do.ID
	for i := 0; i < len(writes) && writes[i].job == writes[0].job; i++ {
		if writes[i].Prunes() {
			pruned = append(pruned, writes[i].ID)
		}
	}
	if len(pruned) == 0 {
		return nil, nil
	}

	// Earlier jobs of the batch may have entries about the same things.
	if err := b.storeEntries(ctx, tx); err != nil {
		return nil, err
	}
	touched, err := selectByIDs(ctx, tx, b.d, selectTouched, pruned)
	if err != nil {
		return nil, ledgerError(err)
	}

	scenery := make(map[do.ID]bool, len(pruned))
	for _, id := range pruned {
		scenery[id] = true
	}
	for _, row := range touched {
		delete(scenery, idOrZero(row[0]))
	}

	pruned = slices.DeleteFunc(pruned, func(id do.ID) bool { return !scenery[id] })
	_, err = selectByIDs(ctx, tx, b.d, "DELETE FROM otpd_ledger WHERE object", pruned)
	return scenery, ledgerError(err)
}
