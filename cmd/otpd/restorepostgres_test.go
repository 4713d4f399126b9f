package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database/sqldb"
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

func TestRestoringADatabaseThatTheHostHasRecovered(t *testing.T) {
	t.Parallel()
	pg, data := testpg.Own(t), t.TempDir()
	live, err := pg.NewDatabase(t.Context(), "game")
	require.NoError(t, err)
	s := serve(t, data, "--db", live)
	runCastle(t, s)
	playSquire(t, s, "anna")
	s.signal(syscall.SIGINT).succeeds()

	// A recovery replays the server's log up to some point, as this replica has done.
	replica := pg.Replica(t)
	require.NoError(t, replica.Detach(t.Context()))
	require.NoError(t, replica.Promote(t.Context()))
	recovered := strings.Replace(replica.URL(), "/postgres?", "/game?", 1) + "&password=s3cret"

	s = serve(t, data, "--db", live)
	runCastle(t, s)
	playSquire(t, s, "bert")
	s.signal(syscall.SIGINT).succeeds()

	restore := func(status int, db, source string, flags ...string) string {
		t.Helper()
		p := onWorld(t, data, db, append([]string{"restore", source}, flags...)...)
		require.Equal(t, status, p.wait(), p.errs.String())
		require.NotContains(t, p.out.String()+p.errs.String(), "s3cret")
		require.NoFileExists(t, filepath.Join(data, "restore.dump"))
		return p.out.String() + p.errs.String()
	}
	const (
		squires  = `SELECT string_agg("Name", ' ' ORDER BY "Name") FROM "Squire"`
		players  = `SELECT string_agg("Name", ' ' ORDER BY "Name") FROM "Account"`
		restores = `SELECT count(*) FROM otpd_audit WHERE action = 'restore'`
	)
	empty := replica.URL() + "&password=s3cret"

	require.Contains(t, restore(1, live, "postgres://ann:s3cret@s3cret@host/game"), "percent-encode")
	require.Contains(t, restore(1, live, strings.Replace(recovered, "/game?", "/gone?", 1)), `"gone" does not exist`)
	require.Contains(t, restore(1, live, testpg.Pooled(t, recovered)), "pass the direct URL")
	require.Contains(t, restore(1, pg.URL(), empty, "--yes"), sqldb.ErrNoWorld.Error())
	require.Contains(t, restore(1, empty, empty, "--yes"), sqldb.ErrNoWorld.Error())
	require.FileExists(t, filepath.Join(data, "world"))

	require.NoError(t, os.WriteFile(filepath.Join(data, "restore.dump"), []byte("of a killed restore"), 0o600))
	require.Regexp(t, `(?s)a copy of .*Squire +1 `, restore(1, live, recovered))
	kept := regexp.MustCompile(`game_replaced_\w+`).FindString(restore(0, live, recovered, "--yes"))
	require.Equal(t, "anna", askPostgres(t, live, squires))
	require.Equal(t, "anna bert", askPostgres(t, live, players))

	restore(0, live, strings.Replace(live, "/game?", "/"+kept+"?", 1), "--yes")
	require.Equal(t, "anna bert", askPostgres(t, live, squires), "the restore is undone")

	// The old server is lost, and the game moves to the recovered one.
	s = serve(t, data, "--db", live)
	runCastle(t, s)
	s.signal(syscall.SIGINT).succeeds()
	require.NoError(t, pg.Kill())

	require.Contains(t, restore(1, recovered, recovered), "is the game's database already")
	require.FileExists(t, filepath.Join(data, "world"))
	restore(0, recovered, recovered, "--yes")
	require.NoFileExists(t, filepath.Join(data, "world"))
	require.Equal(t, "1", askPostgres(t, recovered, restores))

	s = serve(t, data, "--db", recovered)
	runCastle(t, s)
	playSquire(t, s, "cora")
	require.Equal(t, "anna cora", askPostgres(t, recovered, squires))
}
