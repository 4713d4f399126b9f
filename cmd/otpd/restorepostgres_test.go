package main

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/testpg"
)

func TestRestoringAPlayerFromPostgreSQL(t *testing.T) {
	live, backup, dir := testpg.URL(t), testpg.URL(t), t.TempDir()
	s := serve(t, dir, "--db", live)
	runCastle(t, s)
	playSquire(t, s, "anna")
	playSquire(t, s, "bert")
	command := func(args ...string) string {
		out, err := exec.CommandContext(t.Context(), otpd(t), args...).CombinedOutput()
		require.NoError(t, err, "%s", out)
		return string(out)
	}

	dump := filepath.Join(t.TempDir(), "otpd.dump")
	pgProgram(t, "pg_dump", "--format=custom", "--file="+dump, live)
	pgProgram(t, "pg_restore", "--no-owner", "--exit-on-error", "--dbname="+backup, dump)
	command("account", "delete", "anna", "--yes", "--data", dir)
	command("account", "delete", "bert", "--yes", "--data", dir)

	command("account", "restore", "anna", "--from", backup, "--yes", "--data", dir)
	require.Regexp(t, `"password":true.*"sword":1`, command("account", "export", "anna", "--json", "--data", dir))

	require.Contains(t, command("db", "reconcile", backup, "--from", live, "--yes"), "and get a ban: 1\n")
}
