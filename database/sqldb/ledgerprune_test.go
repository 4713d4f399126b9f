package sqldb

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/internal/stored/ledger"
)

func (m *market) pruning(things ...int) database.Op {
	all := database.Op{Kind: database.OpTransact, ID: nth(99)}
	for _, n := range things {
		op := m.whole(database.OpDelete, n, "")
		op.Notes[0].By.Handler = ledger.Pruning
		all.Parts = append(all.Parts, op)
	}
	return all
}

func TestPruningKeepsOnlyTheEntriesOfTouchedThings(t *testing.T) {
	t.Parallel()
	both(t, func(t *testing.T, address string) {
		m := newMarket(t, opened(t, address))
		m.must(m.whole(database.OpSet, 1, "Gold=900"), m.whole(database.OpSet, 1, "Gold=100"), m.pruning(0, 1))

		m.seen = 0
		m.added("1 create  > +1", "1 create Gold >100 +100", "1 set Gold 100>900 +800", "1 set Gold 900>100 -800",
			"1 delete Gold 100> -100", "1 delete  > -1")
	})
}

func TestPruningAddsNoEntriesAfterTheOthersHaveExpired(t *testing.T) {
	t.Parallel()
	both(t, func(t *testing.T, address string) {
		b := opened(t, address)
		m := newMarket(t, b)
		_, err := b.ExpireLedger(t.Context(), m.now.Add(1))
		require.NoError(t, err)

		m.must(m.pruning(0, 1))
		require.Empty(t, m.find(ledger.Filter{}))
	})
}
