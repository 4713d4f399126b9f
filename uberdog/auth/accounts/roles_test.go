package accounts

import (
	"bytes"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/uberdog"
	"github.com/otpd/otpd/uberdog/auth"
)

func TestOnlyUnbanLiftsABan(t *testing.T) {
	w := newWorld(t, withGuests)
	name := w.guest(1, "").Identity.Name
	w.who = uberdog.Caller{Channel: do.AI(do.WellKnown(1))}
	set := func(roles ...string) []string {
		who, err := w.OnSetRoles(t.Context(), auth.RoleChange{Name: name, Roles: roles})
		require.NoError(t, err)
		return who.Roles
	}

	_, err := w.OnBan(t.Context(), auth.BanRequest{Name: name, Reason: "selling gold"})
	require.NoError(t, err)
	require.Equal(t, []string{auth.RoleBanned, "vip"}, set("vip"))
	require.Equal(t, []string{auth.RoleBanned}, set())
	_, err = w.OnBan(t.Context(), auth.BanRequest{Name: name, Reason: "spam", For: time.Second})
	require.NoError(t, err)
	require.Equal(t, accountrow.Ban{Reason: "selling gold"}, w.rows.list[0].ban)

	_, err = w.OnUnban(t.Context(), name)
	require.NoError(t, err)
	require.Equal(t, []string{"vip"}, set("vip"))

	w.rows.before = func() { // another process bans at the same moment
		w.rows.before = nil
		w.rows.list[0].roles = []string{auth.RoleBanned}
		w.rows.list[0].row++
	}
	require.Equal(t, []string{auth.RoleBanned, "tester"}, set("tester"))
}

// An error would undo the handler that has caught a cheater, although the account is banned as that handler wants.
func TestAGameIsWarnedOfABanThatStays(t *testing.T) {
	var log bytes.Buffer
	w := newWorld(t, withGuests, func(cfg *Config) { cfg.Log = slog.New(slog.NewTextHandler(&log, nil)) })
	name := w.guest(1, "").Identity.Name
	w.who = uberdog.Caller{Channel: do.AI(do.WellKnown(1))}
	_, err := w.OnBan(t.Context(), auth.BanRequest{Name: name, Reason: "selling gold"})
	require.NoError(t, err)
	require.NotContains(t, log.String(), "WARN")

	short := auth.BanRequest{Name: name, Reason: "spam", For: time.Hour}
	_, err = w.OnBan(t.Context(), short)
	require.NoError(t, err)
	require.Regexp(t, "WARN.*call Unban first", log.String())

	log.Reset()
	_, err = w.OnSetRoles(t.Context(), auth.RoleChange{Name: name})
	require.NoError(t, err)
	require.Regexp(t, "WARN.*call Unban", log.String())

	// The admin API has asked its operator. Unban and Ban would let the player in between the two.
	w.who = uberdog.Caller{Channel: do.AI(do.NewID(accountrow.OperatorPartition, 1, 1))}
	_, err = w.OnBan(t.Context(), short)
	require.NoError(t, err)
	require.Equal(t, "spam", w.rows.list[0].ban.Reason)
}
