package main

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/coder/websocket"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tests3"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/test/browser"
)

// TestHosting follows docs/games/hosting.md. It is one story, so that all of its parts share two releases of a game.
func TestHosting(t *testing.T) {
	tier.Integration(t)
	t.Parallel()

	h := &hostedGame{hostingGuide: readHostingGuide(t), t: t, game: emptyProject(t), server: rentServer(t)}
	h.game.command("otpd new mygame")
	h.game.command("cd mygame")
	h.settings = h.game.read("otpd.yaml")

	h.checkDomain()
	h.install()
	h.lookAfter()
	h.updateAndRollBack()
	h.setUpBucket()
	h.backUpAndRestore()
	h.loseTheServer()
	h.loseAServerWithPostgres()
	h.serveWithoutDomain()
	h.serveOnHost("Fly.io", "%s, 203.0.113.7")
	h.serveOnHost("Render", "%s, 104.22.17.40, 10.21.157.68")
	h.startInImage()
	h.serveOnPortal()
	h.server.stop()
	h.openTunnel()

	require.Empty(t, h.unused, "blocks of the page that were not tested")
}

// hostedGame is a game on its way through the guide, with one player who keeps coming back.
type hostedGame struct {
	*hostingGuide
	t        *testing.T
	game     *project
	settings string // otpd.yaml as otpd new wrote it
	server   *rentedServer

	browser *browser.Browser
	token   string
	score   int

	bucket       *tests3.Server
	publicKey    string
	secretKey    string
	firstRelease string // the path of the program that has written the backups
}

// uncommented returns otpd.yaml with the group of settings that a section shows.
func (h *hostedGame) uncommented(heading string) string {
	group := h.block(heading, 0)
	comment := regexp.MustCompile(`(?m)^.`).ReplaceAllString(group, "# $0")
	require.Contains(h.t, h.settings, comment)
	return strings.Replace(h.settings, comment, group, 1)
}

func (h *hostedGame) saveSettings(text string) (path string) {
	path = filepath.Join(h.game.dir, "otpd.yaml")
	require.NoError(h.t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// comeBack checks that the player finds the same account at a URL, and has lost no coin.
func (h *hostedGame) comeBack(url string) {
	h.t.Helper()
	page := openPrepared(h.browser, url, fmt.Sprintf(`
		window.requestAnimationFrame = frame => setTimeout(frame, 100)
		localStorage.mygame = %q`, h.token))
	page.Until(fmt.Sprintf("%s.Score >= %d", ownAvatar, h.score))
	page.Eval("localStorage.mygame", &h.token)
	leave(page)
}

// checkDomain only validates the settings, because a start would order a certificate.
func (h *hostedGame) checkDomain() {
	c, _, err := parse([]string{"run", "--config=" + h.saveSettings(h.uncommented("With a domain"))})
	require.NoError(h.t, err)
	require.NoError(h.t, c.Run.Validate())
}

func (h *hostedGame) install() {
	h.saveSettings(h.uncommented("Behind nginx or Caddy"))
	h.server.upload(h.game, h.block("Build and upload", 0))
	h.server.run(h.block("Install", 0) + h.block("Install", 1))
	h.server.run(h.block("Secrets", 0))
	h.server.verifyUnit()

	const lowPorts = "\nAmbientCapabilities=CAP_NET_BIND_SERVICE\n"
	require.Contains(h.t, h.server.unit(), lowPorts)
	require.Contains(h.t, string(deployed(h.t, "otpd.service")), lowPorts)

	proxy := h.server.behindNginx()
	h.browser = browser.StartTrusting(h.t, proxy.cert)
	page := openWorld(h.browser, proxy.url+"/game/")
	h.score = collectCoin(page)
	page.Eval("localStorage.mygame", &h.token)
	leave(page)
}

func (h *hostedGame) updateAndRollBack() {
	s := h.server
	s.run(h.block("The second deployment", 0) + h.block("The second deployment", 1))
	h.comeBack(s.behindCaddy(h.block("Behind nginx or Caddy", 1)))

	h.game.edit("game.go", "Score     int32", "Score     int16")
	s.upload(h.game, h.block("Build and upload", 0))
	s.run(h.block("The second deployment", 0) + h.block("The second deployment", 1))
	require.NotZero(h.t, s.game.wait())
	require.Contains(h.t, s.game.errs.String(), "--replace")

	s.run(h.block("A release that converts data", 0))
	s.run(h.block("A release that converts data", 1))
	h.comeBack(s.behindCaddy(proxyPage(h.t, "caddyfile")) + "/game/")

	for step := range 3 {
		s.run(h.block("Rolling back", step))
	}
	h.comeBack(s.behindCaddy(proxyPage(h.t, "caddyfile")) + "/game/")
	schema := s.home.sh(s.rooted("/opt/mygame/mygame --print-schema")).succeeds().out.String()
	require.Regexp(h.t, `int32.*Score|Score.*int32`, schema)
}

func (h *hostedGame) serveWithoutDomain() {
	h.server.restartWith(h.uncommented("Without a domain"), "OTPD_LISTEN=:0") // loopback would imply dev mode
	url := "http://" + h.server.addr()
	h.server.game.says("not encrypted")

	h.comeBack(url)
	require.True(h.t, h.welcomes(url, "203.0.113.7", "http://203.0.113.7", ""))
	require.False(h.t, h.welcomes(url, "203.0.113.7", "http://elsewhere.example", ""))
}

// serveOnHost imitates a host's proxy from loopback. chain is its X-Forwarded-For, with a verb for the player.
func (h *hostedGame) serveOnHost(heading, chain string) {
	proxies := regexp.MustCompile(`OTPD_PROXIES ?= ?"?([^"\n]+)`).FindStringSubmatch(h.block(heading, 0))[1]
	proxies = strings.Replace(proxies, "172.16.0.0/12", "127.0.0.0/8", 1) // Fly.io's proxy connects from there
	h.server.restartWith(h.settings,
		"OTPD_LISTEN=127.0.0.1:0", "OTPD_MIGRATE=auto", "OTPD_PER_ADDRESS=1", "OTPD_PROXIES="+proxies)
	url := "http://" + h.server.addr()
	h.server.game.get(url + "/readyz")

	welcomes := func(player string) bool {
		return h.welcomes(url, "mygame.example", "https://mygame.example", fmt.Sprintf(chain, player))
	}
	require.True(h.t, welcomes("198.51.100.1"))
	require.True(h.t, welcomes("198.51.100.2"), "each player counts at an address of their own")
	require.False(h.t, welcomes("198.51.100.3, 198.51.100.2"), "a player's own header is ignored")
}

func (h *hostedGame) serveOnPortal() {
	h.server.restartWith(h.uncommented("Behind nginx or Caddy")+h.block("A portal", 0), "OTPD_LISTEN=127.0.0.1:0")
	url := h.server.behindCaddy(proxyPage(h.t, "caddyfile")) + "/game"
	require.True(h.t, h.welcomes(url, "play.example.com", "https://html-classic.itch.zone", ""))
	require.True(h.t, h.welcomes(url, "play.example.com", "itch-cave://game.itch", ""))
	require.False(h.t, h.welcomes(url, "play.example.com", "https://elsewhere.example", ""))

	local := strings.NewReplacer("https://play.example.com", url)
	for line := range strings.Lines(local.Replace(h.block("A portal", 1))) {
		h.game.sh(line).succeeds()
	}
	h.game.applyDiff(local.Replace(h.block("A portal", 2)))

	portal := httptest.NewServer(http.FileServer(http.Dir(h.game.dir)))
	defer portal.Close()
	h.comeBack(portal.URL + "/portal/")
}

func (h *hostedGame) openTunnel() {
	h.saveSettings(h.uncommented("Behind nginx or Caddy") + h.block("A tunnel", 0))
	h.game.develop("otpd dev")

	const host = "some-words.trycloudflare.com"
	url := strings.TrimSuffix(h.game.url, "/")
	request, err := http.NewRequestWithContext(h.t.Context(), http.MethodGet, url, nil)
	require.NoError(h.t, err)
	request.Host = host
	request.Header.Set("X-Forwarded-For", "198.51.100.1")

	answer, err := (&http.Client{Timeout: patience}).Do(request)
	require.NoError(h.t, err)
	require.NoError(h.t, answer.Body.Close())
	require.Equal(h.t, http.StatusOK, answer.StatusCode)

	require.True(h.t, h.welcomes(url, host, "https://"+host, "198.51.100.1"))
	require.False(h.t, h.welcomes(url, host, "https://other.trycloudflare.com", "198.51.100.1"))
	h.game.interrupt()
}

// welcomes reports whether a WebSocket with these headers gets a session, which then stays open.
func (h *hostedGame) welcomes(url, host, origin, forwardedFor string) bool {
	header := http.Header{"Origin": {origin}}
	if forwardedFor != "" {
		header.Set("X-Forwarded-For", forwardedFor)
		header.Set("X-Forwarded-Proto", "https")
	}

	ctx, cancel := context.WithTimeout(h.t.Context(), patience)
	defer cancel()
	conn, _, err := websocket.Dial(ctx, url+"/json", &websocket.DialOptions{Host: host, HTTPHeader: header})
	require.NoError(h.t, err)
	h.t.Cleanup(func() { _ = conn.CloseNow() })

	_, text, _ := conn.Read(ctx) // a refusal may be an error
	return strings.Contains(string(text), "Welcome")
}
