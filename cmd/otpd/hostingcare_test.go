package main

import (
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/relay"
)

// These parts of TestHosting use the commands of the game's program.

func (h *hostedGame) lookAfter() {
	s := h.server
	require.Regexp(h.t, `(?s)AI role mygame.*the configuration is good`, s.run(h.block("Looking after the game", 0)))

	s.run(`sh -c 'echo correct horse | mygame account create mallory'`)
	s.run(h.block("Banning a player", 0))

	login, command, _ := strings.Cut(h.block("The console", 0), "\n")
	require.Contains(h.t, s.run("mygame config default"), regexp.MustCompile(`127\S+`).FindString(login))
	link, err := url.Parse(strings.TrimSpace(s.run(command)))
	require.NoError(h.t, err)

	port, err := relay.Listen(netip.MustParseAddr("127.0.0.1"), 0)
	require.NoError(h.t, err)
	defer relay.New(port, relay.Lossy(link.Host, 0, 0)).Close()
	link.Host = port.Addr()

	page := h.browser.Open(link.String())
	page.Emulate(1440, 860, nil)
	page.Shows("nav", "developer")
	searchConsole(page, "mallory", "mallory")
	page.Shows("aside", "Cheating")
	page.Eval("location.href = 'about:blank'", nil)
}

// startInImage runs the start script with the variables of the Dockerfile, through the life of a disk.
func (h *hostedGame) startInImage() {
	h.game.applyDiff(h.block("The start script", 1))
	data, bin := h.t.TempDir(), h.t.TempDir()
	program := filepath.Join(bin, "server")
	onDisk := strings.NewReplacer("/data", data).Replace

	variables := regexp.MustCompile(`(?m)^ENV (.*)`).FindStringSubmatch(h.game.read("Dockerfile"))[1]
	env := slices.Concat(strings.Fields(onDisk(variables)), freeServerPorts, h.bucket.Env(),
		[]string{pathWith(bin), "OTPD_CONFIG=" + h.saveSettings(h.settings), "OTPD_PROXIES=127.0.0.1"})

	deploy := func(release string, variables ...string) *process {
		require.NoError(h.t, os.RemoveAll(program))
		require.NoError(h.t, os.Symlink(release, program))
		p := start(h.t, slices.Concat(env, variables), "sh", "-c", onDisk(h.block("The start script", 0)))
		p.says(`"ready"`)
		return p
	}
	publicURL := func(game *process) string {
		site := h.block("Behind nginx or Caddy", 1)
		return h.server.behindCaddy(strings.Replace(site, "127.0.0.1:7198", game.file(data, "client.addr"), 1))
	}
	shell := func(args ...string) string { return start(h.t, env, program, args...).succeeds().out.String() }

	closed := deploy(h.firstRelease, "OTPD_VERSION=closed")
	visitor := start(h.t, env, otpd(h.t), "repl", "--server", strings.Replace(publicURL(closed), "http", "ws", 1))
	require.NotZero(h.t, visitor.wait())
	require.Contains(h.t, visitor.errs.String(), "version")
	closed.signal(syscall.SIGTERM).succeeds()

	const restore = "RESTORE=s3://my-bucket/mygame"
	game := deploy(h.firstRelease, restore, "OTPD_BACKUP_SECRET_KEY="+h.secretKey)
	require.Contains(h.t, shell("account", "show", "mallory"), lastBan)
	require.NotContains(h.t, game.out.String(), "saved world", "nothing needs a conversion")
	game.kill()

	// A second restore would fail without the key, and so would an upload without credentials.
	game = deploy(filepath.Join(h.game.dir, "mygame"), restore, "AWS_ACCESS_KEY_ID=",
		"OTPD_BACKUP_TO=s3://my-bucket/mygame", "OTPD_BACKUP_PUBLIC_KEY="+h.publicKey)
	require.Contains(h.t, game.out.String(), "saved world")
	require.Contains(h.t, shell("migrate", "status"), "up to date")
	h.comeBack(publicURL(game))
	game.signal(syscall.SIGTERM).succeeds()
}
