package server_test

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
)

const behind = "lacks commits that"

func (c counter) askPostgres(statement string) (answer string) {
	c.t.Helper()
	conn, err := pgx.Connect(c.t.Context(), c.db)
	require.NoError(c.t, err)
	defer func() { require.NoError(c.t, conn.Close(c.t.Context())) }()

	results, err := conn.PgConn().Exec(c.t.Context(), statement).ReadAll()
	require.NoError(c.t, err)
	if len(results[0].Rows) == 0 {
		return ""
	}
	return string(results[0].Rows[0][0])
}

// snapshot copies the stopped database, as the tools of a host do, for a data directory that has no record.
func (c counter) snapshot() counter {
	copied := newCounter(c.t, "")
	if c.db == "" {
		copyFile(c.t, c.file("otpd.db"), copied.file("otpd.db"))
		return copied
	}

	address, err := url.Parse(c.db)
	require.NoError(c.t, err)
	name := strings.TrimPrefix(address.Path, "/")
	address.Path = fmt.Sprintf("/%s_%s", name, filepath.Base(copied.data))
	copied.db = address.String()
	newCounter(c.t, testpg.URL(c.t)).askPostgres(fmt.Sprintf("CREATE DATABASE %q TEMPLATE %q", address.Path[1:], name))
	return copied
}

// with returns the same data directory with the database of another one.
func (c counter) with(other counter) counter {
	if c.db == "" {
		copyFile(c.t, other.file("otpd.db"), c.file("otpd.db"))
	}
	return counter{c.t, c.data, other.db}
}

func copyFile(t *testing.T, from, to string) {
	require.NoError(t, os.WriteFile(to, []byte(readFile(t, from)), 0o600))
}

func readFile(t *testing.T, path string) string {
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(text)
}

// refuses checks that a start is refused and changes no file, and returns the command that its error names.
func (c counter) refuses(why string, flags ...string) []string {
	c.t.Helper()
	before := c.contents()
	output := c.start(flags...).says(why).exits(1)
	require.Equal(c.t, before, c.contents())
	check := slices.Concat([]string{"config", "check"}, freePorts(c.data, flags...), inProduction)
	checked := c.command(check...).exits(2)
	require.Contains(c.t, checked, why)
	require.NotContains(c.t, checked, "bad configuration", "the command can be copied")

	command := regexp.MustCompile(` (accept .*)`).FindStringSubmatch(output)
	require.NotNil(c.t, command, output)
	return strings.Fields(command[1])
}

func (c counter) contents() map[string]string {
	all := map[string]string{}
	for _, name := range []string{"otpd.db", "world", "production", "clock"} {
		text, _ := os.ReadFile(c.file(name))
		all[name] = string(text)
	}
	return all
}

func TestStaleCopyIsRefusedUntilItIsAccepted(t *testing.T) {
	tier.Integration(t)
	onBothDatabases(t, func(t *testing.T, c counter) {
		c.counts(1)
		stale := c.snapshot()
		c.counts(2)

		// As if it were copied during the second run, whose world file therefore fits it.
		if raise := "UPDATE otpd_partition SET epoch = epoch + 1"; c.db == "" {
			(&site{t: t, data: stale.data}).execSQL(raise)
		} else {
			stale.askPostgres(raise)
		}

		twin := counter{t, t.TempDir(), stale.db}
		copyFile(t, c.file("production"), twin.file("production"))
		copyFile(t, c.file("world"), twin.file("world"))

		c = c.with(stale)
		accept := c.refuses(behind)
		require.Contains(t, c.command("accept", "database").exits(1), "add --yes")
		c.refuses(behind)
		require.NotContains(t, c.start().exits(1), "xxxxx lacks")

		require.Contains(t, c.command("backup").exits(1), behind)
		require.Contains(t, c.command("backup", filepath.Join(t.TempDir(), "kept")).exits(0), "not uploaded")
		if c.db != "" {
			rehearsal := counter{t, t.TempDir(), c.snapshot().db}
			copyFile(t, c.file("production"), rehearsal.file("production"))
			require.Contains(t, rehearsal.command("migrate", "up", "--replace").exits(0), "backup made")
			require.NoDirExists(t, rehearsal.file("backups"))
		}
		require.NoDirExists(t, c.file("backups"))

		c.command(accept...).exits(0)
		require.NotContains(t, twin.with(c.snapshot()).counts(2), "world restored", "in another data directory")
		require.NotContains(t, c.counts(2), "world restored", "its objects are newer than the rows")
		require.Contains(t, c.command(accept...).exits(0), "as it is")
		require.Contains(t, c.counts(3), "world restored")
	})
}

func TestStaleCopyThatWasUsedSinceIsRefused(t *testing.T) {
	tier.Integration(t)
	onBothDatabases(t, func(t *testing.T, c counter) {
		c.counts(1)
		staging := c.snapshot()
		c.counts(2)
		staging.counts(2)
		staging.counts(3)

		c.with(staging).refuses(behind)
	})
}

func TestOtherAndEmptyDatabasesAreRefusedUntilTheyAreAccepted(t *testing.T) {
	tier.Integration(t)
	onBothDatabases(t, func(t *testing.T, c counter) {
		other, empty := newCounter(t, ""), c
		if c.db != "" {
			other.db, empty.db = testpg.URL(t), testpg.URL(t)
		}
		c.counts(1)
		other.counts(1)
		other.counts(2)

		c = c.with(other)
		c.command(c.refuses("has had the world")...).exits(0)
		c.counts(3)

		if c.db == "" {
			require.NoError(t, os.Truncate(c.file("otpd.db"), 0))
		}
		accept := empty.refuses("is empty")
		if c.db != "" {
			require.Empty(t, empty.askPostgres("SELECT tablename FROM pg_tables WHERE tablename LIKE 'otpd%'"))
		}
		empty.command(accept...).exits(0)
		empty.counts(1)
	})
}

func TestLastCommitBeforeAKillCounts(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	c := newCounter(t, "")
	p := c.start("--go-on").says(`"ready"`).countsOn()
	(&site{t: t, data: c.data}).execSQL("PRAGMA wal_checkpoint(FULL)")
	p.countsOn().kill()

	require.NoError(t, os.Rename(c.file("otpd.db-wal"), c.file("tidied")))
	c.refuses(behind)
	require.Contains(t, c.command("migrate", "up").exits(1), behind)

	require.NoError(t, os.Rename(c.file("tidied"), c.file("otpd.db-wal")))
	require.Greater(t, c.start().says("counted").lastCount(), p.lastCount())
}

func TestPlannedMovesAndRestoresAreNotRefused(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	c, backup := newCounter(t, ""), filepath.Join(t.TempDir(), "backup")
	c.counts(1)
	earlier := readFile(t, c.file("production"))
	c.counts(2)
	writeFile(t, c.data, "production", earlier) // as after a power cut
	c.counts(3)

	moved := counter{t, c.data, testpg.URL(t)}
	c.command("db", "copy", c.data, moved.db).exits(0)
	require.Contains(t, moved.counts(4), "world restored")

	moved.command("backup", backup).exits(0)
	moved.counts(5)
	elsewhere := newCounter(t, moved.db)
	elsewhere.counts(6)
	moved.counts(7)
	elsewhere.command("restore", backup, "--yes").exits(0)
	require.NotContains(t, moved.counts(5), "world restored")

	require.NoError(t, os.Remove(c.file("otpd.db")))
	c.command("db", "copy", moved.db, c.data).exits(0)
	c.counts(6)
}

func TestDaemonsOfAClusterRefuseAStaleCopyButJoinALiveOne(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	cluster := []string{"--cluster", "--bus-token=secret"}
	first := newCounter(t, testpg.URL(t))
	first.counts(1, cluster...)
	stale := first.snapshot()
	first.counts(2, cluster...)
	late := first.snapshot()
	first.counts(3, cluster...)
	first.with(late).refuses(behind, cluster...)

	// The second daemon has not written the commits itself.
	second, leader := newCounter(t, first.db), first.start(append(cluster, "--go-on")...).says(`"ready"`)
	follower := second.start(append(cluster, "--roles=agent")...).says(`"ready"`)
	second.seesACommit()
	follower.kill()
	leader.kill()
	first.with(stale).refuses(behind, cluster...)
	second.with(stale).refuses(behind, cluster...)

	single := stale.start().says(`"ready"`)
	waiting := second.with(stale).start(cluster...).says("waiting for the database")
	single.ends()
	require.Contains(t, waiting.exits(1), "To go on without those commits")

	stale.start(cluster...).says(`"ready"`)
	second.with(stale).start(append(cluster, "--roles=agent")...).says("the running cluster does not have the world").
		says(`"ready"`)
}

func TestClusterReportsCommitsThatNoRoleCanRepair(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	const report = "has gone on without its last commits"
	cluster := []string{"--cluster", "--bus-token=secret"}
	primary := testpg.Own(t)
	replica := primary.Replica(t)
	first, second := newCounter(t, replica.FailoverURL()), newCounter(t, replica.FailoverURL())
	writer := first.start(append(cluster, "--go-on")...).says(`"ready"`)
	survivor := second.start(append(cluster, "--go-on")...).says(`"ready"`)

	require.NoError(t, replica.Detach(t.Context()))
	for range 2 {
		second.seesACommit()
	}
	require.NotContains(t, survivor.output(), report)

	writer.kill()
	require.NoError(t, primary.Kill())
	require.NoError(t, replica.Promote(t.Context()))
	survivor.says(report)
}

// seesACommit waits until the record of a running daemon has changed.
func (c counter) seesACommit() {
	before := readFile(c.t, c.file("production"))
	changed := func() bool { return readFile(c.t, c.file("production")) != before }
	require.Eventually(c.t, changed, patience, time.Millisecond)
}

func TestStartWaitsForAReplicaThatIsBehind(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	primary := testpg.Own(t)
	c := newCounter(t, primary.URL())
	c.counts(1)
	replica := primary.Replica(t)
	require.NoError(t, replica.Detach(t.Context()))
	c.counts(2)

	c.db = replica.URL()
	p := c.start().says("waiting for the database")
	require.NoError(t, replica.Promote(t.Context()))
	require.Contains(t, p.exits(1), "To go on without those commits")
}

func TestSecondSingleDaemonWaitsAndThenRefuses(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	const running = "another daemon is running"
	first := newCounter(t, testpg.URL(t))
	second, live := newCounter(t, first.db), first.start("--go-on").says(`"ready"`)

	require.Contains(t, second.start("--db-wait=1s").exits(1), running)
	require.Contains(t, second.start("--db-wait=0", "--cluster", "--bus-token=secret").exits(1), running)
	live.countsOn().kill()

	live = first.start("--go-on", "--db-wait=0").says(`"ready"`)
	next := second.start().says("waiting for the database")
	live.countsOn().ends()
	require.Greater(t, next.says("counted").lastCount(), live.lastCount())
}

func TestDaemonWhoseFileIsGoneConfirmsNothing(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	const gone = "nothing more is stored"
	c := newCounter(t, "")
	p := c.start("--go-on").says(`"ready"`).countsOn()

	require.NoError(t, os.Rename(c.file("otpd.db"), c.file("moved")))
	confirmed := p.says(gone).lastCount()
	p.says("the daemon is not ready")
	require.Equal(t, confirmed, p.lastCount())
	require.NoError(t, os.Rename(c.file("moved"), c.file("otpd.db")))
	p.countsOn().says("has become ready")

	for _, name := range []string{"otpd.db", "otpd.db-wal", "otpd.db-shm"} {
		require.NoError(t, os.Remove(c.file(name)))
	}
	require.Eventually(t, func() bool { return strings.Count(p.output(), gone) == 2 }, patience, time.Millisecond)
	p.kill()

	copies, err := filepath.Glob(c.file("rescued-*"))
	require.NoError(t, err)
	require.Len(t, copies, 1)
	c.refuses("restore " + copies[0])
	c.command("restore", copies[0], "--yes").exits(0)
	c.counts(p.lastCount() + 1)
}

func TestStartAfterALongDowntimeNeedsItsDateConfirmed(t *testing.T) {
	tier.Integration(t)
	onBothDatabases(t, func(t *testing.T, c counter) {
		ranAgo := func(days int) string {
			ran := time.Now().AddDate(0, 0, -days)
			writeFile(t, c.data, "clock", fmt.Sprintf(`{"now": %d}`, ran.UnixNano()))
			return ran.UTC().Format(time.DateOnly)
		}
		backup := filepath.Join(t.TempDir(), "backup")
		ranAgo(8) // in dev mode
		c.counts(1)
		c.command("backup", backup).exits(0)
		ranAgo(6)
		c.counts(2)

		if date := ranAgo(8); c.db == "" {
			accept := c.refuses("the world last ran at " + date)
			require.Contains(t, c.command(freePorts(c.data)...).exits(1), date, "in an implied dev mode")
			require.Contains(t, c.command("accept", "clock", date).exits(1), "correct the clock")
			c.command(accept...).exits(0)
		}
		c.counts(3)

		ranAgo(8)
		c.command("restore", backup, "--yes").exits(0)
		c.counts(2)
	})
}

func TestDevModeHoldsTheJobsOfProductionData(t *testing.T) {
	tier.Integration(t)
	onBothDatabases(t, func(t *testing.T, c counter) {
		c.counts(1, "--add-job")
		modes := [][]string{{"--dev"}}
		if c.db == "" {
			modes = append(modes, nil)
		}

		for _, flags := range modes {
			p := c.command(freePorts(c.data, append(flags, "--go-on")...)...)
			p.says("dev mode runs no jobs").says("counted").countsOn().ends()
			require.NotContains(t, p.output(), "mailed")
		}
		if c.db == "" {
			copied := c.snapshot()
			copied.command(freePorts(copied.data, "--dev", "--run-jobs")...).says("mailed ann")
		}
		c.start().says("mailed ann")
	})
}

func TestProductionInPostgreSQLIsConvertedOnlyAfterABackup(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	const countType = `SELECT data_type FROM information_schema.columns WHERE column_name = 'Count'`
	c := newCounter(t, testpg.URL(t))
	c.counts(1)

	require.Contains(t, c.command(freePorts(c.data, "--dev", "--narrow")...).exits(1), "cannot keep a copy")
	require.Contains(t, c.command("config", "check", "--dev", "--narrow").exits(2), "Count")
	blocked := "--backup-dir=" + writeFile(t, t.TempDir(), "file", "")
	require.Contains(t, c.command("--narrow", "migrate", "up", "--replace", blocked).exits(1), "--no-backup")
	require.Equal(t, "bigint", c.askPostgres(countType))

	output := c.command("--narrow", "migrate", "up", "--replace").exits(0)
	require.Equal(t, "smallint", c.askPostgres(countType))
	require.NotContains(t, c.command("--narrow", "migrate", "up", "--replace", "--no-backup").exits(0), "backup made")

	c.command("restore", regexp.MustCompile(`file=(\S+)`).FindStringSubmatch(output)[1], "--yes").exits(0)
	require.Equal(t, "bigint", c.askPostgres(countType))
}

func TestConfigCheckChecksTheGamesClassesAndBackups(t *testing.T) {
	tier.Integration(t)
	onBothDatabases(t, func(t *testing.T, c counter) {
		check := func(flags ...string) *program {
			command := []string{"config", "check", "--proxies=127.0.0.1"}
			return c.command(append(command, freePorts(c.data, flags...)...)...)
		}
		require.Contains(t, check().exits(2), "migrate up")
		check("--migrate=auto").exits(0)

		c.counts(1)
		check().exits(0)
		require.Contains(t, check("--narrow").exits(2), "Count")

		keys := regexp.MustCompile(`age1\w+`).FindString(c.command("backup", "--new-key").exits(0))
		noCredentials := []string{"--backup-to=s3://bucket", "--backup-public-key=" + keys}
		require.Contains(t, check(noCredentials...).exits(2), "AWS_ACCESS_KEY_ID")

		if direct := c.db; direct != "" {
			c.db = testpg.Pooled(t, direct)
			require.Contains(t, check().exits(2), "db_direct")
			check("--backup-every=0").exits(0)
			check("--db-direct=" + direct).exits(0)
		}
	})
}
