package backup

import (
	"bytes"
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/testpg"
)

func TestMain(m *testing.M) { os.Exit(testpg.Main(m)) }

func execute(t *testing.T, address string, statements ...string) {
	t.Helper()
	conn, err := pgconn.Connect(t.Context(), address)
	require.NoError(t, err)
	defer func() { require.NoError(t, conn.Close(t.Context())) }()

	for _, s := range statements {
		require.NoError(t, conn.Exec(t.Context(), s).Close(), s)
	}
}

// onlyProgramsIn hides all of PostgreSQL's programs but those in some folders.
func onlyProgramsIn(t *testing.T, path string, folders ...string) {
	before := versionFolders
	t.Cleanup(func() { versionFolders = before })

	versionFolders = folders
	t.Setenv("PATH", path)
}

func TestWhichProgramsFitAServer(t *testing.T) {
	for _, c := range []struct {
		installed          []int
		server, dump, load int // 0: none
	}{
		{nil, 15, 0, 0},
		{[]int{15}, 15, 15, 15},
		{[]int{14}, 15, 0, 14},
		{[]int{17, 18}, 15, 0, 0},
		{[]int{14, 15, 16, 17}, 15, 15, 16},
		{[]int{16, 17, 18}, 13, 16, 16},
		{[]int{16, 17, 18}, 17, 17, 18},
		{[]int{18}, 17, 18, 18},
		{[]int{19}, 18, 0, 0},
		{[]int{18, 19}, 19, 19, 19},
	} {
		installed := map[int]programs{}
		for _, major := range c.installed {
			installed[major] = programs{"/bin", major}
		}

		dump, err := programsToDump(installed, c.server)
		require.Equal(t, c.dump, dump.major, "%v", c)
		require.Equal(t, c.dump == 0, err != nil, "%v", c)
		load, err := programsToLoad(installed, c.server)
		require.Equal(t, c.load, load.major, "%v", c)
		require.Equal(t, c.load == 0, err != nil, "%v", c)
	}
}

func TestADumpIsMadeOnlyIfItCanBeLoaded(t *testing.T) {
	ctx, source := t.Context(), testpg.URL(t)
	execute(t, source, "CREATE TABLE purse AS SELECT 100 AS gold")
	own, err := testpg.Program("pg_dump")
	require.NoError(t, err)
	said, err := exec.CommandContext(ctx, "bash", "../../../scripts/conda.sh",
		"postgresql18", "bin", "postgresql=18", "PostgreSQL 18").Output()
	require.NoError(t, err, "%s", stderrOf(err))
	newer := strings.TrimSpace(string(said))

	roundTrip := func() error {
		var file bytes.Buffer
		if _, err := dump(ctx, source, &file); err != nil {
			return err
		}

		target := testpg.URL(t)
		require.NoError(t, LoadDump(ctx, &file, target))
		execute(t, target, "SELECT gold FROM purse")
		return nil
	}

	onlyProgramsIn(t, t.TempDir())
	require.ErrorContains(t, Check(ctx, source), "pg_dump and pg_restore are missing")

	t.Run("a relative folder in PATH", func(t *testing.T) {
		t.Chdir(filepath.Dir(newer))
		onlyProgramsIn(t, "./bin")
		require.Empty(t, installedPrograms(ctx))
	})

	onlyProgramsIn(t, newer)
	if err := roundTrip(); majorOf(ctx, own) < 17 {
		require.ErrorContains(t, err, "(18 in "+newer+") does not fit the server")
		require.Equal(t, err, Check(ctx, source))
	} else {
		require.NoError(t, err)
	}

	onlyProgramsIn(t, newer, filepath.Dir(own))
	require.NoError(t, roundTrip())
	require.NoError(t, Check(ctx, source))

	// Release 0.7.0 took any version for its backups.
	tooNew, err := exec.CommandContext(ctx, filepath.Join(newer, "pg_dump"), "--format=custom", source).Output()
	require.NoError(t, err, "%s", stderrOf(err))
	if err := CheckDump(ctx, bytes.NewReader(tooNew), source); majorOf(ctx, own) < 17 {
		require.ErrorContains(t, err, "restore from that database's URL")
	} else {
		require.NoError(t, err)
	}
}

func stderrOf(err error) []byte {
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exit.Stderr
	}
	return nil
}

func TestCheckTriesADump(t *testing.T) {
	require.NoError(t, Check(t.Context(), "sqlite:nowhere"))

	address := testpg.URL(t)
	execute(t, address, "CREATE TABLE private (a integer)")
	require.ErrorContains(t, Check(t.Context(), address+"&role=pg_monitor"), "permission denied for table private")
}

func TestOnlyAPoolerThatSharesSessionsIsRefused(t *testing.T) {
	for setting, want := range map[string]error{
		"server_round_robin = 0": ErrPooled,
		"server_round_robin = 1": ErrPooled,
		"pool_mode = session":    nil,
	} {
		t.Run(setting, func(t *testing.T) {
			pooled := testpg.Pooled(t, testpg.URL(t), setting)

			// Two transactions at once give the pooler two sessions to choose from.
			same, err := SameDatabase(t.Context(), pooled, pooled)
			require.NoError(t, err)
			require.True(t, same)

			require.ErrorIs(t, Check(t.Context(), pooled), want)
			require.ErrorIs(t, CheckDirect(t.Context(), pooled), want)
		})
	}
}

func TestTheRelayAdmitsOnlyItsProgram(t *testing.T) {
	ctx := t.Context()
	t.Setenv("PGSSLMODE", "prefer")
	conn, err := connect(ctx, testpg.URL(t))
	require.NoError(t, err)
	r, err := startRelay(ctx, conn.PgConn())
	require.NoError(t, err)
	require.NotContains(t, r.address(), r.password, "all users can read a command line")
	require.NotContains(t, r.environ(), "PGSSLMODE=prefer")

	silent, err := net.Dial("tcp", r.listener.Addr().String())
	require.NoError(t, err)
	defer func() { require.NoError(t, silent.Close()) }()

	as := func(password string) (*pgx.Conn, error) {
		config, err := pgx.ParseConfig(strings.TrimSuffix(r.address(), " gssencmode=disable"))
		require.NoError(t, err)
		config.Password = password
		return pgx.ConnectConfig(ctx, config)
	}
	for _, wrong := range []string{"", "guess"} {
		_, err = as(wrong)
		require.Error(t, err)
	}

	program, err := as(r.password)
	require.NoError(t, err)
	defer hangUp(program)
	_, err = as(r.password)
	require.Error(t, err, "the password works once")
	require.NoError(t, program.Ping(ctx))

	r.stop()
	require.Error(t, program.Ping(ctx))
}
