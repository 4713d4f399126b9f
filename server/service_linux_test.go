package server_test

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// installUnit makes the test binary a service, and returns the variables with which it finds the unit.
func installUnit(t *testing.T, dir, lines string) []string {
	self, err := os.Executable()
	require.NoError(t, err)

	text := strings.NewReplacer("GAME", self, "DIR", dir).Replace("[Service]\n" + lines)
	writeFile(t, dir, filepath.Base(self)+".service", text)
	return []string{"SYSTEMD_UNIT_PATH=" + dir}
}

func TestCommandsFindTheWorldOfTheService(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	runGame(t, nil, freePorts(dir+"/otpd-data")...).says(`"ready"`)
	writeFile(t, dir, "game.yaml", "per_address: 7")

	for _, unit := range []string{
		"ExecStart=GAME --config=DIR/game.yaml --data=DIR/otpd-data", // as release 0.6.0 writes it
		"ExecStart=GAME\nEnvironment=OTPD_CONFIG=DIR/game.yaml OTPD_DATA=DIR/otpd-data",
		"ExecStart=GAME -cgame.yaml\nWorkingDirectory=DIR",
		"ExecStart=GAME --motto hello --per-address 7\nWorkingDirectory=DIR",
	} {
		env := installUnit(t, dir, unit)
		require.Contains(t, runGame(t, env, "status").exits(0), "AI role hall")
		require.Contains(t, runGame(t, env, "migrate", "status").exits(0), "up to date")
		require.Contains(t, runGame(t, env, "config", "show").exits(0), "per_address: 7 ")
	}

	env := installUnit(t, dir, "ExecStart=GAME --version=maps\nWorkingDirectory=DIR")
	env = append(env, moreFlags+"=version c")
	require.Contains(t, runGame(t, env, "migrate", "status").exits(0), "the game's version is maps")
	require.Contains(t, runGame(t, env, "say", "--", "-hello").exits(1), "world: "+dir)
	for _, other := range []string{"-c=copy.yaml", "--db="} {
		require.Contains(t, runGame(t, env, "migrate", "up", other).exits(2), "name the database")
	}
}

func TestOtherWorldsGetNothingOfTheService(t *testing.T) {
	t.Parallel()
	dir, other := t.TempDir(), t.TempDir()
	file := writeFile(t, dir, "otpd.yaml", "data: world\nbackup_dir: kept")
	secrets := writeFile(t, dir, "env", "OTPD_DB=postgres://game:hunter2@127.0.0.1:1/live\nOTPD_VERSION=unit\n")
	env := installUnit(t, dir, "ExecStart=GAME\nWorkingDirectory=DIR\nEnvironmentFile=DIR/env")
	show := func(variable string, args ...string) string {
		return runGame(t, []string{env[0], variable}, append([]string{"config", "show"}, args...)...).exits(0)
	}

	for _, shown := range []string{show(""), show("", "-c", file), show("", "--data", dir+"/world/")} {
		require.Contains(t, shown, "game:xxxxx@127.0.0.1:1/live")
		require.Contains(t, shown, dir+"/kept")
	}
	require.Contains(t, show("OTPD_VERSION=mine"), `version: "mine"`)

	for _, shown := range []string{
		show("", "--data", other), show("", "-c", os.DevNull), show("", "--db=postgres://127.0.0.1:1/copy"),
		show("OTPD_DATA=" + other), show("OTPD_CONFIG=" + os.DevNull), show("OTPD_DB=postgres://127.0.0.1:1/copy"),
	} {
		require.Contains(t, shown, `version: ""`)
	}

	const refusal = "whose settings a start by hand does not use"
	ports := []string{"--listen=127.0.0.1:0", "--bus=", "--admin="}
	byHand := runGame(t, []string{env[0], "INVOCATION_ID="}, ports...)
	require.Contains(t, byHand.exits(2), refusal)
	require.NoDirExists(t, filepath.Join(byHand.cmd.Dir, "otpd-data"))
	for _, variable := range []string{"INVOCATION_ID=1", "OTPD_DATA=" + other} {
		game := runGame(t, []string{env[0], "INVOCATION_ID=", variable}, ports...).says(`"ready"`)
		require.NotContains(t, game.output(), refusal)
	}

	require.NoError(t, os.Remove(secrets))
	require.Contains(t, runGame(t, env, "status").exits(2), secrets)
	runGame(t, env, "status", "--help").exits(0)
	show("", "--data", other)
}

// Only root can give files away. For other users this shows that nothing fails.
func TestRootLeavesNoFilesOfItsOwn(t *testing.T) {
	t.Parallel()
	s, fresh, copied := newSite(t), t.TempDir(), t.TempDir()
	s.serves("1", heroesCreated, inProduction...)

	owner := cmp.Or(os.Geteuid(), 4711)
	eachFile := func(do func(path string)) {
		for _, dir := range []string{s.data, fresh, copied} {
			require.NoError(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
				do(path)
				return err
			}))
		}
	}
	eachFile(func(path string) { require.NoError(t, os.Chown(path, owner, -1)) })

	require.Contains(t, s.start("3", "migrate", "up", "--replace").exits(0), "the saved world is carried over")
	s.start("3", "migrate", "up", "--data", fresh).exits(0)
	s.start("3", "db", "copy", s.data, copied).exits(0)
	s.start("3", append([]string{"config", "check"}, freePorts(s.data)...)...).exits(0)
	s.serves("3", "backup made", append([]string{"--backup-every=1s"}, inProduction...)...)

	eachFile(func(path string) {
		var info syscall.Stat_t
		require.NoError(t, syscall.Stat(path, &info))
		assert.EqualValues(t, owner, info.Uid, path)
	})
}
