package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/daemon/backup/bucket"
	"github.com/otpd/otpd/internal/rig/tests3"
)

func newBackupKeys(t *testing.T) (public, secret string) {
	public, secret, err := bucket.NewKeys()
	require.NoError(t, err)
	return public, secret
}

func TestAFailedUploadOfABackupIsReportedAndSurvivesARestart(t *testing.T) {
	t.Parallel()
	const url = "s3://" + tests3.Bucket + "/game"
	public, secret := newBackupKeys(t)
	data := t.TempDir()
	good := append(tests3.Start(t).Env(), "OTPD_DATA="+data, "OTPD_BACKUP_TO="+url, "OTPD_BACKUP_PUBLIC_KEY="+public)
	bad := slices.Concat(good, []string{"AWS_SECRET_ACCESS_KEY=hunter2"})
	run := func(env []string, flags ...string) *server {
		args := runArgs(data, append(flags, "--dev=false", "--proxies=127.0.0.9", "--migrate=auto"))
		return (&server{data: data, process: start(t, env, otpd(t), args...)}).ready()
	}
	inBucket := func() (urls []string) {
		var listed []struct{ Backup string }
		said := start(t, good, otpd(t), "backup", "--list", "--json", url).succeeds().out.String()
		require.NoError(t, json.Unmarshal([]byte(said), &listed))
		for _, b := range listed {
			urls = append(urls, b.Backup)
		}
		return urls
	}

	s := run(bad, "--backup-every=1s")
	s.until(func() bool { return s.metric("otpd_backup_upload_failures_total") > 1 }, "a second attempt")
	s.says("backup made")
	require.Positive(t, s.metric("otpd_backup_upload_wait_seconds"))
	require.Contains(t, s.statusText(), "upload of backups: failing for")
	byHand := filepath.Join(data, "backups", "launch.backup")
	start(t, bad, otpd(t), "backup", byHand).failsWith("the daemon tries again")
	start(t, bad, otpd(t), "backup", t.TempDir()).failsWith("move it into")
	s.signal(syscall.SIGINT).succeeds()
	require.NotContains(t, s.errs.String(), "hunter2")
	require.Empty(t, inBucket())

	// Without regular backups, no new one sets the upload off.
	s = run(good, "--backup-every=0")
	s.until(func() bool { return strings.Contains(s.statusText(), "up to date; the bucket's newest is") }, "uploads")
	require.Zero(t, s.metric("otpd_backup_upload_wait_seconds"))
	require.Regexp(t, `_launch\.backup\.age`, strings.Join(inBucket(), " "))

	restore := func(key string, args ...string) *process {
		env := slices.Concat(good, []string{"OTPD_BACKUP_SECRET_KEY=" + key})
		return start(t, env, otpd(t), append([]string{"restore", url}, args...)...)
	}
	restore(secret, "--yes").failsWith("stop the game first")
	s.signal(syscall.SIGINT).succeeds()

	s = run(good, "--backup-every=1s", "--backup-keep=1")
	s.until(func() bool { return strings.Count(s.errs.String(), "backup uploaded") >= 2 }, "regular uploads")
	s.until(func() bool { return len(inBucket()) == 2 }, "the bucket keeps one regular backup, and the operator's")
	s.signal(syscall.SIGINT).succeeds()

	// Neither a refusal nor a preview leaves anything on an empty machine.
	empty := filepath.Join(t.TempDir(), "data")
	_, otherKey := newBackupKeys(t)
	restore(otherKey, "--yes", "--data="+empty).failsWith("encrypted for another key")
	restore(secret, "--data="+empty).failsWith("add --yes")
	require.NoDirExists(t, empty)

	require.Contains(t, restore(secret, "--yes", "--data="+empty).succeeds().out.String(), url+"/20")
	require.FileExists(t, filepath.Join(empty, "otpd.db"))
	hidden, err := filepath.Glob(filepath.Join(empty, ".*"))
	require.NoError(t, err)
	require.Empty(t, hidden)
}

func TestTheSettingsOfABackupBucketAreCheckedAndShowNoSecret(t *testing.T) {
	t.Parallel()
	public, secret := newBackupKeys(t)
	data := t.TempDir()

	for _, c := range []struct{ to, key, want string }{
		{"s3://bucket/game", "", "--new-key"},
		{"s3://bucket/game", secret, "this is the secret key"},
		{"s3://id:" + secret + "@bucket/game", public, "AWS_SECRET_ACCESS_KEY"},
	} {
		env := []string{"OTPD_DATA=" + data, "OTPD_BACKUP_TO=" + c.to, "OTPD_BACKUP_PUBLIC_KEY=" + c.key}
		for _, args := range [][]string{runArgs(data, nil), {"backup"}} {
			refused := start(t, env, otpd(t), args...)
			require.Equal(t, 2, refused.wait())
			require.Contains(t, refused.errs.String(), c.want)
			require.NotContains(t, refused.errs.String(), secret)
		}

		shown := start(t, env, otpd(t), "config", "show").succeeds().out.String()
		require.NotContains(t, shown, secret)
		require.Equal(t, !strings.Contains(c.to, "@"), strings.Contains(shown, "s3://bucket/game"))
	}

	left, err := os.ReadDir(data)
	require.NoError(t, err)
	require.Empty(t, left)
}
