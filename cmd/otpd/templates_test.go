package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/test/browser"
)

// produce runs the program that go build has made, outside of dev mode. Only its database outlives it.
func (p *project) produce(flags string) {
	require.NoError(p.t, os.RemoveAll(filepath.Join(p.dir, "otpd-data", "client.addr")))
	p.dev = p.sh("./fun --listen 127.0.0.1:0 --bus= --admin= --migrate auto --world never " + flags)
	p.url = "http://" + p.dev.file(p.dir, "otpd-data", "client.addr")
}

// openPrepared opens a tab in which a script runs before those of each page.
func openPrepared(b *browser.Browser, url, script string) *browser.Page {
	page := b.Open("about:blank")
	page.Emulate(480, 400, nil)
	page.DevTools("Page.enable", map[string]any{})
	page.DevTools("Page.addScriptToEvaluateOnNewDocument", map[string]any{"source": script})
	page.DevTools("Page.navigate", map[string]any{"url": url})
	return page
}

func leave(page *browser.Page) {
	page.Eval("world.close()", nil)
	page.DevTools("Page.navigate", map[string]any{"url": "about:blank"})
}

// screenshots checks that a game fills a laptop's window and a phone's. With OTPD_SCREENSHOTS it saves both pictures in
// that folder.
func screenshots(t *testing.T, page *browser.Page, name string) {
	for _, window := range []struct {
		suffix        string
		width, height int
	}{{".png", 1280, 720}, {"-phone.png", 360, 720}} {
		page.Emulate(window.width, window.height, nil)
		page.Until("(c => c.width === innerWidth && c.height === innerHeight)(document.querySelector('canvas'))")
		page.Until("[...document.querySelectorAll('body *')].every(e => e.getBoundingClientRect().right <= innerWidth)")

		if dir := os.Getenv("OTPD_SCREENSHOTS"); dir != "" {
			page.Eval("new Promise(drawn => requestAnimationFrame(() => requestAnimationFrame(drawn)))", nil)
			require.NoError(t, os.WriteFile(filepath.Join(dir, name+window.suffix), page.Screenshot(), 0o666))
		}
	}
}

// inPortal makes a page behave as in a frame that may store nothing. It also draws few frames.
const inPortal = `
	window.requestAnimationFrame = frame => setTimeout(frame, 100)
	for (const name of ['localStorage', 'sessionStorage']) {
		Object.defineProperty(window, name, { get() { throw new DOMException('denied', 'SecurityError') } })
	}`

func TestTemplateWorldKeepsLanternsAndPlayers(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	p, b := newProject(t, "world"), browser.Start(t)
	p.develop("otpd dev")

	page := openPrepared(b, p.url, inPortal)
	page.Shows("#status", "Collect coins")
	screenshots(t, page, "world")

	page.Key("Space", true)
	page.Shows("#status", "collect one first")
	collectCoin(page)
	page.Key("Space", true)
	page.Shows("#status", "Your lantern stays")

	// A finger at the right of a phone's screen.
	page.Eval("window.before = "+ownAvatar+".Body.X", nil)
	finger := []any{map[string]any{"x": 340, "y": 360}}
	page.DevTools("Input.dispatchTouchEvent", map[string]any{"type": "touchStart", "touchPoints": finger})
	page.Until(ownAvatar + ".Body.X >= Math.min(before + 1, 20)")
	page.DevTools("Input.dispatchTouchEvent", map[string]any{"type": "touchEnd", "touchPoints": []any{}})

	keepsRegisteredPlayer(t, page)
	leave(page)
	p.interrupt()

	p.develop("otpd dev")
	page = openWorld(b, p.url)
	page.Until("world.all('Lantern').length === 1")

	// A link that somebody has shared leads to the same player.
	var account string
	page.Eval("world.account", &account)
	leave(page)
	page = openPrepared(b, p.url+"?utm_source=friend", fewFrames)
	page.Until("world.account === '" + account + "'")

	checkSecondPlayers(t, b, page)
	checkSecondWindow(t, b, page, p.url)
	checkLiftedBan(t, p, page)
	checkSigningIn(t, b, page, p.url)
	p.interrupt()
}

func TestTemplateViteBuildsWithoutDev(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	p := newProject(t, "vite")

	p.edit("game.go", "\tScore ", "\tHat string `do:\"required,broadcast\"`\n\tScore ")
	p.edit("web/main.ts", "${a.Score}", "${a.Hat}")
	require.NoError(t, os.RemoveAll(filepath.Join(p.dir, "gen")))
	p.sh("otpd gen").succeeds()
	require.NoDirExists(t, filepath.Join(p.dir, "otpd-data"))

	p.sh("npm install --prefer-offline --no-audit --no-fund").succeeds()
	p.sh("npm run build").succeeds()
	p.sh("go build").succeeds()
	p.produce("--proxies 192.0.2.1 --plain-from 127.0.0.1")

	page := openPrepared(browser.Start(t), p.url, inPortal)
	page.Until(ownAvatar)
	keepsRegisteredPlayer(t, page)

	// Without otpd dev, nothing reloads the page after a restart.
	account := accountOf(page)
	page.Eval("window.same = true", nil)
	p.interrupt()
	page.Shows("#curtain", "Reconnecting")
	page.Until(showsOnlyTheCurtain)
	p.produce("--proxies 192.0.2.1 --plain-from 127.0.0.1 --listen " + strings.TrimPrefix(p.url, "http://"))
	require.Equal(t, account, accountOf(page))
	page.Until("same && " + ownAvatar)
	p.interrupt()

	p.edit("game.go", "Hat string", "Hat felt")
	broken := p.sh("otpd gen")
	require.NotZero(t, broken.wait())
	require.Contains(t, broken.errs.String(), "undefined: felt")
}
