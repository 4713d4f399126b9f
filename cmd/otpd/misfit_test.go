package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/testpg"
)

// A daemon that does not fit the cluster on its database says why and ends. The world goes on.
func TestMisfitsDoNotJoin(t *testing.T) {
	t.Parallel()
	pg := testpg.Own(t)
	db := pg.URL()
	s := serveWith(t, db)
	require.Regexp(t, "^tls://secret@127.0.0.1:[0-9]+/"+s.pin+"$", s.join)
	all := []*server{s}
	start(t, nil, hello(t), "ai", s.join)
	stand(all, s, "Flippy")

	refused := func(status int, why string, args ...string) {
		t.Helper()
		check := start(t, nil, otpd(t), append([]string{"config", "check", "--dev", "--bus=127.0.0.1:0"}, args...)...)
		require.Equal(t, 2, check.wait())
		require.Contains(t, check.errs.String(), why)
		require.Equal(t, 1, strings.Count(check.errs.String(), "bad configuration"), "said once")
		misfit := launch(t, t.TempDir(), args...)
		require.Equal(t, status, misfit.wait())
		require.Contains(t, misfit.errs.String(), why)
		require.NotContains(t, misfit.errs.String(), "node joined")
		stand(all, s, "Flippy")
	}
	refused(2, "db: a cluster is running on this database", "--db="+db)
	refused(2, "bus_token: the cluster on this database has a different token: use its token, or another database", clustered(db, "--bus-token=mine")...)
	classes := filepath.Join(t.TempDir(), "classes.dc")
	require.NoError(t, os.WriteFile(classes, []byte("dclass Bell {\n  string Rings required broadcast;\n};\n"), 0o600))
	refused(1, "class Bell: field 0 is int64 Rings", clustered(db, "--schema="+classes)...)

	require.NoError(t, pg.Kill())
	require.NoError(t, pg.Standby(t.Context()))
	refused(1, "this server is a standby: use the address of the primary", clustered(db, "--db-wait=0")...)
	require.NotContains(t, s.errs.String(), `"level":"ERROR"`)
}
