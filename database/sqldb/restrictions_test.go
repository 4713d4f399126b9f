package sqldb

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/sanctions"
)

func TestRestrictionsAreStoredAndCopied(t *testing.T) {
	t.Parallel()
	now := time.Date(2031, 5, 6, 7, 8, 0, 0, time.UTC)
	ann, bob, cy := do.NewID(1, 1, 1), do.NewID(1, 1, 2), do.NewID(1, 1, 3)
	hour, forever := Terms{now.Add(time.Hour), "it's 100% rude"}, Terms{Reason: "spam"}
	from, to := newPostgres(t), newSQLite(t)

	var stored Restrictions
	reread := func(b *Backend) {
		var err error
		stored, err = b.Restrictions(t.Context(), stored)
		require.NoError(t, err)
	}

	whileOpen(t, from, func(b *Backend) {
		_, err := database.Begin(t.Context(), b, database.Cluster{ID: do.NewID(0, 1, 1), Partitions: 4, Created: now})
		require.NoError(t, err)
		reread(b)
		require.Zero(t, stored, "there is no table yet")

		setMute(t, b, ann, &hour, now)
		require.NoError(t, b.SetMaintenanceIf(t.Context(), &hour, []do.ID{cy, bob}, func(*Terms) error { return nil }))
		reread(b)
		require.Equal(t, Restrictions{stored.Version, map[do.ID]Terms{ann: hour}, &hour, []do.ID{bob, cy}}, stored)

		setMute(t, b, bob, &forever, now)
	})

	_, err := Copy(t.Context(), from, to, nil)
	require.NoError(t, err)

	for _, url := range []string{from, to} {
		whileOpen(t, url, func(b *Backend) {
			// A change removes the mutes that have ended, but not a maintenance that is late.
			setMute(t, b, cy, nil, now.Add(2*time.Hour))
			require.NoError(t, b.SetStaff(t.Context(), bob, false))
			reread(b)
			require.Equal(t, Restrictions{stored.Version, map[do.ID]Terms{bob: forever}, &hour, []do.ID{cy}}, stored)
		})
	}
}

func setMute(t *testing.T, b *Backend, player do.ID, terms *Terms, now time.Time) {
	request := sanctions.Request{Op: sanctions.SetMute, Now: now, Account: player, Terms: (*sanctions.Terms)(terms)}
	_, err := b.Sanctions(t.Context(), request)
	require.NoError(t, err)
}

// The reason of a mute is personal data, whether the mute has ended or not.
func TestErasingRemovesAMuteThatHasEnded(t *testing.T) {
	t.Parallel()
	then := time.Date(2020, 5, 6, 7, 8, 0, 0, time.UTC)
	ann, bob := do.NewID(1, 1, 1), do.NewID(1, 1, 2)
	ended, forever := Terms{then.Add(time.Hour), "rude"}, Terms{Reason: "spam"}

	whileOpen(t, newSQLite(t), func(b *Backend) {
		setMute(t, b, ann, &ended, then)
		setMute(t, b, bob, &forever, then)
		require.NoError(t, b.EraseMute(t.Context(), ann))

		stored, err := b.Restrictions(t.Context(), Restrictions{})
		require.NoError(t, err)
		require.Equal(t, map[do.ID]Terms{bob: forever}, stored.Mutes)
	})
}
