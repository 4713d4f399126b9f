package main

import (
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tests3"
)

// These parts of TestHosting make backups, and lose whole servers.

const (
	offTheServer = "Getting backups off the server"
	afterLosing  = "After losing the server"

	// lastBan is the reason of the last change before a server is lost.
	lastBan = "Last words"
)

func (h *hostedGame) setUpBucket() {
	h.server.addr()
	require.Regexp(h.t, `(?m)^\d.* /.*\.backup$`, h.server.run(h.block("Backups", 0)))

	h.bucket = tests3.Start(h.t)
	printed := h.game.sh(h.block(offTheServer, 0)).succeeds().out.String()
	h.secretKey = regexp.MustCompile(`AGE-SECRET-KEY-\S+`).FindString(printed)
	h.publicKey = regexp.MustCompile(`age1\S+`).FindString(printed)

	h.saveSettings(h.settingsWithBucket())
	h.server.upload(h.game, "scp otpd.yaml play.example.com:")
	h.server.saveSecrets(h.bucketSecrets())
	require.Contains(h.t, h.server.run(h.block(offTheServer, 3)), "uploaded it to s3://my-bucket/mygame/")

	h.server.addr()
	h.server.game.until(func() bool { return strings.Contains(h.server.run("mygame status"), "up to date") }, "uploads")
}

func (h *hostedGame) settingsWithBucket() string {
	return h.uncommented("Behind nginx or Caddy") +
		strings.Replace(h.block(offTheServer, 1), "PUBLIC_KEY", h.publicKey, 1)
}

func (h *hostedGame) bucketSecrets() string {
	return strings.NewReplacer(
		"=KEY_ID", "="+tests3.AccessKey, "=ACCESS_KEY", "="+tests3.SecretKey, "=REGION", "="+tests3.Region,
		"https://s3.example.com", "http://"+h.bucket.Addr,
	).Replace(h.block(offTheServer, 2))
}

func (s *rentedServer) saveSecrets(lines string) {
	require.NoError(s.t, os.WriteFile(s.rooted("/etc/mygame.env"), []byte(lines), 0o600))
}

func (h *hostedGame) backUpAndRestore() {
	s := h.server
	newest := regexp.MustCompile(`/\S+\.backup`).FindString(s.run("mygame backup --list"))
	withBackup := func(index int) string {
		return strings.ReplaceAll(h.block("Restoring a backup", index), "BACKUP", strings.TrimPrefix(newest, s.root))
	}

	s.run("mygame account ban mallory Again --for forever")
	stop, preview, _ := strings.Cut(withBackup(0), "\nsudo ")
	s.run(stop)
	previewed := s.home.sh(s.rooted(preview))
	require.Equal(h.t, 1, previewed.wait())
	require.Contains(h.t, previewed.errs.String(), "--yes")

	s.run(withBackup(1))
	h.comeBack(s.behindCaddy(proxyPage(h.t, "caddyfile")) + "/game/")
	require.Contains(h.t, s.run("mygame account show mallory"), "Again")
}

// installAnew returns a new server on which the game has not run yet.
func (h *hostedGame) installAnew(secrets string) *rentedServer {
	s := rentServer(h.t)
	s.home.env[0] += strings.Replace(pathWithPostgres(h.t), "PATH=", ":", 1)
	s.upload(h.game, "scp "+h.firstRelease+" otpd.yaml mygame.service play.example.com:")
	s.run(h.block("Install", 0) + h.block("Secrets", 0))
	s.saveSecrets(secrets)
	return s
}

// lose destroys a server after its last backup, and returns the one that takes its place.
func (h *hostedGame) lose(old *rentedServer, newSecrets, url string) *rentedServer {
	old.run("mygame account ban mallory '" + lastBan + "' --for forever\nmygame backup")
	old.game.kill()
	require.NoError(h.t, os.RemoveAll(old.rooted("/var/lib/mygame")))

	s := h.installAnew(newSecrets)
	steps, start, _ := strings.Cut(h.block(afterLosing, 1), "sudo systemctl")
	withoutKey := slices.Clone(s.home.env)
	s.home.env = append(s.home.env, "OTPD_BACKUP_SECRET_KEY="+h.secretKey) // as if it were typed
	said := s.run(strings.Replace(steps, "s3://my-bucket/mygame", url, 1))
	require.Regexp(h.t, `(?m)^\d.* `+url+`/\S+$`, said, "the list has the bucket's backups")

	s.home.env = withoutKey
	s.run("systemctl" + start)
	s.addr()
	require.Contains(h.t, s.run("mygame account show mallory"), lastBan)
	return s
}

func (h *hostedGame) loseTheServer() {
	h.firstRelease = h.server.rooted("/opt/mygame/mygame")
	h.server = h.lose(h.server, h.bucketSecrets(), "s3://my-bucket/mygame")
	h.comeBack(h.server.behindCaddy(proxyPage(h.t, "caddyfile")) + "/game/")
}

func (h *hostedGame) loseAServerWithPostgres() {
	const url = "s3://my-bucket/on-postgres"
	h.saveSettings(strings.ReplaceAll(h.settingsWithBucket(), "s3://my-bucket/mygame", url))
	withEmptyDatabase := func() string {
		name, _, _ := strings.Cut(h.block(afterLosing, 0), "=")
		return h.bucketSecrets() + name + "=" + testpg.URL(h.t) + "\n"
	}

	old := h.installAnew(withEmptyDatabase())
	old.run(h.block("Install", 1))
	old.addr()
	old.run(`sh -c 'echo correct horse | mygame account create mallory'`)

	s := h.lose(old, withEmptyDatabase(), url)
	require.Contains(h.t, s.run("mygame status"), "database: PostgreSQL")
	s.stop()
}
