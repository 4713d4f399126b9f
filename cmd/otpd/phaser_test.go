package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/test/browser"
)

// phaserProbe runs before the page's scripts. It draws few frames, which software rendering makes costly, and counts
// React's renders in the way of React's developer tools.
const phaserProbe = `
	window.requestAnimationFrame = frame => setTimeout(() => frame(performance.now()), 100)
	window.renders = 0
	window.__REACT_DEVTOOLS_GLOBAL_HOOK__ = { supportsFiber: true, inject: () => 1, onCommitFiberRoot() { renders++ } }`

const phaserRuns = "game.scene.isActive('world') && world.all('Slime').length && document.querySelector('#wood')"

// openPhaser opens the game. WebGL without a GPU is slow, so Phaser falls back to a plain canvas in the lower tiers.
func openPhaser(b *browser.Browser, url string) *browser.Page {
	script := phaserProbe
	if !tier.All() {
		script += "; delete window.WebGLRenderingContext"
	}

	page := openPrepared(b, url, script)
	page.Until(phaserRuns)
	return page
}

// pushAgainst holds a key until the avatar has stood still for ten inputs, and the server has used all of them.
func pushAgainst(page *browser.Page, key string) (at struct{ X, Y float64 }) {
	const body = ownAvatar + ".Body"
	page.Eval("window.rest = "+body+", 0", nil)

	page.Key(key, true)
	page.Until("(b => b.X === rest.X && b.Y === rest.Y ? b.Input > rest.Input + 10 : !(rest = b))(" + body + ")")
	page.Key(key, false)

	page.Until("player.predictor.value.Input === " + body + ".Input")
	page.Eval(body, &at)
	return at
}

// checkSecondVisit opens the page anew, and adds up what the browser has transferred for it, with headers.
func checkSecondVisit(t *testing.T, b *browser.Browser, page *browser.Page, url string) *browser.Page {
	const transferred = "performance.getEntries().reduce((sum, entry) => sum + (entry.transferSize ?? 0), 0)"
	var first, second int

	page.Eval(transferred, &first)
	leave(page)
	page = openPhaser(b, url)
	page.Eval(transferred, &second)

	t.Logf("%s: %d bytes at the first visit, %d at the second", url, first, second)
	require.Greater(t, first, 100_000)
	require.Less(t, second, 20_000)
	return page
}

func TestTemplatePhaser(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	p := newProject(t, "phaser")

	// This is all that a build server does. otpd dev has never run.
	p.sh("npm install --prefer-offline --no-audit --no-fund").succeeds()
	p.sh("npm run build").succeeds()
	p.sh("go build").succeeds()

	proxy := newNginx(t)
	b := browser.StartTrusting(t, proxy.cert)

	p.produce("--proxies 192.0.2.1 --plain-from 127.0.0.1")
	page := checkSecondVisit(t, b, openPhaser(b, p.url), p.url)

	// The player starts at 23.5, 21.5, and looks south. A fence and a wall stop the prediction as they stop the server.
	page.Key("Space", true)
	page.Shows("#wood", "4 wood")
	page.Shows("#status", "Your fence stays")
	page.Until("world.all('Fence').length === 1")
	screenshots(t, page, "phaser")

	page.Until("renders > 0 && !(renders = player.corrections = 0)")
	require.InDelta(t, 21.69, pushAgainst(page, "ArrowDown").Y, 0.001)
	require.InDelta(t, 5, pushAgainst(page, "ArrowLeft").X, 4)
	var counts []int
	page.Eval("[renders, player.corrections]", &counts)
	require.Equal(t, []int{0, 0}, counts, "renders and corrections")

	// Beyond the bridge, a slime comes around a wall. A scene that restarts forgets the keys that are held.
	page.Eval("game.scene.getScene('world').scene.restart(), 0", nil)
	page.Until("(dispatchEvent(new KeyboardEvent('keydown', { code: 'ArrowRight' })), " + ownAvatar + ".Health < 5)")
	for _, said := range page.Said() {
		require.NotRegexp(t, "^(exception|error)", said)
	}
	leave(page)
	p.interrupt()

	p.produce("--proxies 127.0.0.1")
	proxy.serve(map[string]string{"/game/": p.url})
	page = checkSecondVisit(t, b, openPhaser(b, proxy.url+"/game/"), proxy.url+"/game/")
	page.Until("world.all('Fence').length === 1")
	page.Until("game.textures.exists('sprites') && game.textures.exists('map 0')")
	page.Key("Space", true)
	page.Shows("#wood", "6 wood")
	keepsRegisteredPlayer(t, page)
	leave(page)
	p.interrupt()

	editMapUnderDev(t, p, b)
}

func editMapUnderDev(t *testing.T, p *project, b *browser.Browser) {
	p.develop("otpd dev")
	p.dev.says("Vite is running")
	page := openPhaser(b, p.url)

	const village = "web/public/maps/village.tmx"
	page.Eval("window.stale = true", nil)
	p.editUntil("previous version is running again", village, `infinite="0"`, `infinite="1"`)
	page.Until("!window.stale && " + overlay + ".textContent.includes('turn off Infinite')")

	p.editUntil(isLive, village, `infinite="1"`, `infinite="0"`,
		"</objectgroup>", `<object name="slime" x="376" y="376"/></objectgroup>`)
	page.Until(ownAvatar + ".Health < 5")
	leave(page)
	p.interrupt()
}

// All tests of a new game pass, and one fails if only the page's step changes.
func TestTemplatePhaserComparesItsStep(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	p := newProject(t, "phaser")

	p.sh("npm install --prefer-offline --no-audit --no-fund").succeeds()
	const command = "go test -vet=off -v ."
	passed := p.sh(command).succeeds().out.String()
	require.Contains(t, passed, "--- PASS: TestPagePredictsTheSameStep/web/rules.test.ts")

	p.edit("web/rules.ts", "halfWidth = 0.3", "halfWidth = 0.31")
	test := p.sh(command)
	require.NotZero(t, test.wait())
	require.Contains(t, test.out.String(), "and the server differ")
}
