package main

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/test/browser"
)

// The account dialog and the curtain, which all web templates share. The tests of the templates call these functions.

const (
	password = "correct horse"

	isPlaying = "document.body.classList.contains('playing')"

	showsOnlyTheCurtain = `[...document.querySelectorAll('canvas, button, p')].every(
		e => e.checkVisibility({ visibilityProperty: true }) === Boolean(e.closest('#curtain')))`

	// recordStatus collects in said what the status line shows from now on.
	recordStatus = `(line => {
		const said = window.said = []
		new MutationObserver(() => line.textContent && said.push(line.textContent)).observe(line, { childList: true })
	})(document.querySelector('#status'))`
)

func openAccount(page *browser.Page) {
	page.DevTools("Page.bringToFront", map[string]any{})
	page.Until(isPlaying)
	page.Until(`[...document.querySelectorAll('button')].find(b => b.textContent === 'Account').click(),
		document.querySelector('dialog').open`)
}

// signIn fills in the open dialog, and presses Enter.
func signIn(page *browser.Page, name, password string) {
	page.Fill("[name=user]", name)
	page.Fill("[name=password]", password)
	page.Press("Enter")
}

func signUp(page *browser.Page, name string) {
	openAccount(page)
	page.Click("dialog", "Sign up")
	page.Fill("[name=user]", name)
	page.Fill("[name=password]", password)
	page.Fill("[name=repeated]", password+"s")
	page.Press("Enter")
	page.Shows("[role=alert]", "The two passwords differ")

	page.Fill("[name=repeated]", password)
	doubleClick(page, "[name=go]")
	page.Shows("dialog h2", "Signed in as")
	page.Until("document.querySelector('dialog').open && !document.querySelector('[name=password]').value")
}

// doubleClick clicks twice at the same place, as a mouse does.
func doubleClick(page *browser.Page, selector string) {
	var at struct{ X, Y float64 }
	page.DevTools("Page.bringToFront", map[string]any{})
	page.Eval(fmt.Sprintf(`(e => {
		e.scrollIntoView()
		const box = e.getBoundingClientRect()
		return { X: box.x + box.width / 2, Y: box.y + box.height / 2 }
	})(document.querySelector(%q))`, selector), &at)

	for count := 1; count <= 2; count++ {
		for _, kind := range []string{"mousePressed", "mouseReleased"} {
			event := map[string]any{"type": kind, "x": at.X, "y": at.Y, "button": "left", "clickCount": count}
			page.DevTools("Input.dispatchMouseEvent", event)
		}
	}
}

// reload returns when the page is a new one.
func reload(page *browser.Page) {
	page.Eval("window.stale = true", nil)
	page.DevTools("Page.reload", map[string]any{})
	page.Until("!window.stale")
}

func accountOf(page *browser.Page) (account string) {
	page.Until(isPlaying + " && world.account")
	page.Eval("world.account", &account)
	return account
}

// keepsRegisteredPlayer signs up and loses the token. The page must ask before it makes a new guest.
func keepsRegisteredPlayer(t *testing.T, page *browser.Page) {
	loseToken := func() {
		page.Eval("world.Auth.Revoke({ Device: '' })", nil)
		reload(page)
		page.Shows("#curtain", "Please sign in again")
		page.Until(showsOnlyTheCurtain)
		require.Error(t, page.Try("world.account", nil), "nobody is logged in")
	}

	signUp(page, "flippy")
	page.Until(ownAvatar + ".Name === 'flippy'")
	page.FitsPhones("account", "dialog", "0")

	loseToken()
	page.Click("#curtain", "Sign in")
	signIn(page, "flippy", "wrong horse")
	page.Shows("[role=alert]", "the name or the password is wrong")
	signIn(page, "flippy", password)
	page.Until(ownAvatar + ".Name === 'flippy'")

	loseToken()
	page.Click("#curtain", "Start as a new guest")
	page.Until(ownAvatar + ".Name.startsWith('guest#')")
}

// checkSecondPlayers follows the link to another player, and follows it again in that player's tab.
func checkSecondPlayers(t *testing.T, b *browser.Browser, first *browser.Page) {
	pages := []*browser.Page{first}
	for number := 2; number <= 3; number++ {
		var link string
		pages[len(pages)-1].Eval("document.querySelector('a').href", &link)
		page := openPrepared(b, link, fewFrames)
		page.Until(fmt.Sprintf("%s && location.search === '?player=%d'", isPlaying, number))
		pages = append(pages, page)
	}

	first.Until(`(all => all.length === 3 && all.every(a => all.every(
		b => a === b || Math.hypot(a.Body.X - b.Body.X, a.Body.Y - b.Body.Y) > 2)))(world.all('Avatar'))`)
	for _, page := range pages[1:] {
		require.NotEqual(t, accountOf(first), accountOf(page))
		leave(page)
	}
}

// checkSecondWindow opens the same player twice, and takes the session back.
func checkSecondWindow(t *testing.T, b *browser.Browser, first *browser.Page, url string) {
	account := accountOf(first)
	second := openPrepared(b, url, fewFrames)
	require.Equal(t, account, accountOf(second))

	first.DevTools("Page.bringToFront", map[string]any{})
	first.Shows("#curtain", "You are playing in another window")
	first.Until(showsOnlyTheCurtain)
	first.Eval("window.onkeydown = () => (window.heard = true), 0", nil)
	first.Key("Space", true)
	first.Until("!window.heard")

	first.Click("#curtain", "Play here")
	require.Equal(t, account, accountOf(first))
	second.Shows("#curtain", "Play here")
	leave(second)
}

// checkLiftedBan bans a guest, who comes back without losing anything.
func checkLiftedBan(t *testing.T, p *project, page *browser.Page) {
	account := accountOf(page)
	p.sh("otpd account ban " + account + " spam --for=1h").succeeds()
	reload(page)
	page.Shows("#curtain", "banned")

	p.sh("otpd account unban " + account).succeeds()
	page.Click("#curtain", "Try again")
	require.Equal(t, account, accountOf(page))
}

// checkSigningIn takes a guest to the account flippy on two devices, and signs out on one.
func checkSigningIn(t *testing.T, b *browser.Browser, page *browser.Page, url string) {
	const isFlippy = isPlaying + " && " + ownAvatar + ".Name === 'flippy'"

	// A new device has nothing to lose.
	other := openPrepared(b, url+"?player=laptop", fewFrames)
	openAccount(other)
	signIn(other, "flipy", password)
	other.Shows("[role=alert]", "is wrong")
	signIn(other, " Flippy ", password)
	other.Until(isFlippy)
	leave(other)

	guest := accountOf(page)
	page.DevTools("Page.bringToFront", map[string]any{})
	collectCoin(page)
	openAccount(page)
	signIn(page, "flippy", password)
	page.Shows("dialog h2", "behind?")
	page.FitsPhones("question", "dialog", "0")
	page.Press("Enter")
	page.Until("!document.querySelector('dialog').open")
	reload(page)
	require.Equal(t, guest, accountOf(page))

	openAccount(page)
	signIn(page, "flippy", password)
	page.Click("dialog", "Leave the guest behind")
	page.Until(isFlippy)

	var token string
	page.Eval("localStorage.fun", &token)
	reload(page)
	openAccount(page)
	page.Shows("dialog h2", "Signed in as flippy")
	page.Click("dialog", "Sign out")
	page.Until(ownAvatar + ".Name.startsWith('guest#')")

	page.Eval(fmt.Sprintf("localStorage.fun = %q", token), nil)
	reload(page)
	page.Shows("#curtain", "Please sign in again")

	// The other device is still signed in, until it forgets its token.
	other = openPrepared(b, url+"?player=laptop", fewFrames)
	other.Until(isFlippy)
	other.Eval("localStorage.clear()", nil)
	reload(other)
	other.Until(ownAvatar + ".Name.startsWith('guest#')")
}
