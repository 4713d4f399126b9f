package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/test/browser"
)

const capsButton = "#wares li:first-child button"

func TestTemplateSocial(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	p, b := newProject(t, "social"), browser.Start(t)
	p.edit("main.go", "// A new player", `who.Name = "<b>" + who.Name //`) // names must stay text
	p.develop("otpd dev")

	open := func(player string) *browser.Page {
		page := openPrepared(b, p.url+"?player="+player, fewFrames)
		page.Shows("#place", "Maple Square")
		return page
	}
	ann, bob := open("ann"), open("bob")
	ann.Until("(([a, b]) => Math.hypot(a.X - b.X, a.Y - b.Y) > 2)(world.all('Avatar').map(a => a.Body))")
	walkAroundFountain(ann)

	// Only a guest who has something to lose is asked.
	openAccount(bob)
	signIn(bob, "nobody", password)
	bob.Shows("[role=alert]", "is wrong")
	bob.Click("dialog", "Close")
	meetInTown(ann, bob)
	openAccount(bob)
	signIn(bob, "nobody", password)
	bob.Click("dialog", "Keep the guest")

	shopWhilePricesChange(p, ann)
	furnishAndVisit(ann, bob)

	for _, panel := range []string{"Friends", "Shop"} {
		ann.Click("nav", panel)
		ann.FitsPhones("social-"+panel, "#sign, aside, nav", "0")
	}

	reportAndBlock(p, ann, bob)
	checkNextPlayerFindsNoWhispers(t, bob)

	ann.Click("nav", "Go out")
	bots := p.sh("otpd bots -n 1 bots.otpd")
	ann.Until("world.all('Avatar').some(a => a.parent === '#10' && a.Body.Input && !a.owned)")
	bots.kill()
	p.interrupt()

	if tier.All() {
		checkTownAfterRestart(p, ann, bob)
	}
}

// checkNextPlayerFindsNoWhispers hands a tab to a new guest, as signing out does.
func checkNextPlayerFindsNoWhispers(t *testing.T, page *browser.Page) {
	var kept string
	page.Eval("JSON.stringify(history.state)", &kept)
	require.Contains(t, kept, "psst")

	page.Eval("import('./login.js').then(login => (login.forgetToken(), world.close()))", nil)
	reload(page)
	page.Shows("#place", "Maple Square")
	page.Eval("JSON.stringify(history.state)", &kept)
	require.NotContains(t, kept, "psst")
}

func checkTownAfterRestart(p *project, ann, bob *browser.Page) {
	bob.Shows("#curtain", "Reconnecting")
	bob.Until(showsOnlyTheCurtain)

	ann.Eval("window.stale = true", nil)
	p.developAgain("otpd dev")
	bob.Shows("#place", "Maple Square")
	ann.Until("!window.stale") // otpd dev reloads the page, whose buttons work from its first frame
	ann.Shows("#place", "Maple Square")
	ann.Until(isPlaying + " && world.all('Avatar').length === 2")
	ann.Click("nav", "Home")
	showPanel(ann, "bag")
	ann.Shows("#placed", "Blue bed")
	p.interrupt()
}

// showPanel opens a panel of the template social, unless it is open.
func showPanel(page *browser.Page, id string) {
	page.Until(fmt.Sprintf(
		"(b => b.ariaExpanded === 'true' || b.click())(document.querySelector('[data-opens=%s]'))", id))
}

func submitLine(page *browser.Page, form, text string) {
	page.DevTools("Page.bringToFront", map[string]any{})
	page.Fill(form+" input", text)
	page.Press("Enter")
}

// tapTile touches the scene at a point that is given in tiles.
func tapTile(page *browser.Page, x, y float64) {
	var finger map[string]float64
	page.DevTools("Page.bringToFront", map[string]any{})
	page.Eval(fmt.Sprintf(`import('./scene.js').then(async ({ pointAt }) => {
		await new Promise(requestAnimationFrame) // the camera may be about to move
		const corner = pointAt({ clientX: 0, clientY: 0 }), pixel = pointAt({ clientX: 1, clientY: 0 }).X - corner.X
		return { x: (%g - corner.X) / pixel, y: (%g - corner.Y) / pixel }
	})`, x, y), &finger)

	page.DevTools("Input.dispatchTouchEvent", map[string]any{"type": "touchStart", "touchPoints": []any{finger}})
	page.DevTools("Input.dispatchTouchEvent", map[string]any{"type": "touchEnd", "touchPoints": []any{}})
}

func walkAroundFountain(page *browser.Page) {
	tapTile(page, 0, -1.5)
	page.Until("(b => Math.hypot(b.X, b.Y + 1.5) < 0.2)(" + ownAvatar + ".Body)")
}

// meetInTown makes two players friends and members of a clan, and uses each kind of chat.
func meetInTown(ann, bob *browser.Page) {
	submitLine(ann, "#say", "<i>hello")
	bob.Shows("#heard", "<i>hello")

	bob.Eval("import('./scene.js').then(scene => void (window.scene = scene))", nil)
	bob.Until("[-0.4, 0.4].every(X => scene.thingAt({ X, Y: -2 }).Name)") // ann is drawn a little late
	tapTile(bob, 0, -2)
	bob.Click("#person", "Add friend")
	showPanel(ann, "friends")
	ann.Click("#requests", "Accept")
	ann.Shows("#friend-list", "<b>guest#")
	ann.Shows("#friend-list", "in town")

	ann.Click("#friend-list", "Whisper")
	submitLine(ann, "#whisper", "<i>psst")
	bob.Until("document.querySelector('[data-opens=whispers]').dataset.news === '1'")
	showPanel(bob, "whispers")
	bob.Shows("#lines", "<i>psst")
	bob.Until("world.all('Profile').find(p => p.owned).Inbox.length === 0")
	reload(bob)
	bob.Until(isPlaying)
	showPanel(bob, "whispers")
	bob.Shows("#lines", "<i>psst")

	showPanel(ann, "clan")
	submitLine(ann, "#found", "<i>Owls")
	ann.Shows("#clan-name", "<i>Owls")
	showPanel(bob, "clan")
	submitLine(bob, "#found", "<i>OWLS")
	bob.Shows("#status", "Another clan has that name")
	submitLine(bob, "#join", "<i>owls")
	bob.Shows("#clan-name", "<i>Owls")
	submitLine(bob, "#post", "<i>hoot")
	ann.Shows("#posts", "<i>hoot")
}

// shopWhilePricesChange leaves the player with 85 coins and a bed, which the shop no longer has.
func shopWhilePricesChange(p *project, page *browser.Page) {
	showPanel(page, "daily")
	page.Click("#daily", "Collect 10 coins")
	page.Shows("#check-in", "Come back tomorrow")

	showPanel(page, "shop")
	page.Click("#wares", "25")
	page.Shows("#coins", "85")
	doubleClick(page, capsButton)
	page.Shows("#coins", "80")
	page.Eval("void (window.oldButton = document.querySelector('"+capsButton+"'))", nil)

	file, _, _ := strings.Cut(strings.Replace(p.read("wares.csv"), ",5\n", ",40\n", 1), "bed,")
	require.NoError(p.t, os.WriteFile(filepath.Join(p.dir, "pushed.txt"), []byte(file), 0o666))
	p.sh("otpd table push wares pushed.txt --yes").succeeds()
	page.Shows(capsButton, "40")
	page.Until("!document.querySelector('#wares').textContent.includes('Blue bed')")

	page.Eval("oldButton.click()", nil) // as if the new price had not arrived yet
	page.Shows("#status", "the price has changed")

	showPanel(page, "bag")
	page.Click("#items", "Wear")
	page.Shows("#items", "Take off")
	page.Click("#items", "Sell for 5")
	page.Shows("#coins", "85")
	page.Until("document.querySelectorAll('#items li').length === 1")
}

func furnishAndVisit(ann, bob *browser.Page) {
	ann.Click("#items", "Place")
	ann.Shows("#status", "Choose a place for your blue bed")
	ann.Shows("#place", "Your house")
	tapTile(ann, 2.5, 1.5)

	showPanel(bob, "friends")
	bob.Shows("#friend-list", "indoors")
	bob.Click("#friend-list", "Visit")
	bob.Shows("#place", "House of <b>guest#")
	reload(bob)
	bob.Shows("#place", "House of <b>guest#")
	bob.Until(isPlaying + " && world.all('Furniture').some(f => f.Tile.X === 2 && f.Tile.Y === 1)")

	showPanel(ann, "bag")
	ann.Shows("#placed", "Blue bed")
}

func reportAndBlock(p *project, ann, bob *browser.Page) {
	showPanel(ann, "friends")
	ann.Click("#friend-list", "More")
	submitLine(ann, "#report", "hoots all night")
	ann.Shows("#status", "A moderator will read")

	find := p.sh("otpd object find --class=Report --where State=open --values")
	find.succeeds()
	require.Contains(p.t, find.out.String(), "hoots all night")
	id := regexp.MustCompile(`[0-9a-f-]{36}`).FindString(find.out.String())
	p.sh("otpd object call " + id + ` Close '{"Finding": "dismissed"}'`).succeeds()

	ann.Click("#person", "Block")
	ann.Shows("#person-status", "Blocked")
	showPanel(ann, "clan")
	ann.Until("document.querySelector('#posts').textContent === ''")

	showPanel(bob, "friends")
	bob.Click("#nearby", "Add friend")
	bob.Shows("#status", "takes no requests")
	bob.Press("Escape")
	submitLine(bob, "#say", "unheard")
	bob.Shows("#heard", "unheard")

	ann.Click("#person", "Unblock")
	ann.Shows("#person-actions", "Add friend")
	submitLine(bob, "#say", "sorry")
	ann.Shows("#heard", "sorry")
	ann.Until("!document.querySelector('#heard').textContent.includes('unheard')")
}
