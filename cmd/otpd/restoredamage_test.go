package main

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/restore"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
)

// restoredWorld is a world for the tests of a restore, on either kind of database.
type restoredWorld struct {
	t            *testing.T
	data, backup string
	pg           *testpg.Server // nil on SQLite
	url          string
}

func onBothDatabases(t *testing.T, test func(*testing.T, *restoredWorld)) {
	t.Parallel()
	tier.Integration(t)

	for _, kind := range []string{"SQLite", "PostgreSQL"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			w := &restoredWorld{t: t, data: t.TempDir(), backup: filepath.Join(t.TempDir(), "night")}
			if kind == "PostgreSQL" {
				var err error
				w.pg = testpg.Own(t)
				w.url, err = w.pg.NewDatabase(t.Context(), "game")
				require.NoError(t, err)
			}
			test(t, w)
		})
	}
}

func (w *restoredWorld) command(args ...string) *process { return onWorld(w.t, w.data, w.url, args...) }

// ask runs statements, and returns the first value of the last one's result.
func (w *restoredWorld) ask(statements ...string) string {
	if w.pg != nil {
		return askPostgres(w.t, w.url, statements...)
	}
	return askSQLite(w.t, filepath.Join(w.data, daemon.DatabaseFile), statements...)
}

// askSQLite is askPostgres for a file.
func askSQLite(t *testing.T, path string, statements ...string) (answer string) {
	t.Helper()
	db, err := sql.Open("sqlite", path+"?_pragma=busy_timeout(10000)")
	require.NoError(t, err)
	defer func() { require.NoError(t, db.Close()) }()

	for _, s := range statements {
		if err := db.QueryRowContext(t.Context(), s).Scan(&answer); !errors.Is(err, sql.ErrNoRows) {
			require.NoError(t, err, s)
		}
	}
	return answer
}

// damage overwrites the first page of a table in a stopped world.
func (w *restoredWorld) damage(table string) {
	path, page, size := filepath.Join(w.data, daemon.DatabaseFile), 1, 4096
	if w.pg == nil {
		_, err := fmt.Sscan(w.ask("SELECT rootpage FROM sqlite_master WHERE name = '"+table+"'"), &page)
		require.NoError(w.t, err)
	} else {
		path = w.ask("CHECKPOINT",
			`SELECT current_setting('data_directory') || '/' || pg_relation_filepath('"`+table+`"')`)
		require.NoError(w.t, w.pg.Kill())
		defer func() { require.NoError(w.t, w.pg.Restart(w.t.Context())) }()
	}

	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	require.NoError(w.t, err)
	_, err = file.WriteAt(bytes.Repeat([]byte{0xee}, size), int64((page-1)*size))
	require.NoError(w.t, err)
	require.NoError(w.t, file.Close())
}

func TestADamagedPageDoesNotTakeTheAccountsBack(t *testing.T) {
	onBothDatabases(t, func(t *testing.T, w *restoredWorld) {
		const accounts = `SELECT count(*) FROM "Account"`
		s := serve(t, w.data, "--db="+w.url)
		runCastle(t, s)
		playSquire(t, s, "anna")
		w.ask("CREATE TABLE notes AS SELECT 1 AS n")
		w.command("backup", w.backup).succeeds()
		playSquire(t, s, "bert")
		s.signal(syscall.SIGINT).succeeds()

		w.damage("Squire")
		w.damage("notes")
		said := w.command("restore", w.backup, "--yes").succeeds().out.String()
		require.Contains(t, said, "cannot be read to see what is lost: Squire, notes\n")
		require.Equal(t, "2", w.ask(accounts))
		require.Equal(t, "anna", w.ask(`SELECT "Name" FROM "Squire"`))

		needsTheFlag := func(reason string) {
			t.Helper()
			refused := w.command("restore", w.backup, "--yes")
			refused.failsWith("add --accounts-from-backup")
			refused.failsWith(reason)
			w.command("restore", w.backup, "--yes", "--accounts-from-backup").succeeds()
			require.Equal(t, "1", w.ask(accounts))
		}
		w.damage("Account")
		needsTheFlag("its accounts cannot be read: table Account")
		w.damage("otpd_audit")
		needsTheFlag("the present database")

		// PostgreSQL reads a page of zeros as one without rows.
		for _, table := range []string{"otpd_partition", "otpd_schema"} {
			w.ask("DELETE FROM " + table)
			needsTheFlag("it has accounts, but")
		}
	})
}

// SQLite reports no error when it reads a table whose index lacks a row.
func TestAnAccountThatAnIndexHasLostDoesNotCountAsDeleted(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	w := &restoredWorld{t: t, data: t.TempDir(), backup: filepath.Join(t.TempDir(), "night")}
	s := serve(t, w.data)
	runCastle(t, s)
	playSquire(t, s, "anna")
	w.command("backup", w.backup).succeeds()
	s.signal(syscall.SIGINT).succeeds()

	var page int64
	_, err := fmt.Sscan(w.ask("SELECT rootpage FROM sqlite_master WHERE name = 'sqlite_autoindex_Account_1'"), &page)
	require.NoError(t, err)
	file, err := os.OpenFile(filepath.Join(w.data, daemon.DatabaseFile), os.O_WRONLY, 0)
	require.NoError(t, err)
	const cellCount = 3 // its offset in a page
	_, err = file.WriteAt([]byte{0, 0}, (page-1)*4096+cellCount)
	require.NoError(t, err)
	require.NoError(t, file.Close())

	w.command("restore", w.backup, "--yes").failsWith("table Account: it is damaged")
}

func TestThePreviewListsReceiptsAndTheUsersOwnTables(t *testing.T) {
	type Receipt struct {
		do.Object
		Payment string `do:"required,db,unique,max=40"`
		Gems    int64  `do:"required,db"`
		Card    string `do:"required,db,secret,max=40"`
	}

	onBothDatabases(t, func(t *testing.T, w *restoredWorld) {
		s, registry := serve(t, w.data, "--db="+w.url), do.NewRegistry()
		require.NoError(t, registry.Class(Receipt{}))
		shop := joined(t, s.join, "shop", registry, patience)
		drive(t, shop.Run)
		pay := func(payment string) {
			require.NoError(t, shop.DoWait(t.Context(), func(ctx context.Context) error {
				_, err := shop.CreateStored(ctx, &Receipt{Payment: payment, Gems: 50, Card: "4242"}, ai.Place{})
				return err
			}))
		}

		pay("old")
		pay("refunded")
		for _, name := range []string{"same", "edited", "dropped"} {
			w.ask("CREATE TABLE " + name + " AS SELECT 1 AS n UNION SELECT 2")
		}
		w.command("backup", w.backup).succeeds()

		pay("new")
		s.signal(syscall.SIGINT).succeeds()
		w.ask(`UPDATE "Receipt" SET "Gems" = 0, otpd_version = otpd_version + 1 WHERE "Payment" = 'refunded'`,
			"DELETE FROM same WHERE n = 1", "INSERT INTO same VALUES (1)", "UPDATE edited SET n = 3 WHERE n = 1",
			"DROP TABLE dropped", `CREATE TABLE "new ""one""" (n integer)`)
		if w.pg != nil {
			w.ask("CREATE SCHEMA shop", "CREATE TABLE shop.otpd_orders AS SELECT 1 AS n")
		}

		preview := w.command("restore", w.backup)
		preview.failsWith("add --yes")
		said := preview.out.String()
		require.Regexp(t, `(?m)^"new" +created +Gems=50$`, said)
		require.Regexp(t, `(?m)^"refunded" +changed +Gems=0$`, said)
		require.Regexp(t, `BACKUP\ndropped +no table +2\nedited +2 +2\nnew "one" +0 +no table\n`, said)
		require.NotRegexp(t, `"old"|Card|same`, said)
		require.Equal(t, w.pg != nil, strings.Contains(said, "\nshop.otpd_orders "))

		var result restore.Result
		said = w.command("restore", w.backup, "--yes", "--json").succeeds().out.String()
		require.NoError(t, json.Unmarshal([]byte(said), &result))
		require.Len(t, result.Receipts, 2)
		require.Empty(t, result.Unreadable)
	})
}
