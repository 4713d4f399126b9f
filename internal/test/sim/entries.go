package sim

import (
	"context"

	"github.com/otpd/otpd/do"
	books "github.com/otpd/otpd/internal/stored/ledger"
)

// goldInLedger returns what the entries of the ledger add up to, by object. A note that was lost or repeated in a
// failover would leave a difference, which the database enters without a cause. Since a fault stays in the
// ledger, it is only read at every 16th call, and the others return nil.
func (b *witness) goldInLedger(ctx context.Context) map[do.ID]int64 {
	b.ledgerCalls++
	if b.ledgerCalls%16 != 0 {
		return nil
	}

	entries, err := b.Ledger(ctx, books.Filter{Field: "Gold"})
	if err != nil {
		b.w.problem("the ledger cannot be read: %v", err)
	}

	gold := map[do.ID]int64{}
	for i := range entries {
		e := &entries[i]
		gold[e.Object] += int64(e.Amount)
		if e.By.Handler == "" && !e.Merged {
			b.w.problem("the gold of %s went from %s to %s without a cause", b.w.nameOf(e.Object), e.Old, e.New)
		}
	}
	return gold
}
