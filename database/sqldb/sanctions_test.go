package sqldb

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/sanctions"
)

func TestSanctionsAreStored(t *testing.T) {
	t.Parallel()
	t.Run("sqlite", func(t *testing.T) { whileOpen(t, newSQLite(t), func(b *Backend) { checkSanctions(t, b) }) })
	t.Run("postgres", func(t *testing.T) { whileOpen(t, newPostgres(t), func(b *Backend) { checkSanctions(t, b) }) })
}

func checkSanctions(t *testing.T, b *Backend) {
	now := time.Date(2031, 5, 6, 7, 8, 0, 0, time.UTC)
	ann, bob := do.NewID(1, 1, 1), do.NewID(1, 1, 2)
	hour := &sanctions.Terms{Until: now.Add(time.Hour), Reason: "it's 100% rude"}
	forever := &sanctions.Terms{Reason: "spam"}
	logins := []string{"~shared"}

	run := func(r sanctions.Request) sanctions.Answer {
		r.Now = now
		answer, err := b.Sanctions(t.Context(), r)
		require.NoError(t, err)
		return answer
	}
	stored := func() []sqlRow {
		rows, err := read(t.Context(), b, "all", func(tx transaction) ([]sqlRow, error) {
			return tx.query(t.Context(), statement{sql: "SELECT id, reason FROM " + restrictionName})
		})
		require.NoError(t, err)
		return rows
	}

	require.Zero(t, run(sanctions.Request{Op: sanctions.Owners, Logins: logins}), "there is no table yet")
	run(sanctions.Request{Op: sanctions.Remember, Account: ann, Logins: logins, Terms: hour})
	run(sanctions.Request{Op: sanctions.Remember, Account: bob, Logins: logins, Terms: forever})
	run(sanctions.Request{Op: sanctions.Erase, Account: ann})
	require.NotContains(t, fmt.Sprint(stored()), "shared")

	both := []sanctions.Entry{{Account: ann, Terms: hour}, {Account: bob, Terms: forever}}
	require.Equal(t, both, run(sanctions.Request{Op: sanctions.Owners, Logins: logins}).Entries)
	require.Equal(t, ann, run(sanctions.Request{Op: sanctions.Bans, Limit: 1}).Next)
	require.Equal(t, both[1:], run(sanctions.Request{Op: sanctions.Bans, Account: ann, Limit: 2}).Entries)

	now = hour.Until
	run(sanctions.Request{Op: sanctions.Sweep, Limit: 10})
	require.NotContains(t, fmt.Sprint(stored()), ann.String())
	require.Equal(t, both[1:], run(sanctions.Request{Op: sanctions.Free, Account: bob}).Entries)
	require.Len(t, stored(), 2, "the version and the secret")

	run(sanctions.Request{Op: sanctions.Mute, Account: bob, Terms: forever})
	enforced, err := b.Restrictions(t.Context(), Restrictions{})
	require.NoError(t, err)
	require.Equal(t, map[do.ID]Terms{bob: {Reason: "spam"}}, enforced.Mutes)
}
