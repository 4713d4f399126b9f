package main

import (
	"testing"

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

	ann.Click("header", "Account")
	ann.Fill("[name=user]", "flippy")
	ann.Fill("[name=password]", "correct horse")
	ann.Click("form", "Sign up")
	ann.Shows("#members", "flippy")

	var code string
	ann.Eval("document.querySelector('#code').textContent", &code)
	bob.Click("#lobby", "Join")
	bob.Shows("#status", "no party has that code")
	bob.Fill("#invite", code)
	bob.Until("document.querySelector('#status').textContent === ''")
	bob.Click("#lobby", "Join")
	bob.Shows("#members", "flippy")

	ann.Click("#lobby", "Play")
	ann.Shows("#play", "Waiting for your party")
	bob.Click("#lobby", "Play")

	ann.Shows("#hint", "arrow keys")
	ann.Key("ArrowUp", true)
	ann.Until(ownRoller + ".Heading === 3")
	bob.Shows("#hint", "Swipe")
	swipeDown(bob)
	bob.Until(ownRoller + ".Heading === 1")

	fan.Click("#lobby", "Watch a match")
	fan.Shows("#hint", "You are watching")

	leave(bob)
	bob = openPrepared(b, p.url+"?player=bob", fewFrames)
	bob.Shows("#hint", "Swipe")

	bots := p.sh("otpd bots -n 2 bots.otpd")
	p.editUntil(isLive, "match.go", "playTime = 600 *", "playTime = 0 *")
	ann.DevTools("Page.bringToFront", map[string]any{})
	ann.Shows("#gain", "Rating")
	fan.Until("!document.querySelector('#result').hidden")
	ann.FitsPhones("matches-result", "#scores, #result, #back", "0")

	ann.Click("#match", "Back to the lobby")
	ann.Shows("#rank", "of 4") // with the two from bots.otpd
	ann.Shows("#board", "<b>guest#")
	screenshots(t, ann, "matches")

	bob.Eval("window.first = "+ownPlayer+".Match", nil)
	bob.Click("#result", "Play again")
	bob.Until("world.all('Match').some(m => m.id !== first)")
	bots.kill()
	p.interrupt()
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
