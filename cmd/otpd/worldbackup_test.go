package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/backup"
	"github.com/otpd/otpd/internal/daemon/restore"
	"github.com/otpd/otpd/internal/rig/testpg"
)

// onWorld starts a command with the settings of a world in PostgreSQL.
func onWorld(t *testing.T, data, url string, args ...string) *process {
	return start(t, []string{pathWithPostgres(t), "OTPD_DATA=" + data, "OTPD_DB=" + url}, otpd(t), args...)
}

func pathWithPostgres(t *testing.T) string {
	dump, err := testpg.Program("pg_dump")
	require.NoError(t, err)
	return "PATH=" + filepath.Dir(dump) + string(filepath.ListSeparator) + os.Getenv("PATH")
}

func (p *process) failsWith(text string) {
	p.t.Helper()
	require.Equal(p.t, 1, p.wait(), p.errs.String())
	require.Contains(p.t, p.errs.String(), text)
}

// askPostgres runs statements, and returns the first value of the last one's result.
func askPostgres(t *testing.T, url string, statements ...string) (answer string) {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), url)
	require.NoError(t, err)
	defer func() { require.NoError(t, conn.Close(t.Context())) }()

	for _, s := range statements {
		results, err := conn.PgConn().Exec(t.Context(), s).ReadAll()
		require.NoError(t, err, s)
		if len(results) > 0 && len(results[0].Rows) > 0 {
			answer = string(results[0].Rows[0][0])
		}
	}
	return answer
}

func TestRestoreOfPostgreSQLUnderLoad(t *testing.T) {
	t.Parallel()
	b, file := newBank(t, 4), filepath.Join(t.TempDir(), "night")
	stop := b.load()
	b.progress(3)
	onWorld(t, b.data, b.url, "backup", file).succeeds()
	b.progress(3)
	stop()

	elsewhere := t.TempDir()
	onWorld(t, elsewhere, b.url, "restore", file, "--yes").failsWith("in use")
	b.s.signal(syscall.SIGINT).succeeds()
	b.end()

	// The command runs on another machine, so the daemon still has its file with the later objects.
	const commits = `SELECT sum("Count") FROM "Coffer"`
	later := askPostgres(t, b.url, commits)
	onWorld(t, elsewhere, b.url, "restore", file, "--yes").succeeds()
	require.NotEqual(t, later, askPostgres(t, b.url, commits))

	restored := &bank{t: t, pg: b.pg, url: b.url, data: b.data, random: b.random, ids: b.ids, asked: b.trades + b.asked}
	restored.audit("as it was restored")
	restored.startDaemon()
	restored.s.says("the file is older than the database")
}

func TestRestoreOfPostgreSQLKeepsAccountsAndTheDatabasesProperties(t *testing.T) {
	t.Parallel()
	pg, data, file := testpg.Own(t), t.TempDir(), filepath.Join(t.TempDir(), "night")
	askPostgres(t, pg.URL(),
		"CREATE ROLE "+testpg.Guarded+" LOGIN PASSWORD 'it''s secret'", "CREATE ROLE reader",
		"CREATE DATABASE game OWNER guarded TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'de'",
		"CREATE DATABASE fresh OWNER guarded",
		"REVOKE ALL ON DATABASE game FROM PUBLIC", "GRANT CONNECT ON DATABASE game TO reader",
		"ALTER DATABASE game SET search_path = world, public",
		"ALTER ROLE guarded IN DATABASE game SET work_mem = '7MB'")
	config, err := pgx.ParseConfig(pg.URL())
	require.NoError(t, err)
	urlOf := func(name string) string {
		return fmt.Sprintf("postgres://guarded:it%%27s%%20secret@/%s?host=%s&port=%d", name, config.Host, config.Port)
	}
	game := urlOf("game")
	url := game + "&pool_max_conns=7"

	s := serve(t, data, "--db", url, "--dev=false", "--proxies=127.0.0.9", "--migrate=auto")
	runCastle(t, s)
	playSquire(t, s, "anna")
	playSquire(t, s, "bert")
	askPostgres(t, game, `GRANT SELECT ON "Squire" TO reader`)
	onWorld(t, data, "", "backup", file).failsWith("db is not set")
	onWorld(t, data, url, "backup", file).succeeds()
	pgProgram(t, "pg_restore", "--list", file)

	playSquire(t, s, "cora")
	onWorld(t, data, url, "account", "delete", "bert", "--yes").succeeds()
	s.signal(syscall.SIGINT).succeeds()

	const (
		properties = `SELECT (datdba, datacl, datlocprovider, current_setting('search_path'),
			current_setting('work_mem'), has_table_privilege('reader', '"Squire"', 'SELECT'))
			FROM pg_database WHERE datname = 'game'`
		squires = `SELECT string_agg("Name", ' ' ORDER BY "Name") FROM "Squire"`
		players = `SELECT string_agg("Name", ' ' ORDER BY "Name") FROM "Account" WHERE "Name" NOT LIKE '!%'`
	)
	before := askPostgres(t, game, properties)

	// Only an empty database takes no privilege.
	onWorld(t, data, url, "restore", file, "--yes").failsWith("CREATEDB")
	onWorld(t, t.TempDir(), urlOf("fresh"), "restore", file).failsWith("add --yes")
	onWorld(t, t.TempDir(), urlOf("fresh"), "restore", file, "--yes").succeeds()
	require.Equal(t, "anna bert", askPostgres(t, urlOf("fresh"), players))

	askPostgres(t, pg.URL(), "ALTER ROLE guarded CREATEDB")
	onWorld(t, data, url, "restore", file).failsWith("add --yes")
	require.Equal(t, "anna cora", askPostgres(t, game, squires))
	require.Equal(t, "0", askPostgres(t, game, "SELECT count(*) FROM pg_database WHERE datname LIKE 'otpd%'"))

	// An interrupted restore has left its database behind.
	askPostgres(t, game, "CREATE DATABASE otpd_restoring_"+
		askPostgres(t, game, "SELECT oid FROM pg_database WHERE datname = 'game'"))
	var result restore.Result
	said := onWorld(t, data, url, "restore", file, "--yes", "--json").succeeds().out.String()
	require.NoError(t, json.Unmarshal([]byte(said), &result))
	require.Empty(t, result.Warnings)
	require.Equal(t, "anna bert", askPostgres(t, game, squires))
	require.Equal(t, "anna cora", askPostgres(t, game, players))
	require.Equal(t, before, askPostgres(t, game, properties))
	require.Equal(t, "anna cora", askPostgres(t, urlOf(strings.TrimPrefix(result.Kept[1], "the database ")), squires))

	s = serve(t, data, "--db", url)
	runCastle(t, s)
	s.until(func() bool { return askPostgres(t, game, squires) == "anna" }, "the deletion is repeated")
	s.signal(syscall.SIGINT).succeeds()

	// The restore is undone. That database has an extension which only a superuser may create.
	kept, undo := strings.TrimPrefix(result.Kept[1], "the database "), filepath.Join(t.TempDir(), "undo")
	askPostgres(t, pg.URL(), "ALTER ROLE guarded SUPERUSER")
	askPostgres(t, urlOf(kept), "CREATE EXTENSION pageinspect", "ALTER ROLE guarded NOSUPERUSER")
	onWorld(t, data, urlOf(kept), "backup", undo).succeeds()
	onWorld(t, data, url, "restore", undo, "--yes").failsWith("make it a superuser")
	askPostgres(t, pg.URL(), "ALTER ROLE guarded SUPERUSER")
	onWorld(t, data, url, "restore", undo, "--yes").succeeds()
	require.Equal(t, "anna cora", askPostgres(t, game, squires))

	// What the restores have replaced expires, also while regular backups are off.
	expired := backup.ReplacedDatabase("game", time.Now().AddDate(0, 0, -31))
	askPostgres(t, game, "ALTER DATABASE "+kept+" RENAME TO "+expired)
	s = serve(t, data, "--db", url, "--dev=false", "--proxies=127.0.0.9", "--backup-every=0")
	s.says(expired)
	require.Equal(t, "1", askPostgres(t, game, "SELECT count(*) FROM pg_database WHERE datname ~ 'replaced_until'"))
}

func TestTheFileThatAMoveToPostgreSQLLeavesIsNotServed(t *testing.T) {
	t.Parallel()
	url, data := testpg.URL(t), t.TempDir()
	production := []string{"--dev=false", "--proxies=127.0.0.9", "--migrate=auto"}
	runs := func(flags ...string) {
		t.Helper()
		s := serve(t, data, flags...)
		runCastle(t, s)
		s.signal(syscall.SIGINT).succeeds()
	}
	isRefused := func(args ...string) {
		t.Helper()
		env := append([]string{"OTPD_DATA=" + data}, freeServerPorts...)
		p := start(t, env, otpd(t), append(args, production...)...)
		require.NotZero(t, p.wait())
		require.Contains(t, p.errs.String(), "db is not set")
	}

	runs(production...)
	onWorld(t, data, "", "db", "copy", data, url).succeeds()
	runs(append(production, "--db", url)...)
	isRefused("config", "check")
	isRefused("run")

	// A developer may have a world of their own there, which is not production's either.
	file := filepath.Join(data, "otpd.db")
	require.NoError(t, os.Remove(file))
	isRefused("run")
	for range 3 { // until its epoch is as high
		runs()
	}
	isRefused("run")

	require.NoError(t, os.Remove(file))
	onWorld(t, data, "", "db", "copy", url, data).succeeds()
	runs(production...)
}

func TestOnlyTheLeaderOfAClusterMakesBackups(t *testing.T) {
	_, path, _ := strings.Cut(pathWithPostgres(t), "=")
	t.Setenv("PATH", path)
	db, flags := testpg.URL(t), []string{"--dev=false", "--backup-every=1s", "--backup-keep=2"}
	one := serve(t, t.TempDir(), clustered(db, flags...)...)
	two := serve(t, t.TempDir(), clustered(db, flags...)...)
	runCastle(t, one)
	backups := func(s *server) []string {
		files, err := filepath.Glob(filepath.Join(s.data, "backups", "*.backup"))
		require.NoError(t, err)
		return files
	}

	one.until(func() bool { return strings.Count(one.errs.String(), "backup made") >= 4 }, "four backups")
	require.EqualValues(t, 1, one.metric("otpd_backup_interval_seconds"))
	require.Positive(t, one.metric("otpd_backup_age_seconds"))
	require.Contains(t, two.statusText(), "one is made every 1s")
	require.Empty(t, backups(two))

	one.signal(syscall.SIGINT).succeeds()
	require.Len(t, backups(one), 2)
	two.says("backup made")

	// A daemon that has led long ago, and has seen a restore, comes back.
	former := daemon.Config{Data: t.TempDir(), DB: db}
	var old []string
	for _, b := range []struct {
		days    int
		regular bool
	}{{31, true}, {29, true}, {31, false}} {
		job, _ := daemon.BackupJob(former, "")
		job.Time, job.Regular = time.Now().AddDate(0, 0, -b.days), b.regular
		made, err := job.Run(t.Context())
		require.NoError(t, err)
		old = append(old, made.Path)
	}
	replaced := filepath.Join(former.Data, backup.ReplacedFolder(time.Now().AddDate(0, 0, -31)))
	require.NoError(t, os.Mkdir(replaced, 0o700))

	three := serve(t, former.Data, clustered(db, flags...)...)
	three.says("removed what a restore had replaced")
	three.says("removed an expired backup")
	three.signal(syscall.SIGINT).succeeds()
	require.ElementsMatch(t, old[1:], backups(three))
	require.NoDirExists(t, replaced)
	two.signal(syscall.SIGINT).succeeds()

	onWorld(t, two.data, db, "restore", backups(one)[1], "--yes").succeeds()
	again := serveWith(t, db)
	runCastle(t, again)
	playSquire(t, again, "anna")
}

func TestAFormerLeaderKeepsItsBackupsWhileNoOtherDaemonHasANewerOne(t *testing.T) {
	_, path, _ := strings.Cut(pathWithPostgres(t), "=")
	t.Setenv("PATH", path)
	former := daemon.Config{Data: t.TempDir(), DB: testpg.URL(t)}
	serve(t, t.TempDir(), clustered(former.DB, "--dev=false", "--backup-every=0")...)

	longAgo := time.Now().AddDate(-1, 0, 0)
	job, _ := daemon.BackupJob(former, "")
	job.Time, job.Regular = longAgo, true
	only, err := job.Run(t.Context())
	require.NoError(t, err)
	require.NoError(t, os.Mkdir(filepath.Join(former.Data, backup.ReplacedFolder(longAgo)), 0o700))
	killedDownload := filepath.Join(former.Data, ".otpd-backup-1.partial", "partial")
	require.NoError(t, os.Mkdir(filepath.Dir(killedDownload), 0o700))
	require.NoError(t, os.WriteFile(killedDownload, nil, 0o600))

	serve(t, former.Data, clustered(former.DB, "--dev=false")...).says("removed what a restore had replaced")
	require.FileExists(t, only.Path)
	require.NoFileExists(t, killedDownload)
}

func TestAFailingBackupIsReportedAndTriedAgain(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "backups")
	require.NoError(t, os.WriteFile(dir, nil, 0o600))
	s := serve(t, t.TempDir(), "--dev=false", "--proxies=127.0.0.9", "--backup-every=1s", "--backup-dir="+dir)
	dev := serve(t, t.TempDir(), "--backup-every=1s")

	s.says("no backup was made")
	require.Positive(t, s.metric("otpd_backup_failures_total"))
	require.Contains(t, s.statusText(), "none yet; one is made every 1s, but the last attempt has failed")

	require.NoError(t, os.Remove(dir))
	s.until(func() bool { return !strings.Contains(s.statusText(), "failed") }, "a backup succeeds")
	require.NotContains(t, dev.statusText(), "backup")
}
