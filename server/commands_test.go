package server_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/server"
)

// exits waits for the end of the program, checks its status, and returns its output.
func (p *program) exits(status int) string {
	p.t.Helper()
	require.Equal(p.t, status, p.status())
	return p.output()
}

func writeFile(t *testing.T, dir, name, text string) string {
	path := filepath.Join(dir, name)
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func TestGameHasTheOperatorsCommands(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	game := runGame(t, nil, freePorts(data, "--motto", "status", "--node-name", "drain")...).says(`"ready"`)
	file := writeFile(t, t.TempDir(), "otpd.yaml", "data: "+data)
	fill := strings.NewReplacer("DATA", data, "FILE", file, "_", " ")
	self := filepath.Base(game.cmd.Path)

	for _, c := range []struct {
		args   string
		status int
		says   string // a regular expression
	}{
		{"--help", 0, `(?s)hall drain waits.*\n  console .*\n  migrate `},
		{"version", 0, "^hall with otpd v"},
		{"status --data DATA", 0, "AI role hall"},
		{"-c FILE status", 0, "AI role hall"},
		{"--motto console -c FILE operator whoami --seats 3 --json", 0, `^\{`},
		{"--url elsewhere status -c FILE", 0, `(?s)"url" before status is the game's own.*AI role hall`},
		{"console -c FILE", 0, "^http://127.0.0.1"},
		{"-c FILE maintenance --help", 0, "Usage: hall maintenance"},
		{"-c FILE messages drop -- --motto", 2, `"--motto" is not the id`},
		{"messages drop use_otpd_status -c FILE", 2, `^hall: "use otpd status" .*` + self + `"? messages list`},
		{"maintenance end -c FILE", 1, "^hall: world: "},
		{"say -5", 2, "and after --"},
		{"undo --help", 0, "as hall history shows"},
		{"config show -c FILE", 0, `\ndata: .*otpd.yaml:1`},
		{"config check -c FILE", 0, `(?s)"bus" hides.*the daemon would start`},
		{"--dev config show", 0, `\ndev: true`},
		{"config check --listen=:0", 2, "no certificate"},
		{"-c FILE migrate status", 0, "up to date"},
		{"migrate up --all-tables -c FILE", 0, "nothing to do"},
		{"migrate up -c FILE --db=x", 2, "can't be used with"},
		{"migrate up --replace", 2, "name the database"},
		{"nothing status", 2, "unexpected argument nothing"},
		{"Status", 2, "(?s)unexpected argument.*--help lists the commands"},
		{"backup list -c FILE", 2, "no subcommands"},
		{"commands", 2, "unexpected argument"},
		{"bench", 2, "unexpected argument"},
		{"drain -c FILE", 0, "the daemon has ended"},
	} {
		args := strings.Fields(c.args)
		for i := range args {
			args[i] = fill.Replace(args[i])
		}
		require.Regexp(t, c.says, runGame(t, []string{moreFlags + "=bus url json"}, args...).exits(c.status), c.args)
	}
	require.NotContains(t, game.exits(0), "hides")
}

func TestHiddenFlagsAreWarnedOf(t *testing.T) {
	t.Parallel()
	env := []string{moreFlags + "=config c h"}
	for _, p := range []*program{
		runGame(t, env, freePorts(t.TempDir(), "--config=maps")...).says("the game's config is maps").says(`"ready"`),
		runGame(t, env, "--join=nowhere"),
		runGame(t, env, "--listen=:0"),
		runGame(t, env, "migrate", "status"),
	} {
		// Both c and config hide the same flag, and each warning is a write of its own.
		bothWarned := func() bool { return strings.Count(p.output(), "set otpd's by OTPD_CONFIG") >= 2 }
		require.Eventually(t, bothWarned, patience, 5*time.Millisecond)
		require.Equal(t, 2, strings.Count(p.output(), "hides otpd's flag"))
	}
}

func TestFlagsThatHideTheWorldAreRefused(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"data", "db"} {
		for _, args := range []string{"", "--join=nowhere", "--print-schema", "backup", "migrate up", "config check"} {
			p := runGame(t, []string{moreFlags + "=" + name}, strings.Fields(args)...)
			require.Contains(t, p.exits(2), `flag "`+name+`" hides`, args)
		}

		g := game()
		g.Flags.String(name, "", "")
		_, err := server.Start(t.Context(), g)
		require.ErrorIs(t, err, server.ErrConfig)
	}
}

// It replaces standard error, so it cannot run in parallel.
func TestStartWarnsOfHiddenFlags(t *testing.T) {
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	require.NoError(t, err)
	defer log.Close()
	defer func(stderr *os.File) { os.Stderr = stderr }(os.Stderr)
	os.Stderr = log

	g := game()
	g.Flags.String("version", "", "")
	s, err := server.Start(t.Context(), g, freePorts(t.TempDir())...)
	require.NoError(t, err)
	require.NoError(t, s.Stop())
	(&program{t: t, log: log.Name()}).says("hides otpd's flag")
}

func TestMigrateKeepsToTheVariableThatItIsGiven(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	file := writeFile(t, data, "otpd.yaml", "db: postgres://127.0.0.1:1/x")

	output := runGame(t, []string{"OTPD_DATA=" + data, "OTPD_CONFIG=" + file}, "migrate", "up", "--replace").exits(0)
	require.Contains(t, output, "db in the configuration file is ignored")
	require.Regexp(t, `WARN.*nothing to convert.*\n$`, output, "the last line does not look like success")
	require.FileExists(t, filepath.Join(data, "otpd.db"))
}
