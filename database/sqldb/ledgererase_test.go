package sqldb

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/ledger"
)

// hurried is a context whose deadline has passed when it is first asked. It never ends.
type hurried struct {
	context.Context
	asked bool
}

func (h *hurried) Deadline() (time.Time, bool) {
	first := !h.asked
	h.asked = true
	return time.Unix(1, 0), first
}

func TestAnErasurePausesBeforeItsDeadline(t *testing.T) {
	both(t, func(t *testing.T, address string) {
		b := opened(t, address)
		m := newMarket(t, b)
		entries := make([]ledger.Entry, changeAtOnce+1)
		for i := range entries {
			entries[i] = ledger.Entry{ID: ledger.FirstID(m.now.Add(time.Duration(i+1) * time.Second)), Owner: nth(12)}
			entries[i].Object = do.WellKnown(1)
		}
		require.NoError(t, b.engine.transact(t.Context(), writing, func(tx transaction) error {
			return insertEntries(t.Context(), tx, b.d, entries, false)
		}))

		_, err := b.EraseLedger(&hurried{Context: t.Context()}, nth(12), nil)
		require.ErrorIs(t, err, ledger.ErrUnfinished)
		require.NotErrorIs(t, err, database.ErrUnavailable)
		left := m.find(ledger.Filter{Owner: nth(12)})
		require.Len(t, left, 1)
		require.Equal(t, entries[0].ID, left[0].ID, "the oldest goes last")

		_, err = b.EraseLedger(&hurried{Context: t.Context()}, nth(12), nil)
		require.NoError(t, err)
		require.Empty(t, m.find(ledger.Filter{Owner: nth(12)}))
	})
}
