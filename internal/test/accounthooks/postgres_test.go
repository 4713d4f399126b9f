package accounthooks

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

func TestMain(m *testing.M) { os.Exit(testpg.Main(m)) }

func TestHooksOutlastARestartOnPostgreSQL(t *testing.T) {
	backend, err := sqldb.Open(t.Context(), testpg.URL(t))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, backend.Close()) })

	w := newWorld(t, accounts.Config{}, otpdtest.Database(backend))
	ann, bob := w.member("ann"), w.member("bob")
	w.rename(bob.account, "Zoë")
	require.Equal(t, []string{"zoë"}, w.names(bob.hero))

	w.deleteStuck(ann)
	w.RestartDaemon()
	clear(w.broken)
	w.Advance(30 * time.Second)

	require.False(t, w.exists(ann.account))
	require.Equal(t, []string{"ann", "bob leads"}, w.heard())
	require.Empty(t, w.leftovers())
}
