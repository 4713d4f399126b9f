package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Every command refuses a file that is too large for its kind, and says what the file is.
func TestCommandsRefuseABackupInPlaceOfATextFile(t *testing.T) {
	t.Parallel()
	program, dir := otpd(t), t.TempDir()
	sparse := func(name, head string, size int64) {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(head), 0o600))
		require.NoError(t, os.Truncate(filepath.Join(dir, name), size))
	}
	sparse("backup", "SQLite format 3\x00", 70<<20)
	sparse("export.json", `{"exported": "2026-12-25T20:14:00Z"`, 1<<30+1)
	sparse("small.pem", "-----BEGIN", 10)
	s := serve(t, filepath.Join(dir, "running"), "--schema="+dcFile(t, "game.dc", "dclass Avatar {};"))

	const backup = "backup has 70 MiB, but "
	const what = "; it is an SQLite database or a backup"
	const postgres = "postgres://127.0.0.1:1/game?sslmode=verify-full&"
	for line, want := range map[string]string{
		"run -c backup":                           backup + "a configuration file may have at most 1 MiB" + what,
		"status -c backup":                        backup + "a configuration file may have at most 1 MiB" + what,
		"run --dev --schema=backup":               backup + "a schema may have at most 16 MiB" + what,
		"schema hash backup":                      backup + "a schema may have at most 16 MiB" + what,
		"run --dev --cert=backup --key=small.pem": backup + "a certificate or key may have at most 4 MiB" + what,
		"run --dev --cert=small.pem --key=backup": backup + "a certificate or key may have at most 4 MiB" + what,
		"repl --data=running -f backup":           backup + "a script may have at most 64 MiB" + what,
		"repl --join=file:backup":                 backup + "a join file may have at most 1 MiB" + what,
		"schema hash file:backup":                 backup + "a join file may have at most 1 MiB" + what,

		"schema hash " + postgres + "sslrootcert=backup":              backup + "a certificate or key may have",
		"schema hash " + postgres + "sslcert=small.pem&sslkey=backup": backup + "a certificate or key may have",

		"account restore --data=running flippy --from=export.json": "export.json has 1024.1 MiB, but an export",
	} {
		cmd := exec.CommandContext(t.Context(), program, strings.Fields(line)...)
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "OTPD_LISTEN=127.0.0.1:0", "OTPD_BUS=127.0.0.1:0", "OTPD_ADMIN=127.0.0.1:0")
		out, err := cmd.CombinedOutput()
		if err == nil || !strings.Contains(string(out), want) {
			t.Errorf("otpd %s: %v\ngot  %.300q\nwant %q", line, err, out, want)
		}
	}

	repl := exec.CommandContext(t.Context(), program, "repl", "--data="+s.data)
	repl.Stdin = strings.NewReader(strings.Repeat("#", 65<<20))
	out, err := repl.CombinedOutput()
	require.Error(t, err)
	require.Contains(t, string(out), "line 1 has more than 64 MiB")
}
