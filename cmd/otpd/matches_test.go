package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/test/browser"
)

const (
	ownPlayer = "world.all('Player').find(p => p.owned)"
	ownRoller = "(m => m.Rollers[m.Seats.findIndex(s => s.Player === " + ownPlayer + ".id)])(world.all('Match')[0])"
	fewFrames = "window.requestAnimationFrame = frame => setTimeout(frame, 200)"
)

func TestTemplateMatches(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	p, b := newProject(t, "matches"), browser.Start(t)
	p.edit("queue.go", "FillAfter: 8 *", "FillAfter: 1 *")
	p.edit("player.go", "who.Account, who.Name", `who.Account, "<b>"+who.Name`) // names must stay text

	p.edit("season.go", "podium       = 3", "podium = 4") // everybody gets a trophy

	// However slow the machine is, a match lasts until an update sets playTime to 0.
	p.edit("match.go", "playTime = 45 *", "playTime = 600 *")
	p.edit("match.go", "now.Before(m.Ends)", "now.Before(m.Ends) && playTime > 0")
	p.edit("player.go", "now.Before(p.PlaysUntil)", "now.Before(p.PlaysUntil) && playTime > 0")
	p.develop("otpd dev")

	open := func(player string) *browser.Page {
		page := openPrepared(b, p.url+"?player="+player, fewFrames)
		page.Shows("#members", "<b>guest#")
		return page
	}
	ann, bob, fan := open("ann"), open("bob"), open("fan")

	var annsName string
	ann.Eval("JSON.stringify("+ownPlayer+".Name)", &annsName)

	bob.Fill("#invite", "nonsense")
	bob.Click("#lobby", "Join")
	bob.Shows("#status", "no party has that code")
	bob.Eval(recordStatus, nil)
	joinParty(ann, bob)
	var status string
	bob.Eval("document.querySelector('#status').textContent", &status)
	require.Empty(t, status, "the last error is out of date")
	reload(ann)
	ann.Shows("#news", "Your search was interrupted")

	ann.Click("#lobby", "Play")
	ann.Shows("#play", "Waiting for your party")
	ann.Until("document.querySelector('#news').textContent === ''")
	openAccount(ann)
	bob.Click("#lobby", "Play")
	ann.Until("!document.querySelector('dialog').open")

	checkCancelledMatch(p, bob)
	ann.Shows("#news", "Your match was cancelled")
	joinParty(ann, bob)
	bob.Click("#lobby", "Play")

	ann.Until("world.all('Match').length")
	ann.Key("ArrowUp", true)
	ann.Until(ownRoller + ".Heading === 3")
	bob.Shows("#hint", "Swipe")
	swipeDown(bob)
	bob.Until(ownRoller + ".Heading === 1")

	fan.Until(isPlaying + " && " + ownPlayer)
	fan.Click("#lobby", "Watch a match")
	fan.Shows("#hint", "You are watching")

	leave(bob)
	bob = openPrepared(b, p.url+"?player=bob", fewFrames)
	bob.Shows("#hint", "Swipe")

	bots := p.sh("otpd bots -n 2 bots.otpd")
	fan.Click("#match", "Stop watching")
	fan.Eval(`(async me => {
		do await new Promise(next => setTimeout(next, 500)); while ((await me.Matches({})).length < 2)
	})(`+ownPlayer+")", nil)
	fan.Click("#lobby", "Watch a match")
	fan.Until("[...document.querySelectorAll('#matches button')].find(b => !b.textContent.includes(" + annsName +
		")).click(), true")
	fan.Until("world.all('Match')[0].Seats.every(s => s.Name !== " + annsName + ")")

	p.editUntil(isLive, "match.go", "playTime = 600 *", "playTime = 0 *")
	ann.DevTools("Page.bringToFront", map[string]any{})
	ann.Shows("#gain", "Rating")
	fan.Until("!document.querySelector('#result').hidden")
	ann.FitsPhones("matches-result", "#scores, #result", "0")
	ann.Emulate(802, 293, nil)
	ann.Until("innerHeight === 293 && document.querySelector('#back').getBoundingClientRect().bottom <= innerHeight")

	ann.Click("#match", "Back to the lobby")
	ann.Shows("#rank", "of 4") // with the two from bots.otpd
	ann.Shows("#board", "<b>guest#")
	signUp(ann, "flippy")
	ann.Shows("#board", "flippy")
	ann.Click("dialog", "Close")
	screenshots(t, ann, "matches")
	ann.Emulate(320, 568, nil)
	ann.Until("innerWidth === 320 && document.querySelector('#invite').clientWidth > 120")

	openAccount(bob)
	signIn(bob, "flippy", password)
	bob.Click("dialog", "Keep the guest")

	bob.Eval("window.first = "+ownPlayer+".Match", nil)
	bob.Click("#result", "Play again")
	bob.Until("world.all('Match').some(m => m.id !== first)")
	bots.kill()
	leave(fan)
	p.interrupt()

	if tier.All() {
		checkLongAbsence(p, ann, bob)
	}
}

// checkLongAbsence returns when the season has ended, and ann's token has expired. That of the guest bob has not.
func checkLongAbsence(p *project, ann, bob *browser.Page) {
	p.developAgain("otpd dev --now 40d")
	bob.Shows("#rank", "Finish a match")
	bob.Shows("#season", "ends in")
	bob.Until(`/\d/.test(document.querySelector('#trophies').textContent)`)
	ann.Shows("#curtain", "Please sign in again")
	ann.Click("#curtain", "Sign in")
	signIn(ann, "flippy", password)
	ann.Shows("#members", "flippy")
	p.interrupt()
}

// joinParty takes a guest into the party of a host, who then waits for a match.
func joinParty(host, guest *browser.Page) {
	var code string
	host.Eval("document.querySelector('#code').textContent", &code)
	guest.Fill("#invite", " "+code)
	doubleClick(guest, "#join")
	guest.Until("document.querySelectorAll('#members li')[1].textContent.includes('guest#')")

	doubleClick(host, "#play")
	host.Shows("#play", "Waiting for your party")
}

// checkCancelledMatch restarts the server during the match of a party.
func checkCancelledMatch(p *project, bob *browser.Page) {
	bob.Shows("#hint", "Swipe")
	p.interrupt()
	bob.Shows("#curtain", "Reconnecting")
	bob.Until(showsOnlyTheCurtain)
	bob.Key("ArrowUp", true)
	bob.Key("ArrowUp", false)
	bob.Until("said.length === 0") // neither double clicks nor the outage have shown an error

	p.developAgain("otpd dev")
	bob.Shows("#news", "Your match was cancelled, and is not rated")
	bob.Shows("#news", "no longer in your party")
	bob.Until("(b => b.textContent === 'Play' && !b.disabled && b.checkVisibility({ visibilityProperty: true }))" +
		"(document.querySelector('#play'))")
}

// developAgain starts otpd dev on the port that it had, so that open pages come back.
func (p *project) developAgain(command string) {
	p.dev = p.sh(command + " --port " + strings.TrimPrefix(p.url, "http://127.0.0.1:"))
	p.dev.says("Console at")
}

func swipeDown(page *browser.Page) {
	touch := func(kind string, points []any) {
		page.DevTools("Input.dispatchTouchEvent", map[string]any{"type": kind, "touchPoints": points})
	}
	page.DevTools("Page.bringToFront", map[string]any{})
	touch("touchStart", []any{map[string]any{"x": 240, "y": 150}})
	touch("touchMove", []any{map[string]any{"x": 245, "y": 220}})
	touch("touchEnd", []any{})
}
