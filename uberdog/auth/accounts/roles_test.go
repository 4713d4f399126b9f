package accounts

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/uberdog"
	"github.com/otpd/otpd/uberdog/auth"
)

func TestSetRolesSaysThatItLiftsABan(t *testing.T) {
	var log strings.Builder
	w := newWorld(t, withGuests, func(c *Config) {
		c.Log = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	})
	name := w.guest(1, "").Identity.Name
	w.who = uberdog.Caller{Channel: do.AI(do.WellKnown(1))}
	set := func(roles ...string) auth.Identity {
		who, err := w.OnSetRoles(t.Context(), auth.RoleChange{Name: name, Roles: roles})
		require.NoError(t, err)
		return who
	}
	set("vip")
	_, err := w.OnBan(t.Context(), auth.BanRequest{Name: name})
	require.NoError(t, err)
	set("vip", auth.RoleBanned)
	require.Empty(t, log.String())
	require.False(t, set("vip").Has(auth.RoleBanned))
	require.Contains(t, log.String(), "SetRoles has lifted a ban")
}
